/* lab_node.c -- a node of the lab: how it starts from its disks, and all that can happen to it. */
#include <inttypes.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/node_id.h"
#include "client/executor_internal.h"
#include "kv/keyspace/keyspace_cold.h"
#include "kv/keyspace/keyspace_cost.h"
#include "kv/keyspace/keyspace_slots.h"
#include "replica/apply/metering.h"
#include "replica/apply/work.h"
#include "replica/replica_internal.h"
#include "replica/settings/settings.h"
#include "replica/shard/shard_identity.h"
#include "replica/snapshot/snapshot.h"
#include "sim/lab.h"
#include "sim/lab_client.h"
#include "sim/lab_excuse.h"
#include "sim/lab_host.h"
#include "sim/lab_transfer.h"

enum {
    /* A replay that takes more turns than this does not end. */
    REPLAY_TURNS_MAX = 100000,
    SCRIPT_LOOKS_MAX = 8,
};

uint64_t lab_id(uint32_t number)
{
    static uint64_t ids[LAB_NODES_MAX];
    ASSERT(number < LAB_NODES_MAX);
    if (ids[number] == 0) {
        char name[LIMIT_NODE_NAME_BYTES];
        (void)snprintf(name, sizeof(name), "node-%u", number + 1);
        ids[number] = node_id_of_name(name);
    }
    return ids[number];
}

uint32_t lab_number_of(const struct lab *lab, uint64_t id)
{
    uint32_t number = 0;
    while (number < lab->nodes_count && lab_id(number) != id) {
        number++;
    }
    return number;
}

void lab_address(const struct lab *lab, uint32_t number, enum lab_port port,
                 char out[LIMIT_ADDRESS_BYTES])
{
    (void)snprintf(out, LIMIT_ADDRESS_BYTES, "10.0.%u.%u:%d", lab->options.site, number + 1, port);
}

uint64_t lab_node_ms(const struct lab_node *node)
{
    return node->monotonic_base_ms + lab_by_clock_of(node, node->lab->now_ms);
}

/* What the nodes that found the cluster are told; one that comes later is told nothing. */
static void put_members(const struct lab *lab, struct raft_configuration *configuration)
{
    for (uint32_t i = 0; i < lab->options.members_count; i++) {
        struct raft_member member = {.id = lab_id(i), .role = RAFT_VOTER};
        (void)snprintf(member.name, sizeof(member.name), "node-%u", i + 1);
        lab_address(lab, i, LAB_RAFT_PORT, member.raft_address);
        lab_address(lab, i, LAB_HTTP_PORT, member.http_address);
        lab_address(lab, i, LAB_REDIS_PORT, member.redis_address);
        enum result result = raft_configuration_put(configuration, &member);
        ASSERT(result == RESULT_OK);
    }
}

/* What is on the disks goes together, or is made to: as a node does when it starts. */
static void settle_disks(struct lab_node *node)
{
    struct lab_disk *disk = &node->disk;
    const struct replica_state_meta *meta = &node->state.saved.meta;
    uint64_t last_index = disk->base_index + disk->entries_count;
    if (node->is_state_missing) {
        return;
    }
    if (disk->base_index > meta->index) {
        lab_fail(node->lab, "node %u dropped entries that are in no snapshot", node->number + 1);
    }
    bool is_there = meta->index >= disk->base_index && meta->index <= last_index;
    uint64_t term = !is_there ? 0
                    : meta->index == disk->base_index
                        ? disk->base_term
                        : disk->entries[meta->index - disk->base_index - 1].term;
    if (!is_there || term != meta->term) {
        lab_disk_reset(disk, meta->index, meta->term);
        disk->commit_index = meta->index;
    }
}

/* For how long a node may have promised silence before it starts. One of an earlier version never
 * does, and knows nothing of it. */
static uint32_t promised_ms(const struct lab_node *node)
{
    enum { ELECTION_MS_MIN_DEFAULT = 150 };
    uint32_t election_ms = node->lab->options.timers.election_ms_min;
    bool is_known = lab_level(node) >= LEVEL_LEASES;
    return !is_known ? 0 : election_ms == 0 ? ELECTION_MS_MIN_DEFAULT : election_ms;
}

