/* test_budgets.c -- every command pays for its work and for the data that it adds. */
#include <stdio.h>

#include "client/executor_internal.h"
#include "kv/keyspace/keyspace_cost.h"
#include "lib/unit.h"
#include "replica/apply/metering.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"
#include "unit/client/budget_lab.h"

enum { ELEMENTS = 2000, MB = 1024 * 1024 };

#define NO_STEPS "-ERR the work exceeds command-max-steps (1000000)"
#define NO_GROWTH "-OOM the added data exceeds command-max-growth"
#define NO_MEMORY "-OOM command not allowed when used memory > 'maxmemory'. The command needs"

/* Each key has ELEMENTS elements, or 32 bytes for each of them. */
static void fill(void)
{
    static const char *const calls[] = {
        "'RPUSH', 'list', i",
        "'SADD', 'set', 'm' .. i",
        "'HSET', 'hash', 'f' .. i, i",
        "'ZADD', 'zset', i, i",
        "'GEOADD', 'geo', i / 1000, 1, i",
        "'XADD', 'stream', i .. '-0', 'f', i",
        "'SET', 'key' .. i, i",
        "'APPEND', 'text', string.rep('\\0', 32)",
    };
    char text[256];
    for (size_t i = 0; i < sizeof(calls) / sizeof(calls[0]); i++) {
        (void)snprintf(text, sizeof(text), "for i = 1, %d do redis.call(%s) end", ELEMENTS,
                       calls[i]);
        CU_ASSERT_STRING_EQUAL(budget_lab_eval(&clients[0], text), "$-1\r\n");
    }
    expect(&clients[0], "XGROUP CREATE stream group 0", "+OK\r\n");
    CU_ASSERT(unit_begins(ask(&clients[0], "XREADGROUP GROUP group a STREAMS stream >"), "*1"));
    expect(&clients[0], "SETRANGE short 99 x", ":100\r\n");
    expect(&clients[0], "PFADD counter a b c", ":1\r\n");
}

/* Each goes through all elements of a key, and most have a short reply. */
static const char *const expensive[] = {
    "'LPOS', 'list', 'none'",
    "'LPOS', 'list', 'none', 'RANK', -1",
    "'LREM', 'list', 0, 'none'",
    "'LINSERT', 'list', 'BEFORE', 'none', 'x'",
    "'LRANGE', 'list', 0, -1",
    "'SORT', 'list', 'LIMIT', 0, 1",
    "'SORT', 'list', 'BY', 'nosort', 'STORE', 'out'",
    "'SINTERCARD', 2, 'set', 'set'",
    "'SDIFF', 'set', 'set'",
    "'SUNIONSTORE', 'out', 'set', 'set'",
    "'SSCAN', 'set', 0, 'MATCH', 'none', 'COUNT', 9999",
    "'HSCAN', 'hash', 0, 'MATCH', 'none', 'COUNT', 9999",
    "'HGETALL', 'hash'",
    "'ZINTERCARD', 2, 'zset', 'zset'",
    "'ZDIFF', 2, 'zset', 'zset'",
    "'ZUNIONSTORE', 'out', 1, 'zset'",
    "'ZRANGESTORE', 'out', 'zset', 0, -1",
    "'GEOSEARCH', 'geo', 'FROMLONLAT', 1, 1, 'BYRADIUS', 900, 'km', 'COUNT', 1",
    "'XPENDING', 'stream', 'group', 'IDLE', 999999999, '-', '+', 1",
    "'XAUTOCLAIM', 'stream', 'group', 'b', 999999999, 0, 'COUNT', 9999",
    "'KEYS', 'none'",
    "'SCAN', 0, 'MATCH', 'none', 'COUNT', 9999",
    "'COPY', 'hash', 'out', 'REPLACE'",
    "'DUMP', 'list'",
    "'BITCOUNT', 'text'",
    "'BITPOS', 'text', 1",
    "'BITOP', 'NOT', 'out', 'text'",
    "'DIGEST', 'text'",
    "'SET', 'text', 'x', 'IFDEQ', '0123456789abcdef'",
    "'LCS', 'short', 'short', 'LEN'",
    "'PFCOUNT', 'counter', 'counter'",
};

