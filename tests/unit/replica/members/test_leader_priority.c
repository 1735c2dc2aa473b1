/* test_leader_priority.c -- leadership moves to the best voter, and does not flap. */
#include "replica/members/leader_priority.h"

#include <stdio.h>

#include "lib/unit.h"
#include "replica/members/health.h"
#include "replica/replica_internal.h"
#include "unit/replica/three_nodes.h"

enum { FIT_MS = LEADER_PRIORITY_FIT_MS, SLACK_MS = 1500, LONG_MS = 6 * FIT_MS };

static struct lab_node *first, *second, *third; /* first leads at the start */

static void set_priority(struct lab_node *node, uint32_t priority)
{
    struct placement *placement = &lab.options.placements[node->number];
    *placement = (struct placement){.is_known = true, .priority = priority};
    lab_begin_turn(node);
    replica_set_placement(node->replica, placement);
    lab_run_for(&lab, 20);
}

/* No node has been fit for long when this returns. */
static void open_with(uint64_t seed, uint32_t of_first, uint32_t of_second, uint32_t of_third)
{
    first = open_three(seed);
    second = &lab.nodes[(first->number + 1) % 3];
    third = &lab.nodes[(first->number + 2) % 3];
    set_priority(first, of_first);
    set_priority(second, of_second);
    set_priority(third, of_third);
}

/* How long it takes until a node leads; max_ms if it does not. */
static uint64_t ms_until_leads(const struct lab_node *node, uint64_t max_ms)
{
    uint64_t ms = 0;
    for (; ms < max_ms && lab_leader(&lab) != node; ms += 10) {
        lab_run_for(&lab, 10);
    }
    return ms;
}

#define ASSERT_LEADS_AFTER(node, wait_ms)                                                          \
    do {                                                                                           \
        uint64_t took_ms = ms_until_leads(node, (wait_ms) + SLACK_MS);                             \
        CU_ASSERT(took_ms + SLACK_MS > (wait_ms) && took_ms < (wait_ms) + SLACK_MS);               \
    } while (0)

static bool term_stays(uint64_t ms)
{
    uint64_t term = lab_leader(&lab)->replica->status.term;
    lab_run_for(&lab, ms);
    return lab_leader(&lab) != NULL && lab_leader(&lab)->replica->status.term == term;
}

static void restart(struct lab_node *node)
{
    lab_crash(node);
    lab_run_for(&lab, 1000);
    lab_start(node);
    for (uint32_t i = 0; i < 3; i++) {
        if (i != node->number) {
            lab_begin_turn(&lab.nodes[i]);
            replica_on_peer_unreachable(lab.nodes[i].replica, lab_id(node->number));
            replica_on_peer_connected(lab.nodes[i].replica, lab_id(node->number), LEVEL_LATEST);
        }
    }
}

static const char *ask_about(const char *subcommand, const struct lab_node *node)
{
    char words[64];
    (void)snprintf(words, sizeof(words), "QUORUM %s node-%u", subcommand, node->number + 1);
    return ask(&clients[third->number], words);
}

UNIT_TEST(leader_priority, the_highest_priority_leads_after_a_while_and_stays)
{
    open_with(1, 100, 200, 300);
    uint64_t term = first->replica->status.term;
    ASSERT_LEADS_AFTER(third, FIT_MS);
    CU_ASSERT_EQUAL(third->replica->status.term, term + 1);
    CU_ASSERT(term_stays(LONG_MS));
    close_three();
}

UNIT_TEST(leader_priority, equal_priorities_move_nothing)
{
    open_with(2, 200, 200, 100);
    CU_ASSERT(term_stays(LONG_MS));
    close_three();
}

UNIT_TEST(leader_priority, a_node_that_reports_none_has_the_default)
{
    open_with(3, 100, 100, 0);
    lab_begin_turn(second);
    replica_set_placement(second->replica, &(struct placement){0});
    CU_ASSERT(term_stays(LONG_MS));
    set_priority(first, 99);
    ASSERT_LEADS_AFTER(second, 0);
    close_three();
}

