/* snapshot_schedule.h -- decides when the Raft log is long enough for a snapshot.
 *
 * An interval ends after snapshot-entries entries or snapshot-log-bytes bytes. Under heavy load a
 * snapshot would write the same keys again and again, so the interval may grow to
 * snapshot-log-percentage of the state's size. Three limits bound that growth: SCHEDULE_GROWTH_MS
 * bounds the replay at a restart, whatever the commands cost; SCHEDULE_GROWN_BYTES_MAX and the
 * node's resources bound the log's size.
 *
 * Members stagger their snapshots without exchanging messages. They all apply the same entries, so
 * some entries serve as common anchors. After an anchor, the member at position p of n takes one
 * snapshot when (n - p) / n of an interval has passed. Whole intervals then keep the members apart.
 * An anchor only ever makes a snapshot earlier.
 *
 * Only a snapshot frees the disk space of deleted data, and a few short entries can delete all of
 * it. So a snapshot is also due soon after the data has shrunk to less than half.
 */
#ifndef QUORUM_REPLICA_SNAPSHOT_SNAPSHOT_SCHEDULE_H
#define QUORUM_REPLICA_SNAPSHOT_SNAPSHOT_SCHEDULE_H

#include <stdbool.h>
#include <stdint.h>

#include "replica/settings/replica_options.h"

enum {
    SCHEDULE_GROWTH_MS = 10 * 1000,
    SCHEDULE_GROWN_BYTES_MAX = 1024 * 1024 * 1024,
    /* Anchors recur, because restarts and slow snapshots move the members' intervals. */
    SCHEDULE_ANCHOR_ENTRIES = 1 << 18,
    /* Less than this is not worth a snapshot, unless the interval is smaller. */
    SCHEDULE_SHRUNK_BYTES_MIN = 8 * 1024 * 1024,
    /* The snapshot waits this long, for further deletions or for the data to grow again. */
    SCHEDULE_SHRUNK_MS = 3000,
};

/* A position in the applied log, and the time at which this node reached it. */
struct schedule_point {
    uint64_t index;
    uint64_t log_bytes;
    uint64_t ms;
};

/* What the node can spare for a longer log. With zeros, the interval does not grow. */
struct schedule_resources {
    uint64_t memory_bytes; /* for the log, which a restart reads into memory */
    uint64_t disk_free_bytes;
};

struct snapshot_schedule {
    struct schedule_resources resources;
    uint64_t interval_bytes; /* for the present state; at least snapshot-log-bytes */
    uint64_t peak_bytes;     /* the largest interval_bytes since the last snapshot began */
    uint64_t running_bytes;  /* the interval that the latest snapshot ended */
    uint64_t term;           /* of the last applied entry */
    struct schedule_point anchor;
    bool has_anchor;          /* the staggered snapshot after the anchor is still to come */
    uint64_t data_peak_bytes; /* the most data since a snapshot last freed disk space */
    bool is_shrunk;           /* the data is less than half of that */
    uint64_t shrunk_ms;       /* since when */
};

/* The situation of a node in one turn. */
struct schedule_view {
    const struct replica_snapshot_options *options;
    struct schedule_point saved; /* where the last durable snapshot began */
    struct schedule_point now;
    uint32_t position; /* of this node among the members, from 0 */
    uint32_t members_count;
};

/* Adapts the interval to the state's size in memory. */
void schedule_resize(struct snapshot_schedule *schedule,
                     const struct replica_snapshot_options *options, uint64_t state_bytes);

/* How much of the newest log stays for followers that lag, although a snapshot covers it. */
uint64_t schedule_trailing_bytes(const struct snapshot_schedule *schedule,
                                 const struct replica_snapshot_options *options,
                                 uint64_t data_bytes);

/* Notes an applied entry. The first entry of a term is an anchor. */
void schedule_note_applied(struct snapshot_schedule *schedule, struct schedule_point point,
                           uint64_t term);

/* Notes the size of the data, as keyspace_data_bytes counts it. */
void schedule_note_data(struct snapshot_schedule *schedule, uint64_t data_bytes, uint64_t now_ms);

/* The percentage of the peak by which the data has shrunk, if that is more than half; else 0. */
uint32_t schedule_shrunk_percent(const struct snapshot_schedule *schedule, uint64_t data_bytes);

/* Notes that the files on disk hold no more than data of this size. */
void schedule_reset_peak(struct snapshot_schedule *schedule, uint64_t data_bytes);

/* Sets an anchor at a snapshot that other members may have at the same point. */
void schedule_anchor(struct snapshot_schedule *schedule, struct schedule_point point);

/* Returns whether a snapshot must begin now; call it only when one can. */
bool schedule_take_due(struct snapshot_schedule *schedule, const struct schedule_view *view);

/* Notes that a snapshot begins, for any reason. */
void schedule_note_begun(struct snapshot_schedule *schedule);

/* The interval by which pacing and backpressure judge the snapshot in progress. It does not shrink
 * with the state, because a log that was allowed a moment ago is no reason to throttle writes. */
uint64_t schedule_running_bytes(const struct snapshot_schedule *schedule,
                                const struct replica_snapshot_options *options);

#endif
