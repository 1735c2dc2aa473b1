/* mover.h -- an operator who moves the slots of the clients' keys from shard to shard without rest,
 * through any node, and cancels some of the moves.
 */
#ifndef QUORUM_TESTS_CHAOS_SHARDS_MOVER_H
#define QUORUM_TESTS_CHAOS_SHARDS_MOVER_H

#include <stdint.h>

#include "lib/cluster.h"

enum { MOVER_SHARDS = 3 };

struct mover;

struct mover_counts {
    uint64_t completed;
    uint64_t rolled_back;
    uint64_t cancelled; /* of those rolled back */
};

/* Starts a thread. */
struct mover *mover_start(const struct cluster shards[MOVER_SHARDS], uint64_t seed);

/* Stops the thread, waits until all nodes agree that every move has ended and no keys are left to
 * purge, and frees. All nodes must be running. */
struct mover_counts mover_finish(struct mover *mover);

#endif
