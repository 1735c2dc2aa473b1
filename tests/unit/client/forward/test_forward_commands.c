/* test_forward_commands.c -- three shards answer as one Redis does. */
#include <stdio.h>

#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "lib/unit.h"
#include "unit/client/forward/forward_lab.h"

static struct lab_client *open_lab(void)
{
    forward_lab_open(1);
    return shard_lab_client(0);
}

UNIT_TEST(forward_commands, each_key_goes_to_its_shard_without_a_lock)
{
    struct lab_client *client = open_lab();
    forward_lab_expect(client, "SET a 1", "+OK");
    forward_lab_expect(client, "MSET {c}1 x {c}2 y", "+OK");
    forward_lab_expect(client, "MULTI;INCR a;INCR {a}2;EXEC", "+OK +QUEUED +QUEUED *2 :2 :1");
    forward_lab_expect(shard_lab_client(1), "GET a", "$1 2");
    CU_ASSERT_EQUAL(forward_lab_count(CALL_RUN), 3);
    CU_ASSERT_EQUAL(forward_lab_count(CALL_LOCK), 0);
    forward_lab_expect(client, "CLIENT ROUTING SHARD;DBSIZE;CLIENT ROUTING", "+OK :0 $5 shard");
    shard_lab_expect(0, "GET a", "-WRONGSHARD slot 15495 belongs to shard 2");
    shard_lab_expect(0, "CLIENT ROUTING sideways", "-ERR syntax error");
    forward_lab_expect(client, "RESET;DBSIZE", "+RESET :4");
    forward_lab_close();
}

UNIT_TEST(forward_commands, pieces_are_merged_in_the_order_of_the_keys)
{
    struct lab_client *client = open_lab();
    forward_lab_expect(client, "MSET a 1 b 2 c 3 a 4", "+OK");
    forward_lab_expect(client, "MGET c a x b a", "*5 $1 3 $1 4 $-1 $1 2 $1 4");
    forward_lab_expect(client, "EXISTS a b a x;DEL a b a", ":3 :2");
    forward_lab_expect(client, "MSET a 1 b;MSETNX a 1 b;EXISTS a",
                       "-ERR wrong number of arguments for 'mset' command "
                       "-ERR wrong number of arguments for 'msetnx' command :0");
    forward_lab_expect(client, "MSETNX a 1 c 2;MSETNX a 1 b 2 a 3;GET a", ":0 :1 $1 3");
    forward_lab_expect(client,
                       "XADD {a}s 1 f v;XREAD STREAMS {b}s {a}s 0 0;XREAD STREAMS {b}s {a}s 0 1",
                       "$3 1-0 *1 *2 $4 {a}s *1 *2 $3 1-0 *2 $1 f $1 v *-1");
    shard_lab_expect(0, "XREAD STREAMS {b}s {a}s 0 0 0", "-ERR Unbalanced");
    forward_lab_close();
}

UNIT_TEST(forward_commands, elements_move_between_values_of_any_size)
{
    struct lab_client *client = open_lab();
    shard_lab_expect(
        0, "EVAL for\ti=1,1100\tdo\tredis.call('rpush',KEYS[1],i..('x'):rep(1000))end 1 a", "$-1");
    forward_lab_expect(client, "RPUSH a last;RPOPLPUSH a b;LMOVE b c LEFT RIGHT",
                       ":1101 $4 last $4 last");
    forward_lab_expect(client, "LMOVE b c LEFT LEFT;LMOVE c a UP LEFT", "$-1 -ERR syntax error");
    forward_lab_expect(client, "LMPOP 3 b c a RIGHT;LLEN a", "*2 $1 c *1 $4 last :1100");
    forward_lab_expect(client, "RENAME a b;LLEN b;EXISTS a", "+OK :1100 :0");
    forward_lab_expect(client, "LMPOP 2 a b;BZMPOP 0 2 a b", "-ERR syntax error -ERR syntax error");
    forward_lab_expect(client, "SET b 1;RENAME b a;GET a", "+OK +OK $1 1");
    forward_lab_expect(client, "SADD b m;SMOVE b c m;SMOVE b c m;SMEMBERS c", ":1 :1 :0 *1 $1 m");
    shard_lab_expect(0, "SMOVE c a m", "-WRONGTYPE");
    forward_lab_expect(client, "SCARD c", ":1");
    forward_lab_close();
}