UNIT_TEST(leader_priority, a_node_that_is_not_ready_does_not_get_it)
{
    open_with(4, 100, 200, 100);
    replica_note_disk(second->replica, HEALTH_DISK_SLOW_MS + 1, false);
    CU_ASSERT(term_stays(LONG_MS));
    replica_note_disk(second->replica, 0, false);
    lab_begin_turn(second);
    replica_set_disk_state(second->replica, REPLICA_DISK_LOW);
    CU_ASSERT(term_stays(LONG_MS));
    lab_begin_turn(second);
    replica_set_disk_state(second->replica, REPLICA_DISK_OK);
    ASSERT_LEADS_AFTER(second, FIT_MS);
    replica_note_stop(first->replica);
    set_priority(first, 300);
    CU_ASSERT(term_stays(LONG_MS));
    close_three();
}

UNIT_TEST(leader_priority, a_node_that_lags_does_not_get_it)
{
    /* With the steady delay, only the node's match index shows that it lags. */
    for (int is_steady = 0; is_steady < 2; is_steady++) {
        open_with(5, 100, 200, 100);
        second->disk.delay_ms_min = is_steady ? 1800 : 0;
        second->disk.delay_ms_max = is_steady ? 0 : 4000;
        for (int i = 0; i < LONG_MS / 100; i++) {
            expect(&clients[first->number], "SET k v", "+OK\r\n");
            lab_run_for(&lab, 100);
            CU_ASSERT_EQUAL_FATAL(first->replica->status.transfer_to, RAFT_ID_NONE);
        }
        CU_ASSERT_PTR_EQUAL(lab_leader(&lab), first);
        close_three();
    }
}

UNIT_TEST(leader_priority, a_node_without_a_majority_does_not_get_it)
{
    struct lab_options options = {.nodes_count = 5, .seed = 6};
    lab_open(&lab, &options);
    first = lab_run_to_leader(&lab, 5000);
    second = lab_follower(&lab);
    lab_isolate(second);
    lab_network_cut(&lab.network, first->number, second->number, false);
    lab_network_cut(&lab.network, second->number, first->number, false);
    set_priority(second, 200);
    CU_ASSERT(term_stays(LONG_MS));
    lab_close(&lab);
}

UNIT_TEST(leader_priority, each_failed_transfer_doubles_the_wait)
{
    open_with(7, 100, 200, 100);
    lab.network.lost_type = PEER_FRAME_TIMEOUT_NOW;
    CU_ASSERT(term_stays(FIT_MS + 2 * FIT_MS + 2 * SLACK_MS));
    lab.network.lost_type = 0;
    CU_ASSERT(term_stays(2 * FIT_MS));
    CU_ASSERT(ms_until_leads(second, LONG_MS) < 2 * FIT_MS + SLACK_MS);
    close_three();
}

UNIT_TEST(leader_priority, each_crash_doubles_the_wait_until_it_is_forgotten)
{
    open_with(8, 200, 100, 100);
    lab_run_for(&lab, 1000);
    for (int crashes = 1; crashes <= 3; crashes++) {
        restart(first);
        ASSERT_LEADS_AFTER(first, (uint64_t)FIT_MS << crashes);
    }
    lab_run_for(&lab, LEADER_PRIORITY_FORGET_MS);
    restart(first);
    ASSERT_LEADS_AFTER(first, 2 * FIT_MS);
    close_three();
}

UNIT_TEST(leader_priority, crashes_of_a_follower_count_too)
{
    open_with(9, 100, 200, 100);
    for (int i = 0; i < 2; i++) {
        lab_run_for(&lab, 1000);
        restart(second);
    }
    ASSERT_LEADS_AFTER(second, 4 * FIT_MS);
    close_three();
}

UNIT_TEST(leader_priority, a_leader_that_was_cut_off_waits_longer)
{
    open_with(10, 200, 100, 100);
    lab_isolate(first);
    lab_run_for(&lab, 1000);
    lab_network_heal(&lab.network);
    lab_run_for(&lab, 2 * FIT_MS - SLACK_MS);
    CU_ASSERT_PTR_NOT_EQUAL(lab_leader(&lab), first);
    CU_ASSERT(ms_until_leads(first, LONG_MS) < LONG_MS);
    close_three();
}

