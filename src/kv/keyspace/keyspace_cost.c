/* keyspace_cost.c -- see keyspace_cost.h. */
#include "kv/keyspace/keyspace_cost.h"

#include "base/pause.h"
#include "kv/keyspace/keyspace_internal.h"

enum {
    /* This much removed data may wait for housekeeping. */
    BACKLOG_BYTES_MAX = 16 * 1024 * 1024,
    /* A call of garbage_free_some frees about this much, or more. */
    FREED_BYTES_MIN = 4096,
};

uint64_t keyspace_data_bytes(const struct keyspace *keyspace)
{
    return keyspace->data_bytes;
}

uint64_t keyspace_item_data_bytes(const struct item *item)
{
    return item_data_bytes(item);
}

uint64_t keyspace_steps(const struct keyspace *keyspace)
{
    return keyspace->steps;
}

uint64_t keyspace_expiry_work(const struct keyspace *keyspace)
{
    return keyspace->stats.mutations + keyspace->field_changes * KEYSPACE_FIELD_COST;
}

/* The size of a flushed database is not known. */
static bool has_backlog(const struct garbage *garbage)
{
    return garbage->tables != NULL ||
           garbage->block_bytes + garbage->container_bytes > BACKLOG_BYTES_MAX;
}

void keyspace_reclaim(struct keyspace *keyspace, uint64_t bytes)
{
    for (uint64_t i = 0; i <= bytes / FREED_BYTES_MIN && has_backlog(&keyspace->garbage); i++) {
        (void)garbage_free_some(&keyspace->garbage, &keyspace->item_bytes);
        pause_after(PAUSE_EVERY_BYTES);
    }
}

void keyspace_free_garbage(struct keyspace *keyspace, uint32_t steps_max)
{
    for (uint32_t i = 0; i < steps_max && garbage_has_some(&keyspace->garbage); i++) {
        (void)garbage_free_some(&keyspace->garbage, &keyspace->item_bytes);
    }
}
