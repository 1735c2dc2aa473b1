/* test_latency.c -- LATENCY: events over the threshold, and how the times of commands lie. */
#include <stdio.h>
#include <string.h>

#include "client/executor_internal.h"
#include "client/stats/client_stats.h"
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "sim/lab_client.h"

static struct lab lab;
static struct lab_client client;

static struct executor *open_one(void)
{
    lab_open(&lab, &(struct lab_options){.nodes_count = 1, .seed = 11});
    struct lab_node *node = lab_run_to_leader(&lab, 3000);
    CU_ASSERT_PTR_NOT_NULL_FATAL(node);
    client = (struct lab_client){0};
    lab_client_open(&client, node, NULL);
    return executor_of(node->replica);
}

static void close_one(void)
{
    lab_client_deinit(&client);
    CU_ASSERT_EQUAL(lab.failures, 0);
    lab_close(&lab);
}

static const char *ask(const char *words)
{
    return lab_client_ask(&client, words, 100);
}

UNIT_TEST(client_latency, notes_what_is_over_the_threshold_and_forgets)
{
    struct executor *executor = open_one();
    latency_note_turn(executor, 90000, 0); /* nobody asked for it yet */
    CU_ASSERT_STRING_EQUAL(ask("LATENCY LATEST"), "*0\r\n");
    SET_OPTION(executor->replica, latency_threshold_ms, 5);
    latency_note_turn(executor, 4999, 4000);
    latency_note_turn(executor, 7000, 4999);
    latency_note_turn(executor, 6000, 100); /* the same second: the longest counts */
    CU_ASSERT_PTR_NOT_NULL(strstr(ask("LATENCY LATEST"), "*1\r\n*4\r\n$9\r\nloop-turn\r\n"));
    CU_ASSERT_PTR_NOT_NULL(strstr(ask("LATENCY LATEST"), ":7\r\n:7\r\n"));
    CU_ASSERT_PTR_NOT_NULL(strstr(ask("LATENCY HISTORY loop-turn"), "*1\r\n*2\r\n"));
    CU_ASSERT_STRING_EQUAL(ask("LATENCY HISTORY nosuch"), "*0\r\n");
    CU_ASSERT_STRING_EQUAL(ask("LATENCY GRAPH command"),
                           "-ERR No samples available for event 'command'\r\n");
    CU_ASSERT_STRING_EQUAL(ask("LATENCY RESET nosuch"), ":0\r\n");
    CU_ASSERT_STRING_EQUAL(ask("LATENCY RESET"), ":1\r\n");
    CU_ASSERT_STRING_EQUAL(ask("LATENCY LATEST"), "*0\r\n");
    CU_ASSERT_EQUAL(executor->latency->longest_turn_us, 90000);
    CU_ASSERT_EQUAL(executor->latency->turns_over_5ms, 3);
    latency_note_turn(executor, 100000, 99000); /* the disk was slow */
    CU_ASSERT_EQUAL(executor->latency->longest_work_us, 90000);
    CU_ASSERT_PTR_NOT_NULL(strstr(ask("LATENCY HISTORY log-write"), ":99\r\n"));
    CU_ASSERT_STRING_EQUAL(ask("CONFIG RESETSTAT"), "+OK\r\n");
    CU_ASSERT_EQUAL(executor->latency->longest_turn_us, 0);
    CU_ASSERT_EQUAL(executor->latency->turns_over_5ms, 0);
    close_one();
}

UNIT_TEST(client_latency, the_threshold_itself_counts)
{
    struct executor *executor = open_one();
    SET_OPTION(executor->replica, latency_threshold_ms, 10);
    latency_note_turn(executor, 9999, 0);
    CU_ASSERT_STRING_EQUAL(ask("LATENCY LATEST"), "*0\r\n");
    latency_note_turn(executor, 10000, 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(ask("LATENCY LATEST"), ":10\r\n:10\r\n"));
    close_one();
}

UNIT_TEST(client_latency, a_long_command_is_one_event_and_not_a_long_turn_as_well)
{
    struct executor *executor = open_one();
    SET_OPTION(executor->replica, latency_threshold_ms, 100);
    latency_note_command(executor, command_by_id(COMMAND_SORT), 300000);
    latency_note_turn(executor, 300900, 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(ask("LATENCY LATEST"), "*1\r\n*4\r\n$7\r\ncommand\r\n"));
    CU_ASSERT_STRING_EQUAL(ask("LATENCY HISTORY loop-turn"), "*0\r\n");
    latency_note_command(executor, command_by_id(COMMAND_SORT), 300000);
    latency_note_turn(executor, 420000, 0); /* something else took long, too */
    CU_ASSERT_PTR_NOT_NULL(strstr(ask("LATENCY HISTORY loop-turn"), ":120\r\n"));
    close_one();
}

