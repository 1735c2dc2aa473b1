/* test_level_bootstrap.c -- the feature level of a new cluster, and commands that arrive before it
 * takes effect. */
#include "base/level.h"
#include "client/executor_internal.h"
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "replica/settings/settings.h"
#include "unit/replica/three_nodes.h"

#define SCRIPT "EVAL return(7) 0"

/* Starts the first two of three members with empty disks. Neither has ever seen the third. */
static void start_two_of_three(uint32_t second_level)
{
    lab_open(&lab, &(struct lab_options){.nodes_count = 3, .seed = 11});
    for (uint32_t i = 0; i < 3; i++) {
        lab_crash(&lab.nodes[i]);
    }
    lab.nodes[1].level = second_level;
    lab_start(&lab.nodes[0]);
    lab_start(&lab.nodes[1]);
}

static uint32_t level_of(uint32_t number)
{
    return keyspace_level(lab.nodes[number].replica->keyspace);
}

static void restart(uint32_t number, uint32_t level)
{
    lab_crash(&lab.nodes[number]);
    lab.nodes[number].level = level;
    lab_start(&lab.nodes[number]);
    lab_run_for(&lab, 5000);
}

static void expect_prefix(const char *reply, const char *prefix)
{
    if (strncmp(reply, prefix, strlen(prefix)) != 0) {
        CU_ASSERT_STRING_EQUAL(reply, prefix);
    }
}

UNIT_TEST(level_bootstrap, two_of_three_start_at_the_level_they_share)
{
    for (uint32_t level = LEVEL_FIRST; level <= LEVEL_LATEST; level++) {
        start_two_of_three(level);
        lab_run_for(&lab, 5000);
        CU_ASSERT_EQUAL(level_of(0), level);
        CU_ASSERT_EQUAL(level_of(1), level);
        lab_start(&lab.nodes[2]);
        lab_run_for(&lab, 2000);
        CU_ASSERT_EQUAL(level_of(2), level);
        close_three();
    }
}

UNIT_TEST(level_bootstrap, an_upgrade_waits_for_a_member_that_never_appeared)
{
    start_two_of_three(LEVEL_LATEST - 1);
    lab_run_for(&lab, 5000);
    restart(0, LEVEL_LATEST);
    restart(1, LEVEL_LATEST);
    CU_ASSERT_EQUAL(level_of(0), LEVEL_LATEST - 1);
    lab_start(&lab.nodes[2]);
    lab_run_for(&lab, 2000);
    CU_ASSERT_EQUAL(level_of(0), LEVEL_LATEST);
    close_three();
}

/* The leader started with an empty disk and never met node 3, but the cluster has data. */
UNIT_TEST(level_bootstrap, a_late_member_does_not_take_the_cluster_for_new)
{
    lab_open(&lab, &(struct lab_options){.nodes_count = 3, .seed = 11, .outdated = 4});
    lab_crash(&lab.nodes[0]);
    CU_ASSERT_PTR_NOT_NULL_FATAL(lab_run_to_leader(&lab, 5000));
    lab_client_open(&clients[1], &lab.nodes[1], NULL);
    expect(&clients[1], "SET a 1", "+OK\r\n");
    lab_crash(&lab.nodes[2]);
    lab_start(&lab.nodes[0]);
    lab_run_for(&lab, 5000);
    if (lab_leader(&lab) != &lab.nodes[0]) {
        expect(&clients[1], "QUORUM TRANSFER node-1", "+OK\r\n");
        lab_run_for(&lab, 5000);
    }
    CU_ASSERT_PTR_EQUAL(lab_leader(&lab), &lab.nodes[0]);
    CU_ASSERT_EQUAL(level_of(0), LEVEL_FIRST);
    close_three();
}

UNIT_TEST(level_bootstrap, commands_sent_before_the_first_election_wait)
{
    static const char *const cases[][2] = {
        {SCRIPT, ":7\r\n"},
        {"EVAL_RO return(7) 0", ":7\r\n"},
        {"ACL SETUSER app on", "+OK\r\n"},
        {"CLIENT SESSION first", ":1\r\n"},
        {"CONFIG SET command-max-steps 600000000", "+OK\r\n"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        start_two_of_three(LEVEL_LATEST);
        for (uint32_t node = 0; node < 2; node++) {
            lab_client_open(&clients[node], &lab.nodes[node], NULL);
            lab_client_say(&clients[node], cases[i][0]);
        }
        CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[0], 3000), cases[i][1]);
        CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[1], 0), cases[i][1]);
        CU_ASSERT_EQUAL(clients[0].session->executor->waiting_count, 0);
        close_three();
    }
}

