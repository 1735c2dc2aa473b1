/* test_forward_saving.c -- a script across shards waits while a shard saves its cold values. */
#include "lib/unit_text.h"
#include "replica/replica_internal.h"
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

UNIT_TEST(forward_saving, a_script_times_out_if_the_read_of_a_value_hangs)
{
    open_with_cold_value()->state.delay_ms_max = UINT32_MAX;
    shard_lab_expect(0, SCRIPT, "-CLUSTERDOWN");
    shard_lab_close();
}
