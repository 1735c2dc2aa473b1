/* test_timeouts.c -- the measured round trips, and the timeouts that follow them. */
#include "lib/unit.h"
#include "lib/unit_log.h"
#include "replica/members/leader_priority.h"
#include "replica/replica_internal.h"
#include "replica/time/round_trips.h"
#include "unit/replica/three_nodes.h"

enum { FAR_MS = 300, SEEDS = 12 }; /* FAR_MS is one way */

/* Opens a cluster in which each node from first_far on is distant from all others. */
static void open_spread(uint64_t seed, uint32_t count, uint32_t first_far, bool follows)
{
    lab_open(&lab, &(struct lab_options){.nodes_count = count,
                                         .seed = seed,
                                         .uses_leases = true,
                                         .timers.follows_round_trips = follows});
    for (uint32_t i = first_far; i < count; i++) {
        for (uint32_t j = 0; j < i; j++) {
            lab_network_set_distance(&lab.network, i, j, FAR_MS);
        }
    }
}

static void close_spread(void)
{
    CU_ASSERT_EQUAL(lab.failures, 0);
    lab_close(&lab);
}

static uint64_t estimate_ms(uint32_t node, uint32_t peer)
{
    return round_trips_estimate_us(lab.nodes[node].replica, lab_id(peer)) / 1000;
}

static bool is_far(uint32_t node, uint32_t peer)
{
    return estimate_ms(node, peer) >= 2 * FAR_MS && estimate_ms(node, peer) <= 2 * FAR_MS + 2;
}

static uint32_t timeout_min_ms(const struct lab_node *node)
{
    return round_trips_timers(node->replica).election_ms_min;
}

static void expect_kept(struct lab_node *leader, uint64_t ms)
{
    CU_ASSERT_PTR_NOT_NULL_FATAL(leader);
    uint64_t term = leader->replica->status.term;
    lab_run_for(&lab, ms);
    CU_ASSERT_PTR_EQUAL(lab_leader(&lab), leader);
    CU_ASSERT_EQUAL(leader->replica->status.term, term);
}

UNIT_TEST(replica_timeouts, distant_nodes_elect_a_leader_and_keep_it)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        open_spread(seed, 3, 0, true);
        expect_kept(lab_run_to_leader(&lab, 20000), 20000);
        CU_ASSERT(is_far(0, 1) && is_far(1, 2) && is_far(2, 0));
        struct raft_timers timers = round_trips_timers(lab_follower(&lab)->replica);
        CU_ASSERT_EQUAL(timers.election_ms_min / 100, 24);
        CU_ASSERT_EQUAL(timers.election_ms_max / 100, 48);
        close_spread();
    }
}

UNIT_TEST(replica_timeouts, timeouts_that_were_set_stay_fixed)
{
    open_spread(1, 3, 0, false);
    CU_ASSERT_PTR_NULL(lab_run_to_leader(&lab, 20000));
    CU_ASSERT(is_far(0, 1));
    CU_ASSERT_EQUAL(timeout_min_ms(&lab.nodes[0]), 150);
    close_spread();
}

UNIT_TEST(replica_timeouts, a_distant_voter_does_not_slow_the_failover_of_a_close_majority)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        open_spread(seed, 5, 4, true);
        lab_run_for(&lab, 12000);
        CU_ASSERT(is_far(0, 4));
        lab_crash(lab_leader(&lab));
        CU_ASSERT_PTR_NOT_NULL(lab_run_to_leader(&lab, 1000));
        close_spread();
    }
}

UNIT_TEST(replica_timeouts, a_distant_voter_completes_the_majority_when_a_close_one_fails)
{
    uint64_t terms = 0;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        open_spread(seed, 3, 2, true);
        lab_run_for(&lab, 12000);
        struct lab_node *leader = lab_leader(&lab);
        CU_ASSERT_FATAL(leader != NULL && leader->number < 2);
        uint64_t term = leader->replica->status.term;
        lab_crash(leader);
        leader = lab_run_to_leader(&lab, 20000);
        expect_kept(leader, 10000);
        terms += leader->replica->status.term - term;
        close_spread();
    }
    CU_ASSERT(terms <= 2 * SEEDS); /* Some votes are split, but most elections succeed. */
}

UNIT_TEST(replica_timeouts, pauses_do_not_raise_the_estimate)
{
    open_spread(1, 3, 3, true);
    lab_run_for(&lab, 1000);
    for (uint32_t pause = 0; pause < 6; pause++) {
        lab_pause(&lab.nodes[pause % 2]);
        lab_run_for(&lab, 22000);
        lab_resume(&lab.nodes[pause % 2]);
        for (uint32_t ms = 0; ms < 300; ms++) {
            lab_run_for(&lab, 1);
            CU_ASSERT(estimate_ms(0, 1) <= 2 && estimate_ms(1, 0) <= 2 && estimate_ms(2, 0) <= 2);
        }
    }
    close_spread();
}