UNIT_TEST(leader_priority, zero_loses_every_election_that_another_can_win)
{
    for (uint64_t seed = 20; seed < 40; seed++) {
        open_with(seed, 100, 0, 1);
        lab_run_for(&lab, 200);
        lab_crash(first);
        CU_ASSERT(ms_until_leads(third, 1000) <= 350);
        close_three();
    }
}

UNIT_TEST(leader_priority, zeroes_do_not_wait_for_each_other)
{
    open_with(11, 100, 0, 0);
    lab_crash(first);
    CU_ASSERT_PTR_NOT_NULL(lab_run_to_leader(&lab, 350));
    close_three();
}

UNIT_TEST(leader_priority, zero_wins_with_the_only_complete_log_and_hands_over)
{
    open_with(12, 100, 0, 100);
    lab_run_for(&lab, 1000);
    lab_network_cut(&lab.network, first->number, third->number, true);
    expect(&clients[first->number], "SET k v", "+OK\r\n");
    lab_crash(first);
    CU_ASSERT(ms_until_leads(second, 1000) <= 350);
    ASSERT_LEADS_AFTER(third, LEADER_PRIORITY_FIT_MS_FROM_ZERO);
    expect(&clients[third->number], "GET k", "$1\r\nv\r\n");
    close_three();
}

UNIT_TEST(leader_priority, a_manual_transfer_holds_for_a_minute_or_until_a_priority_changes)
{
    open_with(13, 200, 0, 100);
    CU_ASSERT_STRING_EQUAL(ask_about("TRANSFER", second), "+OK\r\n");
    ASSERT_LEADS_AFTER(first, LEADER_PRIORITY_MANUAL_MS);
    CU_ASSERT_STRING_EQUAL(ask_about("TRANSFER", third), "+OK\r\n");
    CU_ASSERT(term_stays(LONG_MS));
    set_priority(first, 201);
    ASSERT_LEADS_AFTER(first, 0);
    close_three();
}

UNIT_TEST(leader_priority, a_leader_that_gives_way_prefers_the_higher_priority)
{
    for (uint64_t seed = 0; seed < 6; seed++) {
        bool is_second = seed % 2 == 0;
        open_with(50 + seed / 2, 300, is_second ? 200 : 100, is_second ? 100 : 200);
        lab_run_for(&lab, 1000);
        lab_begin_turn(first);
        if (seed / 2 == 0) {
            replica_transfer_leadership(first->replica);
        } else if (seed / 2 == 1) {
            replica_set_disk_state(first->replica, REPLICA_DISK_LOW);
        } else {
            CU_ASSERT_EQUAL(ask_about("DEMOTE", first)[0], ':');
        }
        CU_ASSERT(ms_until_leads(is_second ? second : third, 1000) < 100);
        close_three();
    }
}

UNIT_TEST(leader_priority, a_demoted_voter_serves_clients_and_never_leads_again)
{
    open_with(14, 300, 100, 100);
    CU_ASSERT_EQUAL(ask_about("DEMOTE", first)[0], ':');
    expect(&clients[first->number], "SET k v", "+OK\r\n");
    expect(&clients[first->number], "GET k", "$1\r\nv\r\n");
    restart(first);
    CU_ASSERT(term_stays(LONG_MS));
    lab_crash(first);
    lab_wipe(first);
    lab_start(first);
    CU_ASSERT(term_stays(LONG_MS));
    CU_ASSERT_EQUAL(first->replica->applied_index, second->replica->applied_index);
    CU_ASSERT_EQUAL(replica_member_role(second->replica, lab_id(first->number)), RAFT_LEARNER);
    CU_ASSERT_EQUAL(ask_about("DEMOTE", second)[0], ':');
    CU_ASSERT_NSTRING_EQUAL(ask_about("DEMOTE", third), "-LASTVOTER ", 11);
    close_three();
}
