/* test_followers.c -- commands that are pipelined after a blocking command. */
#include "base/level.h"
#include "client/blocking/blocked.h"
#include "client/executor_internal.h"
#include "kv/keyspace/keyspace_internal.h"
#include "lib/set_option.h"
#include "replica/replica_internal.h"
#include "unit/client/pipelines.h"

#define NIL "$-1\r\n"
#define POPPED(element) "*2\r\n$1\r\nl\r\n$1\r\n" element "\r\n"

UNIT_TEST(client_followers, wait_while_the_command_blocks_and_then_run_once)
{
    node_states_open_following();
    pipelines_send(0, "INCR n; BLPOP l 0; GET g; INCR n; SELECT 1; MULTI; INCR n; EXEC; PING", 1);
    CU_ASSERT_FALSE(CLIENT(0)->is_stalled);
    node_states_say(3, "INCR other"); /* directly after them in the batch */
    uint64_t batches = pipelines_batches();
    EXPECT_HEARD(0, ":1\r\n");
    EXPECT_HEARD(3, ":1\r\n");
    CU_ASSERT_EQUAL(pipelines_batches(), batches); /* nothing was sent again */
    EXPECT(1, "GET n", "$1\r\n1\r\n");
    EXPECT_REPLY(3, "CLIENT LIST", "... flags=b ... cmd=blpop ...");
    EXPECT(1, "SET g 7", OK);
    EXPECT(1, "RPUSH l a", ":1\r\n");
    EXPECT_HEARD(0, POPPED("a") "$1\r\n7\r\n:2\r\n" OK OK "+QUEUED\r\n*1\r\n:1\r\n+PONG\r\n");
    EXPECT(2, "GET n", "$1\r\n2\r\n");
    four_close();
}

UNIT_TEST(client_followers, run_after_a_timeout_and_each_timeout_counts_from_its_turn)
{
    node_states_open_leading();
    node_states_say(0, "DEL l");
    pipelines_send(0, "BLPOP l 0.2; INCR n", 2);
    EXPECT_LATER(0, 150, ":0\r\n");
    EXPECT_LATER(0, 200, "*-1\r\n:1\r\n");
    EXPECT_LATER(0, 200, "*-1\r\n:2\r\n");
    four_close();
}

/* HOME hears nothing of the acknowledged write until after the blocking command has ended. */
static void read_after_blocking(const char *pipeline, const char *unblock)
{
    node_states_open_following();
    EXPECT_PIPELINE(pipeline, OK);
    lab_network_clog(&four.lab.network, 1, 0, four.lab.now_ms + 100);
    EXPECT_TEXT(lab_client_ask(CLIENT(1), "SET g 2", 20), OK);
    if (unblock != NULL) {
        node_states_say(3, "CLIENT UNBLOCK %u %s", (uint32_t)CLIENT(0)->session->id, unblock);
    }
    EXPECT_LATER(0, 60, "*-1\r\n");
    EXPECT_LATER(0, 60, "$1\r\n2\r\n+PONG\r\n$1\r\n2\r\n");
    four_close();
}

UNIT_TEST(client_followers, that_read_see_the_writes_from_before_the_wait_ended)
{
    read_after_blocking("SET g 1; BLPOP l 0.35; GET g; PING; GET g", NULL);
    read_after_blocking("SET g 1; XREAD BLOCK 350 STREAMS s $; GET g; PING; GET g", NULL);
    read_after_blocking("SET g 1; BLPOP l 0; GET g; PING; GET g", "TIMEOUT");
}

UNIT_TEST(client_followers, that_read_do_not_use_a_round_from_before_the_wait_ended)
{
    node_states_open_following();
    pipelines_send(0, "SET g 1; BLPOP l 1", 1);
    lab_run_for(&four.lab, 1); /* the batch has left, so GET joins a round */
    pipelines_send(0, "GET g", 1);
    CU_ASSERT_FALSE(CLIENT(0)->is_stalled);
    EXPECT_LATER(0, 300, OK);
    lab_isolate(HOME);
    EXPECT(1, "SET g 2", OK);
    EXPECT_LATER(0, 7000, "*-1\r\n-CLUSTERDOWN ...\r\n");
    four_close();
}

