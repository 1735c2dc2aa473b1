/* expiry_heap.h -- the keys of one database that have an expiry time, the earliest on top.
 *
 * Private to kv. A 4-ary heap ordered by (expiry time, key bytes): the same order on every node
 * whatever was inserted when. Each item knows its position, so that changes need no search.
 */
#ifndef QUORUM_KV_KEYSPACE_EXPIRY_HEAP_H
#define QUORUM_KV_KEYSPACE_EXPIRY_HEAP_H

#include <stdint.h>

#include "base/paged_array.h"
#include "kv/keyspace/item.h"

struct expiry_entry {
    int64_t expiry_ms; /* as in the item, unless parked: most comparisons need no look at it */
    struct item *item;
};

/* Zeroed memory is an empty heap. */
struct expiry_heap {
    struct paged_array entries;
    uint32_t count;
    bool has_parked;
};

/* The entry at a position of the heap, 0 being the earliest. */
static inline struct expiry_entry *expiry_heap_at(const struct expiry_heap *heap, uint64_t position)
{
    return paged_array_at(&heap->entries, position, sizeof(struct expiry_entry));
}

/* Bytes of memory that it takes, the struct itself excluded. */
static inline uint64_t expiry_heap_memory(const struct expiry_heap *heap)
{
    return heap->entries.capacity * sizeof(struct expiry_entry);
}

/* Empties the heap. */
void expiry_heap_clear(struct expiry_heap *heap);

/* Adds a volatile item that is in no heap, with its expiry time. */
void expiry_heap_add(struct expiry_heap *heap, struct item *item, int64_t expiry_ms);

void expiry_heap_remove(struct expiry_heap *heap, struct item *item);

/* Gives an item of the heap another expiry time. */
void expiry_heap_change(struct expiry_heap *heap, struct item *item, int64_t expiry_ms);

/* Orders the earliest item as if it never expired. The item itself keeps its time. */
void expiry_heap_park_top(struct expiry_heap *heap);
/* Orders all parked items by their times again. If there were any, it reads the whole heap. */
void expiry_heap_unpark(struct expiry_heap *heap);

/* Puts an item with the same key and time in the place of another. */
void expiry_heap_replace(struct expiry_heap *heap, const struct item *old_item, struct item *item);

/* Notes the new address of an item of the heap. */
void expiry_heap_note_moved(struct expiry_heap *heap, struct item *item);

/* Compacts the heap's own cells from a cursor on (0 at first), within a budget above 0, which it
 * reduces. Returns the next cursor, or 0 at the end. */
uint64_t expiry_heap_compact(struct expiry_heap *heap, uint64_t cursor, uint32_t *budget);

/* The earliest; only when count is not 0. */
static inline const struct expiry_entry *expiry_heap_top(const struct expiry_heap *heap)
{
    return expiry_heap_at(heap, 0);
}

#endif
