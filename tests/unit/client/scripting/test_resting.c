/* test_resting.c -- scripts that take longer than a turn: what happens between their slices. */
#include <stdlib.h>
#include <string.h>

#include "client/session_internal.h"
#include "lib/unit_text.h"
#include "replica/apply/script_permit.h"
#include "replica/apply/work.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"
#include "sim/lab_client.h"

static struct lab lab;
static struct lab_client client;
static struct lab_client other;

/* Three nodes whose scripts take a rest at every look at the time. */
static struct lab_node *open_at_level(uint32_t level)
{
    const bool is_earlier = level < LEVEL_LATEST;
    lab_open(&lab, &(struct lab_options){.nodes_count = 3, .seed = 3, .outdated = is_earlier});
    if (is_earlier) {
        lab.nodes[0].level = level;
        lab_crash(&lab.nodes[0]);
        lab_start(&lab.nodes[0]);
        lab_run_for(&lab, 2000);
        CU_ASSERT_EQUAL(keyspace_level(lab.nodes[0].replica->keyspace), level);
    }
    struct lab_node *node = lab_run_to_leader(&lab, 3000);
    CU_ASSERT_PTR_NOT_NULL_FATAL(node);
    for (uint32_t i = 0; i < 3; i++) {
        lab.nodes[i].replica->work->looks_max = 1;
    }
    client = (struct lab_client){0};
    other = (struct lab_client){0};
    lab_client_open(&client, node, NULL);
    lab_client_open(&other, node, NULL);
    return node;
}

static struct lab_node *open_three(void)
{
    return open_at_level(LEVEL_LATEST);
}

static void close_three(void)
{
    lab_client_deinit(&client);
    lab_client_deinit(&other);
    CU_ASSERT_EQUAL(lab.failures, 0);
    lab_close(&lab);
}

static void eval(const char *name, const char *text)
{
    const struct slice arguments[] = {slice_of_string(name), slice_of_string(text),
                                      SLICE_LITERAL("0")};
    lab_client_send(&client, arguments, 3);
}

static const char *ask_for(struct lab_client *asker, const char *words, uint64_t ms)
{
    return lab_client_ask(asker, words, ms);
}

static const char *ask(struct lab_client *asker, const char *words)
{
    return ask_for(asker, words, 500);
}

#define BUSY                                                                                       \
    "-BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.\r\n"
#define COUNT_UP "for i = 1, 50 do redis.call('INCR', 'k') end return redis.call('GET', 'k')"

UNIT_TEST(resting, a_script_goes_on_where_it_paused)
{
    struct lab_node *node = open_three();
    uint64_t turns = node->turns;
    eval("EVAL", COUNT_UP);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 500), "$2\r\n50\r\n");
    CU_ASSERT(node->turns - turns > 50);
    eval("EVAL", COUNT_UP);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 500), "$3\r\n100\r\n");
    lab_run_for(&lab, 1000);
    for (uint32_t i = 0; i < 3; i++) {
        CU_ASSERT_EQUAL(keyspace_state_hash(lab.nodes[i].replica->keyspace),
                        keyspace_state_hash(node->replica->keyspace));
    }
    close_three();
}

UNIT_TEST(resting, replies_keep_their_order)
{
    (void)open_three();
    lab_client_say(&client, "SET a 1");
    lab_client_say(&client, "GET a");
    eval("EVAL", COUNT_UP);
    lab_client_say(&client, "GET k");
    eval("EVAL_RO", "for i = 1, 9 do redis.call('GET', 'k') end return redis.call('GET', 'a')");
    lab_client_say(&client, "MULTI");
    lab_client_say(&client, "GET a");
    eval("EVAL", COUNT_UP);
    lab_client_say(&client, "SELECT 0");
    lab_client_say(&client, "EXEC");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 500),
                           "+OK\r\n$1\r\n1\r\n$2\r\n50\r\n$2\r\n50\r\n$1\r\n1\r\n+OK\r\n+QUEUED\r\n"
                           "+QUEUED\r\n+QUEUED\r\n*3\r\n$1\r\n1\r\n$3\r\n100\r\n+OK\r\n");
    close_three();
}