UNIT_TEST(budgets, a_call_costs_at_least_a_step_for_each_element)
{
    (void)budget_lab_open(0);
    fill();
    for (size_t i = 0; i < sizeof(expensive) / sizeof(expensive[0]); i++) {
        char text[256];
        (void)snprintf(text, sizeof(text),
                       "for i = 1, %d do redis.call(%s) end return 'all calls were made'",
                       BUDGET_LAB_STEPS / ELEMENTS, expensive[i]);
        if (!unit_begins(budget_lab_eval(&clients[i % 3], text), "-ERR The script was ended")) {
            printf("not ended: %s\n", expensive[i]);
            CU_FAIL("a command is too cheap");
        }
    }
    close_three();
}

UNIT_TEST(budgets, a_command_beyond_its_steps_changes_nothing)
{
    static const char *const commands[] = {
        ("SORT list GET key* GET key* GET key* GET key* GET key* GET key* GET key* GET key* "
         "GET key* GET key* GET key* GET key* GET key* STORE out"),
        "ZUNIONSTORE out 8 zset zset zset zset zset zset zset zset",
        "SETRANGE out 100000000 x",
        "SETBIT out 800000000 1",
        "BITFIELD out SET u8 800000000 1",
        "LCS text short",
    };
    (void)budget_lab_open(0);
    fill();
    expect(&clients[0], "SET out before", "+OK\r\n");
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        CU_ASSERT(unit_begins(ask(&clients[i % 3], commands[i]), NO_STEPS));
        expect(&clients[0], "GET out", "$6\r\nbefore\r\n");
    }
    expect(&clients[0], "QUORUM SET command-max-steps 100000000", "+OK\r\n");
    expect(&clients[1], commands[1], ":2000\r\n");
    close_three();
}

UNIT_TEST(budgets, the_commands_of_a_transaction_share_its_steps)
{
    enum { COMMANDS = 10 };
    (void)budget_lab_open(0);
    fill();
    lab_client_say(&clients[1], "MULTI");
    for (int i = 0; i < COMMANDS; i++) {
        lab_client_say(&clients[1], "ZUNIONSTORE out 1 zset");
    }
    lab_client_say(&clients[1], "SET last 1");
    (void)lab_client_hear(&clients[1], 100);
    const char *reply = ask(&clients[1], "EXEC");
    CU_ASSERT(unit_begins(reply, "*11\r\n:2000\r\n"));
    CU_ASSERT_PTR_NOT_NULL(strstr(reply, NO_STEPS));
    expect(&clients[2], "EXISTS last", ":0\r\n");
    close_three();
}