UNIT_TEST(forward_commands, a_group_read_delivers_nothing_if_one_stream_is_refused)
{
    struct lab_client *client = open_lab();
    forward_lab_expect(client, "XADD a 1 f v;XGROUP CREATE a g 0;XADD b 1 f w",
                       "$3 1-0 +OK $3 1-0");
    shard_lab_expect(0, "XREADGROUP GROUP g me STREAMS a b > >", "-NOGROUP");
    forward_lab_expect(client, "XGROUP CREATE b g $", "+OK");
    shard_lab_expect(0, "XREADGROUP GROUP g me STREAMS a b > x", "-ERR Invalid stream ID");
    forward_lab_expect(client, "XREADGROUP GROUP g me STREAMS b a > >",
                       "*1 *2 $1 a *1 *2 $3 1-0 *2 $1 f $1 v");
    forward_lab_close();
}

UNIT_TEST(forward_commands, a_transaction_has_any_keys_and_node_commands)
{
    struct lab_client *client = open_lab();
    forward_lab_expect(
        client, "MULTI;MSET a 1 b 2;ECHO hi;SELECT 3;INCR c;LPUSH c x;DBSIZE;EXEC;GET c",
        "+OK +QUEUED +QUEUED +QUEUED +QUEUED +QUEUED +QUEUED *6 +OK $2 hi +OK :1 "
        "-WRONGTYPE Operation against a key holding the wrong kind of value :1 $1 1");
    forward_lab_expect(client, "SELECT 0;MULTI;RENAME a c;APPEND c !;GET c;EXEC",
                       "+OK +OK +QUEUED +QUEUED +QUEUED *3 +OK :2 $2 1!");
    forward_lab_expect(client, "MULTI;COPY c a;SPUBLISH b x;EXEC", "+OK +QUEUED +QUEUED *2 :1 :0");
    forward_lab_expect(client, "MULTI;RENAME c a;DBSIZE;FLUSHALL;SET c 2;EXEC;KEYS *",
                       "+OK +QUEUED +QUEUED +QUEUED +QUEUED *4 +OK :2 +OK +OK *1 $1 c");
    forward_lab_close();
}

UNIT_TEST(forward_commands, a_watched_key_may_be_in_any_shard)
{
    static const char *const changes[] = {"SET a 2", "SET b 2", "SET c 2;DEL c", "MSET x 1 a 1"};
    struct lab_client *client = open_lab();
    for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++) {
        forward_lab_expect(client, "WATCH a b c", "+OK");
        (void)forward_lab_ask(shard_lab_client(1), changes[i]);
        forward_lab_expect(client, i % 2 == 0 ? "MULTI;INCR {b}n;EXEC" : "MULTI;GET {b}n;EXEC",
                           "+OK +QUEUED *-1");
    }
    forward_lab_expect(client, "WATCH a b c;MULTI;INCR {b}n;EXEC", "+OK +OK +QUEUED *1 :1");
    forward_lab_expect(client, "WATCH a", "+OK");
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 1), MOVE_DONE);
    forward_lab_expect(client, "MULTI;INCR a;EXEC", "+OK +QUEUED *-1");
    forward_lab_close();
}

