/* state_identity.h -- what describes a saved state, and whose it is. */
#ifndef QUORUM_STORAGE_STATE_STATE_IDENTITY_H
#define QUORUM_STORAGE_STATE_STATE_IDENTITY_H

#include "base/limits.h"
#include "base/result.h"
#include "base/state_row.h"
#include "raft/raft.h"

/* What a snapshot is of. */
struct state_meta {
    uint64_t index; /* applied; 0: there is no snapshot */
    uint64_t term;
    struct raft_configuration configuration;
    int64_t clock_ms;
    uint64_t state_hash;
    uint32_t slots[LIMIT_DATABASES]; /* kv/keyspace/keyspace_snapshot.h */
    uint32_t next_slot;
    struct slice replica_state; /* opaque here; at most STATE_REPLICA_STATE_BYTES_MAX */
    enum state_layout layout;   /* of the file that has this meta; no part of its checksum */
    /* For state_store_commit, and not stored: */
    uint32_t gone_percent; /* at least this much of the earlier files is gone */
    uint64_t data_bytes;   /* about what the whole state takes; 0: unknown */
};
#define STATE_REPLICA_STATE_BYTES_MAX 4096

/* How the state files use the disk. */
struct state_space {
    uint64_t files_bytes;
    uint64_t live_bytes;    /* the estimated size after a merge of all files */
    uint64_t claimed_bytes; /* the running merge will still write about this much */
    uint64_t lacking_bytes; /* dead rows cannot be freed without this much more space; or 0 */
    bool is_busy;           /* work is under way that may free space */
};

struct disk_reserve;

struct state_store_options {
    const char *directory; /* locked by this process */
    const char *node_name;
    uint64_t node_id;
    struct disk_reserve *reserve; /* released when the disk is full; NULL: none */
    uint64_t slack_bytes_max; /* of deleted data, or of changes, before all is merged; 0: 16 MiB */
    uint64_t memory_bytes;    /* of the process, of which a save takes a small part; 0: ample */
};

/* Names that end so are temporary: what lies in the data directory under one is removed when the
 * store is opened; but for those that begin with STATE_FILE_SNAPSHOT, which snapshot_files.h looks
 * after. */
#define STATE_FILE_TEMPORARY ".part"
#define STATE_FILE_SNAPSHOT "snapshot."

#endif
