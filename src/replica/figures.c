/* figures.c -- see figures.h. */
#include "replica/figures.h"

#include "replica/quarantine/divergence.h"
#include "replica/replica_internal.h"
#include "replica/resources/eviction.h"
#include "replica/snapshot/snapshot.h"
#include "replica/write/throttle.h"

void replica_get_figures(const struct replica *replica, struct replica_figures *out)
{
    *out = (struct replica_figures){
        .raft = replica->status,
        .self = replica->self,
        .commit_index = replica->commit_index,
        .applied_index = replica->applied_index,
        .leader_changes = replica->leader_changes,
        .leader_heard_ms = replica->clock.heard_ms,
        .peers_count = replica->peers_count,
        .writes_delayed_ms = replica->throttle->delayed_us / 1000,
        .is_disk_low = replica->self_info.is_disk_low,
        .evicted_keys = replica->eviction->evicted_keys,
        .check_index = replica->divergence->check_index,
        .check_hash = replica->divergence->check_hash,
        .writes_count = batches_count_commands(&replica->batches),
        .writes_us = &replica->batches.applied_us,
        .write_times = replica->write_times,
        .rounds_us = &replica->rounds.confirmed_us,
        .snapshot_save = replica->save,
        .snapshot_receivers_count = replica->send->receivers_count,
        .snapshots_installed = replica->receive->installs,
        .snapshots_resumed = replica->receive->resumptions,
        .snapshot_bytes_sent = replica->send->bytes_sent,
        .is_fetching_snapshot = replica->receive->phase != RECEIVE_NONE,
    };
    memcpy(out->cluster_id, replica->applied_configuration.cluster_id, RAFT_CLUSTER_ID_BYTES);
}

void replica_reset_figures(struct replica *replica)
{
    replica->eviction->evicted_keys = 0;
}

void replica_set_keeps_due(struct replica *replica, bool keeps_due)
{
    replica->keeps_due = keeps_due;
}