UNIT_TEST(forward_commands, commands_without_keys_cover_all_shards)
{
    struct lab_client *client = open_lab();
    forward_lab_expect(client, "RANDOMKEY;SET c 1;RANDOMKEY;KEYS *", "$-1 +OK $1 c *1 $1 c");
    forward_lab_expect(client, "MSET a 1 b 2;SWAPDB 0 1;DBSIZE;SELECT 1;DBSIZE",
                       "+OK +OK :0 +OK :3");
    forward_lab_expect(client, "FLUSHALL x;DBSIZE;FLUSHDB;DBSIZE", "-ERR syntax error :3 +OK :0");
    forward_lab_expect(client, "SCAN x", "-ERR invalid cursor");
    forward_lab_close();
}

UNIT_TEST(forward_commands, a_pattern_with_a_hash_tag_needs_only_its_shard)
{
    struct lab_client *client = open_lab();
    forward_lab_expect(client, "MSET x{c}1 1 {b} 2 x{a} 3;KEYS x{[a]}*", "+OK *1 $4 x{a}");
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_B, 1), MOVE_DONE);
    lab_crash(shard_lab_leader(2));
    forward_lab_expect(client, "KEYS x{c}*;SCAN 0 MATCH {b}* COUNT 99",
                       "*1 $5 x{c}1 *2 $1 0 *1 $3 {b}");
    forward_lab_expect(client, "MULTI;KEYS {b}?;SET {b}2 2;KEYS {b}?;DEL f;EXEC",
                       "+OK +QUEUED +QUEUED +QUEUED +QUEUED *4 *0 +OK *1 $4 {b}2 :0");
    forward_lab_expect(client, "MULTI;KEYS x{c}*;GET f;EXEC",
                       "+OK +QUEUED +QUEUED *2 *1 $5 x{c}1 $-1");
    shard_lab_expect(0, "KEYS *{c}*", "-CLUSTERDOWN");
    shard_lab_close();
}

UNIT_TEST(forward_commands, a_script_that_lists_many_hash_tags_seldom_begins_again)
{
    struct lab_client *client = open_lab();
    forward_lab_expect(client, "SET {u7}x 1;SET {u70}x 1", "+OK +OK");
    forward_lab_expect(
        client,
        "EVAL local\tn=0\tfor\ti=1,100\tdo\tn=n+#redis.call('KEYS','{u'..i..'}*')end\treturn\tn 0",
        ":2");
    CU_ASSERT(client->session->executor->forwarder->figures.script_restarts <= 20);
    forward_lab_close();
}

static void scan_while_slots_move(const char *pattern, bool matches_all)
{
    enum { KEYS = 300 };
    struct lab_client *client = open_lab();
    uint32_t seen[KEYS] = {0};
    char words[64];
    for (uint32_t i = 0; i < KEYS; i++) {
        (void)snprintf(words, sizeof(words), i % 3 == 0 ? "SET k%u 1" : "SET {a}k%u 1", i);
        shard_lab_expect(0, words, "+OK");
    }
    unsigned long long cursor = 0;
    uint32_t calls = 0;
    do {
        (void)snprintf(words, sizeof(words), "SCAN %llu MATCH %s", cursor, pattern);
        const char *reply = forward_lab_ask(client, words);
        cursor = strtoull(strchr(reply + strlen("*2\r\n"), '\n') + 1, NULL, 10);
        for (const char *key = reply; (key = strchr(key, 'k')) != NULL; key++) {
            seen[strtoul(key + 1, NULL, 10)]++;
        }
        if (++calls % 7 == 0) {
            CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, calls / 7 % 2), MOVE_DONE);
        }
    } while (cursor != 0);
    CU_ASSERT(calls > 14);
    for (uint32_t i = 0; i < KEYS; i++) {
        CU_ASSERT_EQUAL(seen[i], matches_all || i % 3 != 0);
    }
    uint32_t untagged = 0; /* a third of the keys, and two thirds of the shards have no others */
    for (uint32_t i = 0; i < KEYS; i++) {
        untagged += strchr(forward_lab_ask(client, "RANDOMKEY"), '{') == NULL;
    }
    CU_ASSERT(untagged > KEYS / 4 && untagged < KEYS / 2);
    forward_lab_close();
}