UNIT_TEST(resting, nobody_sees_the_middle)
{
    struct lab_node *node = open_three();
    eval("EVAL", "for i = 1, 200 do redis.call('INCR', 'k') end");
    while (!replica_is_paused(node->replica)) {
        lab_run_for(&lab, 1);
    }
    CU_ASSERT_STRING_EQUAL(ask(&other, "GET k"), "$3\r\n200\r\n");
    close_three();
}

/* A node that has many scripts to catch up with is in the middle of one at the end of each turn. */
UNIT_TEST(resting, a_request_is_given_up_in_time_behind_many_scripts)
{
    enum { SCRIPTS = 100, TIMEOUT_MS = 1000, SOME_SCRIPTS_MS = 300 };
    (void)open_three();
    struct lab_node *behind = lab_follower(&lab);
    SET_OPTION(behind->replica, request_timeout_ms, TIMEOUT_MS);
    lab_isolate(behind);
    for (int i = 0; i < SCRIPTS; i++) {
        eval("EVAL", COUNT_UP);
        CU_ASSERT_EQUAL(lab_client_hear(&client, 500)[0], '$');
    }
    lab_client_deinit(&other);
    lab_client_open(&other, behind, NULL);
    lab_client_say(&other, "SET a 1");
    lab_network_heal(&lab.network);
    const char *reply = lab_client_hear(&other, TIMEOUT_MS + SOME_SCRIPTS_MS);
    CU_ASSERT_NSTRING_EQUAL(reply, "-UNKNOWN ", strlen("-UNKNOWN "));
    CU_ASSERT(behind->replica->applied_index < SCRIPTS);
    close_three();
}

UNIT_TEST(resting, a_local_read_is_answered_between_many_scripts)
{
    enum { SCRIPTS = 20 };
    (void)open_three();
    struct lab_node *behind = lab_follower(&lab);
    lab_client_deinit(&other);
    lab_client_open(&other, behind, NULL);
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&other, "READONLY", 100), "+OK\r\n");
    lab_isolate(behind);
    for (int i = 0; i < SCRIPTS; i++) {
        eval("EVAL", COUNT_UP);
        CU_ASSERT_EQUAL(lab_client_hear(&client, 500)[0], '$');
    }
    lab_network_heal(&lab.network);
    for (int ms = 0; ms < 5000 && !replica_is_paused(behind->replica); ms++) {
        lab_run_for(&lab, 1);
    }
    const char *reply = lab_client_ask(&other, "GET k", 5000);
    CU_ASSERT_FATAL(reply[0] == '$');
    const long count = strtol(strchr(reply, '\n'), NULL, 10);
    CU_ASSERT(count > 0 && count % 50 == 0 && count < 50L * SCRIPTS / 2);
    close_three();
}

/* Otherwise its timeout would begin only after the script. */
UNIT_TEST(resting, a_write_after_a_blocking_command_is_sent_again_meanwhile)
{
    struct lab_node *node = open_three();
    lab_client_say(&other, "DEL l");
    lab_client_say(&other, "BLPOP l 0.05");
    lab_client_say(&other, "INCR n");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&other, 30), ":0\r\n");
    eval("EVAL", "for i = 1, 400 do redis.call('INCR', 'k') end");
    lab_run_for(&lab, 100);
    CU_ASSERT_TRUE(replica_is_paused(node->replica));
    CU_ASSERT_TRUE(replica_holds_write_of(node->replica, other.session->id));
    lab_run_for(&lab, 2000);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&other, 1), "*-1\r\n:1\r\n");
    close_three();
}

UNIT_TEST(resting, a_client_may_leave_meanwhile)
{
    struct lab_node *node = open_three();
    eval("EVAL", COUNT_UP);
    while (!replica_is_paused(node->replica)) {
        lab_run_for(&lab, 1);
    }
    lab_client_close(&client);
    CU_ASSERT_STRING_EQUAL(ask(&other, "GET k"), "$2\r\n50\r\n");
    close_three();
}

UNIT_TEST(resting, a_node_may_end_meanwhile)
{
    struct lab_node *node = open_three();
    eval("EVAL", "while true do end");
    while (!replica_is_paused(node->replica)) {
        lab_run_for(&lab, 1);
    }
    close_three();
}

