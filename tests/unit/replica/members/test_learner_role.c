/* test_learner_role.c -- requests and options that disagree with a member's recorded role. */
#include "lib/unit_log.h"
#include "lib/unit_text.h"
#include "replica/members/membership.h"
#include "replica/replica_internal.h"
#include "unit/replica/three_nodes.h"

#define ADD_3 "QUORUM ADD node-3 10.0.0.3:9000"
#define OPTION_IGNORED "the option learner is set, but"

static void run(const char *words)
{
    EXPECT_TEXT(ask(&clients[0], words), ":...");
    lab_run_for(&lab, 1000);
}

static void open_settled(void)
{
    (void)open_three(1);
    lab_run_for(&lab, 1000);
}

UNIT_TEST(replica_learner_role, adding_a_member_again_succeeds_and_keeps_its_role)
{
    open_settled();
    run(ADD_3 " LEARNER");
    CU_ASSERT_EQUAL(replica_member_role(lab.nodes[0].replica, lab_id(2)), RAFT_VOTER);
    run("QUORUM DEMOTE node-3");
    run(ADD_3);
    CU_ASSERT_EQUAL(replica_member_role(lab.nodes[0].replica, lab_id(2)), RAFT_LEARNER);
    close_three();
}

UNIT_TEST(replica_learner_role, a_member_that_asks_to_join_keeps_its_role_and_is_not_refused)
{
    open_settled();
    run("QUORUM DEMOTE node-3");
    struct lab_node *leader = lab_run_to_leader(&lab, 3000);
    struct peer_change join = {.kind = PEER_CHANGE_MEMBERS};
    join.change = (struct raft_change){.kind = RAFT_CHANGE_ADD,
                                       .member = {.id = lab_id(2), .role = RAFT_JOINING}};
    lab_begin_turn(leader);
    unit_log_keep(LOGGER_NOTICE);
    membership_receive(leader->replica, lab_id(2), &join);
    CU_ASSERT_EQUAL(unit_log_count_kept("cannot be added"), 0);
    CU_ASSERT_EQUAL(replica_member_role(leader->replica, lab_id(2)), RAFT_LEARNER);
    close_three();
}

UNIT_TEST(replica_learner_role, a_node_with_the_option_warns_when_it_is_added_as_a_voter)
{
    open_settled();
    run("QUORUM DEMOTE node-3");
    lab.nodes[2].replica->options.joins_as_learner = true;
    unit_log_keep(LOGGER_NOTICE);
    run("QUORUM REMOVE node-3");
    CU_ASSERT_EQUAL(unit_log_count_kept("added again with QUORUM ADD ... LEARNER"), 1);
    unit_log_keep(LOGGER_NOTICE);
    run(ADD_3 " LEARNER");
    run("QUORUM REMOVE node-3");
    CU_ASSERT_EQUAL(unit_log_count_kept(OPTION_IGNORED), 0);
    unit_log_keep(LOGGER_NOTICE);
    run(ADD_3);
    CU_ASSERT_EQUAL(unit_log_count_kept(OPTION_IGNORED), 1);
    close_three();
}