static void describe_self(const struct lab_node *node, struct replica_start *start)
{
    const struct lab *lab = node->lab;
    (void)snprintf(start->self.name, sizeof(start->self.name), "node-%u", node->number + 1);
    lab_address(lab, node->number, LAB_RAFT_PORT, start->self.raft_address);
    lab_address(lab, node->number, LAB_REDIS_PORT, start->self.redis_address);
    start->self.placement = lab->options.placements[node->number];
    if (lab->options.shards != NULL) {
        lab_address(lab, node->number, LAB_HTTP_PORT, start->self.http_address);
        memcpy(start->options.shard_of, lab->options.shard_of, sizeof(start->options.shard_of));
        start->options.is_cluster = lab->options.is_cluster;
    }
}

/* One cold run in five has a maxdata that it never reaches, so that the rules for values apply. */
enum { MAXDATA_SEEDS = 5, MAXDATA_REMAINDER = 3, MAXDATA_BYTES = 1 << 30 };

/* Creates a replica from what is on the node's disks, knowing of so much that it is committed. */
static struct replica *create_replica(struct lab_node *node, uint64_t incarnation,
                                      uint64_t commit_index)
{
    struct lab *lab = node->lab;
    struct lab_disk *disk = &node->disk;
    struct replica_host host;
    lab_host_init(&host, node);
    lab_death_watch(node, &host);
    struct replica_start start = {
        .incarnation = incarnation,
        .host = &host,
        .applying = node->replica == NULL ? &disk->death.page : NULL, /* not for a second one */
        .is_state_missing = node->is_state_missing,
        .options = {.request_timeout_ms = lab->options.request_timeout_ms,
                    .password = lab->options.password,
                    .debug_access = REPLICA_DEBUG_YES,
                    .reads = lab->options.uses_leases ? REPLICA_READS_LEASE : REPLICA_READS_QUORUM,
                    .slowlog_threshold_us = 10000,
                    .slowlog_entries_max = 128,
                    .script_part_steps = lab->options.script_part_steps,
                    .write_window_bytes = lab->options.write_window_bytes,
                    .snapshot = lab->options.snapshot,
                    .limits = container_limits_default,
                    .memory = {.policy = EVICT_NOTHING}},
    };
    start.raft.id = lab_id(node->number);
    start.raft.disk_id = disk->disk_id;
    start.raft.seed = prng_next(&lab->prng);
    start.raft.timers = lab->options.timers;
    start.raft.hard_state = disk->hard_state;
    start.raft.snapshot_index = disk->base_index;
    start.raft.snapshot_term = disk->base_term;
    start.raft.entries = disk->entries;
    start.raft.entries_count = disk->entries_count;
    start.raft.commit_index = commit_index;
    start.raft.withhold_ms = lab->options.withhold_ms;
    start.raft.promised_ms = promised_ms(node);
    if (node->state.saved.meta.index > 0) {
        start.raft.configuration = node->state.saved.meta.configuration;
    } else if (disk->known.members_count > 0) {
        start.raft.configuration = disk->known;
    } else if (node->number < lab->options.members_count && !disk->was_wiped) {
        put_members(lab, &start.raft.configuration);
    }
    start.transfers = lab_transfer_find(&node->state);
    start.restore = node->is_state_missing ? NULL : lab_state_restore(node, host.read_row != NULL);
    start.options.memory.value_bytes_max = host.read_row == NULL ? 0 : lab_rows_start(node);
    if (lab_rows_are_drawn && lab->options.seed % MAXDATA_SEEDS == MAXDATA_REMAINDER) {
        start.options.budgets.data_bytes_max = MAXDATA_BYTES;
    }
    if (lab_rows_favour_streams(lab->options.seed)) {
        start.options.limits.stream_entries_max = 1 + lab->options.seed % 3;
    }
    uint64_t name[2] = {prng_next(&lab->prng), node->number};
    memcpy(start.new_cluster_id, name, sizeof(start.new_cluster_id));
    if (lab_level(node) >= LEVEL_MODULE_TYPES) {
        settings_mark_new_cluster(start.new_cluster_id);
    }
    describe_self(node, &start);
    struct executor *executor = NULL;
    enum result result =
        executor_create(&start, lab_node_ms(node), lab_host_wall_ms(node), &executor);
    ASSERT(result == RESULT_OK);
    return executor_replica(executor);
}

static uint64_t draw_incarnation_step(struct lab_node *node)
{
    uint64_t max = node->lab->options.incarnation_step_max;
    return max == 0 ? 1 : 1 + prng_below(&node->lab->prng, max);
}

/* Those that are up hear of each other's level. */
static void greet_peers(struct lab_node *node)
{
    struct lab *lab = node->lab;
    for (uint32_t i = 0; i < lab->nodes_count; i++) {
        struct lab_node *other = &lab->nodes[i];
        if (other != node && other->replica != NULL) {
            settings_note_peer(node->replica, lab_id(i), lab_level(other));
            settings_note_peer(other->replica, lab_id(node->number), lab_level(node));
        }
    }
}

