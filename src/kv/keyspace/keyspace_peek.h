/* keyspace_peek.h -- a look at a key that leaves no trace: for judging a command beforehand. */
#ifndef QUORUM_KV_KEYSPACE_KEYSPACE_PEEK_H
#define QUORUM_KV_KEYSPACE_KEYSPACE_PEEK_H

#include "kv/keyspace/keyspace.h"

/* The key's item, or NULL when it is not there or is due. As keyspace_lookup_read, but it counts as
 * no hit, miss or access, and no listener hears of it. */
const struct item *keyspace_peek(struct keyspace *keyspace, uint32_t database, struct slice key);

/* The same, but the listener hears KEYSPACE_FOUND even for an absent key. So client tracking notes
 * the key, and no keymiss event arises. */
const struct item *keyspace_peek_tracked(struct keyspace *keyspace, uint32_t database,
                                         struct slice key);

/* As keyspace_peek, but it also finds a key that is due and has not been removed yet. */
const struct item *keyspace_peek_stored(struct keyspace *keyspace, uint32_t database,
                                        struct slice key);

#endif
