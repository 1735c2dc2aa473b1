/* test_log_time.c -- which entry and which backup a time selects when clocks step. */
#include "archive/log_time.h"

#include "cli/replay/backup_time.h"
#include "lib/unit.h"
#include "wire/entry_payload.h"

static void take_write(struct log_search *search, uint32_t index, struct log_time time)
{
    uint8_t bytes[ENTRY_PAYLOAD_HEADER_BYTES + BATCH_HEADER_BYTES] = {0};
    entry_payload_set_header(bytes,
                             &(struct entry_header){.batches_count = 1, .stamp_ms = time.stamp_ms});
    const struct raft_entry entry = {index, 1, RAFT_ENTRY_COMMAND, 0,
                                     blob_copy(slice_of(bytes, sizeof(bytes)))};
    log_search_take(search, &time, &entry);
    blob_release(entry.payload);
}

/* Writes at the stamps 10000, 20000 and so on, as the entries 1, 2 and so on. */
static struct log_search search_writes(const int64_t *offsets_ms, uint32_t count, int64_t until_ms)
{
    struct log_search search = {.until_ms = until_ms};
    for (uint32_t index = 1; index <= count; index++) {
        const struct log_time time = {true, offsets_ms[index - 1], INT64_C(10000) * index, 0, 1, 0};
        take_write(&search, index, time);
    }
    log_search_end(&search);
    return search;
}

UNIT_TEST(log_time, a_step_forward_skips_times_unless_the_log_was_idle)
{
    static const int64_t small[] = {0, -3000, -3000};
    static const int64_t large[] = {0, -60000, -60000};
    for (int64_t until_ms = 10000; until_ms < 23000; until_ms += 500) {
        const struct log_search search = search_writes(small, 3, until_ms);
        CU_ASSERT(search.count == 1 && search.hits[0].index == 1);
    }
    struct log_search search = search_writes(large, 3, 40000);
    CU_ASSERT(search.count == 0 && search.skip.index == 1 && search.skip_ms == 60000);
    search = search_writes(large, 3, 80000);
    CU_ASSERT(search.count == 1 && search.hits[0].index == 2);
    CU_ASSERT_EQUAL(search_writes(large, 3, 9999).count, 0);
}

UNIT_TEST(log_time, a_step_back_repeats_times)
{
    static const int64_t offsets[] = {0, 0, 0, 25000, 25000, 25000, 25000};
    struct log_search search = search_writes(offsets, 7, 21000);
    CU_ASSERT(search.count == 2 && search.hits[0].index == 2 && search.hits[1].index == 4);
    search = search_writes(offsets, 7, 41000);
    CU_ASSERT(search.count == 1 && search.hits[0].index == 6 && !search.hits[0].is_end);
    CU_ASSERT(search_writes(offsets, 7, 50000).hits[0].is_end);
}

/* The stamps jump by 1000 s after the first entry. The clock is set back by that much later. */
static struct log_search search_jump(uint64_t term, int64_t until_ms)
{
    struct log_search search = {.until_ms = until_ms};
    take_write(&search, 1, (struct log_time){true, 0, 10000, 0, 1, 0});
    for (uint32_t index = 2; index <= 5; index++) {
        take_write(&search, index,
                   (struct log_time){true, index > 3 ? 1000000 : 0,
                                     1000000 + INT64_C(10000) * index, 0, term, 0});
    }
    log_search_end(&search);
    return search;
}

UNIT_TEST(log_time, a_step_back_shows_that_a_node_started_with_a_wrong_clock)
{
    struct log_search search = search_jump(2, 45000);
    CU_ASSERT(search.count == 1 && search.hits[0].index == 4);
    search = search_jump(2, 15000);
    CU_ASSERT(search.count == 1 && search.hits[0].index == 1);
    search = search_jump(2, 25000);
    CU_ASSERT(search.count == 0 && search.skip.index == 1 && search.skip_ms == 1000000);
    CU_ASSERT_EQUAL(search_jump(1, 45000).count, 2); /* A running node was really idle. */
}

UNIT_TEST(log_time, one_backup_with_a_wrong_time_does_not_affect_later_times)
{
    static const int64_t ahead[] = {10000, 900000000, 30000, 40000};
    static const int64_t behind[] = {10000, 2000, 30000};
    uint32_t at[4];
    CU_ASSERT(backup_time_choose(ahead, 4, 35000, at) == 1 && at[0] == 2);
    CU_ASSERT(backup_time_choose(ahead, 4, 15000, at) == 1 && at[0] == 0);
    CU_ASSERT(backup_time_choose(behind, 3, 15000, at) == 2 && at[0] == 0 && at[1] == 1);
    CU_ASSERT(backup_time_choose(behind, 3, 35000, at) == 1 && at[0] == 2);
}

UNIT_TEST(log_time, backups_that_are_hours_ahead_do_not_affect_later_times)
{
    static const int64_t ahead[] = {10000, 3620000, 3630000, 40000, 50000};
    /* The second and the third cannot both have been taken between the first and the last. */
    static const int64_t set_back[] = {10000, 20000, 30000, 15000};
    uint32_t at[5];
    CU_ASSERT(backup_time_choose(ahead, 5, 45000, at) == 1 && at[0] == 3);
    CU_ASSERT(backup_time_choose(ahead, 5, 55000, at) == 1 && at[0] == 4);
    CU_ASSERT(backup_time_choose(set_back, 4, 17000, at) == 2 && at[0] == 0 && at[1] == 3);
}

UNIT_TEST(log_time, backups_around_a_step_back_are_a_choice)
{
    static const int64_t times[] = {10, 20, 30, 15, 40};
    uint32_t at[5];
    CU_ASSERT_EQUAL(backup_time_choose(times, 5, 9, at), 0);
    CU_ASSERT(backup_time_choose(times, 5, 12, at) == 1 && at[0] == 0);
    CU_ASSERT(backup_time_choose(times, 5, 22, at) == 2 && at[0] == 1 && at[1] == 3);
    CU_ASSERT(backup_time_choose(times, 5, 20, at) == 1 && at[0] == 1);
    CU_ASSERT(backup_time_choose(times, 5, 99, at) == 1 && at[0] == 4);
}
