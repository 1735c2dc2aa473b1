/* node_set.h -- a growing bitmap of nodes, with their count. Zeroed memory is an empty set. */
#ifndef QUORUM_SEARCH_VECTOR_NODE_SET_H
#define QUORUM_SEARCH_VECTOR_NODE_SET_H

#include "base/min_max.h"
#include "search/doc_set.h"
#include "search/search_memory.h"
#include "search/search_work.h"

/* A node is the number of one distinct vector. */
#define NODE_NONE DOC_NONE

struct node_set {
    struct doc_set bits;
    uint32_t count;
    uint32_t floor; /* no member is lower */
};

static inline void node_set_clear(struct node_set *set, struct search_memory *memory)
{
    search_free(memory, set->bits.words, set->bits.words_count * sizeof(uint64_t));
    *set = (struct node_set){0};
}

static inline bool node_set_has(const struct node_set *set, uint32_t node)
{
    return doc_set_has(&set->bits, node);
}

/* The node must not be a member. */
static inline void node_set_add(struct node_set *set, struct search_memory *memory, uint32_t node)
{
    set->bits.words = search_fit(memory, set->bits.words, &set->bits.words_count, node / 64 + 1,
                                 sizeof(uint64_t));
    doc_set_add(&set->bits, node);
    set->floor = set->count++ == 0 ? node : min_u32(set->floor, node);
}

/* Returns whether the node was a member. */
static inline bool node_set_remove(struct node_set *set, uint32_t node)
{
    if (!node_set_has(set, node)) {
        return false;
    }
    doc_set_remove(&set->bits, node);
    set->count--;
    return true;
}

/* The lowest member from this node on. There has to be one. */
static inline uint32_t node_set_next(const struct node_set *set, uint32_t from,
                                     struct search_work *work)
{
    const uint32_t node = doc_set_next(&set->bits, from);
    search_charge(work, 1 + (node - from) / 128);
    return node;
}

/* Removes and returns the lowest member. There has to be one. */
static inline uint32_t node_set_take(struct node_set *set, struct search_work *work)
{
    set->floor = node_set_next(set, set->floor, work);
    (void)node_set_remove(set, set->floor);
    return set->floor;
}

#endif
