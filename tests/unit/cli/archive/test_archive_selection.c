/* test_archive_selection.c -- which summaries describe a point, and which shards are left out. */
#include "cli/archive/archive_selection.h"

#include <string.h>

#include "archive/archive_log.h"
#include "cli/archive/archive.h"
#include "lib/unit.h"
#include "storage/log/log_checksum.h"
#include "unit/storage/fixture.h"
#include "wire/entry_skip.h"
#include "wire/shard/shard_mark.h"

static struct fixture fixture;
static struct archive archive;
static struct archive_point point;

static void put_payload(char letter, const struct shard_summary *summary, struct buf *out)
{
    struct buf bytes = {0};
    const struct shard_step step =
        letter == 's'   ? shard_summary_encode(summary)
        : letter == 'w' ? (struct shard_step){.type = STEP_PURGE}
                        : shard_mark_encode(&(struct shard_mark){.number = 1}, &bytes);
    if (letter == 'k') {
        entry_skip_put(out, &(struct entry_header){.kind = ENTRY_SKIP},
                       &(struct command_position){1, 99});
    } else {
        entry_payload_set_header(buf_reserve(out, ENTRY_PAYLOAD_HEADER_BYTES),
                                 &(struct entry_header){.kind = ENTRY_SHARD});
        buf_commit(out, ENTRY_PAYLOAD_HEADER_BYTES);
        shard_step_encode(&step, out);
    }
    buf_deinit(&bytes);
}

/* Adds a part that owns its third of the slots. Its log has a letter for each entry: w changes the
 * state, k is a QUORUM SKIP, m is a mark, s the summary of the last mark, and M the point's mark.
 * An idle part has a | after its last stored entry instead. */
static void add_part(const char *log, uint64_t definitions)
{
    struct archive_part *part = &point.parts[point.count];
    struct shard_state state = {.standing = SHARD_MEMBER, .number = point.count};
    struct buf row = {0};
    struct buf rows = {0};
    struct buf bytes = {0};
    *part = (struct archive_part){.group = {point.count, {{7}}}};
    slot_set_add_range(&state.owned,
                       reshard_place_slots((struct reshard_place){point.count++, 3}, true));
    shard_state_encode(&state, &row);
    bytes_put_slice(&rows, SHARD_STATE_ROW);
    bytes_put_slice(&rows, buf_slice(&row));
    struct shard_summary summary = {.definitions = definitions, .rows = buf_slice(&rows)};
    struct archive_span span = {.first = 1, .last = strlen(log) - (strchr(log, '|') != NULL)};
    archive_segment_put_head(&archive, &part->group, &span, &bytes);
    for (uint64_t index = 1; *log != '\0'; log++) {
        struct archive_entry entry;
        if (*log == '|') {
            part->cut = part->idle_from = index - 1;
            continue;
        }
        buf_clear(&row);
        put_payload(*log, &summary, &row);
        archive_entry_set(
            &entry, &(struct entry_run_head){.index = index, .term = 1, .type = RAFT_ENTRY_COMMAND},
            buf_slice(&row));
        entry_run_put(&bytes, &entry.entry);
        span.last_checksum = log_checksum_of(&entry.entry);
        summary.index = *log == 'm' || *log == 'M' ? index - 1 : summary.index;
        part->cut = *log == 'M' ? index - 1 : part->cut;
        part->mark_checksum = *log == 'M' ? span.last_checksum : part->mark_checksum;
        part->end = index++;
    }
    bytes_put_u64(&bytes, span.last_checksum);
    const struct archive_tree tree = archive_tree_of(&archive, ARCHIVE_LOG, &part->group);
    CU_ASSERT(
        archive_tree_put(&tree, &(struct archive_object){span.last, 1, 0, 0}, buf_slice(&bytes)));
    buf_deinit(&row);
    buf_deinit(&rows);
    buf_deinit(&bytes);
}

/* Adds the first two parts. */
static void begin(uint64_t second_definitions)
{
    fixture_init(&fixture);
    CU_ASSERT_FATAL(
        archive_open(&archive, &(struct archive_source){.location = fixture.directory}, NULL));
    point.count = 0;
    add_part("wMs", 1);
    add_part("wMs", second_definitions);
}

static void end(void)
{
    archive_close(&archive);
    fixture_deinit(&fixture);
}

static uint64_t downloads(uint32_t shard, uint32_t count)
{
    struct archive_selection selection = {.skipped = 0};
    archive_select(&archive, &point, (struct reshard_place){shard, count}, &selection);
    archive_selection_deinit(&selection);
    return ~selection.skipped & 7;
}

UNIT_TEST(archive_selection, a_summary_counts_only_for_the_state_at_the_cut)
{
    static const struct {
        const char *log;
        bool is_left_out;
    } rows[] = {{"wmswMwswms", true}, {"wmsmmMww", true}, {"wmsm|", true},  {"ww|mms", true},
                {"wmswM", false},     {"wmwsM", false},   {"wMwms", false}, {"wmsw|", false},
                {"w|mwms", false},    {"wMks", false},    {"wMsk", false},  {"wkMs", true}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        begin(1);
        add_part(rows[i].log, 1);
        CU_ASSERT_EQUAL(downloads(1, 3), rows[i].is_left_out ? 2 : 6);
        end();
    }
}

UNIT_TEST(archive_selection, the_log_of_a_copy_gives_no_summary)
{
    begin(1);
    add_part("wMs", 1);
    point.parts[2].mark_checksum++;
    CU_ASSERT_EQUAL(downloads(1, 3), 6);
    end();
}

UNIT_TEST(archive_selection, shard_0_is_added_for_its_definitions)
{
    begin(3);
    add_part("wMs", 1);
    CU_ASSERT_EQUAL(downloads(0, 3), 1);
    CU_ASSERT_EQUAL(downloads(1, 3), 3);
    CU_ASSERT_EQUAL(downloads(2, 3), 4);
    CU_ASSERT_EQUAL(downloads(1, 2), 7);
    end();
}
