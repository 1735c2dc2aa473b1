/* test_patience.c -- a short command may take long: the others hear of it before it is applied. */
#include "lib/unit.h"
#include "replica/members/health.h"
#include "replica/replica_internal.h"
#include "replica/time/patience.h"
#include "unit/replica/three_nodes.h"

/* Makes a sorted set of 30,000 members, by commands that are short work each. */
static void fill(struct lab_client *client)
{
    char text[64];
    for (int i = 0; i < 30000; i++) {
        (void)snprintf(text, sizeof(text), "ZADD z %d member:%d", i, i);
        lab_client_say(client, text);
        if (i % 100 == 0) {
            lab_run_for(&lab, 1);
        }
    }
    lab_run_for(&lab, 5000); /* whatever was asked for meanwhile is over */
    (void)lab_client_hear(client, 1);
}

/* Whether the leader keeps its place when it stands still for longer than an election takes. */
static bool outlasts_a_pause_behind(struct lab_client *client, const char *words)
{
    struct lab_node *leader = lab_leader(&lab);
    lab_client_say(client, words);
    lab_run_for(&lab, 30);
    lab_pause(leader);
    lab_run_for(&lab, 400);
    lab_resume(leader);
    lab_run_for(&lab, 10);
    return lab_leader(&lab) == leader;
}

UNIT_TEST(replica_patience, is_asked_for_what_goes_through_many_elements)
{
    struct lab_node *leader = open_three(1);
    struct lab_client *client = &clients[lab_follower(&lab)->number];
    fill(client);
    CU_ASSERT_PTR_EQUAL_FATAL(lab_leader(&lab), leader);
    CU_ASSERT_TRUE(outlasts_a_pause_behind(client, "ZUNIONSTORE sum 2 z z"));
    lab_run_for(&lab, 5000);
    CU_ASSERT_FALSE(outlasts_a_pause_behind(client, "ZREMRANGEBYRANK sum 0 9"));
    close_three();
}

UNIT_TEST(replica_patience, is_asked_for_reads_of_the_leader_too)
{
    struct lab_node *leader = open_three(2);
    struct lab_client *client = &clients[leader->number];
    fill(client);
    CU_ASSERT_PTR_EQUAL_FATAL(lab_leader(&lab), leader);
    CU_ASSERT_TRUE(outlasts_a_pause_behind(client, "ZUNION 2 z z"));
    lab_run_for(&lab, 5000);
    lab_client_say(client, "READONLY");
    CU_ASSERT_TRUE(outlasts_a_pause_behind(client, "ZUNION 2 z z"));
    lab_run_for(&lab, 5000);
    CU_ASSERT_FALSE(outlasts_a_pause_behind(client, "ZRANGE z 0 9"));
    close_three();
}

/* They are little to send, and take as long as they are many. */
UNIT_TEST(replica_patience, is_asked_for_a_transaction_of_many_small_commands)
{
    struct lab_node *leader = open_three(3);
    struct lab_client *client = &clients[lab_follower(&lab)->number];
    lab_client_say(client, "MULTI");
    for (int i = 0; i < 40000; i++) {
        lab_client_say(client, "LLEN l");
        if (i % 100 == 0) {
            lab_run_for(&lab, 1);
        }
    }
    lab_run_for(&lab, 5000);
    CU_ASSERT_PTR_EQUAL_FATAL(lab_leader(&lab), leader);
    CU_ASSERT_TRUE(outlasts_a_pause_behind(client, "EXEC"));
    close_three();
}

/* All nodes are busy with it for longer than anybody waits for a heartbeat, each as long as its
 * machine lets it. */
UNIT_TEST(replica_patience, a_leader_outlasts_what_all_nodes_have_to_apply)
{
    static const uint64_t slowness[][3] = {{25, 25, 25}, {30, 20, 25}, {20, 30, 38}};
    for (uint64_t i = 0; i < sizeof(slowness) / sizeof(slowness[0]); i++) {
        struct lab_node *leader = open_three(4 + i);
        struct lab_client *client = &clients[leader->number]; /* for whom no follower is told */
        fill(client);
        CU_ASSERT_PTR_EQUAL_FATAL(lab_leader(&lab), leader);
        for (uint32_t n = 0; n < 3; n++) {
            lab.nodes[(leader->number + n) % 3].heavy_ms = slowness[i][n] * 1000;
        }
        struct replica_status before;
        replica_get_status(leader->replica, &before);
        lab.heavy_index = before.raft.last_index + 1;
        lab_client_say(client, "ZUNIONSTORE sum 2 z z");
        lab_run_for(&lab, 60000);
        struct replica_status after;
        replica_get_status(leader->replica, &after);
        CU_ASSERT(after.applied_index >= lab.heavy_index);
        CU_ASSERT_EQUAL(after.raft.role, RAFT_LEADER);
        CU_ASSERT_EQUAL(after.raft.term, before.raft.term);
        close_three();
    }
}

