/* test_snapshot_room.c -- a node without memory for two states frees the old one first. */
#include "client/session_internal.h"
#include "lib/set_option.h"
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"
#include "unit/replica/snapshot_lab.h"

enum { KEYS = 40, LITTLE_BYTES = 200 * 1000, AMPLE_BYTES = 1000 * 1000 * 1000, READS = 50 };

static struct lab lab;
static struct lab_client client;

static uint64_t keys_of(const struct lab_node *node)
{
    return keyspace_keys_count(node->replica->keyspace, 0);
}

/* Returns a follower that has KEYS keys, is cut off, and needs a snapshot. */
static struct lab_node *leave_behind(uint64_t seed, uint64_t node_bytes)
{
    (void)snapshot_lab_open_with(&lab, &client, 3, seed);
    snapshot_lab_write(&client, 1, KEYS - 1);
    (void)lab_client_hear(&client, 0);
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&client, "SETRANGE long 50000 x", 100), ":50001\r\n");
    CU_ASSERT(snapshot_lab_converge(&lab, 1000));
    CU_ASSERT_STRING_EQUAL(snapshot_lab_ask(lab_follower(&lab), "SAVE", 500), "+OK\r\n");
    struct lab_node *follower = snapshot_lab_leave_behind(&lab, &client);
    SET_OPTION(follower->replica, snapshot.node_bytes, node_bytes);
    follower->state.delay_ms_max = 50;
    return follower;
}

/* Runs until the first row is about to be loaded. */
static void run_to_load(struct lab_node *node)
{
    const struct snapshot_receive *receive = node->replica->receive;
    lab_network_heal(&lab.network);
    for (int ms = 0; ms < 20000 && (receive->phase != RECEIVE_LOADING || receive->awaits_room);
         ms++) {
        lab_run_for(&lab, 1);
    }
    CU_ASSERT_EQUAL_FATAL(receive->phase, RECEIVE_LOADING);
}

static void expect_convergence(struct lab_node *node)
{
    CU_ASSERT(snapshot_lab_converge(&lab, 60000));
    CU_ASSERT_EQUAL(node->state.installs, 1);
    CU_ASSERT_STRING_EQUAL(snapshot_lab_ask(node, "STRLEN long", 200), ":50001\r\n");
    snapshot_lab_close_with(&lab, &client);
}

UNIT_TEST(snapshot_room, the_old_data_stays_if_both_states_fit)
{
    struct lab_node *follower = leave_behind(1, AMPLE_BYTES);
    run_to_load(follower);
    CU_ASSERT_EQUAL(keys_of(follower), KEYS);
    CU_ASSERT_FALSE(replica_is_state_missing(follower->replica));
    expect_convergence(follower);
}

UNIT_TEST(snapshot_room, rows_are_checked_twice_only_if_the_old_data_must_go)
{
    for (uint64_t is_short = 0; is_short < 2; is_short++) {
        struct lab_node *follower = leave_behind(1, is_short ? LITTLE_BYTES : AMPLE_BYTES);
        run_to_load(follower);
        CU_ASSERT_EQUAL(follower->state.row_checks, is_short);
        expect_convergence(follower);
    }
}

UNIT_TEST(snapshot_room, the_old_data_is_freed_before_the_first_row_is_loaded)
{
    struct lab_node *follower = leave_behind(2, LITTLE_BYTES);
    struct keyspace_stats before, after;
    keyspace_get_stats(follower->replica->keyspace, &before);
    uint32_t level = keyspace_level(follower->replica->keyspace);
    run_to_load(follower);
    keyspace_get_stats(follower->replica->keyspace, &after);
    CU_ASSERT(after.memory_bytes + 50000 < before.memory_bytes);
    CU_ASSERT_EQUAL(keyspace_level(follower->replica->keyspace), level);
    CU_ASSERT_PTR_NOT_NULL(strstr(snapshot_lab_ask(follower, "GET long", 1), "-CLUSTERDOWN"));
    expect_convergence(follower);
}

UNIT_TEST(snapshot_room, a_read_that_was_admitted_before_does_not_see_empty_databases)
{
    struct lab_node *follower = leave_behind(3, LITTLE_BYTES);
    struct lab_client reader = {0};
    lab_client_open(&reader, follower, NULL);
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&reader, "READONLY", 10), "+OK\r\n");
    lab_client_slow_down(&reader);
    reader.is_raw = true; /* it takes no replies, so the later reads wait */
    for (int i = 0; i < READS; i++) {
        lab_client_say(&reader, "GET long");
    }
    run_to_load(follower);
    follower->state.delay_ms_max = 0;
    reader.is_raw = false;
    lab_begin_turn(follower);
    session_touch(reader.session);
    const char *replies = lab_client_hear(&reader, 1000);
    struct slice all = buf_slice(&reader.heard);
    CU_ASSERT_EQUAL(strncmp(replies, "$50001\r\n", 8), 0);
    CU_ASSERT_PTR_NOT_NULL(memmem(all.bytes, all.size, "lost its state", 14));
    CU_ASSERT_PTR_NULL(memmem(all.bytes, all.size, "$-1", 3));
    lab_client_deinit(&reader);
    expect_convergence(follower);
}

UNIT_TEST(snapshot_room, a_damaged_transfer_costs_no_data)
{
    struct lab_node *follower = leave_behind(4, LITTLE_BYTES);
    lab_leader(&lab)->state.corrupts_copy = true;
    lab_network_heal(&lab.network);
    lab_run_for(&lab, 2000);
    CU_ASSERT(lab.faults.counts[LAB_COPY_DAMAGED] > 0);
    CU_ASSERT_EQUAL(keys_of(follower), KEYS);
    lab_leader(&lab)->state.corrupts_copy = false;
    expect_convergence(follower);
}

UNIT_TEST(snapshot_room, after_a_failed_load_the_snapshot_is_fetched_again)
{
    struct lab_node *follower = leave_behind(5, LITTLE_BYTES);
    run_to_load(follower);
    follower->state.fails_per_mille = 1000;
    lab_run_for(&lab, 500);
    CU_ASSERT(replica_is_state_missing(follower->replica));
    CU_ASSERT_EQUAL(follower->state.installs, 0);
    follower->state.fails_per_mille = 0;
    expect_convergence(follower);
}

UNIT_TEST(snapshot_room, after_a_crash_the_node_starts_from_its_old_state)
{
    struct lab_node *follower = leave_behind(6, LITTLE_BYTES);
    run_to_load(follower);
    CU_ASSERT_EQUAL(keys_of(follower), 0);
    snapshot_lab_restart(follower);
    CU_ASSERT_EQUAL(keys_of(follower), KEYS);
    CU_ASSERT_FALSE(replica_is_state_missing(follower->replica));
    expect_convergence(follower);
}