UNIT_TEST(forward_commands, scan_and_randomkey_treat_all_keys_alike_while_slots_move)
{
    scan_while_slots_move("*", true);
    scan_while_slots_move("{a}*", false);
}

UNIT_TEST(forward_commands, a_scattered_pipeline_is_one_transaction)
{
    static const char pipeline[] = "INCR a;INCR b;INCR c;GET a;LPOP b;INCR a;PING;INCR b;INCR c";
    struct lab_client *client = open_lab();
    forward_lab_expect(client, pipeline,
                       ":1 :1 :1 $1 1 -WRONGTYPE Operation against a key holding the wrong kind of "
                       "value :2 +PONG :2 :2");
    CU_ASSERT_EQUAL(forward_lab_count(CALL_RUN), 0); /* the calls to shard 0 stay within the node */
    CU_ASSERT_EQUAL(forward_lab_count(CALL_LOCK), 2);
    forward_lab_heal();
    forward_lab_expect(client, "CLIENT ROUTING UNORDERED;INCR a;INCR b;INCR c;INCR a",
                       "+OK :3 :3 :3 :4");
    CU_ASSERT_EQUAL(forward_lab_count(CALL_RUN), 2);
    CU_ASSERT_EQUAL(forward_lab_count(CALL_LOCK), 0);
    forward_lab_close();
}

UNIT_TEST(forward_commands, the_commands_of_a_closed_connection_go_on)
{
    struct lab_client *client = open_lab();
    forward_lab_lose_calls(0, 1 << CALL_RUN);
    (void)forward_lab_say(client, "MSET a 1 b 1;RENAME a c;INCR c");
    forward_lab_run_to_lock(0);
    lab_client_close(client);
    forward_lab_heal();
    shard_lab_run(500);
    forward_lab_expect(shard_lab_client(1), "MGET a b c", "*3 $-1 $1 1 $1 2");
    forward_lab_close();
}

UNIT_TEST(forward_commands, numbered_writes_are_answered_again_by_any_node)
{
    static const char writes[] =
        "INCR a;DEL a b c;MSETNX a 1 b 1;MULTI;INCR c;INCR a;EXEC;FLUSHALL";
    static const char replies[] = ":1 :1 :1 +OK +QUEUED +QUEUED *2 :1 :2 +OK";
    struct lab_client *client = open_lab();
    forward_lab_expect(client, "CLIENT SESSION me", ":1");
    forward_lab_expect(client, writes, replies);
    forward_lab_expect(shard_lab_client(2), "MSET a 7 c 8", "+OK");
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 0), MOVE_DONE);
    client = shard_lab_client(1);
    forward_lab_expect(client, "CLIENT SESSION me;CLIENT SESSION me 1", ":6 :1");
    forward_lab_expect(client, writes, replies);
    forward_lab_expect(client, "MGET a c;CLIENT SESSION me 2", "*2 $1 7 $1 8 :2");
    shard_lab_expect(1, "DEL a c", "-REUSED");
    shard_lab_expect(1, "CLIENT SESSION nobody 2", "-FORGOTTEN");
    forward_lab_close();
}

static uint64_t token_after(struct lab_client *client, const char *command)
{
    (void)forward_lab_ask(client, command);
    return strtoull(forward_lab_ask(client, "CLIENT INDEX") + 1, NULL, 10);
}

UNIT_TEST(forward_commands, the_token_of_a_key_grows_through_transactions)
{
    struct lab_client *client = open_lab();
    uint64_t token = 0;
    for (int i = 0; i < 50; i++) {
        token = token_after(client, "INCR c");
    }
    uint64_t shared = token_after(client, "MSET a 1 b 1 c 1");
    CU_ASSERT(shared > token);
    CU_ASSERT(token_after(client, "INCR a") > shared);
    CU_ASSERT(token_after(client, "INCR b") > shared);
    CU_ASSERT(token_after(client, "INCR c") > shared);
    forward_lab_close();
}
