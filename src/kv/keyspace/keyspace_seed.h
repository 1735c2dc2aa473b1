/* keyspace_seed.h -- gives a keyspace another hash seed, so that its SCAN cursors mean the same as
 * those of another keyspace.
 */
#ifndef QUORUM_KV_KEYSPACE_KEYSPACE_SEED_H
#define QUORUM_KV_KEYSPACE_KEYSPACE_SEED_H

#include "kv/keyspace/keyspace.h"

/* Hashes all keys again at once, unless the seed is the present one. Cursors lose their meaning,
 * but a running snapshot is not affected. In either case it calls keyspace_forget_history, so that
 * no later result depends on the former seed. */
void keyspace_set_hash_seed(struct keyspace *keyspace, uint64_t hash_seed);

#endif