UNIT_TEST(client_followers, that_read_do_not_use_a_round_from_before_a_failed_pop)
{
    node_states_open_following();
    pipelines_send(0, "SET g 1; BLPOP l 0", 1);
    lab_run_for(&four.lab, 1);
    pipelines_send(0, "GET g", 1);
    EXPECT_LATER(0, 300, OK);
    node_states_say(1, "RPUSH l a");
    while (CLIENT(0)->session->executor->blocked->tries == 0) {
        lab_run_for(&four.lab, 1);
    }
    lab_isolate(HOME);
    EXPECT_LATER(0, 12000, "-UNKNOWN ...\r\n-CLUSTERDOWN ...\r\n");
    four_close();
}

UNIT_TEST(client_followers, of_xread_wait_too)
{
    node_states_open_following();
    EXPECT_PIPELINE("XADD s 1-1 f v; XREAD BLOCK 0 STREAMS s 1-1; INCR n", "$3\r\n1-1\r\n");
    EXPECT(1, "GET n", NIL);
    EXPECT(1, "XADD s 2-1 f v", "$3\r\n2-1\r\n");
    EXPECT_LATER(0, 100, "*1\r\n...2-1...:1\r\n");
    /* Without a write before it, XREAD is an ordinary read. */
    EXPECT_PIPELINE("XREAD BLOCK 0 STREAMS s $; GET n; INCR n", "");
    EXPECT(1, "INCR n", ":2\r\n");
    EXPECT(1, "XADD s 3-1 f v", "$3\r\n3-1\r\n");
    EXPECT_LATER(0, 100, "*1\r\n...3-1...$1\r\n2\r\n:3\r\n");
    /* An error does not block. */
    EXPECT_PIPELINE("INCR n; XREAD BLOCK 0 STREAMS n 0; INCR n", ":4\r\n-WRONGTYPE ...\r\n:5\r\n");
    four_close();
}

UNIT_TEST(client_followers, of_xread_wait_although_the_node_expected_data)
{
    node_states_open_following();
    EXPECT(0, "XADD s 1-1 f v", "$3\r\n1-1\r\n");
    lab_network_clog(&four.lab.network, 1, 0, four.lab.now_ms + 50);
    EXPECT_TEXT(lab_client_ask(CLIENT(1), "DEL s", 20), ":1\r\n");
    EXPECT_PIPELINE("XREAD BLOCK 0 STREAMS s 0; INCR n", "");
    EXPECT(1, "GET n", NIL);
    EXPECT(1, "XADD s 2-1 f v", "$3\r\n2-1\r\n");
    EXPECT_LATER(0, 100, "*1\r\n...2-1...:1\r\n");
    four_close();
}

UNIT_TEST(client_followers, never_run_if_the_blocked_client_leaves)
{
    node_states_open_following();
    EXPECT_PIPELINE("DEL l; BLPOP l 0; INCR n", ":0\r\n");
    lab_client_close(CLIENT(0));
    pipelines_send(3, "DEL l; BLPOP l 0; INCR n", 1);
    lab_client_close(CLIENT(3));
    lab_run_for(&four.lab, 100);
    EXPECT(1, "RPUSH l a", ":1\r\n");
    EXPECT(1, "EXISTS l", ":1\r\n");
    EXPECT(1, "GET n", NIL);
    four_close();
}

UNIT_TEST(client_followers, stall_if_another_client_is_between_them_in_the_batch)
{
    node_states_open_leading();
    pipelines_send(0, "DEL l; BLPOP l 0", 1);
    node_states_say(3, "SET a 1");
    EXPECT_PIPELINE("INCR n", ":0\r\n");
    EXPECT(1, "GET n", NIL);
    EXPECT(1, "RPUSH l a", ":1\r\n");
    EXPECT_HEARD(0, POPPED("a") ":1\r\n");
    four_close();
}