UNIT_TEST(resting, clients_are_told_after_a_while)
{
    struct lab_node *node = open_three();
    node->replica->options.busy_reply_ms = 100;
    eval("EVAL", "for i = 1, 400 do redis.call('INCR', 'k') end");
    while (!replica_is_paused(node->replica)) {
        lab_run_for(&lab, 1);
    }
    lab_client_say(&other, "PING");
    lab_run_for(&lab, 50);
    CU_ASSERT_EQUAL(session_unanswered(other.session), 0);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&other, 0), "");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&other, 80), BUSY);
    CU_ASSERT_STRING_EQUAL(ask_for(&other, "MULTI", 5), "+OK\r\n");
    CU_ASSERT_STRING_EQUAL(ask_for(&other, "GET k", 5), BUSY);
    CU_ASSERT_PTR_NOT_NULL(strstr(ask_for(&other, "EXEC", 5), "-EXECABORT"));
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 500), "$-1\r\n");
    CU_ASSERT_STRING_EQUAL(ask(&other, "GET k"), "$3\r\n400\r\n");
    close_three();
}

/* With parts of a few steps: a script has to be permitted to go on, again and again. */
UNIT_TEST(resting, a_script_goes_on_as_the_log_says)
{
    struct lab_node *node = open_three();
    for (uint32_t i = 0; i < 3; i++) {
        lab.nodes[i].replica->options.script_part_steps = 5000;
    }
    eval("EVAL", "for i = 1, 50000 do end return redis.call('INCR', 'k')");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 500), ":1\r\n");
    CU_ASSERT(node->replica->permit->proposed.part >= 9);
    lab_run_for(&lab, 1000);
    for (uint32_t i = 0; i < 3; i++) {
        CU_ASSERT_EQUAL(keyspace_state_hash(lab.nodes[i].replica->keyspace),
                        keyspace_state_hash(node->replica->keyspace));
    }
    close_three();
}

#define KILLED "-ERR Script killed by user with SCRIPT KILL... script: "

/* Asked of the leader, and of a follower. */
UNIT_TEST(resting, a_script_is_killed_on_all_nodes)
{
    struct lab_node *node = open_three();
    for (uint32_t i = 0; i < 3; i++) {
        lab.nodes[i].replica->options.script_part_steps = 5000;
    }
    CU_ASSERT_STRING_EQUAL(ask(&other, "SCRIPT KILL"),
                           "-NOTBUSY No scripts in execution right now.\r\n");
    CU_ASSERT_STRING_EQUAL(ask(&other, "FUNCTION KILL"),
                           "-NOTBUSY No scripts in execution right now.\r\n");
    for (uint32_t i = 0; i < 3; i++) {
        eval("EVAL", "while true do end");
        lab_run_for(&lab, 50);
        struct lab_client killer = {0};
        lab_client_open(&killer, &lab.nodes[i], NULL);
        CU_ASSERT_STRING_EQUAL(ask(&killer, "SCRIPT KILL"), "+OK\r\n");
        CU_ASSERT(unit_begins(lab_client_hear(&client, 0), KILLED));
        CU_ASSERT_STRING_EQUAL(ask(&killer, "PING"), "+PONG\r\n");
        lab_client_deinit(&killer);
    }
    lab_run_for(&lab, 6000); /* the check at the end of all changes, too */
    for (uint32_t i = 0; i < 3; i++) {
        CU_ASSERT_FALSE(replica_is_paused(lab.nodes[i].replica));
        CU_ASSERT_EQUAL(lab.nodes[i].replica->applied_index, node->replica->applied_index);
    }
    close_three();
}

/* At level 5, no node's pace may decide whether the script has written before its end. */
UNIT_TEST(resting, a_script_is_killed_before_its_write_on_all_nodes_or_on_none)
{
    (void)open_at_level(LEVEL_KILL_AFTER_WRITES - 1);
    for (uint32_t i = 0; i < 3; i++) {
        lab.nodes[i].replica->options.script_part_steps = 5000;
    }
    uint32_t killed = 0;
    for (uint32_t ms = 1; ms <= 40; ms++) {
        eval("EVAL", "for i = 1, 9000 do end redis.call('INCR', 'k') for i = 1, 9000 do end");
        lab_run_for(&lab, ms);
        (void)ask_for(&other, "SCRIPT KILL", 50);
        killed += unit_begins(lab_client_hear(&client, 100), KILLED);
    }
    CU_ASSERT(killed > 0 && killed < 40);
    close_three(); /* nobody's state differed */
}

