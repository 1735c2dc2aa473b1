/* test_info_figures.c -- figures of INFO that operators go by: that each says what it is called. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/unit.h"
#include "unit/replica/three_nodes.h"

/* The number behind a field of INFO. */
static double figure(struct lab_client *client, const char *field)
{
    char line[64];
    (void)snprintf(line, sizeof(line), "\r\n%s:", field);
    const char *at = strstr(ask(client, "INFO all"), line);
    CU_ASSERT_PTR_NOT_NULL_FATAL(at);
    return strtod(at + strlen(line), NULL);
}

static bool info_has(struct lab_client *client, const char *text)
{
    return strstr(ask(client, "INFO all"), text) != NULL;
}

UNIT_TEST(client_info_figures, memory_is_what_keys_take_and_its_peak_stays)
{
    static char words[100000];
    struct lab_client *client = &clients[open_three(1)->number];
    double before = figure(client, "used_memory");
    memset(words, 'v', sizeof(words) - 1);
    memcpy(words, "SET key ", 8);
    expect(client, words, "+OK\r\n");
    double used = figure(client, "used_memory");
    CU_ASSERT_TRUE(used >= before + sizeof(words) - 10);
    CU_ASSERT_EQUAL(figure(client, "used_memory_peak"), used);
    double ratio = figure(client, "used_memory_rss") / used;
    CU_ASSERT_DOUBLE_EQUAL(figure(client, "mem_fragmentation_ratio"), ratio, 0.01);
    CU_ASSERT_EQUAL(figure(client, "mem_fragmentation_bytes"),
                    figure(client, "used_memory_rss") - used);
    CU_ASSERT_EQUAL(figure(client, "allocator_frag_bytes"),
                    figure(client, "allocator_active") - figure(client, "allocator_allocated"));
    expect(client, "DEL key", ":1\r\n");
    CU_ASSERT_TRUE(figure(client, "used_memory") < used);
    CU_ASSERT_EQUAL(figure(client, "used_memory_peak"), used);
    close_three();
}

UNIT_TEST(client_info_figures, memory_usage_is_that_of_the_key)
{
    static char words[10000];
    struct lab_client *client = &clients[open_three(2)->number];
    memset(words, 'v', sizeof(words) - 1);
    memcpy(words, "SET large ", 10);
    expect(client, words, "+OK\r\n");
    expect(client, "SET small v", "+OK\r\n");
    long large = strtol(ask(client, "MEMORY USAGE large SAMPLES 5") + 1, NULL, 10);
    long small = strtol(ask(client, "MEMORY USAGE small") + 1, NULL, 10);
    CU_ASSERT_TRUE(large >= 9989 && large < 13000);
    CU_ASSERT_TRUE(small >= 20 && small < 100);
    close_three();
}

UNIT_TEST(client_info_figures, a_refused_command_counts_for_the_one_that_was_named)
{
    struct lab_client *client = &clients[open_three(8)->number];
    expect(client, "CONFIG RESETSTAT", "+OK\r\n");
    expect(client, "GET", "-ERR wrong number of arguments for 'get' command\r\n");
    expect(client, "EXEC", "-ERR EXEC without MULTI\r\n");
    CU_ASSERT_TRUE(info_has(client, "\r\ncmdstat_get:calls=0,usec=0,usec_per_call=0.00,"
                                    "rejected_calls=1,failed_calls=0\r\n"));
    CU_ASSERT_TRUE(info_has(client, "\r\ncmdstat_exec:calls=1,usec=0,usec_per_call=0.00,"
                                    "rejected_calls=0,failed_calls=1\r\n"));
    CU_ASSERT_TRUE(info_has(client, "\r\nerrorstat_ERR:count=2\r\n"));
    close_three();
}

UNIT_TEST(client_info_figures, connections_are_those_that_came_and_those_that_were_refused)
{
    struct lab_client *client = &clients[open_three(7)->number];
    CU_ASSERT_EQUAL(figure(client, "total_connections_received"), 7); /* as the lab's host says */
    CU_ASSERT_EQUAL(figure(client, "rejected_connections"), 3);
    CU_ASSERT_EQUAL(figure(client, "maxclients"), 10000);
    CU_ASSERT_EQUAL(figure(client, "connected_clients"), 1);
    close_three();
}

