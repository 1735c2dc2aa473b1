/* test_throttle.c -- writes are taken more slowly while a save does not keep up, and only then. */
#include <stdio.h>

#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "replica/write/throttle.h"
#include "unit/replica/snapshot_lab.h"

enum {
    VALUE_BYTES = 64 * 1024,
    WRITES = 64,         /* a quarter of a second's worth, where they are held */
    OVERLONG_WRITES = 5, /* so many times that make a log that is too long */
    SLOW_MS = 100 * 1000,
};

static struct lab lab;
static struct lab_client client;

/* Writes one after the other; returns how long that took. */
static uint64_t write_large(void)
{
    static uint8_t value[VALUE_BYTES];
    const struct slice set[] = {SLICE_LITERAL("SET"), SLICE_LITERAL("k"), {value, sizeof(value)}};
    uint64_t begun_ms = lab.now_ms;
    for (int i = 0; i < WRITES; i++) {
        lab_client_send(&client, set, 3);
        const char *reply = "";
        for (int ms = 0; ms < 1000 && *reply == '\0'; ms++) {
            reply = lab_client_hear(&client, 1);
        }
        CU_ASSERT_STRING_EQUAL_FATAL(reply, "+OK\r\n");
    }
    return lab.now_ms - begun_ms;
}

static void fill_log(struct lab_node *node)
{
    node->state.delay_ms_max = SLOW_MS;
    for (int i = 0; i < OVERLONG_WRITES; i++) {
        (void)write_large();
    }
}

static uint64_t delayed_ms(const struct lab_node *node)
{
    return node->replica->throttle->delayed_us / 1000;
}

UNIT_TEST(replica_throttle, holds_writes_while_the_own_save_is_behind)
{
    struct lab_node *node = snapshot_lab_open_with(&lab, &client, 1, 1);
    uint64_t quick_ms = write_large();
    CU_ASSERT_EQUAL(delayed_ms(node), 0);
    fill_log(node);
    uint64_t slow_ms = write_large();
    CU_ASSERT(slow_ms >= 200 && slow_ms > quick_ms);
    CU_ASSERT(slow_ms < 400);
    node->state.delay_ms_max = 0;
    lab_run_for(&lab, 10 * SLOW_MS);
    uint64_t before_ms = delayed_ms(node);
    (void)write_large();
    CU_ASSERT_EQUAL(delayed_ms(node), before_ms);
    snapshot_lab_close_with(&lab, &client);
}

UNIT_TEST(replica_throttle, holds_them_for_a_follower_while_it_is_there)
{
    struct lab_node *leader = snapshot_lab_open_with(&lab, &client, 3, 2);
    struct lab_node *follower = lab_follower(&lab);
    fill_log(follower);
    CU_ASSERT(delayed_ms(leader) >= 200);
    lab_isolate(follower);
    lab_run_for(&lab, 2000);
    uint64_t before_ms = delayed_ms(leader);
    (void)write_large();
    CU_ASSERT_EQUAL(delayed_ms(leader), before_ms);
    snapshot_lab_close_with(&lab, &client);
}

UNIT_TEST(replica_throttle, lets_nothing_wait_long_however_much_has_gathered)
{
    static uint8_t value[1024 * 1024];
    const struct slice set[] = {SLICE_LITERAL("SET"), SLICE_LITERAL("k"), {value, sizeof(value)}};
    struct lab_node *node = snapshot_lab_open_with(&lab, &client, 1, 3);
    node->state.delay_ms_max = SLOW_MS;
    client.replies_count = 0;
    for (int i = 0; i < 64; i++) { /* four seconds' worth */
        lab_client_send(&client, set, 3);
    }
    lab_run_for(&lab, 2000);
    CU_ASSERT_EQUAL(client.replies_count, 64);
    CU_ASSERT(delayed_ms(node) > 0);
    snapshot_lab_close_with(&lab, &client);
}

UNIT_TEST(replica_throttle, does_not_hold_them_for_a_learner)
{
    struct lab_node *leader = snapshot_lab_open_with(&lab, &client, 3, 2);
    struct lab_node *learner = lab_follower(&lab);
    char words[32];
    (void)snprintf(words, sizeof(words), "QUORUM DEMOTE node-%u", learner->number + 1);
    lab_client_say(&client, words);
    CU_ASSERT_EQUAL(lab_client_hear(&client, 100)[0], ':');
    fill_log(learner);
    CU_ASSERT(learner->replica->self_info.is_save_behind);
    CU_ASSERT_EQUAL(delayed_ms(leader), 0);
    snapshot_lab_close_with(&lab, &client);
}

UNIT_TEST(replica_throttle, begins_before_unsaved_cold_values_stop_the_node_from_applying)
{
    struct lab_node *node = snapshot_lab_open_with(&lab, &client, 1, 1);
    node->replica->options.memory.value_bytes_max = 1000000;
    node->state.delay_ms_max = SLOW_MS;
    for (int i = 0; i < 2; i++) {
        CU_ASSERT_FALSE(node->replica->throttle->is_on);
        lab_client_say(&client, i == 0 ? "SETRANGE a 299999 x" : "SETRANGE b 299999 x");
        CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 1000), ":300000\r\n");
    }
    CU_ASSERT_TRUE(node->replica->throttle->is_on);
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&client, "INCR n", 100), ":1\r\n");
    snapshot_lab_close_with(&lab, &client);
}