void lab_start(struct lab_node *node)
{
    struct lab *lab = node->lab;
    ASSERT(node->replica == NULL);
    settle_disks(node);
    /* The hint may be lost with its database: both starts must do. */
    uint64_t commit_index = prng_below(&lab->prng, 2) == 0 ? 0 : node->disk.commit_index;
    node->disk.incarnation += draw_incarnation_step(node);
    node->replica = create_replica(node, node->disk.incarnation, commit_index);
    snapshot_save_set_resources(node->replica, (struct schedule_resources){UINT32_MAX, UINT32_MAX});
    snapshot_space_note_disk(node->replica, UINT32_MAX, 0);
    if (node->disk.was_wiped && node->disk.known.members_count == 0) {
        replica_on_cluster_found(node->replica);
    }
    /* Scripts rest after as many looks at the time, which stands still in a turn. */
    node->replica->work->looks_max = 1 + (uint32_t)(node->disk.incarnation % SCRIPT_LOOKS_MAX);
    shard_identity_locate(node->replica, node->directory, false);
    lab_oracle_started(node);
    greet_peers(node);
    node->has_diverged = false;
    node->alteration = node->is_state_missing ? LAB_SOUND : node->state.saved.alteration;
    node->state.is_taken_up = node->state.received_snapshot.index != 0;
    node->is_in_turn = true;
    node->has_work = true;
    node->is_paused = false;
}

struct lab_common lab_common_of(const struct replica *replica)
{
    struct prng prng;
    prng_init(&prng, replica->applied_index);
    const struct item *item = keyspace_random_item(replica->keyspace, 0, &prng);
    /* Nodes must also agree on the weight of the value, whether it is hot, cold or restored. */
    keyspace_weigh_long(replica->keyspace, true);
    const uint64_t weight = item == NULL ? 0 : keyspace_item_weight(replica->keyspace, item);
    metering_use_values_rule((struct replica *)(uintptr_t)replica, replica->metering->values_rule);
    return (struct lab_common){.state_hash = keyspace_state_hash(replica->keyspace),
                               .data_bytes = keyspace_data_bytes(replica->keyspace),
                               .random_key =
                                   item == NULL ? 0 : hash_bytes(weight, keyspace_item_key(item))};
}

void lab_check_replay(struct lab_node *node)
{
    if (replica_is_paused(node->replica)) {
        return; /* in the middle of a script */
    }
    struct lab *lab = node->lab;
    const struct lab_disk *disk = &node->disk;
    const struct replica_state_meta *meta = &node->state.saved.meta;
    uint64_t applied_index = node->replica->applied_index;
    uint64_t last_index = disk->base_index + disk->entries_count;
    if (node->alteration != LAB_SOUND || node->is_state_missing ||
        node->replica->is_state_missing || meta->index < disk->base_index ||
        meta->index > last_index || !lab_disk_has(disk, meta->index, meta->term)) {
        return; /* the disks are on their way from one snapshot to another */
    }
    /* Behind that, its disk may still have entries that are overwritten only in memory. */
    struct raft_status status;
    raft_get_status(node->replica->raft, &status);
    uint64_t index =
        applied_index < status.persisted_index ? applied_index : status.persisted_index;
    if (index < meta->index) {
        return;
    }
    struct replica *replica = create_replica(node, disk->incarnation + 1, index);
    uint64_t now_ms = lab_node_ms(node);
    for (uint32_t i = 0; i < REPLAY_TURNS_MAX && replica->applied_index < index; i++) {
        struct replica_ready ready;
        replica_begin_turn(replica, now_ms, lab_host_wall_ms(node));
        enum result result = replica_end_turn(replica, &ready);
        ASSERT(result == RESULT_OK);
    }
    struct lab_common known = {0};
    if (index < lab->common_capacity) {
        known = lab->common[index];
    }
    struct lab_common seen = lab_common_of(replica);
    bool is_same = replica->applied_index == index && lab_is_common(&known, &seen) &&
                   (index != applied_index || keyspace_stored_hash(replica->keyspace) ==
                                                  keyspace_stored_hash(node->replica->keyspace));
    /* A script may need to be permitted by an entry behind that one. */
    if (!is_same && !lab->allows_divergence &&
        !lab_excuse(EXCUSE_WAITING_REPLAY, replica->work->waits)) {
        lab_fail(lab, "node %u: snapshot and log give another state at index %" PRIu64,
                 node->number + 1, index);
    }
    executor_destroy(executor_of(replica));
    lab->replays++;
}

