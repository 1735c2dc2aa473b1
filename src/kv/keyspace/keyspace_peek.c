/* keyspace_peek.c -- see keyspace_peek.h. */
#include "kv/keyspace/keyspace_peek.h"

#include "kv/keyspace/keyspace_internal.h"

const struct item *keyspace_peek(struct keyspace *keyspace, uint32_t database, struct slice key)
{
    struct spot spot = keyspace_spot(keyspace, database, key);
    return spot.link == NULL || keyspace_is_due(keyspace, *spot.link) ? NULL : *spot.link;
}

const struct item *keyspace_peek_stored(struct keyspace *keyspace, uint32_t database,
                                        struct slice key)
{
    struct spot spot = keyspace_spot(keyspace, database, key);
    return spot.link == NULL ? NULL : *spot.link;
}
