/* snapshot_space.c -- see snapshot_space.h. */
#include "replica/snapshot/snapshot_space.h"

#include <inttypes.h>

#include "base/logger.h"
#include "base/min_max.h"
#include "kv/keyspace/keyspace_cold.h"
#include "kv/keyspace/keyspace_cost.h"
#include "replica/replica_internal.h"
#include "replica/resources/cold_limit.h"
#include "replica/snapshot/snapshot.h"

enum {
    MARGIN_BYTES = 2 * 1024 * 1024, /* for the log and for installing the file */
    /* A file system that compresses may hold more than it reports as free. A follower therefore
     * tries the leader's files, and then the merged copy, before it trusts the measurement. */
    OVERRUNS_MAX = 2,
    LOG_COPIES = 2,       /* a large write stays in the WAL after its checkpoint */
    STUCK_MS = 10 * 1000, /* the reserve and pruning get this long to free space */
    UNUSED_MS = 10 * 1000,
    WITHDRAWN_MS = 20 * 1000,
    OVERHEAD_DIVISOR = 8, /* a file is larger than its data by about this part */
    SHRUNK_DIVISOR = 32,  /* a new merge is worthwhile once 1/32 of the data is gone */
};

void snapshot_space_note_disk(struct replica *replica, uint64_t free_bytes, uint64_t files_bytes)
{
    replica->receive->space.free_bytes = free_bytes;
    replica->receive->space.files_bytes = files_bytes;
}

/* Counts only the reports that echo a message which this node sent at since_us or later. An echo of
 * a future time is from before this machine restarted. */
static bool majority_has_state(const struct replica *replica, uint64_t since_us)
{
    const struct raft_configuration *configuration = replica_configuration(replica);
    const uint64_t index = max_u64(replica->status.first_index - 1, 1);
    uint32_t voters = 0;
    uint32_t holders = 0;
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        const struct raft_member *member = &configuration->members[i];
        const struct peer_node_info *info = replica_peer_info(replica, member->id);
        voters += member->role == RAFT_VOTER;
        holders += member->role == RAFT_VOTER && member->id != replica->self && info != NULL &&
                   !info->is_disk_low && info->state_index >= index &&
                   replica_is_heard(replica, member->id) && info->echo.echoed_us >= since_us &&
                   info->echo.echoed_us <= replica_monotonic_us(replica);
    }
    return holders > voters / 2;
}

/* Two followers must not both delete their files, each counting on the other's state. Each first
 * announces its low disk, and counts only reports that were sent after that. */
static void discard_files(struct replica *replica)
{
    struct snapshot_space *space = &replica->receive->space;
    if (!replica->self_info.is_disk_low || !majority_has_state(replica, space->low_since_us) ||
        !snapshot_install_drop_data(replica, "disk space")) {
        return;
    }
    logger_log(LOGGER_WARNING,
               "this node deletes its state files (%" PRIu64 " MB) to make space for the leader's "
               "snapshot; it keeps its Raft log and its vote",
               space->files_bytes >> 20);
    orders_add_type(&replica->orders, REPLICA_ORDER_STATE_DISCARD);
    space->files_bytes = 0;
    space->overruns = OVERRUNS_MAX; /* The transfer waits until the space is measured as free. */
}

/* The log writes these entries as soon as any space is free. */
static uint64_t unwritten_log_bytes(const struct replica *replica)
{
    uint64_t bytes = 0;
    for (uint64_t i = replica->status.last_index;
         i > replica->status.persisted_index && i >= replica->status.first_index; i--) {
        bytes += snapshot_entry_bytes(raft_entry_at(replica->raft, i));
    }
    return LOG_COPIES * bytes;
}

static bool stays_low(const struct replica *replica)
{
    return replica->self_info.is_disk_low &&
           replica->now_ms >= replica->receive->space.low_since_us / 1000 + STUCK_MS;
}

bool snapshot_space_blocks_save(const struct replica *replica)
{
    return replica->health.is_disk_full && stays_low(replica) &&
           replica->save->phase != SAVE_IDLE &&
           replica->status.persisted_index < replica->save->meta.index;
}

static bool is_stuck(const struct replica *replica)
{
    return (replica->health.is_disk_full || replica->save->has_failed) &&
           replica->status.role == RAFT_FOLLOWER && !replica->is_state_missing &&
           stays_low(replica);
}

bool snapshot_space_has_stopped(const struct replica *replica)
{
    if (replica->health.is_disk_full && is_stuck(replica)) {
        const struct peer_node_info *leader = replica_peer_info(replica, replica->status.leader);
        if (leader != NULL && leader->state_index > replica->status.last_index) {
            return true;
        }
    }
    return cold_limit_awaits_space(replica) && replica->status.role != RAFT_LEADER;
}

/* Deleting the files interrupts reads, so the estimate of the snapshot is generous. */
void snapshot_space_turn(struct replica *replica)
{
    const struct snapshot_space *space = &replica->receive->space;
    if (!is_stuck(replica) || snapshot_space_has_stopped(replica) ||
        replica->receive->phase != RECEIVE_NONE || replica->applied_index < replica->commit_index) {
        return;
    }
    const uint64_t bytes = keyspace_data_bytes(replica->keyspace) / 2 * 3 + MARGIN_BYTES;
    if (bytes < space->files_bytes && bytes + unwritten_log_bytes(replica) < space->files_bytes) {
        discard_files(replica);
    }
}

