/* test_replicated_state.c -- the opaque part of a snapshot: exactly what was written is read, and
 * nothing else. */
#include "base/level.h"
#include "lib/unit.h"
#include "replica/snapshot/replicated_state.h"

static struct replicated_state example(uint32_t rows)
{
    struct replicated_state state = {.hash_seed = 0x0123456789abcdef,
                                     .settings = {.level = LEVEL_LATEST, .epoch_ms = -86400000},
                                     .script_time_us = 1700000000123456,
                                     .written_ms = 1700000000200};
    state.sequences.count = rows;
    state.sequences.incarnation_floor = 77;
    for (uint32_t i = 0; i < rows; i++) {
        state.sequences.rows[i] = (struct sequence_row){10 + i, 1000 + i, UINT64_MAX - i};
    }
    return state;
}

static enum result decode(struct slice bytes)
{
    struct replicated_state state;
    return replicated_state_decode(bytes, &state);
}

UNIT_TEST(replica_replicated_state, comes_back_as_it_was)
{
    for (uint32_t rows = 0; rows <= LIMIT_MEMBERS; rows++) {
        struct replicated_state state = example(rows);
        struct replicated_state read = {0};
        struct buf bytes = {0};
        replicated_state_encode(&state, &bytes);
        CU_ASSERT_EQUAL(replicated_state_decode(buf_slice(&bytes), &read), RESULT_OK);
        CU_ASSERT_EQUAL(read.hash_seed, state.hash_seed);
        CU_ASSERT_EQUAL(read.sequences.incarnation_floor, 77);
        CU_ASSERT_EQUAL(read.sequences.count, rows);
        CU_ASSERT_EQUAL(read.settings.level, LEVEL_LATEST);
        CU_ASSERT_EQUAL(read.settings.epoch_ms, -86400000);
        CU_ASSERT_EQUAL(read.script_time_us, state.script_time_us);
        CU_ASSERT_EQUAL(read.written_ms, state.written_ms);
        for (uint32_t i = 0; i < rows; i++) {
            CU_ASSERT_EQUAL(read.sequences.rows[i].origin, 10 + i);
            CU_ASSERT_EQUAL(read.sequences.rows[i].incarnation, 1000 + i);
            CU_ASSERT_EQUAL(read.sequences.rows[i].sequence, UINT64_MAX - i);
        }
        buf_deinit(&bytes);
    }
}

UNIT_TEST(replica_replicated_state, takes_nothing_cut_off_or_added)
{
    struct replicated_state state = example(3);
    struct buf bytes = {0};
    replicated_state_encode(&state, &bytes);
    struct slice whole = buf_slice(&bytes);
    for (size_t size = 0; size < whole.size; size++) {
        CU_ASSERT_EQUAL(decode(slice_of(whole.bytes, size)), RESULT_CORRUPT);
    }
    buf_append_byte(&bytes, 0);
    CU_ASSERT_EQUAL(decode(buf_slice(&bytes)), RESULT_CORRUPT);
    buf_deinit(&bytes);
}

UNIT_TEST(replica_replicated_state, takes_no_disorder_and_no_other_version)
{
    struct replicated_state state = example(2);
    struct buf bytes = {0};
    state.sequences.rows[1].origin = state.sequences.rows[0].origin;
    replicated_state_encode(&state, &bytes);
    CU_ASSERT_EQUAL(decode(buf_slice(&bytes)), RESULT_CORRUPT);
    buf_clear(&bytes);
    state.sequences.rows[0].origin = 0;
    replicated_state_encode(&state, &bytes);
    CU_ASSERT_EQUAL(decode(buf_slice(&bytes)), RESULT_CORRUPT);
    buf_clear(&bytes);
    state = example(LIMIT_MEMBERS);
    replicated_state_encode(&state, &bytes);
    enum { COUNT_AT = 17 };
    bytes.bytes[bytes.head + COUNT_AT]++;
    CU_ASSERT_EQUAL(decode(buf_slice(&bytes)), RESULT_CORRUPT);
    bytes.bytes[bytes.head + COUNT_AT]--;
    CU_ASSERT_EQUAL(decode(buf_slice(&bytes)), RESULT_OK);
    bytes.bytes[bytes.head] = 5;
    CU_ASSERT_EQUAL(decode(buf_slice(&bytes)), RESULT_VERSION);
    bytes.bytes[bytes.head] = 0;
    CU_ASSERT_EQUAL(decode(buf_slice(&bytes)), RESULT_CORRUPT);
    buf_deinit(&bytes);
}

/* Until the level is raised, a node may go back to the version before. */
UNIT_TEST(replica_replicated_state, is_of_the_first_version_while_the_level_is_the_first)
{
    struct replicated_state state = example(2);
    struct buf later = {0};
    replicated_state_encode(&state, &later);
    state.settings = (struct entry_settings){.level = LEVEL_FIRST};
    struct buf first = {0};
    replicated_state_encode(&state, &first);
    CU_ASSERT_EQUAL(buf_slice(&first).bytes[0], 1);
    CU_ASSERT_EQUAL(buf_size(&first), buf_size(&later) - 28);
    struct replicated_state read = {.settings.epoch_ms = 1};
    CU_ASSERT_EQUAL(replicated_state_decode(buf_slice(&first), &read), RESULT_OK);
    CU_ASSERT_EQUAL(read.settings.level, LEVEL_FIRST);
    CU_ASSERT_EQUAL(read.settings.epoch_ms, 0);
    buf_deinit(&first);
    buf_deinit(&later);
}

UNIT_TEST(replica_replicated_state, has_no_script_time_while_a_member_is_not_upgraded)
{
    struct replicated_state state = example(0);
    state.settings.level = LEVEL_SCRIPT_CLOCK - 1;
    struct buf bytes = {0};
    replicated_state_encode(&state, &bytes);
    CU_ASSERT_EQUAL(buf_slice(&bytes).bytes[0], 2);
    CU_ASSERT_EQUAL(buf_size(&bytes), 30);
    CU_ASSERT_EQUAL(replicated_state_decode(buf_slice(&bytes), &state), RESULT_OK);
    CU_ASSERT_EQUAL(state.script_time_us, 0);
    buf_deinit(&bytes);
}

UNIT_TEST(replica_replicated_state, has_the_format_of_version_0_4_0_at_its_level)
{
    struct replicated_state state = example(0);
    state.settings.level = LEVEL_DATED_SNAPSHOTS - 1;
    struct buf bytes = {0};
    replicated_state_encode(&state, &bytes);
    CU_ASSERT_EQUAL(buf_slice(&bytes).bytes[0], 3);
    CU_ASSERT_EQUAL(buf_size(&bytes), 38);
    CU_ASSERT_EQUAL(replicated_state_decode(buf_slice(&bytes), &state), RESULT_OK);
    CU_ASSERT_EQUAL(state.written_ms, 0);
    buf_deinit(&bytes);
}

UNIT_TEST(replica_replicated_state, refuses_a_level_that_it_does_not_know)
{
    struct replicated_state state = example(2);
    state.settings.level = LEVEL_LATEST + 1;
    struct buf bytes = {0};
    replicated_state_encode(&state, &bytes);
    CU_ASSERT_EQUAL(decode(buf_slice(&bytes)), RESULT_VERSION);
    buf_deinit(&bytes);
}
