/* test_script_facts.c -- scripts that call INFO, MEMORY, PUBSUB and blocking commands. */
#include <stdio.h>

#include "lib/unit.h"
#include "unit/client/budget_lab.h"

#define EXPECT_EVAL(client, script, reply)                                                         \
    CU_ASSERT_STRING_EQUAL(budget_lab_eval(&clients[client], script), reply)
#define SUBSCRIBERS "redis.call('PUBSUB', 'NUMSUB', 'news')[2]"
#define REFUSAL "-ERR A script cannot both write and call INFO"

UNIT_TEST(script_facts, are_answered_in_every_script_that_does_not_write)
{
    static const char *const calls[] = {
        "'INFO'",
        "'INFO', 'everything'",
        "'LASTSAVE'",
        "'MEMORY', 'DOCTOR'",
        "'MEMORY', 'STATS'",
        "'MEMORY', 'USAGE', 'a'",
        "'OBJECT', 'IDLETIME', 'a'",
        "'PUBSUB', 'CHANNELS'",
        "'PUBSUB', 'NUMPAT'",
        "'PUBSUB', 'NUMSUB', 'a'",
        "'PUBSUB', 'SHARDCHANNELS', '*'",
        "'PUBSUB', 'SHARDNUMSUB'",
        "'SLOWLOG', 'GET'",
        "'SLOWLOG', 'LEN'",
    };
    (void)budget_lab_open(0);
    expect(&clients[0], "SET a 1", "+OK\r\n");
    for (uint32_t i = 0; i < sizeof(calls) / sizeof(calls[0]); i++) {
        char script[120];
        (void)snprintf(script, sizeof(script), "#!lua\nreturn redis.call(%s) and 7", calls[i]);
        const char *without_flags = strchr(script, '\n');
        budget_lab_send(&clients[i % 3], "EVAL", script);
        budget_lab_send(&clients[i % 3], "EVAL", without_flags);
        budget_lab_send(&clients[i % 3], "EVAL_RO", without_flags);
        CU_ASSERT_STRING_EQUAL(budget_lab_await(&clients[i % 3], 3), ":7\r\n:7\r\n:7\r\n");
    }
    for (uint32_t i = 0; i < 3; i++) { /* the discarded runs are not counted as errors */
        CU_ASSERT_PTR_NULL(strstr(ask(&clients[i], "INFO errorstats"), "errorstat_"));
    }
    close_three();
}

UNIT_TEST(script_facts, are_those_of_the_clients_node)
{
    (void)budget_lab_open(0);
    struct lab_client subscriber = {0};
    lab_client_open(&subscriber, &lab.nodes[1], NULL);
    (void)ask(&subscriber, "SUBSCRIBE news");
    EXPECT_EVAL(0, "return " SUBSCRIBERS, ":0\r\n");
    EXPECT_EVAL(1, "return " SUBSCRIBERS, ":1\r\n");
    EXPECT_EVAL(1, "return redis.pcall('PUBSUB', 'NUMSUB', 'news')[2] or -1", ":1\r\n");
    EXPECT_EVAL(2, "return redis.call('INFO', 'raft'):match('raft_node_id:(%S+)')",
                "$6\r\nnode-3\r\n");
    lab_client_say(&clients[1], "MULTI");
    lab_client_say(&clients[1], "INCR n");
    budget_lab_send(&clients[1], "EVAL", "return redis.call('GET', 'n') + " SUBSCRIBERS);
    lab_client_say(&clients[1], "INCR n");
    (void)budget_lab_await(&clients[1], 4);
    expect(&clients[1], "EXEC", "*3\r\n:1\r\n:2\r\n:2\r\n");
    lab_client_deinit(&subscriber);
    close_three();
}

