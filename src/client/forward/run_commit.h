/* run_commit.h -- private: sends the calls of two-phase commit with exclusive locks.
 *
 * Each function enters its phase. run_drive.c takes the answers.
 *
 * The origin may unlock until it has sent RUN. After that, only the home's log can tell whether the
 * transaction has committed. So the origin holds RUN back until the home has shown a majority since
 * the transaction began, and has answered within the last 100 ms. The proof is the home's LOCK, or
 * else an empty read that goes out with the other LOCK calls. If none comes, the origin unlocks,
 * and a transaction with shared locks tries again with another home.
 *
 * A flush or swap locks all keys of all shards, once each has committed an empty call. Such a lock
 * holds FREEZE back, and makes the target reject a move. The home's LOCK carries the number of a
 * numbered write. If that number is used, the answer has the stored reply, and the origin unlocks.
 */
#ifndef QUORUM_CLIENT_FORWARD_RUN_COMMIT_H
#define QUORUM_CLIENT_FORWARD_RUN_COMMIT_H

#include "client/forward/forward_internal.h"

/* Sends the probes if the run locks whole shards, and otherwise its first locks. */
void run_commit_start(struct run *run);
void run_commit_lock(struct run *run);
/* Locks that queue are taken in the order of the shards, so no two transactions wait for each
 * other. False: all are granted. */
bool run_commit_lock_next(struct run *run);
/* All locks are granted: sends the RUN to the home. */
void run_commit_decide(struct run *run);
/* That has committed: has the other shards run their shares, or only unlock. */
void run_commit_finish(struct run *run);

#endif