UNIT_TEST(replica_timeouts, timeouts_follow_a_changing_network_up_to_a_limit)
{
    open_spread(1, 3, 3, true);
    lab_run_for(&lab, 6000);
    CU_ASSERT_EQUAL(timeout_min_ms(&lab.nodes[0]), 150);
    CU_ASSERT_EQUAL(round_trips_allowance_ms(lab.nodes[0].replica), 0);
    lab.network.delay_ms_min = lab.network.delay_ms_max = FAR_MS;
    lab_run_for(&lab, 9000); /* Without probes, three samples would take 15 s. */
    CU_ASSERT(is_far(0, 1));
    CU_ASSERT_EQUAL(round_trips_allowance_ms(lab.nodes[0].replica), 8 * FAR_MS);
    lab.network.delay_ms_min = lab.network.delay_ms_max = 1500;
    lab_run_for(&lab, 40000);
    CU_ASSERT_EQUAL(timeout_min_ms(&lab.nodes[0]), 4 * RAFT_ROUND_TRIP_MS_MAX);
    lab.network.delay_ms_min = lab.network.delay_ms_max = 0;
    lab_run_for(&lab, 12000);
    CU_ASSERT_EQUAL(timeout_min_ms(&lab.nodes[0]), 150);
    close_spread();
}

/* A restarted node keeps only the configured promise, so no lease may rest on a longer one. */
UNIT_TEST(replica_timeouts, a_lease_does_not_grow_with_the_timeouts)
{
    open_spread(1, 3, 3, true);
    lab.network.delay_ms_min = lab.network.delay_ms_max = 25;
    lab_run_for(&lab, 12000);
    struct lab_node *leader = lab_leader(&lab);
    CU_ASSERT_EQUAL(timeout_min_ms(lab_follower(&lab)), 200);
    uint64_t longest_ms = 0;
    for (uint32_t ms = 0; ms < 500; ms++) {
        lab_run_for(&lab, 1);
        uint64_t until_ms = raft_lease_until_ms(leader->replica->raft);
        uint64_t now_ms = lab_node_ms(leader);
        longest_ms = until_ms > now_ms + longest_ms ? until_ms - now_ms : longest_ms;
    }
    CU_ASSERT(longest_ms > 0 && longest_ms <= 125 - 50);
    close_spread();
}

UNIT_TEST(replica_timeouts, a_login_on_a_distant_follower_knows_a_user_that_was_just_created)
{
    struct lab_client admin = {0};
    struct lab_client user = {0};
    open_spread(1, 5, 0, true);
    lab_run_for(&lab, 30000);
    lab_client_open(&admin, lab_leader(&lab), NULL);
    lab_client_open(&user, lab_follower(&lab), NULL);
    /* The follower hears nothing for longer than a login waits on a local network. */
    lab_network_clog(&lab.network, admin.node->number, user.node->number, lab.now_ms + 1500);
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&admin, "ACL SETUSER u on >secret", 700), "+OK\r\n");
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&user, "AUTH u secret", 3000), "+OK\r\n");
    lab_client_deinit(&admin);
    lab_client_deinit(&user);
    close_spread();
}

UNIT_TEST(replica_timeouts, an_echo_for_an_earlier_process_is_no_sample)
{
    open_spread(1, 3, 3, true);
    lab_run_for(&lab, 1000);
    struct replica *replica = lab.nodes[0].replica;
    uint64_t first_us = replica->round_trips->first_stamp_us;
    lab_begin_turn(&lab.nodes[0]);
    round_trips_receive(replica, 77, &(struct peer_echo){.sent_us = 1, .echoed_us = first_us - 1});
    CU_ASSERT_EQUAL(round_trips_estimate_us(replica, 77), 0);
    round_trips_receive(replica, 77, &(struct peer_echo){.sent_us = 1, .echoed_us = first_us});
    CU_ASSERT_EQUAL(round_trips_estimate_us(replica, 77), 1000000);
    close_spread();
}

UNIT_TEST(replica_timeouts, a_distant_voter_of_high_priority_gets_leadership_under_writes)
{
    open_spread(1, 3, 2, true);
    lab_run_for(&lab, 10000);
    struct lab_node *distant = &lab.nodes[2];
    struct lab_client client;
    CU_ASSERT_FATAL(lab_leader(&lab) != NULL && lab_leader(&lab) != distant);
    lab_client_open(&client, lab_leader(&lab), &(struct lab_client_hooks){0});
    lab_begin_turn(distant);
    replica_set_placement(distant->replica, &(struct placement){.is_known = true, .priority = 200});
    for (uint32_t ms = 0; ms < 15000 && lab_leader(&lab) != distant; ms += 20) {
        lab_client_say(&client, "INCR key");
        lab_run_for(&lab, 20);
    }
    expect_kept(distant, 5000);
    lab_client_deinit(&client);
    close_spread();
}

UNIT_TEST(replica_timeouts, each_node_warns_once_if_fixed_timeouts_prevent_an_election)
{
    for (int follows = 0; follows < 2; follows++) {
        unit_log_keep(LOGGER_WARNING);
        open_spread(1, 3, 1, follows);
        lab_run_for(&lab, 20000);
        CU_ASSERT_EQUAL(unit_log_count_kept("remove election-timeout-min"), follows ? 0 : 3);
        close_spread();
    }
}
