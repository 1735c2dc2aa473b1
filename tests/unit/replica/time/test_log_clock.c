/* test_log_clock.c -- the log's clock: neither a stepped wall clock nor a new leader moves it. */
#include "lib/unit.h"
#include "replica/time/log_clock.h"

#define HOUR_MS INT64_C(3600000)

UNIT_TEST(replica_log_clock, begins_at_the_wall_clock_of_the_first_leader)
{
    struct log_clock clock = {0};
    log_clock_lead(&clock, 500, 10000);
    CU_ASSERT_EQUAL(log_clock_stamp(&clock, 500, 10000), 10000);
    CU_ASSERT_EQUAL(log_clock_stamp(&clock, 700, 10200), 10200);
}

UNIT_TEST(replica_log_clock, never_falls_below_a_stamp_in_the_log)
{
    struct log_clock clock = {0};
    log_clock_saw_stamp(&clock, 50000);
    log_clock_saw_stamp(&clock, 40000);
    CU_ASSERT_EQUAL(log_clock_estimate(&clock, 500), 50000);
    log_clock_lead(&clock, 500, 10000);
    CU_ASSERT_EQUAL(log_clock_stamp(&clock, 500, 10000), 50000);
}

UNIT_TEST(replica_log_clock, runs_by_monotonic_time_when_the_wall_clock_is_stepped)
{
    struct log_clock clock = {0};
    log_clock_lead(&clock, 0, 100 * HOUR_MS);
    /* An hour ahead, then an hour behind: in ten seconds each moves it by 5 ms at most. */
    int64_t stamp_ms = 0;
    for (uint64_t now_ms = 0; now_ms <= 10000; now_ms += 10) {
        stamp_ms = log_clock_stamp(&clock, now_ms, 101 * HOUR_MS + (int64_t)now_ms);
    }
    CU_ASSERT_TRUE(stamp_ms >= 100 * HOUR_MS + 10000);
    CU_ASSERT_TRUE(stamp_ms <= 100 * HOUR_MS + 10005);
    int64_t before_ms = stamp_ms;
    for (uint64_t now_ms = 10010; now_ms <= 20000; now_ms += 10) {
        int64_t next_ms = log_clock_stamp(&clock, now_ms, 99 * HOUR_MS + (int64_t)now_ms);
        CU_ASSERT_TRUE(next_ms >= stamp_ms);
        stamp_ms = next_ms;
    }
    CU_ASSERT_TRUE(stamp_ms - before_ms >= 9994);
    CU_ASSERT_TRUE(stamp_ms - before_ms <= 10000);
}

UNIT_TEST(replica_log_clock, is_slewed_however_often_it_is_asked)
{
    for (uint64_t step_ms = 1; step_ms <= 1000; step_ms *= 10) {
        struct log_clock clock = {0};
        log_clock_lead(&clock, 0, 100000);
        int64_t stamp_ms = 0;
        for (uint64_t now_ms = step_ms; now_ms <= 100000; now_ms += step_ms) {
            stamp_ms = log_clock_stamp(&clock, now_ms, 101000 + (int64_t)now_ms);
        }
        /* One part in 2,000 of 100 s. */
        CU_ASSERT_TRUE(stamp_ms >= 200049);
        CU_ASSERT_TRUE(stamp_ms <= 200050);
    }
}

UNIT_TEST(replica_log_clock, stops_at_the_wall_clock_when_it_gets_there)
{
    struct log_clock clock = {0};
    log_clock_lead(&clock, 0, 100000);
    for (uint64_t now_ms = 0; now_ms <= 60000; now_ms += 50) {
        (void)log_clock_stamp(&clock, now_ms, 100010 + (int64_t)now_ms);
    }
    CU_ASSERT_EQUAL(log_clock_stamp(&clock, 60050, 160060), 160060);
}

/* Each new leader would begin that much behind the one before. */
UNIT_TEST(replica_log_clock, is_not_set_back_by_a_message_that_was_under_way_for_longer)
{
    struct log_clock clock = {0};
    log_clock_heard(&clock, 1000, 500000);
    log_clock_heard(&clock, 1010, 500002);
    CU_ASSERT_EQUAL(log_clock_estimate(&clock, 1100), 500099); /* rounded down */
    log_clock_heard(&clock, 1110, 500110);
    CU_ASSERT_EQUAL(log_clock_estimate(&clock, 1110), 500110);
    /* A clock that is really another one is believed. */
    log_clock_heard(&clock, 1200, 400000);
    CU_ASSERT_EQUAL(log_clock_estimate(&clock, 1200), 400000);
}

/* A leader that is slewed back, as fast as it can be, in messages of uneven delay. */
UNIT_TEST(replica_log_clock, of_a_follower_does_not_run_ahead_of_the_leaders)
{
    struct log_clock leader = {0};
    struct log_clock follower = {0};
    log_clock_lead(&leader, 0, 500000);
    int64_t behind_ms_max = 0;
    for (uint64_t now_ms = 50; now_ms <= 200000; now_ms += 50) {
        int64_t sent_ms = log_clock_stamp(&leader, now_ms, 400000 + (int64_t)now_ms);
        uint64_t delay_ms = now_ms % 500 == 0 ? 0 : now_ms % 7;
        log_clock_heard(&follower, now_ms + delay_ms, sent_ms);
        int64_t leader_ms = log_clock_estimate(&leader, now_ms + delay_ms);
        int64_t behind_ms = leader_ms - log_clock_estimate(&follower, now_ms + delay_ms);
        CU_ASSERT_TRUE(behind_ms >= 0);
        behind_ms_max = behind_ms > behind_ms_max ? behind_ms : behind_ms_max;
    }
    CU_ASSERT_TRUE(behind_ms_max <= 2);
}

UNIT_TEST(replica_log_clock, tells_clients_the_wall_clock_if_that_is_near)
{
    struct log_clock clock = {0};
    log_clock_heard(&clock, 1000, 500000);
    CU_ASSERT_EQUAL(log_clock_tell(&clock, 1100, 500105), 500105);
    CU_ASSERT_EQUAL(log_clock_tell(&clock, 1100, 500095), 500100);
    CU_ASSERT_EQUAL(log_clock_tell(&clock, 1100, 500351), 500100);
    CU_ASSERT_EQUAL(log_clock_tell(&clock, 1100, 500100 + HOUR_MS), 500100);
}

UNIT_TEST(replica_log_clock, goes_on_from_the_former_leaders_clock)
{
    struct log_clock clock = {0};
    log_clock_heard(&clock, 1000, 500000);
    CU_ASSERT_EQUAL(log_clock_estimate(&clock, 1250), 500250);
    CU_ASSERT_EQUAL(log_clock_estimate(&clock, 900), 500000);
    /* The new leader's own wall clock is two hours ahead. */
    log_clock_lead(&clock, 1500, 500500 + 2 * HOUR_MS);
    CU_ASSERT_EQUAL(log_clock_stamp(&clock, 1500, 500500 + 2 * HOUR_MS), 500500);
}
