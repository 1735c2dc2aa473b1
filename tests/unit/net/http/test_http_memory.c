/* test_http_memory.c -- /memory reports what the keys take, from a bounded sample. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "kv/keyspace/keyspace.h"
#include "lib/unit.h"
#include "net/http/http_internal.h"
#include "replica/replica_internal.h"
#include "replica/service.h"
#include "unit/net/http/test_http_lab.h"

static void run(struct http_lab *node, const char *head, const char *command)
{
    CU_ASSERT_TRUE_FATAL(http_lab_is_like(http_lab_ask(node, head, command), 200, "\"ok\":true"));
}

/* Sets the keys PREFIX1SUFFIX to PREFIX<count>SUFFIX. */
static void fill(struct http_lab *node, const char *prefix, const char *suffix, int count)
{
    char command[256];
    (void)snprintf(command, sizeof(command),
                   "[\"EVAL\",\"for i=1,%d do redis.call('SET','%s'..i..'%s','value') end\",\"0\"]",
                   count, prefix, suffix);
    run(node, POST("/cmd"), command);
}

/* The number that follows the first occurrence of a text. */
static double number_after(const char *answer, const char *text)
{
    const char *at = strstr(answer, text);
    CU_ASSERT_PTR_NOT_NULL_FATAL(at);
    return strtod(at + strlen(text), NULL);
}

static bool has(const char *answer, const char *text)
{
    return http_lab_is_like(answer, 200, text);
}

static bool lacks(const char *answer, const char *text)
{
    return strstr(answer, text) == NULL;
}

UNIT_TEST(http_memory, reports_types_prefixes_and_the_largest_keys_of_all_databases)
{
    struct http_lab node;
    http_lab_open(&node, NULL, true);
    CU_ASSERT_TRUE(http_lab_is_answer(
        http_lab_ask(&node, GET("/memory"), NULL), 200,
        "{\"ok\":true,\"estimate\":true,\"sampledKeys\":0,\"totalKeys\":0,\"complete\":true,"
        "\"keys\":0,\"bytes\":0,\"types\":[],\"prefixes\":[],\"largest\":[]}"));
    fill(&node, "a:b:", "", 40);
    run(&node, POST("/cmd"), "[\"SADD\",\"a:set\",\"x\"]");
    run(&node, POST("/cmd?db=3"), "[\"SETRANGE\",\"plain\",\"50000\",\"x\"]");
    double usage = number_after(
        http_lab_ask(&node, POST("/cmd?db=3"), "[\"MEMORY\",\"USAGE\",\"plain\"]"), "\"reply\":");
    const char *answer = http_lab_ask(&node, GET("/memory"), NULL);
    CU_ASSERT_TRUE(
        has(answer, "\"sampledKeys\":42,\"totalKeys\":42,\"complete\":true,\"keys\":42,"));
    CU_ASSERT_TRUE(has(answer, "{\"type\":\"string\",\"keys\":41,"));
    CU_ASSERT_TRUE(has(answer, "{\"type\":\"set\",\"keys\":1,"));
    CU_ASSERT_TRUE(has(answer, "\"prefixes\":[{\"database\":3,\"prefix\":\"\",\"keys\":1,"));
    CU_ASSERT_TRUE(has(answer, "{\"database\":0,\"prefix\":\"a:\",\"keys\":41,"));
    CU_ASSERT_EQUAL(number_after(answer, "\"largest\":[{\"database\":3,\"key\":\"plain\","
                                         "\"type\":\"string\",\"bytes\":"),
                    usage);
    answer = http_lab_ask(&node, GET("/memory?prefix=a:"), NULL);
    CU_ASSERT_TRUE(has(answer, "\"prefix\":\"a:b:\",\"keys\":40,"));
    CU_ASSERT_TRUE(has(answer, "\"prefix\":\"a:\",\"keys\":1,"));
    CU_ASSERT_TRUE(lacks(answer, "plain"));
    answer = http_lab_ask(&node, GET("/memory?db=3"), NULL);
    CU_ASSERT_TRUE(has(answer, "\"totalKeys\":1,") && lacks(answer, "a:"));
    http_lab_close(&node);
}

