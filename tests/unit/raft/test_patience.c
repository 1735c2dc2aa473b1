/* test_patience.c -- a leader that is busy in one piece, and says so before, is not replaced. */
#include "lib/unit.h"
#include "unit/raft/cluster.h"

enum { PATIENCE_MS = 1000 };

static void start_three(struct cluster *cluster)
{
    cluster_init(cluster, 3, 0, 5);
    cluster_start_all(cluster);
    cluster_elect(cluster, 1);
    cluster_run(cluster, 200);
}

/* The leader asks for patience, and is heard. */
static void ask(struct cluster *cluster)
{
    struct raft_event deadline = {.type = RAFT_EVENT_DEADLINE};
    CU_ASSERT_TRUE(raft_ask_patience(cluster->nodes[1].raft, PATIENCE_MS));
    CU_ASSERT_EQUAL(cluster_step(cluster, 1, &deadline), RESULT_OK);
    cluster_deliver_all(cluster);
}

UNIT_TEST(raft_patience, followers_wait_for_a_busy_leader_and_not_for_ever)
{
    struct cluster cluster;
    start_three(&cluster);
    uint64_t term = cluster_status(&cluster, 1).term;
    ask(&cluster);
    cluster_isolate(&cluster, 1, true);
    cluster_run(&cluster, PATIENCE_MS);
    CU_ASSERT_EQUAL(cluster_status(&cluster, 2).leader, 1);
    CU_ASSERT_EQUAL(cluster_status(&cluster, 3).leader, 1);
    cluster_run(&cluster, PATIENCE_MS);
    CU_ASSERT_NOT_EQUAL(cluster_leader(&cluster), 1);
    CU_ASSERT(cluster_status(&cluster, cluster_leader(&cluster)).term > term);
    cluster_deinit(&cluster);
}

UNIT_TEST(raft_patience, a_leader_waits_for_busy_followers_and_not_for_ever)
{
    struct cluster cluster;
    start_three(&cluster);
    ask(&cluster);
    cluster_isolate(&cluster, 1, true);
    cluster_run(&cluster, PATIENCE_MS);
    CU_ASSERT_EQUAL(cluster_status(&cluster, 1).role, RAFT_LEADER);
    /* Asking on and on does not keep one in office whom nobody answers. */
    for (int i = 0; i < 20; i++) {
        (void)raft_ask_patience(cluster.nodes[1].raft, PATIENCE_MS);
        cluster_run(&cluster, 50);
    }
    CU_ASSERT_NOT_EQUAL(cluster_status(&cluster, 1).role, RAFT_LEADER);
    cluster_deinit(&cluster);
}

UNIT_TEST(raft_patience, is_over_when_nothing_large_is_under_way)
{
    struct cluster cluster;
    start_three(&cluster);
    ask(&cluster);
    cluster_run(&cluster, PATIENCE_MS + 100);
    cluster_isolate(&cluster, 1, true);
    cluster_run(&cluster, PATIENCE_MS);
    CU_ASSERT_NOT_EQUAL(cluster_leader(&cluster), 1);
    CU_ASSERT_NOT_EQUAL(cluster_status(&cluster, 1).role, RAFT_LEADER);
    cluster_deinit(&cluster);
}

/* All have applied something that took longer than any patience that can be asked for. */
static void stand_still(struct cluster *cluster, uint64_t busy_ms)
{
    for (uint32_t i = 1; i <= 3; i++) {
        cluster_isolate(cluster, i, true);
        raft_note_standstill(cluster->nodes[i].raft, cluster->now_ms, busy_ms);
    }
}

UNIT_TEST(raft_patience, leaves_out_the_time_in_which_all_stood_still)
{
    enum { BUSY_MS = 2 * RAFT_PATIENCE_MS_MAX };
    struct cluster cluster;
    start_three(&cluster);
    uint64_t term = cluster_status(&cluster, 1).term;
    stand_still(&cluster, BUSY_MS);
    cluster_run(&cluster, BUSY_MS + BUSY_MS / 2); /* the leader takes half as long again */
    for (uint32_t i = 1; i <= 3; i++) {
        cluster_isolate(&cluster, i, false);
    }
    cluster_run(&cluster, 1000);
    CU_ASSERT_EQUAL(cluster_leader(&cluster), 1);
    CU_ASSERT_EQUAL(cluster_status(&cluster, 1).term, term);
    cluster_deinit(&cluster);
}