UNIT_TEST(resting, a_read_is_killed_here)
{
    (void)open_three();
    eval("EVAL_RO", "pcall(function() while true do end end) while true do end");
    lab_run_for(&lab, 50);
    CU_ASSERT_STRING_EQUAL(ask(&other, "SCRIPT KILL"), "+OK\r\n");
    CU_ASSERT(unit_begins(lab_client_hear(&client, 0), KILLED));
    close_three();
}

static struct lab_node *open_with_short_parts(void)
{
    struct lab_node *node = open_three();
    for (uint32_t i = 0; i < 3; i++) {
        lab.nodes[i].replica->options.script_part_steps = 5000;
    }
    return node;
}

UNIT_TEST(resting, a_script_that_has_written_is_undone_on_all_nodes_or_on_none)
{
    (void)open_with_short_parts();
    int finished = 0;
    for (uint32_t ms = 1; ms <= 30; ms++) {
        eval("EVAL", "redis.call('INCR', 'k') for i = 1, 18000 do end redis.call('INCR', 'k')");
        lab_run_for(&lab, ms);
        const bool is_confirmed = unit_begins(ask_for(&other, "SCRIPT KILL", 50), "+OK");
        CU_ASSERT_EQUAL(unit_begins(lab_client_hear(&client, 100), KILLED), is_confirmed);
        finished += !is_confirmed;
    }
    CU_ASSERT(finished > 0 && finished < 30);
    CU_ASSERT_EQUAL(strtol(ask(&other, "INCRBY k 0") + 1, NULL, 10), 2 * finished);
    close_three();
}

/* The undo of so many keys pauses, and a follower repeats its request meanwhile. */
UNIT_TEST(resting, a_kill_undoes_one_script_of_a_transaction)
{
    (void)open_with_short_parts();
    struct lab_client killer = {0};
    lab_client_open(&killer, lab_follower(&lab), NULL);
    lab_client_say(&client, "MULTI");
    lab_client_say(&client, "SET before 1");
    eval("EVAL", "local words = {'DEL', 'before'} redis.call(unpack(words)) "
                 "for i = 1, 3000 do words[i] = i end redis.call('MSET', unpack(words)) "
                 "while true do end");
    eval("EVAL", "return redis.call('INCR', 'before')");
    lab_client_say(&client, "EXEC");
    lab_run_for(&lab, 300);
    CU_ASSERT_STRING_EQUAL(ask(&killer, "SCRIPT KILL"), "+OK\r\n");
    EXPECT_TEXT(lab_client_hear(&client, 0), "...*3\r\n+OK\r\n" KILLED "...\r\n:2\r\n");
    CU_ASSERT_STRING_EQUAL(ask(&killer, "DBSIZE"), ":1\r\n");
    lab_client_deinit(&killer);
    lab_run_for(&lab, 6000); /* the nodes compare their states */
    close_three();
}

UNIT_TEST(resting, dump_and_copy_of_a_large_value_pause)
{
    static const char *const commands[][2] = {{"COPY k copy", ":1\r\n"},
                                              {"DUMP k", "$4000017\r\n"}};
    struct lab_node *node = open_three();
    CU_ASSERT_STRING_EQUAL(ask(&client, "SETRANGE k 4000000 x"), ":4000001\r\n");
    node->replica->options.busy_reply_ms = 5;
    for (size_t i = 0; i < 2; i++) {
        CU_ASSERT_STRING_EQUAL(ask_for(&client, commands[i][0], 20), "");
        EXPECT_TEXT(ask_for(&other, "PING", 2), "-BUSY ...long command...");
        CU_ASSERT(unit_begins(lab_client_hear(&client, 500), commands[i][1]));
    }
    close_three();
}

UNIT_TEST(resting, a_script_that_has_written_is_not_killed_at_level_5)
{
    struct lab_node *node = open_at_level(LEVEL_KILL_AFTER_WRITES - 1);
    eval("EVAL", "redis.call('SET', 'k', 1) for i = 1, 300000 do end return 5");
    lab_run_for(&lab, 50);
    CU_ASSERT_TRUE(replica_is_paused(node->replica));
    CU_ASSERT(unit_begins(ask_for(&other, "SCRIPT KILL", 5), "-UNKILLABLE "));
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 500), ":5\r\n");
    close_three();
}