UNIT_TEST(budgets, a_script_adds_no_more_than_its_budget)
{
    static const char *const calls[] = {
        "'RPUSH', 'k', v",
        "'APPEND', 'k', v",
        "'SET', i, v",
        "'HSET', 'k', i, v",
        "'SADD', 'k', i .. v",
        "'ZADD', 'k', 1, i .. v",
        "'XADD', 'k', '*', 'f', v",
        "'SETRANGE', i, 999, 'x'",
        "'XGROUP', 'CREATE', 'k', i .. v, 0, 'MKSTREAM'",
    };
    struct lab_node *leader = budget_lab_open(0);
    expect(&clients[0], "QUORUM SET command-max-growth 200000", "+OK\r\n");
    for (size_t i = 0; i < sizeof(calls) / sizeof(calls[0]); i++) {
        char text[256];
        (void)snprintf(text, sizeof(text),
                       "local v = string.rep('v', 1000) for i = 1, 1e9 do redis.call(%s) end",
                       calls[i]);
        CU_ASSERT(unit_begins(budget_lab_eval(&clients[i % 3], text), NO_GROWTH));
        expect(&clients[0], "DBSIZE", ":0\r\n");
        /* A script that catches the refusal keeps what it has added. */
        (void)snprintf(text, sizeof(text),
                       "local v = string.rep('v', 1000) "
                       "pcall(function() for i = 1, 1e9 do redis.call(%s) end end)",
                       calls[i]);
        CU_ASSERT_STRING_EQUAL(budget_lab_eval(&clients[i % 3], text), "$-1\r\n");
        uint64_t bytes = keyspace_data_bytes(leader->replica->keyspace);
        CU_ASSERT(bytes > 150000 && bytes < 220000);
        expect(&clients[0], "FLUSHALL", "+OK\r\n");
    }
    /* What replaces other data is no growth. */
    CU_ASSERT_STRING_EQUAL(budget_lab_eval(&clients[0],
                                           "local v = string.rep('v', 1000) for i = 1, 400 do "
                                           "redis.call('SET', 'k', v) redis.call('RPUSH', 'l', v) "
                                           "redis.call('LPOP', 'l') end return 1"),
                           ":1\r\n");
    close_three();
}

/* All of them are admitted before the first is applied. */
UNIT_TEST(budgets, small_commands_with_large_results_stop_near_maxmemory)
{
    enum { COMMANDS = 8 };
    struct lab_node *leader = budget_lab_open(0);
    expect(&clients[0], "QUORUM SET command-max-steps 100000000 maxmemory 1000000", "+OK\r\n");
    for (uint32_t i = 0; i < COMMANDS; i++) {
        char text[64];
        (void)snprintf(text, sizeof(text), "SETRANGE k%u 25000000 x", i);
        lab_client_say(&clients[i % 2], text);
    }
    CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(&clients[0], 1000), NO_MEMORY));
    CU_ASSERT(keyspace_data_bytes(leader->replica->keyspace) < 66 * MB);
    expect(&clients[2], "DBSIZE", ":2\r\n");
    close_three();
}

UNIT_TEST(budgets, a_loop_of_copies_leaves_little_memory_to_free)
{
    struct lab_node *leader = budget_lab_open(0);
    expect(&clients[0], "QUORUM SET command-max-steps 100000000", "+OK\r\n");
    budget_lab_send(&clients[leader->number], "EVAL",
                    "for i = 1, 200 do redis.call('RPUSH', 'a', string.rep('v', 5000)) end "
                    "for i = 1, 80 do redis.call('COPY', 'a', 'b', 'REPLACE') end");
    uint32_t replies = clients[leader->number].replies_count;
    struct keyspace_stats stats = {0};
    uint64_t most = 0;
    for (int i = 0; i < 10000 && clients[leader->number].replies_count == replies; i++) {
        lab_run_for(&lab, 1);
        keyspace_get_stats(leader->replica->keyspace, &stats);
        most = stats.memory_bytes > most ? stats.memory_bytes : most;
    }
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[leader->number], 0), "$-1\r\n");
    CU_ASSERT(most > 2 * MB && most < 25 * MB);
    close_three();
}

UNIT_TEST(budgets, only_the_clients_node_builds_a_large_reply)
{
    (void)budget_lab_open(0);
    expect(&clients[0], "SETRANGE page 49999 x", ":50000\r\n");
    lab_client_say(&clients[0], "MULTI");
    lab_client_say(&clients[0], "INCR views");
    lab_client_say(&clients[0], "MGET page page");
    lab_client_say(&clients[0], "GETEX page");
    (void)lab_client_hear(&clients[0], 100);
    struct keyspace_stats before;
    struct keyspace_stats after;
    keyspace_get_stats(lab.nodes[1].replica->keyspace, &before);
    CU_ASSERT(strlen(ask(&clients[0], "EXEC")) > 10);
    keyspace_get_stats(lab.nodes[1].replica->keyspace, &after);
    CU_ASSERT_EQUAL(after.hits, before.hits);
    CU_ASSERT(lab.nodes[1].replica->unread.capacity < 20000);
    expect(&clients[1], "GET views", "$1\r\n1\r\n");
    close_three();
}