UNIT_TEST(http_memory, scales_a_bounded_sample_to_all_keys)
{
    struct http_lab node;
    struct keyspace_stats before, after;
    http_lab_open(&node, NULL, true);
    fill(&node, "many:", "", 3000);
    fill(&node, "", ":each", 3000);
    run(&node, POST("/cmd?db=9"), "[\"SET\",\"rare:1\",\"v\"]");
    keyspace_get_stats(replica_keyspace(node.loop.replica), &before);
    const char *answer = http_lab_ask(&node, GET("/memory?samples=1000"), NULL);
    CU_ASSERT_TRUE(has(answer, "\"totalKeys\":6001,\"complete\":false,\"keys\":6001,"));
    CU_ASSERT_DOUBLE_EQUAL(number_after(answer, "\"sampledKeys\":"), 1005, 5);
    CU_ASSERT_DOUBLE_EQUAL(number_after(answer, "\"prefix\":\"many:\",\"keys\":"), 3000, 500);
    CU_ASSERT_DOUBLE_EQUAL(number_after(answer, "\"bytes\":") / (double)before.memory_bytes, 1,
                           0.1);
    /* There are more prefixes than the sample counts separately. */
    answer = http_lab_ask(&node, GET("/memory"), NULL);
    CU_ASSERT_TRUE(
        has(answer, "\"prefixes\":[{\"database\":0,\"prefix\":\"many:\",\"keys\":3000,"));
    keyspace_get_stats(replica_keyspace(node.loop.replica), &after);
    CU_ASSERT_EQUAL(after.hits, before.hits);
    http_lab_close(&node);
}

UNIT_TEST(http_memory, takes_many_turns_and_survives_a_flush_and_a_client_that_leaves)
{
    struct http_lab node;
    struct buf text = {0};
    int clients[2];
    http_lab_open(&node, NULL, true);
    fill(&node, "k:", "", 10000);
    for (int i = 0; i < 2; i++) {
        clients[i] = http_lab_connect(&node);
        http_lab_send(clients[i], SLICE_LITERAL(GET("/memory") "\r\n\r\n"));
    }
    for (int i = 0; i < 1000 && list_is_empty(&node.server->working); i++) {
        http_lab_turn(&node);
    }
    for (int i = 0; i < 5; i++) {
        http_lab_turn(&node);
    }
    CU_ASSERT_FALSE(list_is_empty(&node.server->working));
    (void)close(clients[1]);
    run(&node, POST("/cmd"), "[\"FLUSHALL\"]");
    http_lab_receive(&node, clients[0], &text, "]}\n");
    CU_ASSERT_TRUE(number_after((const char *)buf_slice(&text).bytes, "\"sampledKeys\":") < 10000);
    (void)close(clients[0]);
    buf_deinit(&text);
    http_lab_close(&node);
}

UNIT_TEST(http_memory, cuts_long_keys_and_encodes_binary_ones)
{
    struct http_lab node;
    http_lab_open(&node, NULL, true);
    run(&node, POST("/cmd"),
        "[\"EVAL\",\"redis.call('SET','x'..string.rep('\\u00e9',50000)..':1','v') "
        "redis.call('SET',string.char(255,0)..':','v') redis.call('SET','','v')\",\"0\"]");
    const char *answer = http_lab_ask(&node, GET("/memory"), NULL);
    CU_ASSERT_TRUE(strlen(answer) < 1500);
    CU_ASSERT_TRUE(has(answer, "\xc3\xa9\",\"keyLength\":100003,"));
    CU_ASSERT_TRUE(has(answer, "\"key\":\"/wA6\",\"encoding\":\"base64\",\"type\""));
    CU_ASSERT_TRUE(has(answer, "\"prefix\":\"\",\"keys\":2,"));
    CU_ASSERT_TRUE(has(http_lab_ask(&node, GET("/memory?prefix=%ff%00"), NULL),
                       "\"prefixes\":[{\"database\":0,\"prefix\":\"/wA6\",\"encoding\""));
    http_lab_close(&node);
}