/* Long enough for several rounds of an election, and far less than any extension in these tests. */
enum { ELECTION_MS = 2000, STALL_MS = 25000 };

/* Runs an entry that takes the followers STALL_MS, until they are done with it. */
static void stall_followers(struct lab_node *leader, uint64_t leader_ms)
{
    for (uint32_t i = 0; i < 3; i++) {
        lab.nodes[i].heavy_ms = &lab.nodes[i] == leader ? leader_ms : STALL_MS;
    }
    struct lab_client *client = &clients[leader->number];
    fill(client);
    lab.heavy_index = leader->replica->status.last_index + 1;
    lab_client_say(client, "ZUNIONSTORE sum 2 z z");
    lab_run_for(&lab, STALL_MS + 100);
}

static bool is_ready(struct lab_node *node)
{
    char reason[HEALTH_TEXT_BYTES];
    lab_begin_turn(node);
    replica_describe_health(node->replica, reason);
    return reason[0] == '\0';
}

UNIT_TEST(replica_patience, a_leader_is_elected_soon_after_the_followers_stalled)
{
    struct lab_node *leader = open_three(11);
    uint64_t term = leader->replica->status.term;
    stall_followers(leader, 500);
    lab_run_for(&lab, ELECTION_MS);
    CU_ASSERT_PTR_NOT_NULL_FATAL(lab_leader(&lab));
    CU_ASSERT(lab_leader(&lab)->replica->status.term > term);
    CU_ASSERT_TRUE(is_ready(lab_follower(&lab)));
    close_three();
}

UNIT_TEST(replica_patience, followers_of_a_silent_leader_are_not_ready_and_replace_one_that_is_gone)
{
    struct lab_node *leader = open_three(12);
    stall_followers(leader, 2 * STALL_MS);
    lab_run_for(&lab, ELECTION_MS);
    CU_ASSERT_PTR_NULL(lab_leader(&lab));
    CU_ASSERT_EQUAL(lab_follower(&lab)->replica->status.leader, leader->replica->self);
    CU_ASSERT_FALSE(is_ready(lab_follower(&lab)));
    lab_isolate(leader);
    lab_begin_turn(&lab.nodes[(leader->number + 1) % 3]);
    lab_begin_turn(&lab.nodes[(leader->number + 2) % 3]);
    lab_run_for(&lab, ELECTION_MS);
    CU_ASSERT_PTR_NOT_NULL(lab_leader(&lab));
    close_three();
}

UNIT_TEST(replica_patience, a_leader_that_waits_for_busy_followers_is_not_ready)
{
    struct lab_node *leader = open_three(13);
    raft_note_standstill(leader->replica->raft, leader->replica->now_ms, STALL_MS);
    lab_pause(&lab.nodes[(leader->number + 1) % 3]);
    lab_pause(&lab.nodes[(leader->number + 2) % 3]);
    lab_run_for(&lab, ELECTION_MS / 2);
    CU_ASSERT_PTR_EQUAL(lab_leader(&lab), leader);
    CU_ASSERT_FALSE(is_ready(leader));
    close_three();
}

/* The heavy entry costs a hundredth of its time in CPU time: the process was stopped. */
static uint64_t little_cpu_us(void *context)
{
    return lab_heavy_ms(context) * 10;
}

UNIT_TEST(replica_patience, time_in_which_a_node_was_stopped_does_not_count)
{
    struct lab_node *leader = open_three(14);
    for (uint32_t i = 0; i < 3; i++) {
        lab.nodes[i].replica->host.cpu_us = little_cpu_us;
    }
    stall_followers(leader, 2 * STALL_MS);
    lab_run_for(&lab, 2 * ELECTION_MS);
    CU_ASSERT_PTR_NOT_NULL(lab_leader(&lab));
    close_three();
}

/* A script ends that has paused again and again since STALL_MS ago. */
UNIT_TEST(replica_patience, time_in_which_a_script_let_the_node_listen_does_not_count)
{
    struct lab_node *leader = open_three(15);
    lab_run_for(&lab, STALL_MS);
    for (uint32_t i = 0; i < 3; i++) {
        struct replica *replica = lab.nodes[i].replica;
        lab_begin_turn(&lab.nodes[i]);
        patience_note_applied(replica, replica_monotonic_us(replica) - STALL_MS * 1000);
    }
    lab_pause(leader);
    lab_run_for(&lab, ELECTION_MS);
    CU_ASSERT_PTR_NOT_NULL(lab_leader(&lab));
    close_three();
}
