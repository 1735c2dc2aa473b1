/* replay_settle.h -- ends the transactions that are half done at a point (wire/shard/shard_mark.h).
 *
 * A transaction that has committed in the point, and that a participant has not finished there, has
 * a record at its home and a granted lock at that participant. The record has the participant's
 * share. Every lock without a record belongs to a transaction that has not committed.
 *
 * A point may lack the last records of shard 0 (replica/shard/shard_marks.h). A receipt in any
 * shard (replica/call/receipts.h) therefore counts as a record too.
 *
 * A share runs as the FINISH that recovery would have sent right after the point. It therefore sees
 * its own shard's users and functions, which may be older than shard 0's, and the time at which its
 * lock was granted. Its slots are still its shard's: a target accepts a move only after the
 * source's locks in those slots have ended. The clock does not move. The share has the same limits
 * and random numbers as in the cluster (replica/call/lock_limits.h).
 *
 * Add the records of all shards first, and then settle each shard.
 */
#ifndef QUORUM_REPLICA_REPLAY_REPLAY_SETTLE_H
#define QUORUM_REPLICA_REPLAY_REPLAY_SETTLE_H

#include "base/state_row.h"
#include "replica/call/call_rows.h"
#include "replica/replay/replay.h"

struct replay_share {
    uint32_t shard; /* the participant; SHARD_NONE: this is a receipt, which applies to all */
    uint32_t home;
    uint64_t
        token; /* with place, the order of the home's commits. Both are 0 if it is exclusive. */
    uint64_t place;
    struct call_name lock; /* for a receipt, the name of the decision */
    struct buf finish; /* an encoded CALL_FINISH; that of a receipt lacks the number of the lock */
};

/* Zeroed memory is an empty list. */
struct replay_shares {
    struct replay_share *rows;
    uint32_t count;
    uint32_t capacity;
};

void replay_shares_deinit(struct replay_shares *shares);

/* Takes a row of a shard's state. If it is a record, or has receipts of shard 0's decisions, this
 * adds the shares. RESULT_CORRUPT, logged: the row is malformed. */
MUST_CHECK enum result replay_shares_add(struct replay_shares *shares, uint32_t shard,
                                         const struct state_row *row);

/* Whether a row of that shard's state is a lock whose share may have yet to run. */
bool replay_shares_await(const struct replay_shares *shares, uint32_t shard,
                         const struct state_row *row);

/* Runs the shares whose locks the shard still has, and drops all its other locks and its records.
 * That counts as one more entry, and depends only on the state and on the set of shares. This sorts
 * the list. RESULT_CORRUPT, logged: the states are not those of one point. */
MUST_CHECK enum result replay_settle(struct replay *replay, struct replay_shares *shares);

#endif
