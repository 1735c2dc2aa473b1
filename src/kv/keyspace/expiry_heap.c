/* expiry_heap.c -- a 4-ary heap with positions: see expiry_heap.h. */
#include "kv/keyspace/expiry_heap.h"

#include "base/assert.h"

enum { ARITY = 4 };

static bool is_before(const struct expiry_entry *a, const struct expiry_entry *b)
{
    if (a->expiry_ms != b->expiry_ms) {
        return a->expiry_ms < b->expiry_ms;
    }
    return slice_compare(item_key(a->item), item_key(b->item)) < 0;
}

static void put(struct expiry_heap *heap, uint32_t position, struct expiry_entry entry)
{
    *expiry_heap_at(heap, position) = entry;
    item_volatile(entry.item)->heap_position = position;
}

/* Both sifts carry entry to its place from a position whose content is void. */
static void sift_up(struct expiry_heap *heap, uint32_t position, struct expiry_entry entry)
{
    while (position > 0) {
        uint32_t parent = (position - 1) / ARITY;
        if (!is_before(&entry, expiry_heap_at(heap, parent))) {
            break;
        }
        put(heap, position, *expiry_heap_at(heap, parent));
        position = parent;
    }
    put(heap, position, entry);
}

static void sift_down(struct expiry_heap *heap, uint32_t position, struct expiry_entry entry)
{
    for (;;) {
        uint64_t child = (uint64_t)position * ARITY + 1;
        uint64_t least = child;
        for (uint64_t i = child + 1; i < child + ARITY && i < heap->count; i++) {
            if (is_before(expiry_heap_at(heap, i), expiry_heap_at(heap, least))) {
                least = i;
            }
        }
        if (child >= heap->count || !is_before(expiry_heap_at(heap, least), &entry)) {
            break;
        }
        put(heap, position, *expiry_heap_at(heap, least));
        position = (uint32_t)least;
    }
    put(heap, position, entry);
}

static void sift(struct expiry_heap *heap, uint32_t position, struct expiry_entry entry)
{
    if (position > 0 && is_before(&entry, expiry_heap_at(heap, (position - 1) / ARITY))) {
        sift_up(heap, position, entry);
    } else {
        sift_down(heap, position, entry);
    }
}

void expiry_heap_clear(struct expiry_heap *heap)
{
    paged_array_free(&heap->entries, sizeof(struct expiry_entry));
    heap->count = 0;
}

void expiry_heap_add(struct expiry_heap *heap, struct item *item, int64_t expiry_ms)
{
    ASSERT(item->is_volatile);
    ASSERT(heap->count < UINT32_MAX / 2);
    paged_array_fit(&heap->entries, heap->count + 1, sizeof(struct expiry_entry));
    item_volatile(item)->expiry_ms = expiry_ms;
    heap->count++;
    sift_up(heap, heap->count - 1, (struct expiry_entry){expiry_ms, item});
}

void expiry_heap_remove(struct expiry_heap *heap, struct item *item)
{
    uint32_t position = item_volatile(item)->heap_position;
    ASSERT(position < heap->count);
    ASSERT(expiry_heap_at(heap, position)->item == item);
    heap->count--;
    if (position < heap->count) {
        sift(heap, position, *expiry_heap_at(heap, heap->count));
    }
    paged_array_fit(&heap->entries, heap->count, sizeof(struct expiry_entry));
}

void expiry_heap_change(struct expiry_heap *heap, struct item *item, int64_t expiry_ms)
{
    uint32_t position = item_volatile(item)->heap_position;
    ASSERT(position < heap->count);
    ASSERT(expiry_heap_at(heap, position)->item == item);
    item_volatile(item)->expiry_ms = expiry_ms;
    sift(heap, position, (struct expiry_entry){expiry_ms, item});
}

void expiry_heap_park_top(struct expiry_heap *heap)
{
    heap->has_parked = true;
    sift_down(heap, 0, (struct expiry_entry){INT64_MAX, expiry_heap_top(heap)->item});
}

void expiry_heap_unpark(struct expiry_heap *heap)
{
    for (uint32_t i = 0; heap->has_parked && i < heap->count; i++) {
        struct expiry_entry entry = *expiry_heap_at(heap, i);
        if (entry.expiry_ms == INT64_MAX) {
            entry.expiry_ms = item_volatile(entry.item)->expiry_ms;
            sift_up(heap, i, entry);
        }
    }
    heap->has_parked = false;
}

void expiry_heap_replace(struct expiry_heap *heap, const struct item *old_item, struct item *item)
{
    uint32_t position = item_volatile_const(old_item)->heap_position;
    ASSERT(position < heap->count);
    ASSERT(expiry_heap_at(heap, position)->item == old_item);
    item_volatile(item)->expiry_ms = item_volatile_const(old_item)->expiry_ms;
    put(heap, position, (struct expiry_entry){expiry_heap_at(heap, position)->expiry_ms, item});
}

void expiry_heap_note_moved(struct expiry_heap *heap, struct item *item)
{
    uint32_t position = item_volatile(item)->heap_position;
    ASSERT(position < heap->count);
    expiry_heap_at(heap, position)->item = item;
}

uint64_t expiry_heap_compact(struct expiry_heap *heap, uint64_t cursor, uint32_t *budget)
{
    enum { PAGE_COST = 16 };
    while (cursor<heap->entries.capacity && * budget> 0) {
        paged_array_compact(&heap->entries, (uint32_t)cursor, sizeof(struct expiry_entry));
        cursor += PAGED_ARRAY_PAGE_ITEMS;
        *budget -= *budget < PAGE_COST ? *budget : PAGE_COST;
    }
    return cursor < heap->entries.capacity ? cursor : 0;
}
