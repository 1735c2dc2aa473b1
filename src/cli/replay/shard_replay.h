/* shard_replay.h -- turns snapshots and logs into states, with the server's own state machine.
 *
 * Only one shard's data, without its cold values, is in memory at a time, and the log is streamed.
 * The results depend only on the input, so machines that restore the same point get the same data.
 * Failures are reported on standard error, and the caller removes what was written.
 */
#ifndef QUORUM_CLI_REPLAY_SHARD_REPLAY_H
#define QUORUM_CLI_REPLAY_SHARD_REPLAY_H

#include <stdint.h>

#include "base/result.h"
#include "cli/replay/reshard_place.h"
#include "wire/shard/shard_summary.h"

/* The committed entries that follow a snapshot, in order. */
struct replay_log {
    void *context;
    /* The caller of next releases the payload. RESULT_CLOSED: there are no more. Another failure
     * has been reported, and ends the replay. */
    enum result (*next)(void *context, struct raft_entry *out);
    /* Makes next begin again with the first entry. That is needed only if QUORUM SKIP undid a
     * command long after it had run. NULL: the replay fails in that case. */
    enum result (*rewind)(void *context);
};

struct shard_replay {
    const char *snapshot_path; /* storage/state/state_bundle.h; it is not changed */
    /* The last entry that counts; not below the snapshot's index. The log may go on, and is then
     * searched for entries that decide the outcome of those that count (wire/entry_decision.h). */
    uint64_t last_index;
    struct replay_log log;
    /* Called often, with the bytes of the snapshot and of the log that were loaded, applied or
     * written since the last call. It may be NULL. */
    void (*on_progress)(void *context, uint64_t bytes);
    void *context;
    bool may_be_empty; /* the snapshot may be that of a node that has never saved */
};

/* Writes the shard's state after last_index as one whole state file, with its locks and records.
 * It puts temporary files beside it. If the entries change no data, the file is a copy of the
 * snapshot with a new index and clock. Its state hash is then not the cluster's, so no further
 * replay can begin with it.
 *
 * RESULT_CONFLICT: the snapshot contains a command that QUORUM SKIP undid. An older one may not. */
MUST_CHECK enum result shard_replay_write(const struct shard_replay *replay, const char *path);

/* Writes a state file that stands in for such a result. It has only the summary's rows. */
MUST_CHECK enum result shard_replay_write_summary(const struct shard_summary *summary,
                                                  const char *path);

struct replayed_point {
    /* The results of shard_replay_write for all shards of one point, by ascending shard. They are
     * used up: the function may change, rename or remove them, and put other files beside them. */
    const char *const *paths;
    uint32_t count;
    /* Not 0. It differs between points, and determines the ID of a restored sharded cluster. */
    uint64_t identity;
    /* Gets its identity and index, if the point is from LEVEL_SUMMARIES on. It may be NULL. */
    struct reshard_point *for_shards;
};

/* Writes an ordinary backup without any half-done transaction: it applies the shares of those that
 * have committed. A shard without such shares keeps its locks and records, which no restore reads.
 * The backup's state hashes are the identity. */
MUST_CHECK enum result shard_replay_write_backup(const struct replayed_point *point,
                                                 const char *path);

/* Whether an entry changes nothing but the position and the clock of a state. */
bool shard_replay_is_idle(const struct raft_entry *entry);

#endif