UNIT_TEST(script_facts, never_reach_a_write)
{
    static const char *const scripts[] = {
        "redis.call('SET', 'a', " SUBSCRIBERS ")",
        "redis.pcall('SET', 'a', " SUBSCRIBERS ") return 1",
        "redis.call('INFO') pcall(redis.call, 'PUBLISH', 'news', 1) return 1",
        "if not redis.pcall('INFO').err then redis.call('SET', 'a', 1) end",
        "redis.call('INCR', 'n') redis.call('SET', 'a', " SUBSCRIBERS ")",
    };
    (void)budget_lab_open(0);
    for (uint32_t i = 0; i < sizeof(scripts) / sizeof(scripts[0]); i++) {
        CU_ASSERT(unit_begins(budget_lab_eval(&clients[i % 3], scripts[i]), REFUSAL));
    }
    /* A script that catches the error and then writes is not run again. */
    EXPECT_EVAL(0, "if redis.pcall('INFO').err then return redis.call('INCR', 'n') end", ":1\r\n");
    for (uint32_t i = 0; i < 3; i++) {
        expect(&clients[i], "MGET a n", "*2\r\n$-1\r\n$1\r\n1\r\n");
    }
    close_three();
}

UNIT_TEST(script_facts, need_the_users_permission)
{
    (void)budget_lab_open(0);
    expect(&clients[0], "ACL SETUSER app on nopass +@all -info", "+OK\r\n");
    expect(&clients[1], "AUTH app any", "+OK\r\n");
    budget_lab_send(&clients[1], "EVAL_RO", "return redis.call('INFO')");
    CU_ASSERT_PTR_NOT_NULL(strstr(budget_lab_await(&clients[1], 1), "can't run this command"));
    const char *reply = budget_lab_eval(&clients[1], "return redis.call('INFO')");
    CU_ASSERT_PTR_NOT_NULL(strstr(reply, "can't run this command"));
    close_three();
}

UNIT_TEST(script_facts, count_toward_the_budget)
{
    (void)budget_lab_open(0);
    const char *reply =
        budget_lab_eval(&clients[0], "for i = 1, 1500 do redis.call('LASTSAVE') end");
    CU_ASSERT(unit_begins(reply, "-ERR The script was ended"));
    close_three();
}

UNIT_TEST(script_facts, and_blocking_commands_keep_their_errors_at_level_3)
{
    budget_lab_open_at_level_3();
    EXPECT_EVAL(0, "return redis.pcall('INFO')",
                "-ERR This Redis command is not allowed from script\r\n");
    EXPECT_EVAL(0, "#!lua flags=no-writes\nreturn redis.pcall('INFO')",
                "-ERR This Redis command is not allowed from script\r\n");
    EXPECT_EVAL(0, "return redis.pcall('MEMORY', 'USAGE', 'a')",
                "-ERR This command tells of one node alone, and all nodes run a script that may "
                "write: use EVAL_RO or FCALL_RO, or ask outside of the script\r\n");
    EXPECT_EVAL(0, "return redis.pcall('BLPOP', 'a', 0)",
                "-ERR This Redis command is not allowed from script\r\n");
    EXPECT_EVAL(0, "return redis.pcall('BLMPOP', 0, 1, 'a', 'LEFT')",
                "-ERR blmpop command is not allowed with BLOCK option from scripts\r\n");
    close_three();
}

UNIT_TEST(script_facts, a_blocking_move_in_a_script_serves_a_blocked_client)
{
    (void)budget_lab_open(0);
    expect(&clients[0], "RPUSH from x", ":1\r\n");
    expect(&clients[1], "BLPOP to 0", "");
    EXPECT_EVAL(0, "return redis.call('BLMOVE', 'from', 'to', 'LEFT', 'LEFT', 0)", "$1\r\nx\r\n");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[1], 300), "*2\r\n$2\r\nto\r\n$1\r\nx\r\n");
    EXPECT_EVAL(0, "return redis.call('BLPOP', 'to', 0)", "$-1\r\n");
    close_three();
}