UNIT_TEST(client_latency, the_doctor_advises_about_each_event)
{
    struct executor *executor = open_one();
    SET_OPTION(executor->replica, latency_threshold_ms, 10);
    latency_note_command(executor, command_by_id(COMMAND_SORT), 50000);
    latency_note_command(executor, command_by_id(COMMAND_GET), 50000);
    latency_note_turn(executor, 200000, 50000);
    const char *text = ask("LATENCY DOCTOR");
    CU_ASSERT_PTR_NOT_NULL(
        strstr(text, "\ncommand: 1 times over 10 ms, at most 50 ms: use SLOWLOG"));
    CU_ASSERT_PTR_NOT_NULL(
        strstr(text, "\nfast-command: 1 times over 10 ms, at most 50 ms: the machine"));
    CU_ASSERT_PTR_NOT_NULL(
        strstr(text, "\nloop-turn: 1 times over 10 ms, at most 100 ms: check for large values"));
    CU_ASSERT_PTR_NOT_NULL(
        strstr(text, "\nlog-write: 1 times over 10 ms, at most 50 ms: the disk"));
    close_one();
}

UNIT_TEST(client_latency, a_histogram_adds_up_to_the_calls)
{
    struct executor *executor = open_one();
    SET_OPTION(executor->replica, tracks_latency, true);
    (void)ask("CONFIG RESETSTAT");
    memset(&executor->stats->commands[COMMAND_GET], 0,
           sizeof(executor->stats->commands[COMMAND_GET]));
    static const uint64_t times_us[] = {0, 1, 9, 16, 17, 33, 100000};
    for (size_t i = 0; i < sizeof(times_us) / sizeof(times_us[0]); i++) {
        executor->stats->commands[COMMAND_GET].calls++;
        latency_note_command(executor, command_by_id(COMMAND_GET), times_us[i]);
    }
    CU_ASSERT_STRING_EQUAL(ask("LATENCY HISTOGRAM nosuch get"),
                           "*2\r\n$3\r\nget\r\n*4\r\n$5\r\ncalls\r\n:7\r\n$14\r\nhistogram_usec\r\n"
                           "*8\r\n:1\r\n:2\r\n:16\r\n:4\r\n:33\r\n:6\r\n:135266\r\n:7\r\n");
    CU_ASSERT_STRING_EQUAL(ask("LATENCY HISTOGRAM nosuch"), "*0\r\n");
    close_one();
}

UNIT_TEST(client_latency, percentiles_from_0_to_100_or_none)
{
    struct executor *executor = open_one();
    SET_OPTION(executor->replica, tracks_latency, true);
    SET_OPTION(executor->replica, latency_percentiles,
               ((struct percentiles){.count = 3, .values = {0, 100, 12.5}}));
    (void)ask("CONFIG RESETSTAT");
    latency_note_command(executor, command_by_id(COMMAND_GET), 100);
    latency_note_command(executor, command_by_id(COMMAND_GET), 100);
    struct buf text = {0};
    latency_write_percentiles(executor, &text);
    buf_append_byte(&text, '\0');
    CU_ASSERT_PTR_NOT_NULL(strstr((const char *)buf_slice(&text).bytes,
                                  "_usec_get:p0=66.000,p100=132.000,p12.5=74.250\r\n"));
    buf_clear(&text);
    SET_OPTION(executor->replica, latency_percentiles, (struct percentiles){.count = 0});
    latency_write_percentiles(executor, &text);
    buf_append_byte(&text, '\0');
    CU_ASSERT_PTR_NOT_NULL(strstr((const char *)buf_slice(&text).bytes, "_usec_get:\r\n"));
    buf_deinit(&text);
    close_one();
}

UNIT_TEST(client_latency, percentiles_lie_between_the_ends_of_their_bucket)
{
    struct executor *executor = open_one();
    SET_OPTION(executor->replica, tracks_latency, true);
    (void)ask("CONFIG RESETSTAT");
    SET_OPTION(executor->replica, latency_percentiles,
               ((struct percentiles){.count = 2, .values = {50, 99}}));
    for (int i = 0; i < 100; i++) {
        latency_note_command(executor, command_by_id(COMMAND_GET), i < 90 ? 100 : 50000);
    }
    struct buf text = {0};
    latency_write_percentiles(executor, &text);
    buf_append_byte(&text, '\0');
    const char *line =
        strstr((const char *)buf_slice(&text).bytes, "latency_percentiles_usec_get:p50=");
    CU_ASSERT_PTR_NOT_NULL_FATAL(line);
    double median = 0;
    double rare = 0;
    CU_ASSERT_EQUAL(sscanf(line, "latency_percentiles_usec_get:p50=%lf,p99=%lf", &median, &rare),
                    2);
    CU_ASSERT_TRUE(median > 66 && median < 132);
    CU_ASSERT_TRUE(rare > 33818 && rare < 67633);
    CU_ASSERT_PTR_NULL(strstr(line, "p99.9="));
    buf_clear(&text);
    SET_OPTION(executor->replica, tracks_latency, false);
    latency_write_percentiles(executor, &text);
    CU_ASSERT_EQUAL(buf_size(&text), 0);
    CU_ASSERT_STRING_EQUAL(ask("LATENCY HISTOGRAM"), "*0\r\n");
    buf_deinit(&text);
    close_one();
}