UNIT_TEST(client_followers, run_once_across_a_leader_change)
{
    node_states_open_following();
    pipelines_send(0, "RPUSH l a; BLPOP l 0; INCR n; BLPOP l 0; INCR n", 1);
    lab_run_for(&four.lab, 1);
    lab_crash(&four.lab.nodes[1]);
    EXPECT_LATER(0, 2000, ":1\r\n" POPPED("a") ":1\r\n");
    EXPECT(2, "RPUSH l b", ":1\r\n");
    EXPECT_HEARD(0, POPPED("b") ":2\r\n");
    four_close();
}

UNIT_TEST(client_followers, fail_in_time_on_a_node_that_is_cut_off)
{
    node_states_open_following();
    EXPECT_PIPELINE("DEL l; BLPOP l 3; INCR n; GET n; BLPOP l 0; INCR n; PING", ":0\r\n");
    lab_isolate(HOME);
    EXPECT_LATER(0, 30000,
                 "*-1\r\n-CLUSTERDOWN ...\r\n-CLUSTERDOWN ...\r\n-CLUSTERDOWN ...\r\n"
                 "-CLUSTERDOWN ...\r\n+PONG\r\n");
    EXPECT(1, "GET n", NIL);
    four_close();
}

UNIT_TEST(client_followers, are_not_sent_again_in_full_for_each_command_that_blocks)
{
    enum { POPS = 30 };
    node_states_open_leading();
    uint64_t before = HOME->replica->arguments_applied;
    node_states_say(0, "DEL l");
    pipelines_send(0, "BLPOP l 0.01", POPS);
    lab_run_for(&four.lab, 5);
    uint64_t most_bytes = 0;
    for (uint32_t i = 0; i < 1000; i++) {
        lab_run_for(&four.lab, 1);
        uint64_t bytes = i < 10 ? 0 : replica_unanswered_bytes(HOME->replica);
        most_bytes = bytes > most_bytes ? bytes : most_bytes;
    }
    CU_ASSERT_EQUAL(node_states_count(lab_client_hear(CLIENT(0), 10), "*-1\r\n"), POPS);
    CU_ASSERT_EQUAL(HOME->replica->arguments_applied - before, 2 + 3 * POPS);
    CU_ASSERT_TRUE(most_bytes > 0 && most_bytes < 2 * sizeof("BLPOP l 0.01"));
    four_close();
}

UNIT_TEST(client_followers, stall_while_a_member_does_not_know_the_feature_level)
{
    lab_open(&four.lab, &(struct lab_options){.nodes_count = 3, .seed = 1, .outdated = 4});
    CU_ASSERT_PTR_NOT_NULL_FATAL(lab_run_to_leader(&four.lab, 3000));
    lab_run_for(&four.lab, 100);
    memset(four.clients, 0, sizeof(four.clients));
    lab_client_open(CLIENT(0), HOME, NULL);
    pipelines_send(0, "SET a 1; PING; BLPOP l 0.2; GET a", 1);
    CU_ASSERT_FALSE(CLIENT(0)->is_stalled);
    node_states_say(0, "INCR n");
    CU_ASSERT_TRUE(CLIENT(0)->is_stalled);
    EXPECT_LATER(0, 100, OK "+PONG\r\n");
    EXPECT_LATER(0, 300, "*-1\r\n$1\r\n1\r\n:1\r\n");

    /* The level rises while the batch of the blocking command is still open. */
    struct keyspace *keyspace = HOME->replica->keyspace;
    const uint32_t level = keyspace_level(keyspace);
    pipelines_send(0, "SET a 2; BLPOP l 0.2", 1);
    keyspace->level = LEVEL_FOLLOWING_WRITES;
    node_states_say(0, "INCR n");
    keyspace->level = level;
    CU_ASSERT_TRUE(CLIENT(0)->is_stalled);
    EXPECT_LATER(0, 400, OK "*-1\r\n:2\r\n");
    four_close();
}

