/* test_forward_confined.c -- a cluster client beside plain clients that lock its keys. */
#include "lib/unit_text.h"
#include "unit/client/forward/forward_lab.h"

#define FOREIGN "redis.call('INCR',KEYS[1])redis.call('INCR','a') 1 c"

/* Returns a cluster client of shard 1, whose key c has just been locked. */
static struct lab_client *open_contended(uint32_t nodes_count)
{
    forward_lab_open(nodes_count);
    forward_lab_expect(shard_lab_client(1), "CLIENT ROUTING SHARD", "+OK");
    forward_lab_expect(shard_lab_client(2), "MSET a 1 c 1", "+OK");
    return shard_lab_client(1);
}

UNIT_TEST(forward_confined, no_kind_of_command_is_refused_for_a_short_lock)
{
    static const char *const loads[] = {"MULTI;INCR a;INCR c;RPUSH {c}list 1;EXEC",
                                        "EVAL return(redis.call('RPUSH',KEYS[3],1)) 3 a c {c}list"};
    static const char *const cases[] = {
        "EVAL return(redis.call('INCR',KEYS[1])) 1 c",
        "EVAL_RO return(redis.call('GET',KEYS[1])) 1 c",
        "MULTI;EVAL return(redis.call('INCR',KEYS[1])) 1 c;EXEC",
        "WATCH {c}other;PING;MULTI;INCR c;EXEC",
        "MULTI;EVAL return(redis.call('INCR','c')) 0;EXEC",
        "EVAL return(redis.call('INCR','c')) 1 g",
        "EVAL redis.call('SELECT',5)return(redis.call('FLUSHDB')) 1 c",
        "WATCH c;UNWATCH",
        "WATCH g;MULTI;INCR c;PUBLISH news 1;PING;EXEC",
        "DEL g {c}absent c",
        "BLPOP {c}list 0",
        "FLUSHALL",
        "MULTI;FLUSHDB;PING;EXEC",
        "MULTI;INCR c;DBSIZE;KEYS *;SCAN 0;RANDOMKEY;EXEC",
        "MULTI;GET c;DBSIZE;EXEC",
        "MULTI;INCR c;SCRIPT LOAD return;FUNCTION LIST;EXEC",
        "CLIENT SESSION me;INCR c;MULTI;INCR c;EXEC",
        "FLUSHALL"};
    for (size_t load = 0; load < sizeof(loads) / sizeof(loads[0]); load++) {
        struct lab_client *local = open_contended(3);
        (void)forward_lab_ask(shard_lab_client(2), loads[load]);
        for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
            for (uint32_t delay_ms = 0; delay_ms < 8; delay_ms++) {
                (void)forward_lab_say(shard_lab_client(2), loads[load]);
                shard_lab_run(delay_ms);
                const char *replies = forward_lab_ask(local, cases[i]);
                const bool is_good =
                    replies[0] != '\0' && replies[0] != '-' && strstr(replies, "\n-") == NULL;
                EXPECT_TEXT(is_good ? "" : cases[i], "");
                shard_lab_run(40);
            }
        }
        forward_lab_close();
    }
}