UNIT_TEST(client_info_figures, wrong_passwords_are_counted)
{
    struct lab_client *client = &clients[open_three(8)->number];
    expect(client, "CONFIG SET requirepass secret", "+OK\r\n");
    CU_ASSERT_EQUAL(figure(client, "acl_access_denied_auth"), 0);
    (void)ask(client, "AUTH wrong");
    (void)ask(client, "AUTH default Secret");
    (void)ask(client, "AUTH nobody secret");
    (void)ask(client, "HELLO 2 AUTH default wrong");
    expect(client, "AUTH secret", "+OK\r\n");
    CU_ASSERT_EQUAL(figure(client, "acl_access_denied_auth"), 4);
    expect(client, "CONFIG RESETSTAT", "+OK\r\n");
    CU_ASSERT_EQUAL(figure(client, "acl_access_denied_auth"), 0);
    close_three();
}

UNIT_TEST(client_info_figures, reads_count_as_hits_or_misses)
{
    struct lab_client *client = &clients[open_three(3)->number];
    expect(client, "SET key v", "+OK\r\n");
    expect(client, "GET key", "$1\r\nv\r\n");
    expect(client, "GET nokey", "$-1\r\n");
    expect(client, "GET nokey", "$-1\r\n");
    CU_ASSERT_EQUAL(figure(client, "keyspace_hits"), 1);
    CU_ASSERT_EQUAL(figure(client, "keyspace_misses"), 2);
    close_three();
}

/* A second without a turn, as on a busy machine, counts as what it was. */
UNIT_TEST(client_info_figures, rates_are_those_of_a_second)
{
    struct lab_node *leader = open_three(4);
    struct lab_client *client = &clients[leader->number];
    lab_run_for(&lab, 1000);
    (void)figure(client, "instantaneous_ops_per_sec");
    for (int i = 0; i < 400; i++) {
        lab_client_say(client, "PING");
    }
    (void)lab_client_hear(client, 1);
    lab_pause(leader);
    lab_run_for(&lab, 4000);
    lab_resume(leader);
    lab_run_for(&lab, 10);
    double rate = figure(client, "instantaneous_ops_per_sec");
    CU_ASSERT_TRUE(rate >= 70 && rate <= 110);
    lab_run_for(&lab, 5000);
    CU_ASSERT_DOUBLE_EQUAL(figure(client, "instantaneous_input_kbps"), 1000, 1);
    lab_run_for(&lab, 5000);
    CU_ASSERT_DOUBLE_EQUAL(figure(client, "instantaneous_output_kbps"), 2000, 2);
    close_three();
}

UNIT_TEST(client_info_figures, who_waits_for_ever_is_in_no_table_of_timeouts)
{
    struct lab_client *client = &clients[open_three(5)->number];
    struct lab_client waiting[2] = {0};
    for (int i = 0; i < 2; i++) {
        lab_client_open(&waiting[i], client->node, NULL);
        lab_client_say(&waiting[i], i == 0 ? "BLPOP list 0" : "BLPOP list 100");
    }
    lab_run_for(&lab, 100);
    CU_ASSERT_EQUAL(figure(client, "blocked_clients"), 2);
    CU_ASSERT_EQUAL(figure(client, "clients_in_timeout_table"), 1);
    lab_client_deinit(&waiting[0]);
    lab_client_deinit(&waiting[1]);
    close_three();
}

UNIT_TEST(client_info_figures, a_leader_tells_since_when_a_node_is_gone)
{
    struct lab_node *leader = open_three(6);
    struct lab_client *client = &clients[leader->number];
    CU_ASSERT_FALSE(info_has(client, "state=unreachable"));
    CU_ASSERT_FALSE(info_has(client, "reachable=0"));
    lab_run_for(&lab, 5000);
    CU_ASSERT_TRUE(info_has(client, ",lag=0\r\n"));
    lab_crash(lab_follower(&lab));
    lab_run_for(&lab, 7500);
    const char *info = ask(client, "INFO replication");
    const char *gone = strstr(info, "state=unreachable");
    CU_ASSERT_PTR_NOT_NULL_FATAL(gone);
    const char *lag = strstr(gone, ",lag=");
    CU_ASSERT_PTR_NOT_NULL_FATAL(lag);
    CU_ASSERT_EQUAL(strtol(lag + 5, NULL, 10), 7);
    CU_ASSERT_PTR_NOT_NULL(strstr(info, "state=online"));
    info = ask(client, "INFO raft");
    CU_ASSERT_PTR_NOT_NULL(strstr(info, ",reachable=0,"));
    CU_ASSERT_PTR_NOT_NULL(strstr(info, ",reachable=1,"));
    close_three();
}
