/* run_sweep.h -- private: a pop from keys in several shards that does not exclude other pops.
 *
 * A sweep takes a pop lock on each key (replica/call/locks.h), so that empty keys stay empty. It
 * then pops from the non-empty keys in order, until one has an element. Each of those pops is a
 * decision of its own, and the locks name them all. Recovery aborts every decision before it
 * releases a lock. A pop that runs therefore proves that all earlier keys are empty at that
 * instant. If all keys are empty, a pop from any of them gives that proof.
 */
#ifndef QUORUM_CLIENT_FORWARD_RUN_SWEEP_H
#define QUORUM_CLIENT_FORWARD_RUN_SWEEP_H

#include "client/forward/forward_internal.h"

/* The callbacks of STRATEGY_SWEEP. run_compute.c plans the run and its pops. */
void run_sweep_start(struct run *run);
enum run_progress run_sweep_advance(struct run *run);
void run_sweep_end(struct run *run);

/* Plans the pop from the key at this position, on the home shard (run.shares[0]). */
void run_compute_pop_at(struct run *run, uint32_t position);

#endif
