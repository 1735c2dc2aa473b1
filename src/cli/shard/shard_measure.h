/* shard_measure.h -- asks the shards for the weights of their slots, with CLUSTER SLOT-STATS.
 *
 * Both functions keep the link's lock while they wait, so its view may change.
 */
#ifndef QUORUM_CLI_SHARD_SHARD_MEASURE_H
#define QUORUM_CLI_SHARD_SHARD_MEASURE_H

#include "cli/shard/shard_lock.h"
#include "cli/shard/shard_weights.h"

enum { SHARD_MEASURE_LOAD_SECONDS = 3 };

/* Replaces the keys and bytes of the wanted shards, which is a bit for each number. False: some
 * shard could not tell and keeps its estimates; error (CTL_ERROR_BYTES) names it and the cause. */
bool shard_measure_data(struct shard_lock *lock, uint64_t wanted, struct shard_weights *weights,
                        char *error);

/* Watches the operations on all nodes of the wanted shards, because each node serves its own reads.
 * It also sets nodes and read_parts. False, with the cause in error: no node of some shard could
 * tell. */
bool shard_measure_load(struct shard_lock *lock, uint64_t wanted, struct shard_weights *weights,
                        char *error);

#endif