UNIT_TEST(level_bootstrap, a_pipeline_and_a_transaction_keep_their_order)
{
    static const char *const commands[] = {"SET a 1", SCRIPT, "MULTI", SCRIPT, "INCR a", "EXEC"};
    start_two_of_three(LEVEL_LATEST);
    lab_client_open(&clients[0], &lab.nodes[0], NULL);
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        lab_client_say(&clients[0], commands[i]);
    }
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[0], 3000),
                           "+OK\r\n:7\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:7\r\n:2\r\n");
    close_three();
}

/* A node without a leader knows nothing of the others' versions, so it must not blame them. */
UNIT_TEST(level_bootstrap, without_a_quorum_a_pipeline_waits_once_and_gets_clusterdown)
{
    start_two_of_three(LEVEL_LATEST);
    lab_crash(&lab.nodes[1]);
    uint64_t timeout_ms = replica_options(lab.nodes[0].replica)->request_timeout_ms;
    lab_client_open(&clients[0], &lab.nodes[0], NULL);
    for (uint32_t i = 0; i < 20; i++) {
        lab_client_say(&clients[0], SCRIPT);
    }
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[0], timeout_ms - 100), "");
    const char *replies = lab_client_hear(&clients[0], 500);
    expect_prefix(replies, "-CLUSTERDOWN 'eval' needs feature level 3");
    CU_ASSERT_PTR_NULL(strstr(replies, "-ERR"));
    CU_ASSERT_EQUAL(clients[0].replies_count, 20);

    lab_run_for(&lab, timeout_ms);
    lab_client_say(&clients[0], SCRIPT);
    lab_start(&lab.nodes[1]);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[0], 3000), ":7\r\n");
    close_three();
}

UNIT_TEST(level_bootstrap, a_new_node_waits_until_it_has_caught_up)
{
    start_two_of_three(LEVEL_LATEST);
    lab_run_for(&lab, 5000);
    lab_crash(&lab.nodes[1]);
    lab_start(&lab.nodes[2]); /* at the first level, with one member out of reach */
    lab_client_open(&clients[2], &lab.nodes[2], NULL);
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&clients[2], SCRIPT, 3000), ":7\r\n");
    close_three();
}

UNIT_TEST(level_bootstrap, an_older_member_is_named_at_once_and_an_absent_one_after_the_wait)
{
    (void)open_three_with(&(struct lab_options){.nodes_count = 3, .seed = 7, .outdated = 4});
    expect(&clients[0], "SET a 1", "+OK\r\n");
    const char *refusal = "-ERR 'eval' is not supported by all nodes yet: node-3 ";
    expect_prefix(ask(&clients[0], SCRIPT), refusal);
    lab_crash(&lab.nodes[2]);
    settings_note_peer(lab.nodes[0].replica, lab_id(2), 0);
    lab_run_for(&lab, 3000);
    uint64_t timeout_ms = replica_options(lab.nodes[0].replica)->request_timeout_ms;
    expect_prefix(lab_client_ask(&clients[0], SCRIPT, timeout_ms + 500), refusal);
    close_three();
}

/* Whenever the first leader dies, its successor must not be left at the first level. */
UNIT_TEST(level_bootstrap, the_level_is_chosen_before_the_first_command)
{
    for (uint64_t delay_ms = 0; delay_ms < 30; delay_ms++) {
        lab_open(&lab, &(struct lab_options){.nodes_count = 3, .seed = 11});
        for (uint32_t i = 0; i < 3; i++) {
            lab_client_open(&clients[i], &lab.nodes[i], NULL);
            lab_client_say(&clients[i], "SET a 1");
        }
        for (uint32_t ms = 0; ms < 5000 && lab_leader(&lab) == NULL; ms++) {
            lab_run_for(&lab, 1);
        }
        lab_run_for(&lab, delay_ms);
        struct lab_node *first = lab_leader(&lab);
        CU_ASSERT_PTR_NOT_NULL_FATAL(first);
        lab_crash(first);
        lab_run_for(&lab, 5000);
        CU_ASSERT_EQUAL(level_of((first->number + 1) % 3), LEVEL_LATEST);
        close_three();
    }
}
