/* test_slow_disk.c -- a leader with a slow disk gives up, and then has time to do something. */
#include "lib/unit.h"
#include "server/slow_disk.h"

UNIT_TEST(slow_disk, a_leader_gives_up_beyond_the_limit_only)
{
    CU_ASSERT_FALSE(slow_disk_hands_over(1000, 1000, 0, 50000));
    CU_ASSERT_TRUE(slow_disk_hands_over(1001, 1000, 0, 50000));
    CU_ASSERT_FALSE(slow_disk_hands_over(1001, 0, 0, 50000));
}

/* Five seconds, as the operator reads it: shorter, and slow disks everywhere pass leadership round
 * without an end. */
UNIT_TEST(slow_disk, it_keeps_office_for_a_while_when_it_gets_it_back)
{
    CU_ASSERT_FALSE(slow_disk_hands_over(2000, 1000, 50000, 50001));
    CU_ASSERT_FALSE(slow_disk_hands_over(2000, 1000, 50000, 54999));
    CU_ASSERT_TRUE(slow_disk_hands_over(2000, 1000, 50000, 55000));
}

UNIT_TEST(slow_disk, only_the_time_behind_the_other_members_counts)
{
    struct slow_disk_lag lag = {0};
    CU_ASSERT_EQUAL(slow_disk_lag_ms(&lag, 5, 5, 1000), 0);
    CU_ASSERT_EQUAL(slow_disk_lag_ms(&lag, 5, 5, 9000), 0); /* all disks hang */
    CU_ASSERT_EQUAL(slow_disk_lag_ms(&lag, 5, 6, 9200), 0);
    CU_ASSERT_EQUAL(slow_disk_lag_ms(&lag, 5, 90, 10400), 1200);
    CU_ASSERT_EQUAL(slow_disk_lag_ms(&lag, 6, 99, 10600), 0);
}

static struct slow_disk_log log_of(uint64_t waited_ms, uint64_t lag_ms, bool is_full)
{
    return (struct slow_disk_log){waited_ms, lag_ms, 5000, is_full, 0};
}

UNIT_TEST(slow_disk, a_wait_counts_only_as_far_as_the_log_lags_unless_the_disk_is_full)
{
    CU_ASSERT_EQUAL(slow_disk_counted_ms(log_of(4000, 3000, false)), 3000);
    CU_ASSERT_EQUAL(slow_disk_counted_ms(log_of(4000, 0, false)), 0);
    CU_ASSERT_EQUAL(slow_disk_counted_ms(log_of(100, 7000, false)), 100);
    CU_ASSERT_EQUAL(slow_disk_counted_ms(log_of(4000, 0, true)), 4000);
}

UNIT_TEST(slow_disk, snapshots_yield_only_while_that_helps_the_log_to_catch_up)
{
    CU_ASSERT_TRUE(slow_disk_prefers_log(log_of(201, 201, false)));
    CU_ASSERT_TRUE(slow_disk_prefers_log(log_of(4999, 9000, false)));
    CU_ASSERT_FALSE(slow_disk_prefers_log(log_of(3000, 200, false))); /* All disks are slow. */
    CU_ASSERT_FALSE(slow_disk_prefers_log(log_of(200, 3000, false)));
    CU_ASSERT_FALSE(slow_disk_prefers_log(log_of(5000, 3000, false)));
    CU_ASSERT_FALSE(slow_disk_prefers_log(log_of(3000, 3000, true)));
}

UNIT_TEST(slow_disk, the_recent_delay_of_the_others_does_not_count)
{
    struct slow_disk_log log = log_of(5500, 5300, false);
    log.others_ms = 4700;
    CU_ASSERT_EQUAL(slow_disk_counted_ms(log), 800);
    CU_ASSERT_TRUE(slow_disk_prefers_log(log));
    log.others_ms = 60000;
    CU_ASSERT_EQUAL(slow_disk_counted_ms(log), 500);
    log.is_full = true;
    CU_ASSERT_EQUAL(slow_disk_counted_ms(log), 5500);
}

UNIT_TEST(slow_disk, every_follower_must_have_been_slow_recently)
{
    struct slow_disk_follower followers[LIMIT_MEMBERS] = {0};
    struct raft_progress voters[] = {
        {.id = 1, .state = RAFT_REPLICATE, .match_index = 4, .recently_active = true},
        {.id = 2, .state = RAFT_REPLICATE, .match_index = 5, .recently_active = true},
        {.id = 3, .state = RAFT_REPLICATE, .match_index = 6}}; /* This one is down. */
    CU_ASSERT_EQUAL(slow_disk_others_ms(followers, voters, 3, 5, 1000), 0);
    CU_ASSERT_EQUAL(slow_disk_others_ms(followers, voters, 3, 6, 4000), 0);
    voters[0].match_index = 6;
    CU_ASSERT_EQUAL(slow_disk_others_ms(followers, voters, 3, 6, 6000), 2000);
    voters[1].match_index = 6;
    CU_ASSERT_EQUAL(slow_disk_others_ms(followers, voters, 3, 6, 59999), 2000);
    CU_ASSERT_EQUAL(slow_disk_others_ms(followers, voters, 3, 7, 60000), 0);
    CU_ASSERT_EQUAL(slow_disk_others_ms(followers, voters, 3, 7, 61000), 1000);
    /* A node that leads again has forgotten its earlier term. */
    CU_ASSERT_EQUAL(slow_disk_others_ms(followers, voters, 0, 7, 62000), 0);
    CU_ASSERT_EQUAL(slow_disk_others_ms(followers, voters, 3, 7, 63000), 0);
}
