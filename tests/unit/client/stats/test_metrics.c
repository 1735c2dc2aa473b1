/* test_metrics.c -- figures for Prometheus: that each says what it is called. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "client/stats/metrics.h"
#include "lib/unit.h"
#include "unit/replica/three_nodes.h"

static struct buf text;

/* The value of the sample that stands behind these words, or -1. */
static double sample(const struct lab_node *node, const char *words)
{
    char line[160];
    (void)snprintf(line, sizeof(line), "\n%s ", words);
    buf_clear(&text);
    metrics_write(executor_of(node->replica), &text);
    buf_append_byte(&text, '\0');
    const char *at = strstr((const char *)buf_slice(&text).bytes, line);
    return at == NULL ? -1 : strtod(at + strlen(line), NULL);
}

static void close_all(void)
{
    buf_deinit(&text);
    close_three();
}

UNIT_TEST(client_metrics, counters_do_not_fall_when_infos_are_set_back)
{
    static const char *const counters[] = {
        "quorum_commands_total{cmd=\"get\"}",
        "quorum_commands_failed_total{cmd=\"incr\"}",
        "quorum_command_duration_seconds_count{cmd=\"get\"}",
        "quorum_errors_total{code=\"ERR\"}",
        "quorum_keyspace_hits_total",
        "quorum_keyspace_misses_total",
    };
    struct lab_node *leader = open_three(1);
    struct lab_client *client = &clients[leader->number];
    for (int round = 1; round <= 3; round++) {
        expect(client, "SET key v", "+OK\r\n");
        expect(client, "GET key", "$1\r\nv\r\n");
        expect(client, "GET nothing", "$-1\r\n");
        (void)ask(client, "INCR key");
        for (size_t i = 0; i < sizeof(counters) / sizeof(counters[0]); i++) {
            bool is_both = strstr(counters[i], "get") != NULL;
            CU_ASSERT_EQUAL(sample(leader, counters[i]), is_both ? 2 * round : round);
        }
        expect(client, "CONFIG RESETSTAT", "+OK\r\n");
        CU_ASSERT_EQUAL(sample(leader, counters[0]), 2 * round);
    }
    CU_ASSERT_PTR_NULL(strstr(ask(client, "INFO commandstats"), "cmdstat_get"));
    close_all();
}

UNIT_TEST(client_metrics, slow_commands_are_counted_also_those_that_slowlog_forgot)
{
    struct lab_node *leader = open_three(5);
    struct lab_client *client = &clients[leader->number];
    SET_OPTION(leader->replica, slowlog_threshold_us, 0);
    SET_OPTION(leader->replica, slowlog_entries_max, 1);
    CU_ASSERT_EQUAL(sample(leader, "quorum_slow_commands_total"), 0);
    expect(client, "SET key v", "+OK\r\n");
    expect(client, "GET key", "$1\r\nv\r\n");
    CU_ASSERT_EQUAL(sample(leader, "quorum_slow_commands_total"), 2);
    close_all();
}

UNIT_TEST(client_metrics, the_leader_tells_how_many_may_fail)
{
    struct lab_node *leader = open_three(2);
    const struct lab_node *other = clients[(leader->number + 1) % 3].node;
    CU_ASSERT_EQUAL(sample(leader, "quorum_raft_has_leader"), 1);
    CU_ASSERT_EQUAL(sample(leader, "quorum_raft_is_leader"), 1);
    CU_ASSERT_EQUAL(sample(other, "quorum_raft_is_leader"), 0);
    CU_ASSERT_EQUAL(sample(leader, "quorum_raft_quorum_size"), 2);
    CU_ASSERT_EQUAL(sample(leader, "quorum_raft_failure_tolerance"), 1);
    CU_ASSERT_EQUAL(sample(other, "quorum_raft_failure_tolerance"), -1);
    CU_ASSERT_PTR_NULL(strstr((const char *)buf_slice(&text).bytes, "failure_tolerance"));
    close_all();
}

UNIT_TEST(client_metrics, reads_and_writes_are_timed_where_their_client_is)
{
    struct lab_node *leader = open_three(3);
    struct lab_client *client = &clients[(leader->number + 1) % 3];
    static const char writes[] = "quorum_commit_duration_seconds_count";
    static const char reads[] = "quorum_read_index_duration_seconds_count";
    lab.network.delay_ms_min = 1;
    lab.network.delay_ms_max = 1;
    double writes_before = sample(client->node, writes);
    double reads_before = sample(client->node, reads);
    expect(client, "SET key v", "+OK\r\n");
    expect(client, "GET key", "$1\r\nv\r\n");
    CU_ASSERT_EQUAL(sample(client->node, writes), writes_before + 1);
    CU_ASSERT_EQUAL(sample(client->node, reads), reads_before + 1);
    /* To the leader and back takes time in the lab. */
    CU_ASSERT_TRUE(sample(client->node, "quorum_commit_duration_seconds_sum") > 0);
    CU_ASSERT_TRUE(sample(client->node, "quorum_read_index_duration_seconds_sum") > 0);
    close_all();
}

UNIT_TEST(client_metrics, each_family_stands_once)
{
    struct lab_node *leader = open_three(4);
    expect(&clients[leader->number], "SET key v", "+OK\r\n");
    (void)sample(leader, "quorum_up_seconds");
    char *all = (char *)(uintptr_t)buf_slice(&text).bytes;
    uint32_t families = 0;
    for (char *at = all; (at = strstr(at, "# TYPE ")) != NULL; at += 7) {
        char name[120];
        char again[140];
        CU_ASSERT_EQUAL_FATAL(sscanf(at, "# TYPE %119s", name), 1);
        (void)snprintf(again, sizeof(again), "# TYPE %s ", name);
        CU_ASSERT_PTR_NULL(strstr(at + 1, again));
        families++;
    }
    CU_ASSERT_TRUE(families > 50);
    close_all();
}
