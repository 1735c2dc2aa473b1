/* test_forward_saving.c -- commands wait while a shard saves or loads its cold values. */
#include "client/executor_internal.h"
#include "client/scripting/resting.h"
#include "lib/unit_text.h"
#include "replica/replica_internal.h"
#include "replica/resources/loads.h"
#include "unit/client/forward/forward_lab.h"

/* The trial of its write leaves an unsaved value, which holds up the shard's next entry. */
#define SCRIPT "EVAL return(redis.call('APPEND','c','x')) 2 b c"

static struct lab_node *open_with_cold_value(void)
{
    forward_lab_open(1);
    struct lab_node *node = shard_lab_leader(1);
    node->replica->options.memory.value_bytes_max = 1000;
    shard_lab_expect(0, "SETRANGE c 99999 x", ":100000");
    shard_lab_run(1000);
    return node;
}

UNIT_TEST(forward_saving, a_script_outlasts_the_slow_snapshots_that_its_trials_cause)
{
    struct lab_node *node = open_with_cold_value();
    node->state.delay_ms_max = node->replica->options.request_timeout_ms * 3 / 4;
    for (uint32_t i = 0; i < 5; i++) {
        shard_lab_expect(0, SCRIPT, ":10000");
        shard_lab_run(3 * node->state.delay_ms_max);
    }
    forward_lab_close();
}

UNIT_TEST(forward_saving, a_committed_script_gets_its_reply_although_a_snapshot_hangs)
{
    struct lab_state *state = &open_with_cold_value()->state;
    state->delay_ms_max = 50;
    (void)forward_lab_say(shard_lab_client(0), SCRIPT);
    for (uint32_t i = 0; i < 1000 && state->operations_count == 0; i++) {
        shard_lab_run(1);
    }
    CU_ASSERT_FATAL(state->operations_count > 0);
    state->operations[0].due_ms = UINT32_MAX;
    shard_lab_run(10000);
    EXPECT_TEXT(lab_client_hear(shard_lab_client(0), 0), ":100001\r\n");
    shard_lab_close();
}

/* The other members commit, but this follower's snapshot waits for its own Raft log. */
UNIT_TEST(forward_saving, a_script_gets_its_reply_although_a_snapshot_waits_for_a_hung_log)
{
    forward_lab_open(3);
    struct lab_node *node = &shard_lab.labs[1]->nodes[(shard_lab_leader(1)->number + 1) % 3];
    node->replica->options.memory.value_bytes_max = 1000;
    shard_lab_expect(0, "SETRANGE c 99999 x", ":100000");
    shard_lab_run(1000);
    struct lab_client client;
    lab_client_open(&client, node, NULL);
    CU_ASSERT(unit_begins(lab_client_ask(&client, SCRIPT, 1000), ":100001"));
    shard_lab_run(1000);
    node->disk.stalls_until_ms = node->lab->now_ms + 60000;
    const uint64_t limit_ms = 3 * (uint64_t)node->replica->options.request_timeout_ms;
    EXPECT_TEXT(lab_client_ask(&client, SCRIPT, limit_ms), ":100002\r\n");
    lab_client_close(&client);
    lab_client_deinit(&client);
    shard_lab_close();
}

UNIT_TEST(forward_saving, a_script_times_out_if_the_read_of_a_value_hangs)
{
    open_with_cold_value()->state.delay_ms_max = UINT32_MAX;
    shard_lab_expect(0, SCRIPT, "-CLUSTERDOWN");
    shard_lab_close();
}

UNIT_TEST(forward_saving, a_pause_to_lend_a_value_is_not_attributed_to_the_previous_command)
{
    struct lab_node *node = open_with_cold_value();
    const struct resting *resting = executor_of(node->replica)->resting;
    /* Lending pauses only for values that displace each other. */
    forward_lab_expect(shard_lab_client(0), "COPY c {c}1;COPY c {c}2;COPY c {c}3", ":1 :1 :1");
    shard_lab_run(1000);
    node->rows.delay_ms = node->state.delay_ms_max = 100;
    shard_lab_expect(1, "EVAL_RO return(7) 1 {c}other", ":7");
    lab_client_say(shard_lab_client(0),
                   "EVAL_RO return(#redis.call('GET','c')) 5 b c {c}1 {c}2 {c}3");
    for (uint32_t ms = 0; !replica_is_paused(node->replica); ms++) {
        CU_ASSERT_FATAL(ms < 1000);
        shard_lab_run(1);
    }
    /* The previous command's context is gone, and reports to other shards would read it. */
    CU_ASSERT_FATAL(resting->run == &resting->upkeep);
    EXPECT_TEXT(lab_client_hear(shard_lab_client(0), 4000), ":100000\r\n");
    forward_lab_close();
}

UNIT_TEST(forward_saving, the_round_of_a_cold_read_counts_toward_its_timeout)
{
    shard_lab_open(1, 3);
    struct lab_node *node = &shard_lab.labs[0]->nodes[(shard_lab_leader(0)->number + 1) % 3];
    const uint64_t timeout_ms = node->replica->options.request_timeout_ms;
    node->replica->options.memory.value_bytes_max = 1000;
    shard_lab_expect(0, "SETRANGE c 99999 x", ":100000");
    shard_lab_run(1000);
    node->rows.delay_ms = 3 * timeout_ms;
    struct lab_client client;
    lab_client_open(&client, node, NULL);
    lab_isolate(node);
    lab_client_say(&client, "GET c");
    shard_lab_run(timeout_ms / 2);
    lab_network_heal(&node->lab->network);
    EXPECT_TEXT(lab_client_hear(&client, timeout_ms / 2 - 100), "");
    CU_ASSERT(unit_begins(lab_client_hear(&client, 200), "-CLUSTERDOWN"));
    lab_client_deinit(&client);
    shard_lab_close();
}

UNIT_TEST(forward_saving, a_read_ends_although_its_values_displace_each_other)
{
    struct lab_node *node = open_with_cold_value();
    forward_lab_expect(shard_lab_client(0), "COPY c {c}1;COPY c {c}2;COPY c {c}3", ":1 :1 :1");
    shard_lab_run(1000);
    node->rows.delay_ms = 100;
    node->state.delay_ms_max = 100;
    shard_lab_expect(0, "MGET c {c}1 {c}2 {c}3", "*4");
    forward_lab_close();
}

UNIT_TEST(forward_saving, a_read_does_not_drop_the_value_that_it_has_waited_for)
{
    struct lab_node *node = open_with_cold_value();
    node->rows.delay_ms = 100;
    shard_lab_expect(1, "CLIENT ROUTING SHARD", "+OK");
    shard_lab_expect(1, "GETRANGE c 99999 99999", "$1\r\nx");
    CU_ASSERT_EQUAL(node->replica->loads->orders, 1);
    CU_ASSERT_EQUAL(node->replica->loads->pauses, 0);
    forward_lab_close();
}
