/* sim_space.c -- see sim_space.h. */
#include "sim/sim_space.h"

#include "base/min_max.h"
#include "kv/keyspace/keyspace_cost.h"
#include "replica/members/health.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"

uint64_t sim_space_files_bytes(const struct lab_node *node)
{
    const struct lab_state *state = &node->state;
    uint64_t bytes = state->padding_bytes + buf_size(&state->staged);
    bytes += state->received_snapshot.index == 0 ? 0 : buf_size(&state->received);
    for (uint32_t i = 0; i < state->saved.rows_count; i++) {
        bytes += state->saved.rows[i]->size;
    }
    for (uint64_t i = 0; i < node->disk.entries_count; i++) {
        bytes += raft_entry_bytes(&node->disk.entries[i]);
    }
    return bytes;
}

uint64_t sim_space_memory_bytes(const struct lab_node *node)
{
    const struct replica *replica = node->replica;
    uint64_t bytes =
        keyspace_data_bytes(replica->keyspace) + replica->batches.bytes + replica->inbox.bytes;
    for (uint64_t i = replica->status.first_index; i <= replica->status.last_index; i++) {
        bytes += blob_slice(raft_entry_at(replica->raft, i)->payload).size;
    }
    return bytes;
}

void sim_space_review(struct lab_node *node, uint64_t disk_bytes, uint64_t interval_ms)
{
    struct replica *replica = node->replica;
    const uint64_t free_bytes = minus_u64(disk_bytes, sim_space_files_bytes(node));
    /* By default, disk-free-min equals snapshot-log-bytes. */
    const uint64_t spare_bytes = minus_u64(free_bytes, node->lab->options.snapshot.log_bytes);
    lab_begin_turn(node);
    snapshot_space_note_disk(replica, free_bytes, 0);
    snapshot_save_set_resources(replica, (struct schedule_resources){UINT32_MAX, spare_bytes});
    replica_note_disk(replica, 0, free_bytes == 0);
    if (replica->self_info.is_disk_low != (spare_bytes == 0)) {
        replica_set_disk_state(replica, spare_bytes == 0 ? REPLICA_DISK_LOW : REPLICA_DISK_OK);
    }
    node->state.fails_per_mille = free_bytes == 0 ? 1000 : 0;
    if (free_bytes == 0) {
        lab_disk_stall(&node->disk, node->lab->now_ms, interval_ms);
    }
}
