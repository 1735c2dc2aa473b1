/* test_shard_clients.c -- what clients see of shards, and of slots that move. */
#include <stdio.h>

#include "command/command_events.h"
#include "lib/unit.h"
#include "replica/shard/shards_internal.h"
#include "unit/replica/shard_lab.h"

#define SLOT SHARD_LAB_SLOT_A

static struct lab_client other;

static void open_with_other(uint32_t site, uint32_t nodes_count)
{
    shard_lab_open(2, nodes_count);
    struct lab_node *follower = lab_follower(shard_lab.labs[site]);
    other = (struct lab_client){.node = NULL};
    lab_client_open(&other, follower != NULL ? follower : shard_lab_leader(site), NULL);
}

static void move(uint32_t to)
{
    CU_ASSERT_EQUAL(shard_lab_move(SLOT, to), MOVE_DONE);
}

static void expect_heard(const char *text)
{
    const char *heard = lab_client_hear(&other, 100);
    if (strcmp(heard, text) != 0) {
        (void)fprintf(stderr, "expected: %s\ngot: %s\n", text, heard);
    }
    CU_ASSERT_STRING_EQUAL(heard, text);
}

UNIT_TEST(shard_clients, blocked_clients_are_sent_to_the_new_owner)
{
    static const char *const commands[] = {"BLPOP a 0", "BZPOPMIN a 0",
                                           "XREAD BLOCK 0 STREAMS a $"};
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        open_with_other(0, 1);
        CU_ASSERT_STRING_EQUAL(lab_client_ask(&other, commands[i], 100), "");
        CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_B, 1), MOVE_DONE);
        expect_heard("");
        move(1);
        expect_heard("-MOVED 15495 10.0.1.1:6379\r\n");
        shard_lab_close();
    }
}

UNIT_TEST(shard_clients, a_session_follows_moved_to_a_shard_that_does_not_know_it)
{
    shard_lab_open(2, 1);
    move(1);
    shard_lab_expect(0, "CLIENT SESSION s", ":1\r\n");
    shard_lab_expect(0, "INCR b", ":1\r\n");
    shard_lab_expect(0, "INCR a", "-MOVED 15495 ");
    for (int attempt = 0; attempt < 2; attempt++) {
        shard_lab_expect(1, "CLIENT SESSION s 2", ":2\r\n");
        shard_lab_expect(1, "INCR a", ":1\r\n");
    }
    shard_lab_expect(1, "RESET", "+RESET\r\n");
    shard_lab_expect(1, "QUORUM FORGET-SESSIONS", ":1\r\n");
    shard_lab_expect(1, "CLIENT SESSION s 2", "-FORGOTTEN ");
    shard_lab_close();
}

UNIT_TEST(shard_clients, writes_with_one_number_on_two_shards_both_keep_their_replies)
{
    shard_lab_open(2, 1);
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_B, 1), MOVE_DONE);
    shard_lab_expect(0, "CLIENT SESSION s", ":1\r\n");
    shard_lab_expect(0, "INCRBY a 5", ":5\r\n");
    shard_lab_expect(1, "CLIENT SESSION s", ":1\r\n");
    shard_lab_expect(1, "INCRBY b 7", ":7\r\n");
    move(1);
    shard_lab_expect(1, "CLIENT SESSION s 1", ":1\r\n");
    shard_lab_expect(1, "INCRBY a 5", ":5\r\n");
    shard_lab_expect(1, "CLIENT SESSION s 1", ":1\r\n");
    shard_lab_expect(1, "INCRBY b 7", ":7\r\n");
    shard_lab_expect(1, "CLIENT SESSION s 1", ":1\r\n");
    shard_lab_expect(1, "INCRBY b 8", "-REUSED ");
    shard_lab_close();
}

UNIT_TEST(shard_clients, a_plain_client_is_not_sent_back_and_forth_for_keys_of_two_shards)
{
    shard_lab_open(2, 1);
    move(1);
    for (uint32_t site = 0; site < 2; site++) {
        shard_lab_leader(site)->replica->options.is_cluster = false;
        shard_lab_expect(site, "CLIENT ROUTING SHARD", "+OK");
        shard_lab_expect(site, "MSET b 1 a 2", "-CROSSSLOT the keys belong to different shards");
    }
    shard_lab_close();
}

UNIT_TEST(shard_clients, a_shard_channel_is_unsubscribed_when_its_slot_leaves)
{
    open_with_other(0, 1);
    shard_lab_expect_by(&other, "SSUBSCRIBE a", "*3\r\n$10\r\nssubscribe");
    shard_lab_expect_by(&other, "SSUBSCRIBE b", "*3\r\n$10\r\nssubscribe");
    move(1);
    expect_heard("*3\r\n$12\r\nsunsubscribe\r\n$1\r\na\r\n:1\r\n");
    shard_lab_expect(0, "SPUBLISH a hello", "-MOVED 15495 ");
    shard_lab_expect(0, "SPUBLISH b hello", ":1\r\n");
    shard_lab_close();
}

