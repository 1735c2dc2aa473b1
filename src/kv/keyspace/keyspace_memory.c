/* keyspace_memory.c -- the memory of the keys, and what one key adds to it: see keyspace.h. */
#include "base/hash.h"
#include "kv/keyspace/keyspace.h"
#include "kv/keyspace/keyspace_fields.h"
#include "kv/keyspace/keyspace_internal.h"

enum { LONG_STRING_BYTES_MIN = 256 * 1024 };

static void count_long_string(struct database_memory *memory, const struct item *item,
                              int32_t change)
{
    const struct item_box *box = item_box(item);
    if (box == NULL || box->size <= LONG_STRING_BYTES_MIN) {
        return;
    }
    int power = 32 - __builtin_clz((uint32_t)box->size - 1);
    memory->string_counts[power] += (uint32_t)change;
    memory->string_mask &= ~(UINT32_C(1) << power);
    memory->string_mask |= (uint32_t)(memory->string_counts[power] != 0) << power;
}

static size_t long_key_bit(const struct keyspace *keyspace, struct slice key)
{
    return hash_bytes(0, key) % (8 * sizeof(keyspace->long_keys));
}

bool keyspace_may_have_long_string(const struct keyspace *keyspace, struct slice key)
{
    const size_t bit = long_key_bit(keyspace, key);
    return (keyspace->long_keys[bit / 8] >> bit % 8 & 1) != 0;
}

void keyspace_count_item(struct keyspace *keyspace, struct database *database, struct item *item)
{
    if (item->is_boxed) {
        cold_count(keyspace, database, item);
    }
    uint64_t bytes = item_memory(item);
    keyspace->item_bytes += bytes;
    keyspace->item_bytes_max = bytes > keyspace->item_bytes_max ? bytes : keyspace->item_bytes_max;
    database->memory.item_bytes += bytes;
    if (bytes > LONG_STRING_BYTES_MIN && item->type == VALUE_TYPE_STRING) {
        const size_t bit = long_key_bit(keyspace, item_key(item));
        keyspace->long_keys[bit / 8] |= (uint8_t)(1 << bit % 8);
        count_long_string(&database->memory, item, 1);
    }
}

void keyspace_uncount_item(struct keyspace *keyspace, struct database *database, struct item *item)
{
    if (item->is_boxed) {
        cold_uncount(database, item);
    }
    uint64_t bytes = item_memory(item);
    keyspace->item_bytes -= bytes;
    database->memory.item_bytes -= bytes;
    if (bytes > LONG_STRING_BYTES_MIN) {
        count_long_string(&database->memory, item, -1);
    }
}

uint64_t keyspace_lasting_bytes(const struct keyspace *keyspace)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < KEYSPACE_DATABASES; i++) {
        const struct database *database = &keyspace->databases[i];
        bytes += database->memory.item_bytes;
        bytes += dict_lasting_memory(&database->dict);
        bytes += expiry_heap_memory(&database->expiries);
        bytes += keyspace_fields_memory(database) + keyspace_labeled_memory(database);
    }
    return bytes - keyspace_budgeted_retry_memory(keyspace);
}

uint64_t keyspace_longest_string_bytes(const struct keyspace *keyspace)
{
    uint32_t mask = 0;
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        mask |= keyspace->databases[i].memory.string_mask;
    }
    return mask == 0 ? 0 : UINT64_C(1) << (31 - __builtin_clz(mask));
}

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
    bytes += item_dropped_memory(item);
    if (item->is_volatile) {
        bytes += share_of(expiry_heap_memory(&home->expiries), home->expiries.count,
                          sizeof(struct expiry_entry));
    }
    if (item_is_timed(item)) {
        bytes += keyspace_fields_memory(home) / container_count(home->timed);
    }
    if (container_types[item->type].has_labels) {
        bytes += keyspace_labeled_memory(home) / container_count(home->labeled);
    }
    return bytes;
}