bool snapshot_space_holds_appends(const struct replica *replica)
{
    if (replica->is_state_missing) {
        return replica->receive->space.overruns >= OVERRUNS_MAX && majority_has_state(replica, 0);
    }
    return replica->self_info.is_disk_low && cold_limit_holds_apply(replica) &&
           replica->status.persisted_index < replica->status.last_index;
}

bool snapshot_space_accepts(struct replica *replica, uint64_t from,
                            const struct peer_snapshot *snapshot)
{
    struct snapshot_receive *receive = replica->receive;
    struct snapshot_space *space = &receive->space;
    const uint64_t needed_bytes = snapshot->bytes + unwritten_log_bytes(replica) + MARGIN_BYTES;
    const uint64_t free_bytes =
        space->free_bytes + (receive->phase == RECEIVE_FETCHING ? receive->written : 0);
    const struct peer_node_info *sender = replica_peer_info(replica, from);
    /* Version 0.5.0 makes a new copy only after a transfer has failed. */
    const bool may_try =
        !snapshot_space_has_stopped(replica) &&
        (space->overruns < OVERRUNS_MAX || sender == NULL || sender->state_index == 0);
    if (needed_bytes <= free_bytes || may_try) {
        space->declined_index = 0;
        return true;
    }
    if (receive->phase == RECEIVE_FETCHING) {
        snapshot_receive_give_up(replica, "another snapshot is offered");
    }
    if (space->declined_index != snapshot->index) {
        logger_log(LOGGER_WARNING,
                   "this node has no disk space for the snapshot at index %" PRIu64 " (%" PRIu64
                   " MB)",
                   snapshot->index, snapshot->bytes >> 20);
    }
    space->declined_index = snapshot->index;
    space->needed_bytes = needed_bytes;
    if (needed_bytes <= free_bytes + space->files_bytes) {
        discard_files(replica);
    }
    return false;
}

uint64_t snapshot_space_missing_bytes(const struct replica *replica)
{
    const struct snapshot_space *space = &replica->receive->space;
    if (space->declined_index == 0 || !snapshot_receive_is_of_use(replica, space->declined_index)) {
        return 0;
    }
    const uint64_t bytes = minus_u64(space->needed_bytes, space->free_bytes);
    return bytes > space->files_bytes && majority_has_state(replica, 0) ? bytes - space->files_bytes
                                                                        : bytes;
}

uint64_t snapshot_space_pending_bytes(const struct replica *replica)
{
    const bool has_declined = snapshot_space_missing_bytes(replica) > 0;
    if (!has_declined && !replica->health.is_disk_full && !replica->save->has_failed &&
        !cold_limit_cannot_save(replica)) {
        return 0;
    }
    uint64_t fetch_bytes = has_declined ? replica->receive->space.needed_bytes : 0;
    const struct peer_node_info *leader = replica_peer_info(replica, replica->status.leader);
    if (leader != NULL &&
        (has_declined || snapshot_space_has_stopped(replica) ||
         (replica->health.is_disk_full && leader->state_index > replica->status.last_index))) {
        /* The data may have grown since the last offer. */
        fetch_bytes = max_u64(fetch_bytes, leader->data_bytes);
    }
    const uint64_t bytes = fetch_bytes + keyspace_cold_figures(replica->keyspace).unsaved_bytes;
    return bytes + bytes / OVERHEAD_DIVISOR + unwritten_log_bytes(replica);
}

/* The hard links of an unused copy would keep a full leader from freeing its own disk. */
static bool withdraws_offer(const struct replica *replica, struct snapshot_receiver *receiver)
{
    const struct snapshot_send *send = replica->send;
    if (send->phase != COPY_READY || replica->now_ms < send->asked_ms + UNUSED_MS) {
        return false;
    }
    receiver->resume_ms = replica->now_ms + WITHDRAWN_MS;
    return true;
}

bool snapshot_space_renews_copy(const struct replica *replica, struct snapshot_receiver *receiver)
{
    const struct peer_node_info *info = replica_peer_info(replica, receiver->peer);
    const uint64_t bytes = keyspace_data_bytes(replica->keyspace);
    const bool has_shrunk = bytes + bytes / SHRUNK_DIVISOR + MARGIN_BYTES < receiver->renewed_bytes;
    if (info == NULL || !info->is_disk_low || receiver->is_away) {
        receiver->resume_ms = 0; /* An offer stays withdrawn only while it would be declined. */
        return false;
    }
    if (replica->self_info.is_disk_low) {
        return withdraws_offer(replica, receiver);
    }
    if (receiver->renewed_index != 0 && !has_shrunk) {
        if (replica->send->snapshot.index > receiver->renewed_index) { /* It may be larger. */
            receiver->renewed_index = replica->send->snapshot.index;
            receiver->renewed_bytes = max_u64(receiver->renewed_bytes, bytes);
        }
        return false;
    }
    receiver->renewed_index = replica->applied_index;
    receiver->renewed_bytes = bytes;
    return true;
}
