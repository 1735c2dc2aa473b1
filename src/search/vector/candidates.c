/* candidates.c -- see candidates.h. */
#include "search/vector/candidates.h"

#include <math.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/min_max.h"

enum { HEAP_ITEMS_MIN = 64, VISITED_CELLS_MIN = 64, HEAP_STEPS = 16, CELL_STEPS = 2 };

static bool reserve(struct search_work *account, uint64_t bytes)
{
    return account == NULL || search_reserve(account, bytes);
}

static void release(struct search_work *account, void *memory, uint64_t bytes)
{
    mem_free(memory);
    if (account != NULL) {
        search_release(account, bytes);
    }
}

void candidate_heap_deinit(struct candidate_heap *heap)
{
    release(heap->account, heap->items, heap->capacity * sizeof(heap->items[0]));
    heap->items = NULL;
    heap->count = heap->capacity = 0;
}

static inline bool is_farther(const struct candidate_heap *heap, struct neighbor a,
                              struct neighbor b)
{
    if (heap->precedes == NULL || islessgreater(a.distance, b.distance)) {
        return a.distance > b.distance;
    }
    if (!isnan(a.distance) != !isnan(b.distance)) {
        return isnan(a.distance);
    }
    return heap->precedes(heap->context, b.doc, a.doc);
}

void candidate_heap_push(struct candidate_heap *heap, uint32_t id, double distance)
{
    const struct neighbor item = {id, distance};
    if (heap->count == heap->capacity) {
        const uint32_t added = max_u32(heap->capacity / 2, HEAP_ITEMS_MIN);
        if (!reserve(heap->account, added * sizeof(item))) {
            return;
        }
        heap->capacity += added;
        const size_t size = heap->capacity * sizeof(item);
        heap->items = heap->count == 0 ? mem_alloc(size)
                                       : mem_extend(heap->items, heap->count * sizeof(item), size);
    }
    uint32_t at = heap->count++;
    for (; at > 0 && is_farther(heap, item, heap->items[(at - 1) / 2]); at = (at - 1) / 2) {
        heap->items[at] = heap->items[(at - 1) / 2];
    }
    heap->items[at] = item;
}

static void replace_first(struct candidate_heap *heap, struct neighbor item)
{
    size_t at = 0;
    for (size_t child = 1; child < heap->count; child = 2 * at + 1) {
        if (child + 1 < heap->count) {
            child += is_farther(heap, heap->items[child + 1], heap->items[child]);
        }
        if (!is_farther(heap, heap->items[child], item)) {
            break;
        }
        heap->items[at] = heap->items[child];
        at = child;
    }
    heap->items[at] = item;
}

struct neighbor candidate_heap_pop(struct candidate_heap *heap)
{
    const struct neighbor first = heap->items[0];
    heap->count--;
    replace_first(heap, heap->items[heap->count]);
    return first;
}

void candidate_heap_offer(struct candidate_heap *heap, struct neighbor item, uint32_t limit)
{
    if (heap->count < limit) {
        candidate_heap_push(heap, item.doc, item.distance);
    } else if (is_farther(heap, heap->items[0], item)) {
        replace_first(heap, item);
    }
}

void candidate_heap_sort(struct candidate_heap *heap, struct search_work *work)
{
    const uint32_t count = heap->count;
    while (heap->count > 1) {
        const struct neighbor farthest = candidate_heap_pop(heap);
        heap->items[heap->count] = farthest;
        search_charge(work, HEAP_STEPS);
    }
    heap->count = count;
}

void visited_set_deinit(struct visited_set *set)
{
    release(set->account, set->cells, set->capacity * sizeof(set->cells[0]));
    *set = (struct visited_set){.account = set->account};
}

bool visited_set_fit(struct visited_set *set, uint32_t more, struct search_work *work)
{
    const uint64_t needed = 2 * ((uint64_t)set->count + more);
    if (needed <= set->capacity) {
        return true;
    }
    struct visited_set grown = {.capacity = VISITED_CELLS_MIN, .account = set->account};
    while (grown.capacity < needed) {
        ASSERT(grown.capacity <= UINT32_MAX / 2);
        grown.capacity *= 2;
    }
    if (!reserve(set->account, grown.capacity * sizeof(set->cells[0]))) {
        return false;
    }
    grown.cells = mem_alloc_zeroed(grown.capacity, sizeof(set->cells[0]));
    for (uint32_t i = 0; i < set->capacity; i++) {
        if (set->cells[i] != 0) {
            (void)visited_set_add(&grown, set->cells[i] - 1);
        }
        search_charge(work, CELL_STEPS);
    }
    visited_set_deinit(set);
    *set = grown;
    return true;
}
