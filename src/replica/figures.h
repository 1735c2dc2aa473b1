/* figures.h -- what a replica tells of itself, for those who show it: INFO, metrics, DEBUG. */
#ifndef QUORUM_REPLICA_FIGURES_H
#define QUORUM_REPLICA_FIGURES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/histogram.h"
#include "raft/raft.h"

struct replica;
struct snapshot_save;
struct write_times;

struct replica_figures {
    struct raft_status raft;
    uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES]; /* as committed */
    uint64_t self;
    uint64_t commit_index;
    uint64_t applied_index;
    uint64_t leader_changes;
    uint64_t leader_heard_ms; /* when its clock was heard last; 0: never */
    uint32_t peers_count;
    bool is_disk_low;
    uint64_t evicted_keys;
    uint64_t
        check_index; /* of the newest check of the nodes' states, and what the state was then */
    uint64_t check_hash;
    uint64_t writes_count; /* of this node's clients, not applied yet */
    /* Borrowed for the replica's life: */
    const struct histogram *writes_us;         /* from taking a batch to its being applied */
    const struct write_times *write_times;     /* write/write_times.h */
    const struct histogram *rounds_us;         /* of reads, to their confirmation */
    const struct snapshot_save *snapshot_save; /* snapshot.h */
    uint32_t snapshot_receivers_count;
    uint64_t snapshots_installed;
    uint64_t snapshots_resumed;   /* transfers to this node that had broken off and went on */
    uint64_t snapshot_bytes_sent; /* to other nodes */
    uint64_t writes_delayed_ms;   /* for saves to keep up */
    bool is_fetching_snapshot;
};
void replica_get_figures(const struct replica *replica, struct replica_figures *out);

/* CONFIG RESETSTAT. */
void replica_reset_figures(struct replica *replica);

/* DEBUG SET-ACTIVE-EXPIRE: whether entries of this leader leave keys in memory whose time is over.
 */
void replica_set_keeps_due(struct replica *replica, bool keeps_due);

#endif
