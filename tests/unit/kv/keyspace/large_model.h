/* large_model.h -- random changes of a few keys that hold many elements. */
#ifndef QUORUM_UNIT_KV_LARGE_MODEL_H
#define QUORUM_UNIT_KV_LARGE_MODEL_H

#include "base/prng.h"
#include "kv/keyspace/keyspace.h"

/* Changes one of the keys: elements come, go and change, some or many at once; or the key goes, or
 * moves, or gets an expiry. The keys hold either blocks or the five types of Redis. */
void large_step(struct keyspace *keyspace, struct prng *prng, bool is_in_blocks);

/* How many of the keys are large, as container_parts.h means it. */
uint32_t large_count(struct keyspace *keyspace);

/* Reads and changes a few streams or time series with tiny parts, often in undone sections. */
void large_parts_step(struct keyspace *keyspace, struct prng *prng, enum value_type type);

#endif