UNIT_TEST(raft_patience, a_leader_that_died_while_all_stood_still_is_replaced)
{
    enum { BUSY_MS = 3000 };
    struct cluster cluster;
    start_three(&cluster);
    stand_still(&cluster, BUSY_MS);
    cluster_run(&cluster, BUSY_MS);
    cluster_cut(&cluster, 2, 3, false);
    cluster_run(&cluster, BUSY_MS - 100);
    CU_ASSERT_EQUAL(cluster_status(&cluster, 2).leader, 1);
    cluster_run(&cluster, 2000);
    CU_ASSERT_NOT_EQUAL(cluster_leader(&cluster), 1);
    CU_ASSERT_NOT_EQUAL(cluster_status(&cluster, 1).role, RAFT_LEADER);
    cluster_deinit(&cluster);
}

/* Whoever was heard behind it is through, and excused no longer. */
UNIT_TEST(raft_patience, ends_with_the_first_word_behind_a_standstill)
{
    enum { BUSY_MS = 20000 };
    struct cluster cluster;
    start_three(&cluster);
    stand_still(&cluster, BUSY_MS);
    cluster_run(&cluster, BUSY_MS);
    for (uint32_t i = 1; i <= 3; i++) {
        cluster_isolate(&cluster, i, false);
    }
    cluster_run(&cluster, 500);
    CU_ASSERT_EQUAL(cluster_leader(&cluster), 1);
    cluster_isolate(&cluster, 1, true);
    cluster_run(&cluster, 2000);
    CU_ASSERT_NOT_EQUAL(cluster_leader(&cluster), 1);
    CU_ASSERT_NOT_EQUAL(cluster_status(&cluster, 1).role, RAFT_LEADER);
    cluster_deinit(&cluster);
}

/* Long enough for several rounds of an election, and far less than any extension in these tests. */
enum { ELECTION_MS = 1500, STALL_MS = 25000 };

UNIT_TEST(raft_patience, ends_when_the_leader_has_stepped_down)
{
    struct cluster cluster;
    start_three(&cluster);
    cluster_isolate(&cluster, 1, true);
    raft_note_standstill(cluster.nodes[2].raft, cluster.now_ms, STALL_MS);
    raft_note_standstill(cluster.nodes[3].raft, cluster.now_ms, STALL_MS);
    cluster_run(&cluster, STALL_MS);
    CU_ASSERT_EQUAL(cluster_leader(&cluster), RAFT_ID_NONE);
    cluster_isolate(&cluster, 1, false);
    cluster_run(&cluster, ELECTION_MS);
    CU_ASSERT_NOT_EQUAL(cluster_leader(&cluster), RAFT_ID_NONE);
    cluster_deinit(&cluster);
}

UNIT_TEST(raft_patience, ends_when_the_leader_that_asked_has_restarted)
{
    struct cluster cluster;
    struct raft_event deadline = {.type = RAFT_EVENT_DEADLINE};
    start_three(&cluster);
    CU_ASSERT_TRUE(raft_ask_patience(cluster.nodes[1].raft, RAFT_PATIENCE_MS_MAX));
    CU_ASSERT_EQUAL(cluster_step(&cluster, 1, &deadline), RESULT_OK);
    cluster_deliver_all(&cluster);
    cluster_start(&cluster, 1);
    cluster_run(&cluster, ELECTION_MS);
    CU_ASSERT_NOT_EQUAL(cluster_leader(&cluster), RAFT_ID_NONE);
    cluster_deinit(&cluster);
}

/* Node 3 does not stall, and asks for votes all the time. */
UNIT_TEST(raft_patience, does_not_end_when_another_follower_asks_for_votes)
{
    struct cluster cluster;
    start_three(&cluster);
    cluster_isolate(&cluster, 1, true);
    raft_note_standstill(cluster.nodes[1].raft, cluster.now_ms, STALL_MS);
    raft_note_standstill(cluster.nodes[2].raft, cluster.now_ms, STALL_MS);
    cluster_run(&cluster, STALL_MS + ELECTION_MS);
    CU_ASSERT_EQUAL(cluster_leader(&cluster), 1);
    CU_ASSERT_EQUAL(cluster_status(&cluster, 2).leader, 1);
    cluster_deinit(&cluster);
}

UNIT_TEST(raft_patience, ends_when_a_later_term_has_no_known_leader)
{
    struct cluster cluster;
    start_three(&cluster);
    stand_still(&cluster, STALL_MS);
    struct raft_message reply = {.type = RAFT_MESSAGE_VOTE_REPLY, .from = 3, .to = 2};
    reply.term = cluster_status(&cluster, 2).term + 1;
    CU_ASSERT_EQUAL(cluster_receive(&cluster, &reply), RESULT_OK);
    cluster_run(&cluster, ELECTION_MS);
    CU_ASSERT_EQUAL(cluster_status(&cluster, 2).role, RAFT_PRE_CANDIDATE);
    cluster_deinit(&cluster);
}
