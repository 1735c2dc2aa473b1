/* candidates.h -- the working memory of one search: heaps of candidates, and the visited set.
 *
 * Both grow as needed. A query's memory is reserved in its account. If that fails, the query has
 * been stopped, and the item is left out. A change of the index has no account, and cannot fail.
 */
#ifndef QUORUM_SEARCH_VECTOR_CANDIDATES_H
#define QUORUM_SEARCH_VECTOR_CANDIDATES_H

#include "search/search_work.h"
#include "search/vector/neighbor.h"

/* The first item is the farthest. In the graph's heaps, the member doc holds a node. */
struct candidate_heap {
    struct neighbor *items;
    uint32_t count;
    uint32_t capacity;
    struct search_work *account;
    /* Breaks ties. NULL: they come in any order, and no distance is NaN. */
    bool (*precedes)(const void *context, uint32_t a, uint32_t b);
    const void *context;
};

void candidate_heap_deinit(struct candidate_heap *heap);
void candidate_heap_push(struct candidate_heap *heap, uint32_t id, double distance);
struct neighbor candidate_heap_pop(struct candidate_heap *heap);

/* Keeps the nearest items, up to a limit of at least 1. */
void candidate_heap_offer(struct candidate_heap *heap, struct neighbor item, uint32_t limit);

/* Sorts the items, the nearest first. They are no heap afterwards. */
void candidate_heap_sort(struct candidate_heap *heap, struct search_work *work);

/* A hash set of numbers. Its cost depends on the search, and not on the size of the index. */
struct visited_set {
    uint32_t *cells; /* a number plus 1, or 0 */
    uint32_t count;
    uint32_t capacity; /* a power of two */
    struct search_work *account;
};

void visited_set_deinit(struct visited_set *set);

/* Makes room for this many further numbers. False: the query was stopped. */
MUST_CHECK bool visited_set_fit(struct visited_set *set, uint32_t more, struct search_work *work);

/* Adds a number for which there is room, and returns whether it is new. */
static inline bool visited_set_add(struct visited_set *set, uint32_t number)
{
    uint32_t at = (uint32_t)((uint64_t)(number * 0x9e3779b1U) * set->capacity >> 32);
    while (set->cells[at] != number + 1) {
        if (set->cells[at] == 0) {
            set->cells[at] = number + 1;
            set->count++;
            return true;
        }
        at = (at + 1) & (set->capacity - 1);
    }
    return false;
}

#endif
