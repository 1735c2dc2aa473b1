/* test_shard_formats.c -- the formats of wire/shard: round trips, and damaged bytes. */
#include "lib/unit.h"
#include "wire/shard/shard_catalog.h"
#include "wire/shard/shard_message.h"
#include "wire/shard/shard_step.h"

/* Decodes, and encodes the result again. False: the bytes were refused. */
typedef bool recoder(struct slice bytes, struct buf *out);

static bool recode_state(struct slice bytes, struct buf *out)
{
    struct shard_state state;
    bool is_read = shard_state_decode(bytes, &state) == RESULT_OK;
    if (is_read) {
        shard_state_encode(&state, out);
    }
    return is_read;
}

static bool recode_catalog(struct slice bytes, struct buf *out)
{
    struct shard_catalog *catalog = shard_catalog_decode(bytes);
    bool is_read = catalog != NULL;
    if (is_read) {
        shard_catalog_encode(catalog, out);
    }
    shard_catalog_destroy(catalog);
    return is_read;
}

static bool recode_status(struct slice bytes, struct buf *out)
{
    struct shard_status status;
    bool is_read = shard_status_decode(bytes, &status);
    if (is_read) {
        shard_status_encode(&status, out);
        shard_roster_deinit(&status.roster);
    }
    return is_read;
}

static bool recode_message(struct slice bytes, struct buf *out)
{
    struct shard_message message;
    bool is_read = shard_message_decode(bytes, &message);
    if (is_read) {
        shard_message_encode(&message, out);
    }
    return is_read;
}

static bool recode_step(struct slice bytes, struct buf *out)
{
    struct shard_step step;
    struct bytes_reader reader = bytes_reader_of(bytes);
    bool is_read = shard_step_decode(&reader, &step) == RESULT_OK;
    if (is_read) {
        shard_step_encode(&step, out);
    }
    return is_read;
}

/* The sample makes a round trip, and no beginning of it is accepted. Whatever is accepted with a
 * changed byte makes a round trip too. It frees the sample. */
static void check(recoder *recode, struct buf *sample)
{
    struct buf once = {0};
    struct buf twice = {0};
    struct slice bytes = buf_slice(sample);
    CU_ASSERT(recode(bytes, &once) && slice_equals(bytes, buf_slice(&once)));
    for (size_t i = 0; i < bytes.size; i++) {
        CU_ASSERT_FALSE(recode(slice_of(bytes.bytes, i), &once));
        for (unsigned bit = 0; bit < 8; bit++) {
            buf_clear(&once);
            buf_clear(&twice);
            sample->bytes[sample->head + i] ^= (uint8_t)(1 << bit);
            CU_ASSERT(!recode(bytes, &once) || (recode(buf_slice(&once), &twice) &&
                                                slice_equals(buf_slice(&once), buf_slice(&twice))));
            sample->bytes[sample->head + i] ^= (uint8_t)(1 << bit);
        }
    }
    buf_deinit(&once);
    buf_deinit(&twice);
    buf_deinit(sample);
}

static struct shard_node node = {7, RAFT_LEARNER, 6380, "n", "z", "h:1", "h:2", "h:3"};

UNIT_TEST(shard_formats, a_state)
{
    struct buf bytes = {0};
    struct shard_state state = {.cluster = {{1, 2}},
                                .standing = SHARD_MEMBER,
                                .number = 63,
                                .token_offset = 300,
                                .definitions = 4,
                                .move = {5, MOVE_REJECTED, MOVE_FLUSHED, 6},
                                .move_partner = 7,
                                .move_term = 8,
                                .move_shift_ms = -9,
                                .defers_commits = true};
    slot_set_add_range(&state.owned, (struct slot_range){0, 99});
    slot_set_add_range(&state.purging, (struct slot_range){200, 200});
    slot_set_add_range(&state.move_slots, (struct slot_range){16000, 16383});
    shard_state_encode(&state, &bytes);
    check(recode_state, &bytes);
}

UNIT_TEST(shard_formats, a_catalog)
{
    static struct shard_catalog catalog = {
        .version = 9,
        .last_move = 8,
        .moves =
            {{.number = 8, .from = 63, .to = 1, .is_cancelled = true, .outcome = MOVE_CANCELLED}},
        .moves_count = 1,
        .answers = {{77, 8, "ERR no"}},
        .answers_count = 1,
        .lock_holder = "me",
        .lock_until_ms = 1234};
    struct buf bytes = {0};
    catalog.shards[63] = (struct catalog_shard){.exists = true, .id = {{3}}, .roster = {&node, 1}};
    slot_set_add_range(&catalog.shards[63].slots, (struct slot_range){5, 500});
    slot_set_add_range(&catalog.moves[0].slots, (struct slot_range){5, 6});
    shard_catalog_encode(&catalog, &bytes);
    check(recode_catalog, &bytes);
}

UNIT_TEST(shard_formats, a_status)
{
    struct buf bytes = {0};
    const struct shard_status status = {.term = 1,
                                        .index = 2,
                                        .catalog_version = 3,
                                        .definitions = 4,
                                        .move = {5, MOVE_FROZEN, MOVE_DONE, 6},
                                        .is_purging = true,
                                        .keys = 7,
                                        .memory_bytes = 8,
                                        .memory_limit_bytes = 9,
                                        .operations = 10,
                                        .move_keys = 11,
                                        .move_keys_sent = 12,
                                        .leader = 13,
                                        .serving = 1,
                                        .roster = {&node, 1}};
    shard_status_encode(&status, &bytes);
    check(recode_status, &bytes);
}

UNIT_TEST(shard_formats, a_status_may_lack_its_archives)
{
    for (int knows = 0; knows <= 1; knows++) {
        struct buf bytes = {0};
        struct shard_status status = {
            .has_access = true, .knows_archives = knows, .archives = 2, .archive_lag_ms = 70000};
        shard_status_encode(&status, &bytes);
        CU_ASSERT_FATAL(shard_status_decode(buf_slice(&bytes), &status));
        CU_ASSERT(status.knows_archives == knows);
        CU_ASSERT(!knows || (status.archives == 2 && status.archive_lag_ms == 70000));
        shard_roster_deinit(&status.roster);
        buf_deinit(&bytes);
    }
}

UNIT_TEST(shard_formats, a_message_and_a_step)
{
    struct buf bytes = {0};
    const struct shard_message message = {.type = SHARD_MESSAGE_STEP,
                                          .hops = 1,
                                          .cluster = {{2}},
                                          .sender = {{3}},
                                          .from = 4,
                                          .to = 63,
                                          .address = "h:1"};
    const struct shard_step step = {.type = STEP_ACCEPT,
                                    .shard = 1,
                                    .outcome = MOVE_MISMATCH,
                                    .request = 2,
                                    .move = 3,
                                    .chunk = 4,
                                    .time_ms = -5,
                                    .token = 6,
                                    .keys = 7,
                                    .lasting_keys = 8,
                                    .definitions = 9};
    shard_message_encode(&message, &bytes);
    check(recode_message, &bytes);
    shard_step_encode(&step, &bytes);
    check(recode_step, &bytes);
}
