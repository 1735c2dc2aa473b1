/* test_log_debt.c -- a node takes no more of the log than it has memory for, and never for ever. */
#include "replica/resources/log_debt.h"

#include "lib/set_option.h"
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"
#include "unit/replica/snapshot_lab.h"

enum {
    NODE_BYTES = 1024 * 1024,
    BUDGET_BYTES = NODE_BYTES / 2,
    VALUE_BYTES = 16 * 1024,
    WRITES = 3 * BUDGET_BYTES / VALUE_BYTES,
    SLOW_MS = 1000 * 1000,
};

static struct lab lab;
static struct lab_client client;

/* Without a memory limit, these nodes would save no snapshot. */
static struct lab_node *open_cluster(uint32_t nodes_count, uint64_t seed)
{
    struct lab_node *leader = snapshot_lab_open(&lab, nodes_count, seed, 1000000);
    lab_client_open(&client, leader, NULL);
    return leader;
}

static void limit(struct lab_node *node)
{
    SET_OPTION(node->replica, snapshot.node_bytes, NODE_BYTES);
}

/* Writes one value after the other; returns how many were answered before one was not. */
static int write_values(void)
{
    static uint8_t value[VALUE_BYTES];
    const struct slice set[] = {SLICE_LITERAL("SET"), SLICE_LITERAL("k"), {value, sizeof(value)}};
    for (int i = 0; i < WRITES; i++) {
        lab_client_send(&client, set, 3);
        const char *reply = "";
        for (int ms = 0; ms < 1000 && *reply == '\0'; ms += 5) {
            reply = lab_client_hear(&client, 5);
        }
        if (strcmp(reply, "+OK\r\n") != 0) {
            return i;
        }
    }
    return WRITES;
}

/* The bytes of the entries in a node's log after an index. */
static uint64_t bytes_after(const struct lab_node *node, uint64_t index)
{
    uint64_t bytes = 0;
    while (index < node->replica->status.last_index) {
        bytes += raft_entry_bytes(raft_entry_at(node->replica->raft, ++index));
    }
    return bytes;
}

static void speed_up_snapshots(struct lab_node *node)
{
    node->state.delay_ms_max = 0;
    for (uint32_t i = 0; i < node->state.operations_count; i++) {
        node->state.operations[i].due_ms = lab.now_ms;
    }
}

UNIT_TEST(log_debt, a_leader_stops_at_its_budget_until_its_snapshot_is_saved)
{
    struct lab_node *node = open_cluster(1, 1);
    limit(node);
    node->state.delay_ms_max = SLOW_MS;
    CU_ASSERT(write_values() < WRITES);
    uint64_t bytes = bytes_after(node, node->replica->save->index);
    CU_ASSERT(bytes > BUDGET_BYTES / 4 * 3 && bytes < BUDGET_BYTES + 2 * VALUE_BYTES);
    speed_up_snapshots(node);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 500), "+OK\r\n");
    CU_ASSERT_EQUAL(write_values(), WRITES);
    snapshot_lab_close_with(&lab, &client);
}

UNIT_TEST(log_debt, the_budget_is_smaller_while_little_memory_is_free)
{
    struct lab_node *node = open_cluster(1, 5);
    limit(node);
    node->replica->self_info.memory.available_bytes = 1;
    node->state.delay_ms_max = SLOW_MS;
    CU_ASSERT(write_values() < WRITES);
    CU_ASSERT(bytes_after(node, node->replica->save->index) < BUDGET_BYTES / 4);
    speed_up_snapshots(node);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 500), "+OK\r\n");
    snapshot_lab_close_with(&lab, &client);
}

UNIT_TEST(log_debt, nobody_waits_for_snapshots_that_find_no_disk_space)
{
    (void)open_cluster(3, 2);
    for (uint32_t i = 0; i < 3; i++) {
        limit(&lab.nodes[i]);
        lab.nodes[i].state.fails_per_mille = 1000;
    }
    CU_ASSERT_EQUAL(write_values(), WRITES);
    CU_ASSERT(lab.nodes[0].replica->save->has_failed);
    lab.nodes[0].state.delay_ms_max = SLOW_MS;
    lab_run_for(&lab, 10000);
    CU_ASSERT_NOT_EQUAL(lab.nodes[0].replica->save->phase, SAVE_IDLE);
    CU_ASSERT_EQUAL(write_values(), WRITES);
    CU_ASSERT(snapshot_lab_converge(&lab, 1000));
    snapshot_lab_close_with(&lab, &client);
}

