/* write_times.h -- where the writes of this node's clients spend their time. A batch is one sample.
 */
#ifndef QUORUM_REPLICA_WRITE_WRITE_TIMES_H
#define QUORUM_REPLICA_WRITE_WRITE_TIMES_H

#include <stdint.h>

#include "base/histogram.h"
#include "base/write_parts.h"

struct batch;
struct raft_ready;
struct raft_status;
struct replica;

enum { WRITE_TIMES_ENTRIES = 512, WRITE_TIMES_RECENT_MS = 60 * 1000 };

/* When this node learned each fact about an entry; 0: not yet. */
struct entry_times {
    uint64_t index;
    uint64_t appended_us;
    uint64_t persisted_us;
    uint64_t committed_us;
};

struct write_sample {
    uint64_t parts_us[WRITE_PARTS];
    uint64_t total_us;
    uint64_t period; /* of WRITE_TIMES_RECENT_MS, in which it ended */
};

/* All zero at first. */
struct write_times {
    struct entry_times entries[WRITE_TIMES_ENTRIES]; /* the newest, by their index */
    struct histogram parts_us[WRITE_PARTS];
    uint64_t samples_count;
    struct write_sample slowest[2];  /* by their period */
    uint64_t recent_us[WRITE_PARTS]; /* moving averages */
};

/* Raft was stepped, and had that status before. */
void write_times_note_step(struct replica *replica, const struct raft_status *before,
                           const struct raft_ready *ready);

/* A batch of this node was applied, whole or up to its fair share, in the entry after the applied
 * index. Returns its time in milliseconds. */
uint64_t write_times_note_applied(struct replica *replica, const struct batch *batch);

/* The slowest sample of this period and the one before; all zero if there is none. */
struct write_sample write_times_slowest(const struct write_times *times, uint64_t now_ms);

#endif