UNIT_TEST(forward_confined, a_command_that_meets_an_unforeseen_lock_waits_and_runs_once)
{
    static const char *const cases[][2] = {
        {"INCR c", ":3"},
        {"MULTI;INCR c;EXEC", "+OK\r\n+QUEUED\r\n*1\r\n:3"},
        {"EVAL redis.call('INCR','g')return(redis.call('INCR','c')) 0", ":3"},
        {"EVAL_RO return(redis.call('GET','c')) 1 g", "$1\r\n2"},
        {"GET c", "$1\r\n2"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        uint32_t waits = 0;
        for (uint32_t delay_ms = 0; delay_ms < 8; delay_ms++) {
            forward_lab_open(3);
            struct lab_client *local = shard_lab_client(1);
            forward_lab_expect(local, "CLIENT ROUTING SHARD;SET c 1", "+OK +OK");
            (void)forward_lab_say(shard_lab_client(2), "MULTI;INCR a;INCR c;EXEC");
            shard_lab_run(delay_ms);
            const char *replies = forward_lab_ask(local, cases[i][0]);
            EXPECT_TEXT(strchr(replies, '-') == NULL && replies[0] != '\0' ? "" : replies, "");
            waits += unit_begins(replies, cases[i][1]);
            shard_lab_run(40);
            forward_lab_expect(local, "MGET c", i < 3 ? "*1 $1 3" : "*1 $1 2");
            forward_lab_expect(local, "GET g", i == 2 ? "$1 1" : "$-1");
            forward_lab_close();
        }
        CU_ASSERT(waits > 0);
    }
}

UNIT_TEST(forward_confined, a_numbered_script_that_met_a_lock_can_be_sent_again)
{
    static const char script[] = "CLIENT SESSION me 1;EVAL return(redis.call('INCR','c')) 1 g";
    forward_lab_open(3);
    struct lab_client *local = shard_lab_client(1);
    forward_lab_expect(local, "CLIENT ROUTING SHARD", "+OK");
    (void)forward_lab_say(shard_lab_client(2), "MULTI;INCR a;INCR c;EXEC");
    EXPECT_TEXT(forward_lab_ask(local, script), "...-TRYAGAIN ...");
    shard_lab_run(100);
    EXPECT_TEXT(forward_lab_ask(local, script), "...:2...");
    forward_lab_close();
}

UNIT_TEST(forward_confined, a_script_that_queues_still_sees_only_its_shard)
{
    struct lab_client *local = open_contended(1);
    EXPECT_TEXT(forward_lab_ask(local, "EVAL " FOREIGN), "-ERR ...non local key...");
    EXPECT_TEXT(forward_lab_ask(local, "MULTI;EVAL " FOREIGN ";EXEC"),
                "...-ERR ...non local key...");
    (void)forward_lab_ask(local, "WATCH c;PING");
    EXPECT_TEXT(forward_lab_ask(local, "MULTI;EVAL " FOREIGN ";EXEC"),
                "...-ERR ...non local key...");
    EXPECT_TEXT(forward_lab_ask(local, "EVAL_RO return(redis.call('GET','a')) 1 c"),
                "-ERR ...non local key...");
    EXPECT_TEXT(forward_lab_ask(local, "EVAL redis.pcall('SWAPDB',0,1)redis.call('GET','a') 1 c"),
                "-ERR ...non local key...");
    forward_lab_expect(local, "EVAL return(redis.call('KEYS','*')) 1 c", "*1 $1 c");
    forward_lab_expect(shard_lab_client(2), "MGET a c", "*2 $1 1 $1 1");
    forward_lab_close();
}

UNIT_TEST(forward_confined, commands_without_keys_that_queue_concern_only_its_shard)
{
    for (uint32_t is_numbered = 0; is_numbered < 2; is_numbered++) {
        struct lab_client *local = open_contended(1);
        forward_lab_expect(shard_lab_client(0), "MSET b 1 {b}2 1", "+OK");
        (void)forward_lab_ask(local, is_numbered ? "CLIENT SESSION me" : "PING");
        forward_lab_expect(local, "MULTI;INCR c;DBSIZE;KEYS *;KEYS {b}*;EXEC",
                           "+OK +QUEUED +QUEUED +QUEUED +QUEUED *4 :2 :1 *1 $1 c *0");
        forward_lab_expect(local, "MULTI;EVAL return(redis.call('DBSIZE')) 0;EXEC",
                           "+OK +QUEUED *1 :1");
        forward_lab_expect(local, "MULTI;FLUSHDB;SET g 1;DBSIZE;EXEC",
                           "+OK +QUEUED +QUEUED +QUEUED *3 +OK +OK :1");
        EXPECT_TEXT(forward_lab_ask(local, "SWAPDB 0 1"), "-ERR SWAPDB is not allowed...");
        forward_lab_expect(local, "FLUSHALL;DBSIZE", "+OK :0");
        forward_lab_expect(shard_lab_client(2), "DBSIZE", ":3");
        forward_lab_close();
    }
}

UNIT_TEST(forward_confined, a_transaction_that_queues_keeps_its_watches)
{
    struct lab_client *local = open_contended(1);
    forward_lab_expect(local, "WATCH c {c}absent;PING", "+OK +PONG");
    forward_lab_expect(local, "MULTI;INCR c;EXEC", "+OK +QUEUED *1 :2");
    forward_lab_expect(local, "WATCH c;PING", "+OK +PONG");
    forward_lab_expect(shard_lab_client(2), "MSET a 5 c 5", "+OK");
    forward_lab_expect(local, "MULTI;INCR c;EXEC;GET c", "+OK +QUEUED *-1 $1 5");
    forward_lab_close();
}

UNIT_TEST(forward_confined, a_pop_that_has_queued_is_woken_and_redirected_like_any_other)
{
    struct lab_client *local = open_contended(1);
    (void)forward_lab_say(local, "BLPOP {c}list 0;BLPOP {c}list 0.1;BLPOP {c}list 0");
    EXPECT_TEXT(lab_client_hear(local, 100), "");
    forward_lab_expect(shard_lab_client(2), "RPUSH {c}list x", ":1");
    EXPECT_TEXT(lab_client_hear(local, 300), "*2\r\n$7\r\n{c}list\r\n$1\r\nx\r\n*-1\r\n");
    CU_ASSERT_EQUAL(shard_lab_move("7365", 2), MOVE_DONE);
    EXPECT_TEXT(lab_client_hear(local, 100), "-WRONGSHARD slot 7365...");
    forward_lab_close();
}

/* The push wakes the client, but a lock reaches the log before its pop. */
UNIT_TEST(forward_confined, a_woken_pop_that_meets_a_lock_keeps_waiting)
{
    forward_lab_open(1);
    struct lab_client *local = shard_lab_client(1);
    struct lab_node *node = shard_lab_leader(1);
    forward_lab_expect(local, "CLIENT ROUTING SHARD", "+OK");
    (void)forward_lab_say(local, "BLPOP {c}list 0");
    shard_lab_run(100);
    lab_disk_stall(&node->disk, node->lab->now_ms, 50);
    (void)forward_lab_say(shard_lab_client(0), "RPUSH {c}list x");
    shard_lab_run(10);
    forward_lab_expect(forward_lab_exclusive_client(2), "DEL a {c}list", ":1");
    EXPECT_TEXT(lab_client_hear(local, 200), "");
    (void)forward_lab_ask(shard_lab_client(0), "RPUSH {c}list y");
    EXPECT_TEXT(lab_client_hear(local, 200), "*2\r\n$7\r\n{c}list\r\n$1\r\ny\r\n");
    forward_lab_expect(local, "INCR c", ":1");
    forward_lab_close();
}
