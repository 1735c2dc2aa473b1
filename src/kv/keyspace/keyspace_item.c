/* keyspace_item.c -- what an item holds, as seen from outside: see keyspace.h. */
#include "kv/keyspace/item.h"
#include "kv/keyspace/keyspace.h"
#include "kv/keyspace/keyspace_cold.h"

struct slice keyspace_item_key(const struct item *item)
{
    return item_key(item);
}

enum value_type keyspace_item_type(const struct item *item)
{
    return (enum value_type)item->type;
}

struct item_facts keyspace_item_facts(const struct item *item)
{
    return item_facts(item);
}

inline struct value keyspace_item_value(const struct keyspace *keyspace, const struct item *item)
{
    keyspace_load(keyspace, item);
    return item_value(item);
}

struct value keyspace_row_value(const struct item *item)
{
    return item_value(item);
}

int64_t keyspace_item_expiry(const struct item *item)
{
    return item->is_volatile ? item_volatile_const(item)->expiry_ms : KEYSPACE_NEVER;
}

uint64_t keyspace_item_modified_index(const struct item *item)
{
    return item->modified_index;
}

uint64_t keyspace_item_memory(const struct item *item)
{
    return item_memory(item);
}
