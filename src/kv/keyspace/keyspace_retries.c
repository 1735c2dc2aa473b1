/* keyspace_retries.c -- see keyspace_retries.h. */
#include "kv/keyspace/keyspace_retries.h"

#include "base/level.h"
#include "base/state_row.h"
#include "kv/keyspace/keyspace_internal.h"

/* About what an item and its places in the tables take. Part of the replicated behaviour. */
enum { RECORD_OVERHEAD_BYTES = 80 };

const struct retry_use *keyspace_retry_use(const struct keyspace *keyspace)
{
    return &keyspace->retries;
}

uint64_t keyspace_retry_bytes(struct slice key, struct slice value)
{
    return RECORD_OVERHEAD_BYTES + key.size + value.size;
}

void keyspace_count_retry(struct keyspace *keyspace, const struct item *item)
{
    keyspace->retries.bytes += keyspace_retry_bytes(item_key(item), item_value(item).string);
    keyspace->retries.item_memory += item_memory(item);
}

void keyspace_uncount_retry(struct keyspace *keyspace, const struct item *item)
{
    keyspace->retries.bytes -= keyspace_retry_bytes(item_key(item), item_value(item).string);
    keyspace->retries.item_memory -= item_memory(item);
}

void keyspace_set_retry(struct keyspace *keyspace, struct slice key, struct slice value,
                        int64_t expiry_ms)
{
    struct spot spot = keyspace_spot(keyspace, KEYSPACE_RETRIES, key);
    if (spot.link != NULL) {
        keyspace_uncount_retry(keyspace, *spot.link);
    }
    struct value record = value_of_bytes(value);
    keyspace_set(keyspace, KEYSPACE_RETRIES, key, &record, expiry_ms);
    keyspace_count_retry(keyspace, *keyspace_spot(keyspace, KEYSPACE_RETRIES, key).link);
}

void keyspace_set_retry_drops(struct keyspace *keyspace, struct slice value)
{
    struct item **link = keyspace_spot(keyspace, KEYSPACE_LIBRARY, STATE_ROW_DROPS_KEY).link;
    keyspace->retries.item_memory -= link == NULL ? 0 : item_memory(*link);
    struct value row = value_of_bytes(value);
    keyspace_set(keyspace, KEYSPACE_LIBRARY, STATE_ROW_DROPS_KEY, &row, KEYSPACE_NEVER);
    link = keyspace_spot(keyspace, KEYSPACE_LIBRARY, STATE_ROW_DROPS_KEY).link;
    keyspace->retries.item_memory += item_memory(*link);
}

void keyspace_drop_retry(struct keyspace *keyspace)
{
    struct slice key = item_key(keyspace_earliest(keyspace, KEYSPACE_RETRIES));
    (void)keyspace_delete(keyspace, KEYSPACE_RETRIES, key);
    keyspace->retries.dropped++;
}

uint64_t keyspace_budgeted_retry_memory(const struct keyspace *keyspace)
{
    const struct database *database = &keyspace->databases[KEYSPACE_RETRIES];
    if (keyspace->level < LEVEL_RETRY_BUDGET) {
        return 0;
    }
    return keyspace->retries.item_memory + dict_lasting_memory(&database->dict) +
           expiry_heap_memory(&database->expiries);
}