UNIT_TEST(shard_clients, cached_keys_are_invalidated_before_the_target_serves)
{
    open_with_other(0, 1);
    shard_lab_expect_by(&other, "HELLO 3", "%");
    shard_lab_expect_by(&other, "CLIENT TRACKING ON", "+OK\r\n");
    shard_lab_expect_by(&other, "GET a", "_\r\n");
    shard_lab_lose_steps(1 << STEP_ACCEPT);
    (void)shard_lab_begin_move(SLOT, 1);
    shard_lab_run_to_phase(0, MOVE_FROZEN);
    expect_heard(">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\na\r\n");
    shard_lab_close();
}

UNIT_TEST(shard_clients, a_watch_fails_after_its_key_has_been_elsewhere)
{
    open_with_other(0, 1);
    shard_lab_expect_by(&other, "WATCH a", "+OK\r\n");
    move(1);
    shard_lab_expect(1, "SET a 1", "+OK\r\n");
    shard_lab_expect(1, "DEL a", ":1\r\n");
    move(0);
    shard_lab_expect_by(&other, "MULTI", "+OK\r\n");
    shard_lab_expect_by(&other, "SET a 2", "+QUEUED\r\n");
    shard_lab_expect_by(&other, "EXEC", "*-1\r\n");
    shard_lab_expect_by(&other, "WATCH a", "+OK\r\n");
    move(1);
    shard_lab_expect_by(&other, "MULTI", "+OK\r\n");
    shard_lab_expect_by(&other, "SET b 2", "+QUEUED\r\n");
    shard_lab_expect_by(&other, "EXEC", "*-1\r\n");
    shard_lab_close();
}

UNIT_TEST(shard_clients, a_pipelined_watch_does_not_fail_while_its_exec_runs)
{
    open_with_other(0, 3);
    struct lab *lab = shard_lab.labs[0];
    lab_isolate(other.node); /* so that it still believes that its shard has the key */
    move(1);
    static const char *const commands[] = {"WATCH a", "MULTI", "SET b 2", "EXEC"};
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        lab_client_say(&other, commands[i]);
    }
    shard_lab_run(10);
    lab_network_heal(&lab->network);
    shard_lab_run(3000);
    expect_heard("+OK\r\n+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n");
    shard_lab_close();
}

UNIT_TEST(shard_clients, exec_does_not_run_after_a_watch_in_a_frozen_slot)
{
    open_with_other(0, 1);
    shard_lab_lose_steps(1U << STEP_ACCEPT);
    (void)shard_lab_begin_move(SLOT, 1);
    shard_lab_run_to_phase(0, MOVE_FROZEN);
    lab_shards_cut(shard_lab.labs[1], shard_lab.labs[0], true);
    shard_lab_expect_by(&other, "WATCH a", "-CLUSTERDOWN ");
    shard_lab_expect_by(&other, "MULTI", "+OK\r\n");
    shard_lab_expect_by(&other, "SET b 2", "+QUEUED\r\n");
    shard_lab_expect_by(&other, "EXEC", "*-1\r\n");
    shard_lab_close();
}

UNIT_TEST(shard_clients, a_transaction_is_redirected_whole)
{
    open_with_other(0, 1);
    shard_lab_expect_by(&other, "MULTI", "+OK\r\n");
    shard_lab_expect_by(&other, "SET b 1", "+QUEUED\r\n");
    shard_lab_expect_by(&other, "GET a", "+QUEUED\r\n");
    move(1);
    shard_lab_expect_by(&other, "EXEC", "-MOVED 15495 ");
    shard_lab_expect(0, "EXISTS b", ":0\r\n");
    shard_lab_expect(0, "MGET a b", "-CROSSSLOT ");
    shard_lab_close();
}

#define MESSAGE(text) "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\n" text "\r\n"