/* The lab compares the nodes' states after every entry. */
UNIT_TEST(budgets, a_cut_reply_changes_no_random_pick)
{
    (void)budget_lab_open(0);
    fill();
    session_set_output_bounds(clients[0].session, SIZE_MAX, 500);
    lab_client_say(&clients[0], "MULTI");
    lab_client_say(&clients[0], "SRANDMEMBER set -500");
    lab_client_say(&clients[0], "RANDOMKEY");
    lab_client_say(&clients[0], "SPOP set 10");
    lab_client_say(&clients[0], "EXEC");
    lab_run_for(&lab, 500);
    expect(&clients[1], "SCARD set", ":1990\r\n");
    close_three();
}

UNIT_TEST(budgets, a_fact_of_one_node_does_not_reach_the_state)
{
    (void)budget_lab_open(0);
    fill();
    lab_run_for(&lab, 5000);
    expect(&clients[1], "SCARD set", ":2000\r\n"); /* only this node has used the key lately */
    const char *script =
        "#!lua flags=no-writes\n"
        "local idle = redis.call('OBJECT', 'IDLETIME', 'set') "
        "for i = 1, idle do redis.call('RANDOMKEY') end return idle >= 4 and 1 or 0";
    CU_ASSERT_STRING_EQUAL(budget_lab_eval(&clients[1], script), ":0\r\n");
    budget_lab_send(&clients[0], "EVAL", script);
    lab_client_say(&clients[0], "SPOP set");
    CU_ASSERT(unit_begins(budget_lab_await(&clients[0], 2), ":1\r\n$"));
    lab_client_say(&clients[2], "MULTI");
    budget_lab_send(&clients[2], "EVAL_RO", script);
    lab_client_say(&clients[2], "SPOP set");
    (void)lab_client_hear(&clients[2], 100);
    CU_ASSERT(unit_begins(ask(&clients[2], "EXEC"), "*2\r\n:0\r\n$"));
    lab_run_for(&lab, 1000);
    close_three();
}

UNIT_TEST(budgets, much_work_brings_a_snapshot_so_that_a_restart_does_not_repeat_it)
{
    struct lab_node *leader = budget_lab_open(0);
    uint64_t saved = leader->replica->save->index;
    leader->replica->metering->unsaved_steps = 499 * BUDGET_LAB_STEPS + BUDGET_LAB_STEPS / 2;
    expect(&clients[0], "SET a 1", "+OK\r\n");
    CU_ASSERT_EQUAL(leader->replica->save->index, saved);
    (void)budget_lab_eval(&clients[0], "while true do end");
    lab_run_for(&lab, 1000);
    CU_ASSERT(leader->replica->save->index > saved);
    close_three();
}

UNIT_TEST(budgets, a_subscriber_is_closed_when_a_script_publishes_more_than_a_node_holds)
{
    (void)budget_lab_open(0);
    expect(&clients[0], "QUORUM SET command-max-steps 100000000", "+OK\r\n");
    (void)ask(&clients[1], "SUBSCRIBE news");
    session_set_output_bounds(clients[1].session, SIZE_MAX, 1000);
    budget_lab_send(&clients[0], "EVAL",
                    "local v = string.rep('v', 1e7) "
                    "for i = 1, 30 do redis.call('PUBLISH', 'news', v) end");
    const struct command_events *events = &clients[1].session->executor->events;
    size_t most = 0;
    for (int i = 0; i < 2000 && clients[1].session != NULL; i++) {
        lab_run_for(&lab, 1);
        most = buf_size(&events->tape) > most ? buf_size(&events->tape) : most;
    }
    CU_ASSERT(most > 100 * MB && most < 140 * MB);
    CU_ASSERT_PTR_NULL(clients[1].session);
    close_three();
}
