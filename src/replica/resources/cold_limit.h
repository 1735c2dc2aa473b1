/* cold_limit.h -- private: divides a node's memory when the data may exceed it (maxdata).
 *
 * Keys, indexes and the values that cannot be dropped are pinned, and may take three quarters of
 * the memory limit. The rest holds the most used values, and those that no snapshot has yet. When
 * the latter take a quarter of it, a snapshot begins. At half, heavy writes wait
 * (write/value_gate.h). At three quarters, applying waits between entries until that snapshot is
 * saved. Values with parts are cheap to save and often keep changing. While all of them fit beside
 * the pinned data, their unsaved bytes are subtracted from both the unsaved total and its limit.
 *
 * Unsaved values are never pinned, because evicting other keys would not free them. A leader that
 * lacks disk space lets no more values change (apply/metering.h). A follower that lacks it stops
 * applying entries until a snapshot succeeds, or the leader's fits (snapshot/snapshot_space.h).
 *
 * After maxdata was set to 0, the cold values are loaded in the background if they fit.
 */
#ifndef QUORUM_REPLICA_RESOURCES_COLD_LIMIT_H
#define QUORUM_REPLICA_RESOURCES_COLD_LIMIT_H

#include <stdbool.h>
#include <stdint.h>

#include "replica/write/gate_state.h"

struct item;
struct keyspace;
struct replica;

/* As of the last review. */
struct cold_limit {
    bool is_on;                /* values may be dropped */
    bool is_needed;            /* cold_limit_is_needed */
    uint64_t memory_bytes_max; /* for the data and its indexes; UINT64_MAX: no limit is known */
    uint64_t values_bytes_max; /* what the pinned data leaves of that */
    uint64_t values_bytes_cap; /* set by a replay, which has no member's limit; 0: none */
    uint64_t owed_bytes;       /* loaded from disk, and not yet made up for by dropped values */
    struct value_gate gate;
};

/* maxdata; 0: it is not set. */
uint64_t cold_limit_maxdata(const struct replica *replica);

/* The size of the data, as maxdata counts it. No applied command may depend on it. */
uint64_t cold_limit_data_bytes(const struct replica *replica);

/* What the keys count for against the limits of memory, and what one of them adds to that. With
 * maxdata it is four thirds of the pinned memory, so that the limits apply at three quarters, or
 * the size of all data if that is less. */
uint64_t cold_limit_held_bytes(const struct replica *replica, uint64_t index_bytes);
uint64_t cold_limit_item_bytes(const struct replica *replica, const struct item *item,
                               uint64_t index_bytes);

/* The least memory limit that holds these keys with maxdata. */
uint64_t cold_limit_least_bytes(const struct keyspace *keyspace);

/* For planning moves. Takes what the keys count for, and the limit for that (0: none). With
 * maxdata, it replaces them by the memory that the data would take if it were all hot, and by the
 * size at which data of the same mix would reach a limit. */
void cold_limit_project(const struct replica *replica, uint64_t *bytes, uint64_t *limit);

uint64_t cold_limit_pinned_bytes(const struct replica *replica);
/* 0: there is no such limit. */
uint64_t cold_limit_pinned_bytes_max(const struct replica *replica);

/* What follows the error of a node at maxmemory: nothing, or a space and a sentence. */
const char *cold_limit_explain_full(const struct replica *replica);

bool cold_limit_is_on(const struct replica *replica);

/* Whether maxdata is set, and not all values would fit into memory. */
bool cold_limit_is_needed(const struct replica *replica);

/* Reviews the limit, and drops or loads values for about a millisecond. Not while a command is
 * paused. True: there is more to do. */
bool cold_limit_turn(struct replica *replica);

/* Whether the host must keep back the rows that it has read, because dropping has fallen behind.
 * Loading one large value takes less time than dropping the many small ones that it displaces. */
bool cold_limit_holds_loads(const struct replica *replica);

/* Whether the queued loads of reads must wait, because the values have used up their memory while
 * a command is paused. Until that command continues, no value is dropped and no read runs. */
bool cold_limit_holds_reads(const struct replica *replica);

/* Whether memory could hold the pinned data plus all values with parts. */
bool cold_limit_fits_parts(const struct replica *replica);

/* The memory of the values that wait for a snapshot, and the most that they can have. */
struct unsaved_memory {
    uint64_t bytes;
    uint64_t bytes_max;
};
struct unsaved_memory cold_limit_unsaved(const struct replica *replica);

bool cold_limit_wants_snapshot(const struct replica *replica);

/* Whether the last snapshot or the running one has taken long enough for clients to notice. */
bool cold_limit_is_save_slow(const struct replica *replica);

/* Whether writes should slow down for the running snapshot, so that applying need not wait. */
bool cold_limit_wants_throttle(const struct replica *replica);

/* Whether unsaved values have used up their memory, and whether applying waits for that reason. */
bool cold_limit_is_exceeded(const struct replica *replica);
bool cold_limit_holds_apply(const struct replica *replica);

/* Whether unsaved values have used up their memory while snapshots fail, and whether applying
 * therefore waits for free disk space. */
bool cold_limit_cannot_save(const struct replica *replica);
bool cold_limit_awaits_space(const struct replica *replica);

/* Whether droppable values may not change: the data exceeds memory, and snapshots may fail. */
bool cold_limit_keeps_values(const struct replica *replica);

/* For a snapshot that begins now: replicated_state.memory_bytes_max. */
uint64_t cold_limit_restore_bytes(const struct replica *replica);

#endif
