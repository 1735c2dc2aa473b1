/* replicated_state.h -- private: what belongs to the replicated state besides the keyspace and the
 * configuration, and its bytes: replica_state of a snapshot, opaque to everybody else.
 *
 * Bytes (numbers little-endian):
 *   u8      format version: 4, or the highest that all nodes of a lower feature level can read
 *   u64     hash seed of the keyspace (see replica_hash_seed)
 *   u64     incarnation floor of the sequences table
 *   varint  rows of the sequences table, at most LIMIT_MEMBERS; then for each, ascending by origin:
 *           u64 origin, u64 incarnation, u64 sequence
 *   u32     the cluster's level, from version 2 on
 *   u64     epoch_ms (log_clock.h), from version 2 on
 *   u64     script_time_us, from version 3 on
 *   u64     written_ms, from version 4 on
 *   u64     memory_bytes_max, from version 4 on, unless it is 0
 */
#ifndef QUORUM_REPLICA_SNAPSHOT_REPLICATED_STATE_H
#define QUORUM_REPLICA_SNAPSHOT_REPLICATED_STATE_H

#include "base/buf.h"
#include "base/result.h"
#include "replica/write/sequences.h"
#include "wire/entry_payload.h"

struct replicated_state {
    uint64_t hash_seed;
    struct sequences sequences;
    struct entry_settings settings;
    int64_t script_time_us; /* applied_us of command/scripting/script_clock.h */
    /* The highest sum of stamp and lead (wire/entry_payload.h) among the entries with commands,
     * from LEVEL_DATED_SNAPSHOTS on. Other entries do not count, so that a series of backups can
     * see that the data has not changed. */
    int64_t written_ms;
    /* 0: all values fit into memory. Otherwise maxmemory, or UINT64_MAX without one. A restore
     * needs it before it reaches the rows with the options. */
    uint64_t memory_bytes_max;
};

/* Appends the bytes; never more than REPLICA_STATE_BYTES_MAX. */
void replicated_state_encode(const struct replicated_state *state, struct buf *out);

/* RESULT_CORRUPT, out untouched, when the bytes are not exactly one well-formed state;
 * RESULT_VERSION when they are of a later format or level. */
MUST_CHECK enum result replicated_state_decode(struct slice bytes, struct replicated_state *out);

#endif
