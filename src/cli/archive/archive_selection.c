/* archive_selection.c -- see archive_selection.h. */
#include "cli/archive/archive_selection.h"

#include <stdio.h>

#include "archive/archive_log.h"
#include "archive/archive_snapshot.h"
#include "base/min_max.h"
#include "storage/log/log_checksum.h"
#include "wire/entry_skip.h"
#include "wire/shard/shard_mark.h"

enum {
    /* An idle shard logs fewer entries between two summaries. */
    IDLE_ENTRIES = 8 * SHARD_SUMMARY_EVERY_MARKS,
    LATER_MARKS_MAX = SHARD_SUMMARY_EVERY_MARKS + 2,
};

/* ---- The summary of one shard ---- */

/* A summary describes the state at the cut if no entry between the two changes the state. */
struct search {
    struct archive_part part;
    uint64_t same_from; /* the states from this index on equal that at the cut, */
    uint64_t same_end;  /* up to but not including this one */
    uint32_t later_marks;
    bool is_found;
    struct shard_summary *summary;
    struct buf *rows;
};

static bool may_change_state(const struct raft_entry *entry)
{
    struct bytes_reader reader = bytes_reader_of(blob_slice(entry->payload));
    struct entry_header header;
    return entry->type == RAFT_ENTRY_COMMAND && !shard_mark_is_for_archive(entry) &&
           (entry_payload_get_header(&reader, &header) != RESULT_OK || header.batches_count > 0 ||
            (header.kind != ENTRY_BATCHES && header.kind != ENTRY_CHECK));
}

/* False: the search has failed. */
static bool follow(struct search *search, const struct raft_entry *entry)
{
    const struct archive_part *part = &search->part;
    const bool is_later = entry->index > part->cut;
    struct shard_summary summary;
    struct shard_mark mark;
    struct command_position command;
    if (entry->index == part->cut + 1 && part->mark_checksum != 0 &&
        log_checksum_of(entry) != part->mark_checksum) {
        return false;
    }
    if (shard_mark_read(entry, &mark)) {
        search->later_marks += is_later;
    } else if (shard_summary_read(entry, &summary)) {
        if (!search->is_found && summary.index >= search->same_from &&
            summary.index < search->same_end) {
            buf_clear(search->rows);
            buf_append_slice(search->rows, summary.rows);
            *search->summary = summary;
            search->summary->rows = buf_slice(search->rows);
            search->summary->index = part->cut;
            search->is_found = true;
        }
    } else if (may_change_state(entry)) {
        search->is_found &= is_later;
        search->same_from = is_later ? search->same_from : entry->index;
        search->same_end = is_later ? min_u64(search->same_end, entry->index) : UINT64_MAX;
        /* QUORUM SKIP changes the outcome of an earlier entry. */
        return !is_later || !entry_skip_find(blob_slice(entry->payload), &command);
    }
    return search->is_found || search->later_marks <= LATER_MARKS_MAX;
}

static bool search_from(struct archive *archive, struct search search, uint64_t from)
{
    struct archive_log log;
    bool is_sound = true;
    search.same_from = from;
    search.same_end = UINT64_MAX;
    archive_log_begin(&log, archive, &search.part.group, from);
    log.last_index = search.part.end;
    while (is_sound && (!search.is_found || log.index < search.part.end)) {
        is_sound =
            archive_log_next(&log) == ARCHIVE_LOG_ENTRY && follow(&search, &log.current.entry);
    }
    archive_log_close(&log);
    return is_sound;
}

/* The archive may have no log before the snapshot. */
static bool find_summary(struct archive *archive, const struct archive_part *part,
                         struct shard_summary *out, struct buf *rows)
{
    const struct search search = {.part = archive_part_stored(part), .summary = out, .rows = rows};
    const uint64_t from = minus_u64(search.part.cut, IDLE_ENTRIES);
    struct archive_object snapshot;
    return search_from(archive, search, from) ||
           (archive_snapshot_find(archive, &part->group, search.part.cut, 0, &snapshot) &&
            snapshot.key > from && search_from(archive, search, snapshot.key));
}

/* ---- The choice ---- */

static uint64_t all_parts(const struct archive_point *point)
{
    return point->count < 64 ? (UINT64_C(1) << point->count) - 1 : UINT64_MAX;
}

void archive_select(struct archive *archive, const struct archive_point *point,
                    struct reshard_place place, struct archive_selection *out)
{
    struct slot_set wanted = {{0}};
    uint64_t owners = place.shard == SHARD_FIRST;
    uint64_t defining = 0;
    slot_set_add_range(&wanted, reshard_place_slots(place, true));
    for (uint32_t i = 0; i < point->count; i++) {
        struct shard_state state;
        if (find_summary(archive, &point->parts[i], &out->summaries[i], &out->rows[i]) &&
            shard_summary_read_state(&out->summaries[i], &state)) {
            owners |= (uint64_t)slot_set_overlaps(&state.owned, &wanted) << i;
            defining |= (uint64_t)(out->summaries[i].definitions == 0) << i;
        } else {
            out->summaries[i].definitions = 0;
            out->unknown |= UINT64_C(1) << i;
        }
    }
    const uint64_t needed = owners | out->unknown;
    const int first = (needed | defining) == 0 ? 0 : __builtin_ctzll(needed | defining);
    const uint64_t definitions = out->summaries[first].definitions;
    defining |= first != 0 && (definitions == 0 || definitions != out->summaries[0].definitions);
    out->needs_definitions = (defining & ~needed) != 0;
    out->skipped = ~(needed | defining | (needed == 0)) & all_parts(point);
}

static void print_shards(const struct archive_point *point, uint64_t parts)
{
    const char *separator = (parts & (parts - 1)) == 0 ? "shard " : "shards ";
    for (uint32_t i = 0; i < point->count; i++) {
        if ((parts >> i & 1) != 0) {
            (void)printf("%s%u", separator, point->parts[i].group.number);
            separator = ", ";
        }
    }
}

void archive_selection_print(const struct archive_selection *selection,
                             const struct archive_point *point)
{
    (void)printf("Downloading ");
    print_shards(point, ~selection->skipped & all_parts(point));
    (void)printf(" of the %u archived shards", point->count);
    if (selection->unknown != 0) {
        (void)printf(", because the log has no summary of this point for ");
        print_shards(point, selection->unknown);
    } else if (selection->needs_definitions) {
        (void)printf(
            ", because not all shards had the newest users, functions, scripts and options");
    }
    (void)printf(".\n");
    (void)fflush(stdout);
}

void archive_selection_deinit(struct archive_selection *selection)
{
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        buf_deinit(&selection->rows[i]);
    }
}
