/* test_log_retention.c -- a member catches up while writes continue, and the log stays bounded. */
#include <stdio.h>

#include "base/min_max.h"
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"
#include "replica/write/backlog.h"
#include "replica/write/throttle.h"
#include "sim/lab_bounds.h"
#include "unit/replica/snapshot_lab.h"

enum { VALUE_BYTES = 1000, WRITE_MS = 20, LOG_BYTES = 10000, SHORT_LOG_BYTES = 3 * LOG_BYTES };

static struct lab lab;
static struct lab_client client;
static struct lab_node *leader;
static struct lab_node *laggard;
static struct schedule_resources resources; /* of the leader, if its log were empty */
static uint64_t peak_bytes;                 /* of the leader's log */
static bool was_slowed;

static uint64_t log_bytes_of(const struct lab_node *node)
{
    const struct replica *replica = node->replica;
    uint64_t bytes = 0;
    for (uint64_t i = replica->status.first_index; i <= replica->status.last_index; i++) {
        bytes += snapshot_entry_bytes(raft_entry_at(replica->raft, i));
    }
    return bytes;
}

/* Overwrites one key at 50 bytes a millisecond, unless the leader slows that down. */
static void write_for(uint64_t ms)
{
    char words[VALUE_BYTES + 16];
    (void)snprintf(words, sizeof(words), "SET page %0*d", VALUE_BYTES, 0);
    for (const uint64_t end_ms = lab.now_ms + ms; lab.now_ms < end_ms;) {
        const char *reply = lab_client_ask(&client, words, WRITE_MS);
        while (reply[0] == '\0') {
            reply = lab_client_hear(&client, WRITE_MS);
        }
        CU_ASSERT_STRING_EQUAL_FATAL(reply, "+OK\r\n");
        const uint64_t bytes = log_bytes_of(leader);
        struct schedule_resources left = resources;
        left.disk_free_bytes = minus_u64(left.disk_free_bytes, bytes);
        snapshot_save_set_resources(leader->replica, left);
        peak_bytes = max_u64(peak_bytes, bytes);
        was_slowed |= backlog_slows_writes(leader->replica);
        lab_check_memory(leader);
    }
}

static void open_cluster(uint32_t nodes_count, uint64_t trailing_bytes)
{
    struct lab_options options = {
        .nodes_count = nodes_count, .members_count = 3, .seed = 1, .request_timeout_ms = 5000};
    options.snapshot = (struct replica_snapshot_options){.log_entries = 1000,
                                                         .log_bytes = LOG_BYTES,
                                                         .trailing_bytes = trailing_bytes,
                                                         .memory_bytes = LOG_BYTES};
    lab_open(&lab, &options);
    leader = lab_run_to_leader(&lab, 3000);
    laggard = nodes_count > 3 ? &lab.nodes[3] : lab_follower(&lab);
    client = (struct lab_client){0};
    lab_client_open(&client, leader, NULL);
    resources = (struct schedule_resources){UINT32_MAX, UINT32_MAX};
    peak_bytes = 0;
    was_slowed = false;
    snapshot_lab_write(&client, 1, 400);
    (void)lab_client_hear(&client, 200);
}

static void stop_laggard(void)
{
    open_cluster(3, LOG_BYTES);
    lab_crash(laggard);
    write_for(2000);
}

/* During a transfer, the log grows to several times the snapshot's size. */
static void start_laggard(void)
{
    laggard->state.bytes_per_ms = 20;
    laggard->disk.bytes_per_ms = 120;
    snapshot_lab_start(laggard);
}

static void write_until_phase(enum receive_phase phase)
{
    while (laggard->replica->receive->phase != phase) {
        CU_ASSERT_FATAL(lab.now_ms < 60000);
        write_for(1);
    }
}

static void expect_catch_up(uint64_t installs_max, bool is_slowed)
{
    while (laggard->replica->status.persisted_index + 5 < leader->replica->applied_index) {
        CU_ASSERT_FATAL(lab.now_ms < 120000);
        write_for(100);
    }
    CU_ASSERT(laggard->state.installs <= installs_max);
    CU_ASSERT_EQUAL(was_slowed, is_slowed);
    CU_ASSERT_EQUAL(leader->replica->throttle->delayed_us, 0); /* It counts only saves. */
    lab_run_for(&lab, 5000); /* The space returns without further writes. */
    for (uint32_t i = 0; i < lab.nodes_count; i++) {
        const struct lab_node *node = &lab.nodes[i];
        CU_ASSERT(node == laggard || !lab_is_live(node) || log_bytes_of(node) < SHORT_LOG_BYTES);
    }
    CU_ASSERT_FALSE(backlog_slows_writes(leader->replica));
    CU_ASSERT(snapshot_lab_converge(&lab, 1000));
    snapshot_lab_close_with(&lab, &client);
}

