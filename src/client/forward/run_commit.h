/* run_commit.h -- private: sends the calls of two-phase commit with exclusive locks.
 *
 * Each function enters its phase. run_drive.c takes the answers.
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
