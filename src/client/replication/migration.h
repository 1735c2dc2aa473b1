/* migration.h -- private: the state of a MIGRATE in progress. node_migrate.c describes the stages,
 * and session_wait_end frees the state.
 */
#ifndef QUORUM_CLIENT_REPLICATION_MIGRATION_H
#define QUORUM_CLIENT_REPLICATION_MIGRATION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"

struct remote_call;

enum migration_stage {
    MIGRATION_ROUND,
    MIGRATION_WATCH,
    MIGRATION_DUMP,
    MIGRATION_CALL,
    MIGRATION_DELETES
};

struct migrated_key {
    uint32_t argument;
    bool is_taken; /* by the other server */
    uint64_t modified_index;
};

struct migration {
    enum migration_stage stage;
    struct remote_call *call; /* NULL: there is none yet, or no more */
    struct migrated_key *keys;
    uint32_t keys_count;
    uint64_t orders; /* of cold values */
    uint64_t batch;  /* of the last deletion; 0: there is none */
    bool has_changed;
    bool is_forwarded;
    struct buf watches; /* of forwarded keys, as in transaction.shard_watches */
    struct buf error;   /* with a NUL; empty: all went well */
};

#endif
