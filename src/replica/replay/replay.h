/* replay.h -- applies committed entries to a snapshot, outside of any cluster.
 *
 * The entries go through the ordinary state machine, on a replica that is no member and whose clock
 * stands still. The result is the state that the cluster had after the last of them.
 *
 * Later entries can decide the outcome of an earlier one (wire/entry_decision.h). So an entry waits
 * in memory until a mark shows that a leader has applied it (wire/shard/shard_mark.h), or until the
 * waiting entries fill a window. A SKIP entry that comes even later makes the replay begin again.
 *
 * Failures are logged with cause and remedy. The replica's own log lines are suppressed.
 */
#ifndef QUORUM_REPLICA_REPLAY_REPLAY_H
#define QUORUM_REPLICA_REPLAY_REPLAY_H

#include <stdint.h>

#include "replica/replica.h"

struct replay;

/* Takes encoded rows (base/state_row.h), which are borrowed for the call. */
typedef enum result replay_on_rows(void *context, struct slice rows);

/* Lets a replay drop values as a node does, if the cluster had maxdata. */
struct replay_store {
    void *context;
    /* Calls replay_save, and keeps the rows for read_row. It reports its own failures. */
    enum result (*save)(void *context, struct replay *replay);
    /* As in struct replica_host. The row is in the snapshot, or was saved since. */
    void (*read_row)(void *context, const struct row_name *name, struct buf *out);
};

struct replay_input {
    void *context;
    /* Loads the snapshot, and positions the log at the entry after it. It may be called again. The
     * replay takes over *out, also after a failure. NULL is the empty state before the first entry.
     */
    enum result (*begin)(void *context, struct replica_restore **out);
    /* The caller of next releases the payload. RESULT_CLOSED: there are no more entries. */
    enum result (*next)(void *context, struct raft_entry *out);
    /* The last entry that counts. If the log ends before it has decided about a long script, the
     * script is stopped as by SCRIPT KILL (replica/apply/script_permit.h). */
    uint64_t last_index;
    uint64_t window_bytes;      /* 0: 64 MiB */
    uint64_t script_part_steps; /* as in the cluster's struct replica_options */
    struct replay_store store;  /* zero: all values stay in memory */
};

/* For input.begin, if there is a store: makes stubs of most rows, if the cluster had maxdata. */
void replay_allow_cold(struct replica_restore *restore);

/* Returns a failure of begin or next, or:
 *   RESULT_CORRUPT   the log is malformed or too short, or its state hashes are of another state
 *   RESULT_VERSION   an entry needs a later version
 *   RESULT_CONFLICT  the snapshot contains a command that an entry skips; an older one may not */
MUST_CHECK enum result replay_run(const struct replay_input *input, struct replay **out);
/* NULL is allowed. */
void replay_destroy(struct replay *replay);

/* Borrowed, for looking at the result. */
struct keyspace *replay_keyspace(const struct replay *replay);

/* Hands out the rows that have changed since the snapshot or the last call, as an incremental
 * snapshot has them. *meta describes the state, and is borrowed until the next call. */
MUST_CHECK enum result replay_save(struct replay *replay, replay_on_rows *on_rows, void *context,
                                   const struct replica_state_meta **meta);

#endif