void lab_begin_turn(struct lab_node *node)
{
    ASSERT(node->replica != NULL);
    if (!node->is_in_turn) {
        replica_begin_turn(node->replica, lab_node_ms(node), lab_host_wall_ms(node));
        node->is_in_turn = true;
    }
    node->has_work = true;
}

/* What a node wrote keeps the rules. */
static void check_disk(struct lab_node *node)
{
    if (node->disk.violation != NULL) {
        lab_fail(node->lab, "node %u %s", node->number + 1, node->disk.violation);
        node->disk.violation = NULL;
    }
}

void lab_crash(struct lab_node *node)
{
    struct lab *lab = node->lab;
    if (node->replica == NULL) {
        return;
    }
    node->busy_until_ms = 0;
    lab_resume(node);
    lab->faults.counts[LAB_NODE_CRASHED]++;
    lab_clients_lose(node);
    lab_death_begin(&node->disk.death);
    executor_destroy(executor_of(node->replica));
    lab_death_end(&node->disk.death);
    node->replica = NULL;
    node->is_in_turn = false;
    node->has_work = false;
    node->crashes_in_turn = false;
    lab_disk_crash(&node->disk, &lab->prng);
    check_disk(node);
    lab_state_crash(&node->state, &lab->prng);
    lab_rows_forget(&node->rows);
    lab_network_drop_for(&lab->network, node->number);
    lab_network_drop_for(&lab->inbound, node->number);
}

/* The disk of a node that is down is gone; another takes its place. */
static void replace_disk(struct lab_node *node)
{
    struct lab_disk old = node->disk;
    struct lab_state old_state = node->state;
    lab_disk_deinit(&node->disk);
    lab_state_deinit(&node->state);
    lab_backup_deinit(&node->backup);
    node->state.delay_ms_max = old_state.delay_ms_max;
    node->state.bytes_per_ms = old_state.bytes_per_ms;
    node->state.padding_bytes = old_state.padding_bytes;
    node->state.fails_per_mille = old_state.fails_per_mille;
    node->is_state_missing = false;
    node->gone_index = 0;
    node->gone_term = 0;
    node->disk.incarnation = old.incarnation;
    node->disk.delay_ms_max = old.delay_ms_max;
    node->disk.bytes_per_ms = old.bytes_per_ms;
    node->disk.faults = old.faults;
    node->disk.lost_index = old.base_index + old.entries_count;
    node->disk.disk_id = prng_next(&node->lab->prng) | 1;
    node->disk.was_wiped = true;
    lab_oracle_wiped(node);
}

void lab_wipe(struct lab_node *node)
{
    ASSERT(node->replica == NULL);
    replace_disk(node);
    node->lab->faults.counts[LAB_DISK_LOST]++;
}

bool lab_rot(struct lab_node *node)
{
    ASSERT(node->replica == NULL);
    static const uint8_t nameless[RAFT_CLUSTER_ID_BYTES];
    struct raft_configuration known = {.members_count = 0};
    if (!lab_disk_configuration(&node->disk, &known) && node->state.saved.meta.index > 0) {
        known = node->state.saved.meta.configuration;
    }
    if (memcmp(known.cluster_id, nameless, sizeof(nameless)) == 0) {
        return false;
    }
    replace_disk(node);
    node->disk.known = known;
    node->lab->faults.counts[LAB_DISK_ROTTEN]++;
    return true;
}

void lab_pause(struct lab_node *node)
{
    if (lab_is_live(node)) {
        node->is_paused = true;
        node->paused_since_ms = node->lab->now_ms;
        node->lab->faults.counts[LAB_NODE_PAUSED]++;
    }
}

void lab_resume(struct lab_node *node)
{
    if (node->is_paused && node->lab->now_ms >= node->busy_until_ms) {
        node->is_paused = false;
        node->busy_until_ms = 0;
        node->paused_ms += node->lab->now_ms - node->paused_since_ms;
        lab_begin_turn(node);
        lab_clients_offer(node);
    }
}

void lab_isolate(struct lab_node *node)
{
    node->lab->faults.counts[LAB_NODE_ISOLATED]++;
    for (uint32_t i = 0; i < node->lab->nodes_count; i++) {
        lab_network_cut(&node->lab->network, node->number, i, true);
        lab_network_cut(&node->lab->network, i, node->number, true);
    }
}
