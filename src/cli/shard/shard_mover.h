/* shard_mover.h -- carries out a plan. Both functions need a link that holds the lock. */
#ifndef QUORUM_CLI_SHARD_SHARD_MOVER_H
#define QUORUM_CLI_SHARD_SHARD_MOVER_H

#include "cli/shard/shard_lock.h"
#include "cli/shard/shard_plan.h"

/* Runs the moves, those of different shards in parallel, and prints a line for each. It repeats a
 * move that was rolled back for a passing cause. After a signal it cancels the running moves.
 * False: some slots were not moved, and it has printed the cause. */
bool shard_mover_run(struct shard_lock *lock, const struct shard_plan *plan);

/* Waits for the end of all moves that run in the cluster, and does not cancel them. The link's view
 * must be new. */
bool shard_mover_await_others(struct shard_lock *lock);

#endif
