/* keyspace_peek.c -- see keyspace_peek.h. */
#include "kv/keyspace/keyspace_peek.h"

#include "kv/keyspace/keyspace_internal.h"

const struct item *keyspace_peek(struct keyspace *keyspace, uint32_t database, struct slice key)
{
    const struct item *item = keyspace_peek_stored(keyspace, database, key);
    return item == NULL || keyspace_is_due(keyspace, item) ? NULL : item;
}

const struct item *keyspace_peek_tracked(struct keyspace *keyspace, uint32_t database,
                                         struct slice key)
{
    keyspace_tell(keyspace, KEYSPACE_FOUND, &(struct spot){.number = database, .key = key});
    return keyspace_peek(keyspace, database, key);
}

const struct item *keyspace_peek_stored(struct keyspace *keyspace, uint32_t database,
                                        struct slice key)
{
    struct spot spot = keyspace_spot(keyspace, database, key);
    return spot.link == NULL ? NULL : *spot.link;
}
