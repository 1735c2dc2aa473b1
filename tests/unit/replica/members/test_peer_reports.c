/* test_peer_reports.c -- what a node makes of the clocks and options that its peers report. */
#include "replica/settings/differences.h"
#include "replica/time/wall_clocks.h"
#include "unit/replica/lone.h"

static void report_clock(uint64_t peer, int64_t ahead_ms)
{
    lone_receive_info(
        peer, (struct peer_node_info){.told_more = true, .wall_ms = LONE_WALL_MS + ahead_ms});
}

UNIT_TEST(replica_peer_reports, only_recent_clocks_of_voters_count)
{
    lone_open_with(&(struct lone_setup){.members = 4, .learners = 1 << 4});
    report_clock(4, -900);
    report_clock(STRANGER, -900);
    lone_receive_info(2, (struct peer_node_info){.told_more = false});
    CU_ASSERT_EQUAL(wall_clocks_error_ms(lone), 0);
    report_clock(2, -40000);
    lone_pass(30000);
    CU_ASSERT_EQUAL(wall_clocks_error_ms(lone), 10000);
    lone_pass(1);
    CU_ASSERT_EQUAL(wall_clocks_error_ms(lone), 0);
    lone_close();
}

UNIT_TEST(replica_peer_reports, two_clocks_more_than_two_seconds_apart_are_logged_every_ten_minutes)
{
    lone_open(3);
    ASSERT_LOGS(report_clock(2, 2000), "clock", 0);
    ASSERT_LOGS(report_clock(2, 2001), "are 2001 ms apart", 1);
    lone_pass(599999);
    ASSERT_LOGS(report_clock(2, 2001), "clock", 0);
    lone_pass(1);
    ASSERT_LOGS(report_clock(2, 2001), "are 2001 ms apart", 1);
    ASSERT_LOGS(report_clock(2, 0), "agrees with the other nodes again", 1);
    ASSERT_LOGS(report_clock(2, 0), "clock", 0);
    ASSERT_LOGS(report_clock(2, -2001), "are 2001 ms apart", 1);
    lone_close();
}

UNIT_TEST(replica_peer_reports, of_three_clocks_the_own_one_is_logged_if_it_is_far_from_the_middle)
{
    for (int64_t sign = -1; sign <= 1; sign += 2) {
        lone_open(3);
        report_clock(2, sign * 2000);
        ASSERT_LOGS(report_clock(3, sign * 5000), "clock", 0);
        ASSERT_LOGS(report_clock(2, sign * 2001),
                    sign < 0 ? "is 2001 ms ahead of the clocks" : "is 2001 ms behind the clocks",
                    1);
        lone_close();
    }
}

UNIT_TEST(replica_peer_reports, a_difference_is_logged_once_and_only_if_the_value_is_known)
{
    lone_open(3);
    lone_follow(2);
    lone_receive_info(2, (struct peer_node_info){.access.has_password = true,
                                                 .memory_bytes_max = 5,
                                                 .eviction = PEER_EVICTS_ALL});
    ASSERT_LOGS(differences_review(lone), "the nodes differ", 0);
    lone_receive_info(2, (struct peer_node_info){.name = "node-2", .memory_bytes_max = 5});
    ASSERT_LOGS(differences_review(lone), "the nodes differ", 1);
    ASSERT_LOGS(differences_review(lone), "the nodes differ", 0);
    lone_run("QUORUM SET maxmemory 100000000 maxmemory-policy noeviction");
    ASSERT_LOGS(differences_review(lone), "the nodes differ", 0);
    lone_close();
}

static void measure(const char *text, void *context)
{
    *(size_t *)context = strlen(text);
}

UNIT_TEST(replica_peer_reports, a_difference_with_many_members_is_cut_to_fit)
{
    size_t size = 0;
    lone_open(LIMIT_MEMBERS);
    for (uint64_t peer = 2; peer <= LIMIT_MEMBERS; peer++) {
        lone_receive_info(
            peer, (struct peer_node_info){.name = "node", .eviction = PEER_EVICTS_VOLATILE});
    }
    replica_visit_differences(lone, measure, &size);
    CU_ASSERT_EQUAL(size, 511);
    lone_close();
}

static uint32_t count_announcements(uint64_t bytes_max, enum eviction_policy policy)
{
    struct replica_options options = replica_get_options(lone);
    options.memory.bytes_max = bytes_max;
    options.memory.policy = policy;
    replica_set_options(lone, &options);
    return lone_take_sent(PEER_MESSAGE_NODE_INFO);
}

UNIT_TEST(replica_peer_reports, a_node_reports_its_memory_options_when_one_of_them_changes)
{
    lone_open(3);
    CU_ASSERT_EQUAL(count_announcements(1 << 30, EVICT_NOTHING), 2);
    CU_ASSERT_EQUAL(count_announcements(1 << 30, EVICT_NOTHING), 0);
    CU_ASSERT_EQUAL(count_announcements(1 << 30, EVICT_ALLKEYS_LRU), 2);
    lone_close();
}