UNIT_TEST(shard_clients, a_message_reaches_other_shards_once)
{
    open_with_other(1, 3);
    shard_lab_expect_by(&other, "SUBSCRIBE c", "*3\r\n");
    shard_lab_expect(0, "PUBLISH c 1", ":0\r\n");
    shard_lab_expect(0, "EVAL return(redis.call('publish','c','2')) 0", ":0\r\n");
    shard_lab_expect(0, "EVAL return(redis.pcall('publish','c')) 0", "-ERR ");
    shard_lab_expect(0, "MULTI", "+OK\r\n");
    shard_lab_expect(0, "PUBLISH c 3", "+QUEUED\r\n");
    shard_lab_expect(0, "EXEC", "*1\r\n:0\r\n");
    expect_heard(MESSAGE("1") MESSAGE("2") MESSAGE("3"));
    shard_lab_expect(0, "EVAL_RO return(redis.pcall('publish','c','5')) 0", "-ERR ");
    expect_heard("");
    for (int i = 0; i < 2; i++) {
        shard_lab_expect(0, "CLIENT SESSION publisher 1", ":1\r\n");
        (void)shard_lab_ask(0, "PUBLISH c 4");
    }
    expect_heard(MESSAGE("4"));
    shard_lab_close();
}

UNIT_TEST(shard_clients, commands_that_reach_beyond_the_shard_are_refused)
{
    shard_lab_open(2, 1);
    shard_lab_expect(0, "SWAPDB 0 1", "+OK\r\n");
    shard_lab_expect(0, "RPUSH b 1", ":1\r\n");
    move(1);
    shard_lab_expect(0, "EVAL return(redis.call('set','a',1)) 0",
                     "-ERR Script attempted to access a non local key");
    shard_lab_expect(0, "EVAL_RO return(redis.call('get','a')) 0",
                     "-ERR Script attempted to access a non local key");
    shard_lab_expect(0, "EVAL return(redis.call('llen','b')) 0", ":1\r\n");
    shard_lab_expect(0, "EVAL return(1) 1 a", "-MOVED 15495 ");
    shard_lab_expect(0, "SORT b BY weight*", "-ERR BY option of SORT denied");
    shard_lab_expect(0, "SORT b GET {a}*", "-ERR GET option of SORT denied");
    shard_lab_expect(0, "SORT b BY {b}* GET #", "*1\r\n");
    shard_lab_expect(0, "SWAPDB 0 1", "-ERR SWAPDB is not allowed");
    shard_lab_expect(0, "SYNC", "-ERR this cluster is sharded, and an export");
    shard_lab_close();
}

static void expect_no_keys(uint32_t site)
{
    shard_lab_expect(site, "DBSIZE", ":0\r\n");
    shard_lab_expect(site, "KEYS *", "*0\r\n");
    shard_lab_expect(site, "SCAN 0", "*2\r\n$1\r\n0\r\n*0\r\n");
    shard_lab_expect(site, "RANDOMKEY", "$-1\r\n");
}

UNIT_TEST(shard_clients, hidden_keys_are_not_listed_and_cause_no_events)
{
    struct lab_client listeners[2] = {{.node = NULL}, {.node = NULL}};
    shard_lab_open(2, 1);
    shard_lab_expect(0, "SET a 1", "+OK\r\n");
    for (uint32_t site = 0; site < 2; site++) {
        struct lab_node *leader = shard_lab_leader(site);
        lab_client_open(&listeners[site], leader, NULL);
        SET_OPTION(leader->replica, notify_classes,
                   NOTIFY_KEYSPACE | NOTIFY_NEW | NOTIFY_GENERIC | NOTIFY_STRING);
        SET_OPTION(leader->replica, changes_log_bytes, 1 << 20);
        shard_lab_expect_by(&listeners[site], "HELLO 3", "%");
        shard_lab_expect_by(&listeners[site], "PSUBSCRIBE *", ">");
        shard_lab_expect_by(&listeners[site], "QUORUM CHANGES", ">");
    }
    shard_lab_leader(0)->replica->shards->purge.index = UINT64_MAX; /* holds the purge back */
    shard_lab_lose_steps(1 << STEP_ACCEPT);
    (void)shard_lab_begin_move(SLOT, 1);
    shard_lab_run(100);
    expect_no_keys(1);
    shard_lab_lose_steps(0);
    shard_lab_run_to_phase(0, MOVE_RELEASED);
    expect_no_keys(0);
    shard_lab_expect(1, "KEYS *", "*1\r\n$1\r\na\r\n");
    shard_lab_leader(0)->replica->shards->purge.index = 0;
    CU_ASSERT_EQUAL(shard_lab_settle(), MOVE_DONE);
    for (uint32_t site = 0; site < 2; site++) {
        CU_ASSERT_PTR_NULL(strstr(lab_client_hear(&listeners[site], 0), "a\r\n"));
    }
    shard_lab_expect(1, "DEL a", ":1\r\n");
    const char *heard = lab_client_hear(&listeners[1], 100);
    CU_ASSERT(strstr(heard, "__:a\r\n") != NULL && strstr(heard, "$1\r\na\r\n") != NULL);
    shard_lab_close();
}
