/* keyspace_key_memory.c -- what one key adds to the memory of the keyspace: see keyspace.h. */
#include "kv/keyspace/keyspace.h"
#include "kv/keyspace/keyspace_fields.h"

/* A key's part of a table that has `count` entries. A table that grows by doubling is at least
 * half full. More spare room than that belongs to no key: it is the table's minimum size, or it
 * was left by deleted keys. */
static uint64_t share_of(uint64_t table_bytes, uint64_t count, uint64_t entry_bytes)
{
    uint64_t share = (table_bytes + count / 2) / count;
    return share < 2 * entry_bytes ? share : 2 * entry_bytes;
}

uint64_t keyspace_key_memory(const struct keyspace *keyspace, uint32_t database,
                             const struct item *item)
{
    const struct database *home = &keyspace->databases[database];
    uint64_t bytes = item_memory(item) +
                     share_of(dict_lasting_memory(&home->dict), home->dict.count, sizeof(item));
    if (item->is_volatile) {
        bytes += share_of(expiry_heap_memory(&home->expiries), home->expiries.count,
                          sizeof(struct expiry_entry));
    }
    if (item_is_timed(item)) {
        bytes += keyspace_fields_memory(home) / container_count(home->timed);
    }
    return bytes;
}