UNIT_TEST(http_memory, shows_a_user_only_the_keys_that_it_may_read)
{
    struct http_lab node;
    http_lab_open(&node, NULL, true);
    run(&node, POST("/cmd"), "[\"MSET\",\"own:1\",\"v\",\"secret:1\",\"v\",\"inbox:1\",\"v\"]");
    run(&node, POST("/cmd"),
        "[\"ACL\",\"SETUSER\",\"ann\",\"on\",\">x\",\"~own:*\",\"%W~inbox:*\",\"+scan\"]");
    CU_ASSERT_TRUE(http_lab_is_like(http_lab_ask(&node, GET("/memory") HTTP_LAB_AS_ANN, NULL), 403,
                                    "'memory|usage'"));
    run(&node, POST("/cmd"), "[\"ACL\",\"SETUSER\",\"ann\",\"+memory|usage\"]");
    const char *answer = http_lab_ask(&node, GET("/memory") HTTP_LAB_AS_ANN, NULL);
    CU_ASSERT_TRUE(has(answer, "\"key\":\"own:1\"") && has(answer, "true,\"keys\":1,"));
    CU_ASSERT_TRUE(lacks(answer, "secret") && lacks(answer, "inbox"));
    CU_ASSERT_TRUE(has(http_lab_ask(&node, GET("/memory?prefix=secret") HTTP_LAB_AS_ANN, NULL),
                       "\"keys\":0,\"bytes\":0,"));
    run(&node, POST("/cmd?db=3"), "[\"SET\",\"own:elsewhere\",\"v\"]");
    CU_ASSERT_TRUE(lacks(http_lab_ask(&node, GET("/memory") HTTP_LAB_AS_ANN, NULL), "elsewhere"));
    run(&node, POST("/cmd"), "[\"ACL\",\"SETUSER\",\"ann\",\"+select|3\"]");
    CU_ASSERT_TRUE(has(http_lab_ask(&node, GET("/memory") HTTP_LAB_AS_ANN, NULL), "elsewhere"));
    run(&node, POST("/cmd"), "[\"ACL\",\"SETUSER\",\"ann\",\"-scan\"]");
    CU_ASSERT_TRUE(
        http_lab_is_like(http_lab_ask(&node, GET("/memory") HTTP_LAB_AS_ANN, NULL), 403, "'scan'"));
    http_lab_close(&node);
}

UNIT_TEST(http_memory, does_not_report_a_node_without_its_data_as_empty)
{
    struct http_lab node;
    http_lab_open(&node, NULL, true);
    node.loop.replica->is_state_missing = true;
    CU_ASSERT_TRUE(http_lab_is_like(http_lab_ask(&node, GET("/memory"), NULL), 503, "CLUSTERDOWN"));
    http_lab_close(&node);
}

UNIT_TEST(http_memory, refuses_invalid_parameters)
{
    static const char *const heads[] = {
        GET("/memory?db=16"),           GET("/memory?db=x"),
        GET("/memory?samples=0"),       GET("/memory?samples=-1"),
        GET("/memory?samples=1000001"), GET("/memory?encoding=hex"),
    };
    struct http_lab node;
    char long_prefix[400];
    http_lab_open(&node, NULL, true);
    for (size_t i = 0; i < sizeof(heads) / sizeof(heads[0]); i++) {
        CU_ASSERT_TRUE(http_lab_is_like(http_lab_ask(&node, heads[i], NULL), 400, "\"ok\":false"));
    }
    (void)snprintf(long_prefix, sizeof(long_prefix), GET("/memory?prefix=%0257d"), 0);
    CU_ASSERT_TRUE(http_lab_is_like(http_lab_ask(&node, long_prefix, NULL), 400, "256 bytes"));
    http_lab_close(&node);
}