UNIT_TEST(client_followers, are_not_taken_after_a_command_that_will_probably_block)
{
    node_states_open_following();
    EXPECT_PIPELINE("BLPOP l 0; SELECT 3; MULTI", "");
    EXPECT_REPLY(3, "CLIENT LIST", "... flags=b db=0 ... multi=-1 ... cmd=blpop ...");
    EXPECT(1, "ACL SETUSER default -multi", OK);
    EXPECT(1, "RPUSH l a b c", ":3\r\n");
    EXPECT_LATER(0, 100, POPPED("a") OK "-NOPERM ...");
    EXPECT(0, "SELECT 0", OK);
    uint64_t batches = pipelines_batches();
    EXPECT_PIPELINE("BLPOP none l 0; INCR n; BLPOP l 0", POPPED("b") ":1\r\n" POPPED("c"));
    CU_ASSERT_EQUAL(pipelines_batches(), batches + 1);
    four_close();
}

UNIT_TEST(client_followers, are_not_refused_before_their_turn)
{
    node_states_open_following();
    SET_OPTION(HOME->replica, acl_log_entries_max, 128);
    EXPECT(1, "ACL SETUSER default -incr", OK);
    EXPECT_PIPELINE("DEL l; BLPOP l 0; INCR n", ":0\r\n");
    EXPECT(1, "ACL SETUSER default +incr", OK);
    EXPECT(1, "RPUSH l a", ":1\r\n");
    EXPECT_HEARD(0, POPPED("a") ":1\r\n");
    EXPECT(3, "ACL LOG", "*0\r\n");
    four_close();
}

static void block_before_writes(void)
{
    node_states_open_following();
    EXPECT_PIPELINE("SET a 1; BLPOP l 1; INCR n; GET n; DEL n; MULTI; INCR n; EXEC; "
                    "EVAL return(redis.call('incr','n')) 0; BLMOVE l m LEFT LEFT 0; PING",
                    OK);
}

UNIT_TEST(client_followers, are_refused_if_the_memory_has_filled_up_meanwhile)
{
    block_before_writes();
    EXPECT(3, "CONFIG SET maxmemory 1", OK);
    EXPECT_LATER(0, 1500,
                 "*-1\r\n-OOM ...\r\n" NIL ":0\r\n" OK "+QUEUED\r\n-EXECABORT ...OOM ...\r\n"
                 "-...OOM ...\r\n-OOM ...\r\n+PONG\r\n");
    EXPECT(1, "GET n", NIL);
    four_close();
}

UNIT_TEST(client_followers, are_refused_if_too_few_members_are_up_meanwhile)
{
    block_before_writes();
    SET_OPTION(HOME->replica, min_replicas, 3);
    SET_OPTION(HOME->replica, min_replicas_lag_seconds, 1);
    EXPECT_LATER(
        0, 1500,
        "*-1\r\n-NOREPLICAS ...\r\n" NIL "-NOREPLICAS ...\r\n" OK
        "+QUEUED\r\n-EXECABORT ...NOREPLICAS ...\r\n-...NOREPLICAS ...\r\n-NOREPLICAS ...\r\n"
        "+PONG\r\n");
    EXPECT(1, "GET n", NIL);
    four_close();
}

/* A write that would be refused waits for the DEL before it, which could free memory. */
UNIT_TEST(client_followers, that_wait_for_an_earlier_write_get_no_second_timeout)
{
    node_states_open_following();
    SET_OPTION(HOME->replica, request_timeout_ms, 1000);
    EXPECT_PIPELINE("DEL l; BLPOP l 1; DEL n; INCR n; DEL n; INCR n; PING", ":0\r\n");
    EXPECT(3, "SET a 1", OK);
    EXPECT(3, "CONFIG SET maxmemory 1", OK);
    lab_isolate(HOME);
    EXPECT_LATER(0, 2200, "*-1\r\n-...\r\n-...\r\n-...\r\n-...\r\n+PONG\r\n");
    four_close();
}