UNIT_TEST(replica_log_retention, one_snapshot_is_enough_for_a_stopped_or_wiped_node)
{
    for (int is_wiped = 0; is_wiped < 2; is_wiped++) {
        stop_laggard();
        if (is_wiped) {
            lab_wipe(laggard);
        }
        start_laggard();
        write_until_phase(RECEIVE_LOADING);
        write_until_phase(RECEIVE_NONE);
        CU_ASSERT(peak_bytes > 3 * laggard->replica->receive->snapshot.bytes);
        expect_catch_up(1, false);
    }
}

static void add_learner(void)
{
    open_cluster(4, LOG_BYTES);
    CU_ASSERT(
        unit_begins(lab_client_ask(&client, "QUORUM ADD node-4 10.0.0.4:9000 LEARNER", 500), ":"));
    start_laggard();
}

UNIT_TEST(replica_log_retention, no_write_is_slowed_for_a_learner)
{
    add_learner();
    resources.disk_free_bytes = 250000;
    write_for(25000);
    CU_ASSERT(leader->state.copies > 2);
    resources.disk_free_bytes = UINT32_MAX;
    expect_catch_up(laggard->state.installs + 2, false);
}

UNIT_TEST(replica_log_retention, one_snapshot_is_enough_for_a_learner)
{
    add_learner();
    expect_catch_up(1, false);
}

UNIT_TEST(replica_log_retention, a_new_leader_has_the_log_after_the_old_leaders_snapshot)
{
    stop_laggard();
    start_laggard();
    write_until_phase(RECEIVE_VERIFYING);
    write_for(500);
    lab_client_deinit(&client);
    const struct lab_node *old = leader;
    lab_begin_turn(leader);
    replica_transfer_leadership(leader->replica);
    lab_run_for(&lab, 200);
    leader = lab_run_to_leader(&lab, 3000);
    CU_ASSERT_PTR_NOT_EQUAL(leader, old);
    client = (struct lab_client){0};
    lab_client_open(&client, leader, NULL);
    expect_catch_up(1, false);
}

UNIT_TEST(replica_log_retention, a_restart_during_the_replay_needs_no_second_snapshot)
{
    stop_laggard();
    start_laggard();
    write_until_phase(RECEIVE_LOADING);
    write_until_phase(RECEIVE_NONE);
    write_for(1000);
    lab_crash(laggard);
    write_for(4000);
    start_laggard();
    expect_catch_up(1, false);
}

UNIT_TEST(replica_log_retention, a_restart_that_misses_less_than_the_data_needs_no_snapshot)
{
    open_cluster(3, 0);
    snapshot_lab_write(&client, 401, 1500);
    (void)lab_client_hear(&client, 200);
    lab_crash(laggard);
    write_for(1400);
    start_laggard();
    expect_catch_up(0, false);
}

UNIT_TEST(replica_log_retention, writes_are_slowed_if_disk_or_memory_did_not_last)
{
    const struct schedule_resources scarce[] = {{UINT32_MAX, 250000}, {16000, UINT32_MAX}};
    for (int i = 0; i < 2; i++) {
        stop_laggard();
        resources = scarce[i];
        start_laggard();
        expect_catch_up(2, true);
        CU_ASSERT(peak_bytes < 160000);
    }
}

UNIT_TEST(replica_log_retention, writes_stay_slowed_while_a_replay_starts_slowly)
{
    stop_laggard();
    resources.disk_free_bytes = 250000;
    start_laggard();
    laggard->disk.bytes_per_ms = 10;
    while (laggard->state.installs < 2 && lab.now_ms < 60000) {
        write_for(100);
    }
    write_for(4000);
    laggard->disk.bytes_per_ms = 120;
    expect_catch_up(2, true);
}

UNIT_TEST(replica_log_retention, a_member_that_is_slower_than_the_load_stops_slowing_it)
{
    stop_laggard();
    resources.disk_free_bytes = 250000;
    start_laggard();
    laggard->disk.bytes_per_ms = 20;
    write_for(40000);
    CU_ASSERT_TRUE(was_slowed);
    was_slowed = false;
    write_for(20000);
    CU_ASSERT_FALSE(was_slowed);
    snapshot_lab_close_with(&lab, &client);
}

UNIT_TEST(replica_log_retention, the_log_is_released_if_a_receiver_does_not_return)
{
    stop_laggard();
    start_laggard();
    write_until_phase(RECEIVE_LOADING);
    lab_crash(laggard);
    lab_run_for(&lab, 60000);
    CU_ASSERT(log_bytes_of(leader) > SHORT_LOG_BYTES);
    lab_run_for(&lab, SNAPSHOT_PATIENCE_MS);
    CU_ASSERT(log_bytes_of(leader) < SHORT_LOG_BYTES);
    CU_ASSERT(log_bytes_of(lab_follower(&lab)) < SHORT_LOG_BYTES);
    snapshot_lab_close_with(&lab, &client);
}
