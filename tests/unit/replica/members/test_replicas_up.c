/* test_replicas_up.c -- min-replicas-to-write: writes are refused for want of nodes, on any node,
 * and nothing is done. */
#include "replica/members/replicas_up.h"

#include "lib/unit.h"
#include "unit/replica/three_nodes.h"

#define REFUSED "-NOREPLICAS Not enough good replicas to write.\r\n"

static void want(struct lab_node *node, uint32_t replicas)
{
    lab_begin_turn(node);
    SET_OPTION(node->replica, min_replicas, replicas);
    SET_OPTION(node->replica, min_replicas_lag_seconds, 1);
    lab_run_for(&lab, 200);
}

UNIT_TEST(replicas_up, a_write_needs_as_many_other_nodes_as_were_asked_for)
{
    struct lab_node *leader = open_three(1);
    struct lab_node *follower = lab_follower(&lab);
    struct lab_node *other = &lab.nodes[3 - leader->number - follower->number];
    struct lab_client *of_leader = &clients[leader->number];
    struct lab_client *of_follower = &clients[follower->number];
    want(leader, 2);
    want(follower, 2);
    expect(of_leader, "SET a 1", "+OK\r\n");
    expect(of_follower, "SET a 2", "+OK\r\n");
    CU_ASSERT_PTR_NOT_NULL(strstr(ask(of_leader, "INFO replication"), "min_slaves_good_slaves:2"));

    lab_crash(other);
    lab_run_for(&lab, 1500);
    expect(of_leader, "SET a 3", REFUSED);
    expect(of_follower, "DEL a", REFUSED);
    expect(of_follower, "GET a", "$1\r\n2\r\n");
    CU_ASSERT_PTR_NOT_NULL(strstr(ask(of_leader, "INFO replication"), "min_slaves_good_slaves:1"));
    expect(of_leader, "MULTI", "+OK\r\n");
    expect(of_leader, "SET a 3", REFUSED);
    CU_ASSERT_TRUE(unit_begins(ask(of_leader, "EXEC"), "-EXECABORT "));

    want(follower, 1); /* each node goes by its own options */
    expect(of_follower, "SET a 4", "+OK\r\n");
    expect(of_follower, "MULTI", "+OK\r\n");
    expect(of_follower, "SET a 5", "+QUEUED\r\n");
    want(follower, 2);
    expect(of_follower, "EXEC",
           "-EXECABORT Transaction discarded because of: NOREPLICAS Not enough "
           "good replicas to write.\r\n");
    expect(of_follower, "GET a", "$1\r\n4\r\n");
    close_three();
}

UNIT_TEST(replicas_up, a_cluster_of_one_has_none)
{
    lab_open(&lab, &(struct lab_options){.nodes_count = 1, .seed = 1});
    struct lab_node *node = lab_run_to_leader(&lab, 3000);
    CU_ASSERT_PTR_NOT_NULL_FATAL(node);
    struct lab_client client = {0};
    lab_client_open(&client, node, NULL);
    want(node, 1);
    expect(&client, "SET a 1", REFUSED);
    SET_OPTION(node->replica, min_replicas_lag_seconds, 0); /* off, as in Redis */
    expect(&client, "SET a 1", "+OK\r\n");
    lab_client_deinit(&client);
    lab_close(&lab);
}

UNIT_TEST(replicas_up, a_follower_without_a_count_assumes_no_more_nodes_than_there_are)
{
    struct lab_node *leader = open_three(1);
    struct lab_node *follower = lab_follower(&lab);
    lab_begin_turn(leader);
    SET_OPTION(leader->replica, min_replicas_lag_seconds, 0); /* it reports no count */
    lab_run_for(&lab, 500);
    want(follower, 2);
    expect(&clients[follower->number], "SET a 1", "+OK\r\n");
    want(follower, 3);
    expect(&clients[follower->number], "SET a 2", REFUSED);
    close_three();
}