UNIT_TEST(resting, a_function_is_killed_as_such)
{
    (void)open_three();
    for (uint32_t i = 0; i < 3; i++) {
        lab.nodes[i].replica->options.script_part_steps = 5000;
    }
    const struct slice load[] = {SLICE_LITERAL("FUNCTION"), SLICE_LITERAL("LOAD"),
                                 SLICE_LITERAL("#!lua name=l\nredis.register_function('f', "
                                               "function() while true do end end)")};
    lab_client_send(&client, load, 3);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 500), "$1\r\nl\r\n");
    lab_client_say(&client, "FCALL f 0");
    lab_run_for(&lab, 50);
    CU_ASSERT(unit_begins(ask_for(&other, "SCRIPT KILL", 5), "-BUSY "));
    CU_ASSERT_PTR_NOT_NULL(strstr(ask_for(&other, "FUNCTION STATS", 5), "$5\r\nFCALL\r\n"));
    CU_ASSERT_STRING_EQUAL(ask(&other, "FUNCTION KILL"), "+OK\r\n");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 0), KILLED "f, on @user_function:2.\r\n");
    close_three();
}

/* What this node has read by scripts is not what all nodes have done. */
UNIT_TEST(resting, steps_are_those_of_the_entry)
{
    struct lab_node *node = open_three();
    eval("EVAL_RO", "for i = 1, 50000 do end return 1");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 500), ":1\r\n");
    CU_ASSERT(unit_begins(
        ask_for(&client, "EVALSHA ffffffffffffffffffffffffffffffffffffffff 0", 20), "-NOSCRIPT "));
    CU_ASSERT_EQUAL(node->replica->permit->index, node->replica->applied_index);
    CU_ASSERT_EQUAL(node->replica->permit->steps_before, 0);
    close_three();
}

/* The read of the client whose script is at rest is behind that; the others' are not. */
UNIT_TEST(resting, reads_end_on_a_node_that_is_cut_off)
{
    struct lab_node *node = open_three();
    for (uint32_t i = 0; i < 3; i++) {
        lab.nodes[i].replica->options.script_part_steps = 5000;
    }
    lab.network.lost_type = PEER_FRAME_HEARTBEAT_REPLY; /* The script begins before any read. */
    lab_client_say(&client, "GET k");
    eval("EVAL", "while true do end");
    lab_client_say(&other, "GET k");
    while (!replica_is_paused(node->replica)) {
        lab_run_for(&lab, 1);
    }
    CU_ASSERT_EQUAL(session_unanswered(other.session), 1);
    lab_isolate(node);
    uint32_t timeout_ms = node->replica->options.request_timeout_ms;
    CU_ASSERT(unit_begins(ask_for(&other, "PING", timeout_ms + 50), "-CLUSTERDOWN "));
    const struct audience *audience = &node->replica->audience;
    CU_ASSERT(audience->deadline_ms(audience->context) > node->replica->now_ms);
    close_three();
}

/* The client has never written, so the timeout must count from the read's arrival. */
UNIT_TEST(resting, a_read_that_is_woken_during_a_script_waits_for_its_whole_timeout)
{
    enum { TIMEOUT_MS = 100 };
    struct lab_node *node = open_three();
    SET_OPTION(node->replica, request_timeout_ms, TIMEOUT_MS);
    lab_run_for(&lab, TIMEOUT_MS);
    lab.network.lost_type = PEER_FRAME_HEARTBEAT_REPLY; /* Both reads wait for their round. */
    lab_client_say(&client, "GET k");
    eval("EVAL", "while true do end");
    lab_client_say(&other, "GET k");
    const uint64_t due_ms = lab.now_ms + TIMEOUT_MS;
    while (!replica_is_paused(node->replica)) {
        lab_run_for(&lab, 1);
    }
    session_resume_later(other.session);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&other, due_ms - lab.now_ms - 10), "");
    CU_ASSERT_EQUAL(lab_client_hear(&other, 20)[0], '-');
    close_three();
}

/* A follower's script waits for a permit that the others have dropped from their logs, and the
 * snapshots that it fetches instead fail, also at the last step before they are installed. */
