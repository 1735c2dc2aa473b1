/* shard_weights.h -- how much data and load each slot has. */
#ifndef QUORUM_CLI_SHARD_SHARD_WEIGHTS_H
#define QUORUM_CLI_SHARD_SHARD_WEIGHTS_H

#include "cli/ctl_shards.h"

/* Too large for the stack. */
struct shard_weights {
    uint64_t keys[HASH_SLOTS];
    uint64_t bytes[HASH_SLOTS];
    uint64_t operations[HASH_SLOTS]; /* in the measured time, on an average node of the shard */
    uint64_t measured;               /* a bit for each shard whose keys and bytes are no estimate */
    uint32_t nodes[LIMIT_SHARDS];    /* that share the reads of each shard; 0: it is not known */
    double read_parts[LIMIT_SHARDS]; /* of each shard's operations, from 0 to 1 */
};

/* Spreads the keys and the memory of each shard evenly over its slots, and clears the rest. */
void shard_weights_estimate(const struct ctl_shards *shards, struct shard_weights *out);

static inline bool shard_weights_are_measured(const struct shard_weights *weights, uint32_t shard)
{
    return (weights->measured >> shard & 1) != 0;
}

/* The factor by which a slot's operations on an average node change if the slot moves. Every node
 * applies each write, but only one serves each read. */
double shard_weights_load_factor(const struct shard_weights *weights, uint32_t from, uint32_t to);

/* values is one of the arrays above. */
uint64_t shard_weights_sum(const uint64_t *values, const struct slot_set *slots);

/* The bytes that a shard can take without evicting keys or rejecting a move. UINT64_MAX: no limit
 * is known, or the keys that the shard is about to delete cannot be told from its own. */
uint64_t shard_weights_room(const struct shard_weights *weights, const struct ctl_shard *shard);

/* The bytes that the shard could take if it were empty, or UINT64_MAX. */
uint64_t shard_weights_capacity(const struct ctl_shard *shard);

#endif
