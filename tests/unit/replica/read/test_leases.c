/* test_leases.c -- reads lease: a leader answers by itself, once the whole cluster knows leases. */
#include "base/level.h"
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "unit/replica/three_nodes.h"

static bool has_lease(const struct lab_node *node)
{
    return raft_lease_until_ms(node->replica->raft) > lab_node_ms(node);
}

/* Reads of the leader's clients wait for nobody: they are answered before any message arrives. */
UNIT_TEST(replica_leases, leader_answers_in_the_same_turn)
{
    struct lab_options options = {.nodes_count = 3, .seed = 7, .uses_leases = true};
    struct lab_node *leader = open_three_with(&options);
    lab_run_for(&lab, 200);
    expect(&clients[leader->number], "SET k 1", "+OK\r\n");
    CU_ASSERT(has_lease(leader));
    lab_isolate(leader);
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&clients[leader->number], "GET k", 5), "$1\r\n1\r\n");
    /* Not for long. */
    lab_run_for(&lab, 150);
    CU_ASSERT_FALSE(has_lease(leader));
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&clients[leader->number], "GET k", 5), "");
    close_three();
}

/* A node of an earlier version promises nothing that it keeps over a restart. */
UNIT_TEST(replica_leases, wait_for_the_clusters_level)
{
    struct lab_options options = {
        .nodes_count = 3, .seed = 8, .uses_leases = true, .outdated = 1u << 2};
    struct lab_node *leader = open_three_with(&options);
    lab_run_for(&lab, 2000);
    CU_ASSERT(keyspace_level(leader->replica->keyspace) < LEVEL_LEASES);
    CU_ASSERT_FALSE(has_lease(leader));
    expect(&clients[leader->number], "GET k", "$-1\r\n");
    close_three();
}

static uint64_t ahead_us(void *context)
{
    const struct lab_node *node = context;
    return (lab_node_ms(node) + 130) * 1000;
}

/* A node may stand still between the begin of its turn and what comes in: the lease is looked at by
 * a clock that is read behind that. */
UNIT_TEST(replica_leases, go_by_the_time_behind_what_came_in)
{
    struct lab_options options = {.nodes_count = 3, .seed = 9, .uses_leases = true};
    struct lab_node *leader = open_three_with(&options);
    lab_run_for(&lab, 200);
    lab_isolate(leader);
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&clients[leader->number], "GET k", 1), "$-1\r\n");
    leader->replica->host.monotonic_us = ahead_us;
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&clients[leader->number], "GET k", 1), "");
    CU_ASSERT_EQUAL(leader->replica->status.role, RAFT_LEADER);
    close_three();
}