UNIT_TEST(log_debt, a_follower_with_a_slow_snapshot_falls_behind_and_still_votes)
{
    struct lab_node *leader = open_cluster(3, 3);
    struct lab_node *follower = lab_follower(&lab);
    uint64_t term = leader->replica->status.term;
    limit(follower);
    follower->state.delay_ms_max = SLOW_MS;
    CU_ASSERT_EQUAL(write_values(), WRITES);
    lab_run_for(&lab, 3000);
    CU_ASSERT(bytes_after(follower, follower->replica->save->index) < BUDGET_BYTES / 4 * 5);
    CU_ASSERT_EQUAL(follower->replica->status.leader, leader->replica->self);
    CU_ASSERT_EQUAL(follower->replica->status.term, term);
    lab_client_close(&client);
    lab_crash(leader);
    lab_run_for(&lab, 2000);
    CU_ASSERT(follower->replica->debt->holds_appends);
    CU_ASSERT_PTR_NOT_NULL(lab_leader(&lab));
    speed_up_snapshots(follower);
    CU_ASSERT(snapshot_lab_converge(&lab, 10000));
    snapshot_lab_close_with(&lab, &client);
}

UNIT_TEST(log_debt, a_follower_holds_few_entries_that_its_disk_has_not_taken)
{
    (void)open_cluster(3, 4);
    struct lab_node *follower = lab_follower(&lab);
    limit(follower);
    follower->disk.stalls_until_ms = lab.now_ms + 20000;
    CU_ASSERT_EQUAL(write_values(), WRITES);
    lab_run_for(&lab, 1000);
    uint64_t bytes = bytes_after(follower, follower->replica->status.persisted_index);
    CU_ASSERT(bytes > BUDGET_BYTES / 8 && bytes < BUDGET_BYTES / 2);
    CU_ASSERT(snapshot_lab_converge(&lab, 30000));
    snapshot_lab_close_with(&lab, &client);
}

UNIT_TEST(log_debt, a_low_disk_keeps_the_log_short_until_only_deletions_fit)
{
    enum { MB = 1024 * 1024 };
    struct replica *replica = open_cluster(1, 1)->replica;
    SET_OPTION(replica, snapshot.node_bytes, 1000 * MB);
    snapshot_save_set_resources(replica, (struct schedule_resources){.memory_bytes = MB});
    replica->self_info.is_disk_low = true;
    replica->save->log_bytes += 2 * MB;
    for (uint64_t free_mb = 8; free_mb <= 24; free_mb += 16) {
        snapshot_space_note_disk(replica, free_mb * MB, 0);
        log_debt_turn(replica);
        CU_ASSERT_EQUAL(replica->debt->wants_snapshot, free_mb == 24);
    }
    snapshot_lab_close_with(&lab, &client);
}

UNIT_TEST(log_debt, the_log_from_before_a_disk_became_low_holds_no_deletion)
{
    enum { MB = 1024 * 1024 };
    struct lab_node *node = open_cluster(1, 1);
    struct replica *replica = node->replica;
    limit(node);
    node->state.delay_ms_max = SLOW_MS;
    CU_ASSERT(write_values() < WRITES); /* A snapshot is running now. */
    SET_OPTION(replica, snapshot.node_bytes, 1000 * MB);
    replica->save->log_bytes += 30 * MB;
    log_debt_turn(replica);
    snapshot_save_set_resources(replica, (struct schedule_resources){.memory_bytes = MB});
    snapshot_space_note_disk(replica, 48 * MB, 0);
    replica->self_info.is_disk_low = true;
    log_debt_turn(replica);
    CU_ASSERT(!replica->debt->holds_writes && replica->debt->wants_throttle);
    replica->save->log_bytes += 5 * MB;
    log_debt_turn(replica);
    CU_ASSERT(replica->debt->holds_writes);
    speed_up_snapshots(node);
    snapshot_lab_close_with(&lab, &client);
}