UNIT_TEST(resting, a_node_whose_script_waits_fetches_again_after_a_failure)
{
    struct lab_node *node = open_three();
    struct lab_node *behind = lab_follower(&lab);
    for (uint32_t i = 0; i < 3; i++) {
        lab.nodes[i].replica->options.script_part_steps = 5000;
        lab.nodes[i].replica->options.snapshot.log_entries = 10;
        lab.nodes[i].replica->options.snapshot.trailing_bytes = 100;
    }
    eval("EVAL", "for i = 1, 100000 do end return redis.call('INCR', 'k')");
    while (!replica_is_paused(behind->replica)) {
        lab_run_for(&lab, 1);
    }
    lab_isolate(behind);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 2000), ":1\r\n");
    for (int i = 0; i < 50; i++) {
        (void)ask_for(&client, "INCR k", 20);
    }
    CU_ASSERT_TRUE(replica_waits_for_log(behind->replica));
    lab_network_heal(&lab.network);
    const struct snapshot_receive *receive = behind->replica->receive;
    behind->state.delay_ms_max = 20;
    for (int ms = 0; ms < 5000 && receive->phase != RECEIVE_LOADING; ms++) {
        lab_run_for(&lab, 1);
    }
    CU_ASSERT_EQUAL(receive->phase, RECEIVE_LOADING);
    behind->state.fails_per_mille = 1000;
    lab_run_for(&lab, 100);
    behind->state.fails_per_mille = 0;
    CU_ASSERT_EQUAL(behind->state.installs, 0);
    lab_run_for(&lab, 5000);
    CU_ASSERT_EQUAL(behind->replica->applied_index, node->replica->applied_index);
    close_three();
}

/* The state that the rest of the transaction would see lacks the script's write. */
UNIT_TEST(resting, a_transaction_that_a_snapshot_interrupts_is_unknown_as_a_whole)
{
    (void)open_three();
    struct lab_node *behind = lab_follower(&lab);
    for (uint32_t i = 0; i < 3; i++) {
        lab.nodes[i].replica->options.script_part_steps = 5000;
        lab.nodes[i].replica->options.snapshot.log_entries = 10;
        lab.nodes[i].replica->options.snapshot.trailing_bytes = 100;
    }
    behind->replica->options.request_timeout_ms = 20000;
    lab_client_reopen(&client, behind, NULL);
    (void)ask(&client, "MULTI");
    eval("EVAL", "for i = 1, 100000 do end return redis.call('INCR', 'k')");
    (void)lab_client_hear(&client, 10);
    (void)ask(&client, "INCR k");
    lab_client_say(&client, "EXEC");
    while (!replica_is_paused(behind->replica)) {
        lab_run_for(&lab, 1);
    }
    lab_isolate(behind);
    CU_ASSERT_STRING_EQUAL(ask_for(&other, "INCR k", 2000), ":3\r\n");
    for (int i = 0; i < 50; i++) {
        (void)ask_for(&other, "INCR n", 20);
    }
    lab_network_heal(&lab.network);
    EXPECT_TEXT(lab_client_hear(&client, 5000), "-UNKNOWN ... caught up from a snapshot...");
    CU_ASSERT_STRING_EQUAL(ask_for(&client, "GET k", 2000), "$1\r\n3\r\n");
    close_three();
}

/* The time of both is over while a script is at rest: the write is given up after that, and the
 * read behind it may not be forgotten, whose leader was never confirmed. */
UNIT_TEST(resting, reads_behind_a_write_end_with_it)
{
    struct lab_node *node = open_three();
    node->replica->options.request_timeout_ms = 100;
    for (uint32_t i = 0; i < 3; i++) {
        if (i != node->number) {
            lab_network_clog(&lab.network, i, node->number, lab.now_ms + 10);
        }
    }
    eval("EVAL", "for i = 1, 200 do redis.call('INCR', 'k') end");
    lab_run_for(&lab, 5); /* the others have it, and nothing comes to them any more */
    for (uint32_t i = 0; i < 3; i++) {
        lab_network_cut(&lab.network, node->number, i, true);
    }
    lab_client_say(&other, "SET a 1");
    lab_run_for(&lab, 1);
    lab_client_say(&other, "GET k");
    lab_run_for(&lab, 100);
    CU_ASSERT_TRUE(replica_is_paused(node->replica));
    CU_ASSERT_EQUAL(session_unanswered(other.session), 2);
    const char *replies = lab_client_hear(&other, 300);
    CU_ASSERT(unit_begins(replies, "-UNKNOWN "));
    CU_ASSERT_PTR_NOT_NULL(strstr(replies, "-CLUSTERDOWN "));
    close_three();
}
