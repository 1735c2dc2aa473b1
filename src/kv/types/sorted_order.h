/* sorted_order.h -- the order of a sorted set: its elements by (score, member bytes), reached from
 * either end, by rank or by value.
 *
 * Private to kv; sorted_set.h passes places on. A B+ tree (D. Comer, "The Ubiquitous B-Tree", 1979)
 * whose branches know how many elements lie below each child. A search reads a few nodes from end
 * to end where a list of elements would wait for memory at each one. The tree's shape depends on
 * its history, and no result on its shape.
 */
#ifndef QUORUM_KV_TYPES_SORTED_ORDER_H
#define QUORUM_KV_TYPES_SORTED_ORDER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"
#include "kv/types/dense_table.h"

struct order_node;

/* Zeroed memory is an empty order. */
struct sorted_order {
    struct order_node *root; /* NULL: empty */
    uint32_t height;         /* of branches above the leaves */
    uint64_t bytes;          /* of memory, the struct itself excluded */
};

struct sorted_element {
    double score;
    const struct dense_entry *entry; /* of the table: the member */
};

/* A cut through the order: an element lies below it or above it. */
struct sorted_cut {
    double score;
    struct slice member; /* parts the elements of that score: */
    enum {
        SORTED_CUT_MEMBERS_BELOW, /* those below member lie below */
        SORTED_CUT_MEMBERS_UP_TO, /* and member, too */
        SORTED_CUT_NONE_OF_SCORE,
        SORTED_CUT_ALL_OF_SCORE,
    } side;
    const struct dense_entry *entry; /* NULL, or an entry that counts as member and is not read */
};

/* Where an element lies; void after the next change. */
struct sorted_place {
    const struct order_node *leaf; /* NULL: nowhere */
    uint32_t at;
};

/* Adds an element that is not there. */
void sorted_order_insert(struct sorted_order *order, const struct dense_entry *entry, double score);

/* Removes an element that is there. */
void sorted_order_remove(struct sorted_order *order, const struct dense_entry *entry, double score);

/* Removes the element of a rank, which is there, and those behind it that lie in the same node, up
 * to count_max together. Returns how many, and the entry of each. */
uint32_t sorted_order_take(struct sorted_order *order, uint64_t rank, uint32_t count_max,
                           const struct dense_entry **entries);

/* How many elements lie below the cut. */
uint64_t sorted_order_count_below(const struct sorted_order *order, const struct sorted_cut *cut);

/* The place of a rank, or nowhere if there are not so many. */
struct sorted_place sorted_order_at(const struct sorted_order *order, uint64_t rank);

/* The places beside one that exists, or nowhere. */
struct sorted_place sorted_place_next(struct sorted_place place);
struct sorted_place sorted_place_previous(struct sorted_place place);

/* Prefetches the first few members that a walk from an existing place reads. */
void sorted_place_prefetch(struct sorted_place place, bool is_backward);

static inline bool sorted_place_exists(struct sorted_place place)
{
    return place.leaf != NULL;
}

/* What lies at a place that exists. */
const struct dense_entry *sorted_place_entry(struct sorted_place place);
struct slice sorted_place_member(struct sorted_place place);
double sorted_place_score(struct sorted_place place);

/* A dense_entry_mover for the table of an order (the context), whose values are the scores. */
void sorted_order_move_entry(void *order, const struct dense_entry *old,
                             const struct dense_entry *entry);

/* Compacts the nodes as compact in container_operations describes, and at least one leaf. The
 * cursor is a rank. */
uint64_t sorted_order_compact(struct sorted_order *order, uint64_t cursor, uint32_t *budget);

/* Frees nodes with about so many elements, the last ones first; true when everything is freed.
 * Until then nothing else may be done with the order. */
bool sorted_order_free_some(struct sorted_order *order, uint32_t elements_max);

#endif
