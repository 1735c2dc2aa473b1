/* test_differences.c -- nodes whose options differ say so. */
#include <stdio.h>
#include <string.h>

#include "lib/unit.h"
#include "unit/replica/three_nodes.h"

static void append(const char *text, void *context)
{
    char *all = context;
    (void)snprintf(all + strlen(all), 2048 - strlen(all), "%s\n", text);
}

static const char *differences_of(const struct lab_node *node)
{
    static char all[2048];
    all[0] = '\0';
    replica_visit_differences(node->replica, append, all);
    return all;
}

UNIT_TEST(replica_differences, a_password_on_one_node_only_is_noticed_by_all)
{
    struct lab_node *leader = open_three(1);
    struct lab_node *open = lab_follower(&lab);
    lab_run_for(&lab, 6000);
    CU_ASSERT_STRING_EQUAL(differences_of(leader), "");
    lab_begin_turn(leader);
    SET_OPTION(leader->replica, password, SLICE_LITERAL("secret"));
    lab_run_for(&lab, 6000);
    CU_ASSERT_TRUE(unit_begins(differences_of(open), "requirepass is not set here, and set on "));
    CU_ASSERT_PTR_NOT_NULL(strstr(differences_of(open), " (the leader): "));
    CU_ASSERT_TRUE(unit_begins(differences_of(leader), "requirepass is set here, and not set on "));
    for (uint32_t i = 0; i < 3; i++) {
        lab_begin_turn(&lab.nodes[i]);
        SET_OPTION(lab.nodes[i].replica, password, SLICE_LITERAL("secret"));
    }
    lab_run_for(&lab, 6000);
    CU_ASSERT_STRING_EQUAL(differences_of(open), "");
    close_three();
}

UNIT_TEST(replica_differences, a_leader_with_less_memory_is_named)
{
    struct lab_node *leader =
        open_three_with(&(struct lab_options){.nodes_count = 3, .seed = 2, .outdated = 1});
    struct replica_memory_options memory = {.bytes_max = 1000000};
    lab_begin_turn(leader);
    SET_OPTION(leader->replica, memory, memory);
    lab_run_for(&lab, 200);
    char expected[128];
    (void)snprintf(
        expected, sizeof(expected),
        "maxmemory is 0 here, and 1000000 on node-%u (the leader): ", leader->number + 1);
    CU_ASSERT_TRUE(unit_begins(differences_of(lab_follower(&lab)), expected));
    (void)snprintf(expected, sizeof(expected), "raft_difference0:maxmemory is 0 here, and 1000000");
    CU_ASSERT_PTR_NOT_NULL(
        strstr(ask(&clients[lab_follower(&lab)->number], "INFO raft"), expected));
    close_three();
}

UNIT_TEST(replica_differences, nodes_of_the_list_that_are_no_members_are_named)
{
    struct lab_node *leader = open_three(3);
    replica_set_strangers(leader->replica, "node-8, node-9");
    CU_ASSERT_TRUE(unit_begins(differences_of(leader), "peers lists node-8, node-9, which "));
    replica_set_strangers(leader->replica, "");
    CU_ASSERT_STRING_EQUAL(differences_of(leader), "");
    close_three();
}
