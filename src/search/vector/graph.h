/* graph.h -- the layout of an HNSW graph over the nodes of a store, and the search in it.
 *
 * Source: Malkov and Yashunin, "Efficient and robust approximate nearest neighbor search using
 * Hierarchical Navigable Small World graphs" (2016).
 *
 * HNSW alone can leave a node without incoming links. Here all live nodes also form a ring, which a
 * search of level 0 follows like any other link. Every live node is therefore reachable.
 *
 * A removed node is dead. Searches pass through it until a sweep has replaced all links to it.
 */
#ifndef QUORUM_SEARCH_VECTOR_GRAPH_H
#define QUORUM_SEARCH_VECTOR_GRAPH_H

#include <math.h>

#include "base/prng.h"
#include "search/vector/candidates.h"
#include "search/vector/vector_store.h"

struct graph_links {
    uint32_t count;
    uint32_t nodes[];
};

/* In its record, the links of level 0 follow. */
struct graph_node {
    uint8_t *upper_links; /* of the levels from 1 on */
    uint32_t level;
    uint32_t previous; /* in the ring */
    uint32_t next;     /* a dead node keeps it, so that it still leads into the ring */
};

struct graph {
    struct vector_store *store;
    uint32_t m;
    uint32_t ef_construction;
    struct prng prng;
    struct record_array nodes; /* struct graph_node */
    uint32_t entry;            /* a live node, or NODE_NONE if there is none */
    struct node_set live;
    struct node_set dead;   /* since the current sweep began */
    struct node_set doomed; /* the dead nodes that the current sweep frees */
    uint32_t unswept;       /* the nodes below this one may still link to doomed nodes */
};

static inline const struct graph_node *graph_node(const struct graph *graph, uint32_t node)
{
    return record_array_at(&graph->nodes, node);
}

static inline uint32_t graph_links_max(const struct graph *graph, uint32_t level)
{
    return level == 0 ? 2 * graph->m : graph->m;
}

static inline size_t graph_links_bytes(const struct graph *graph, uint32_t level)
{
    return sizeof(struct graph_links) + graph_links_max(graph, level) * sizeof(uint32_t);
}

static inline const struct graph_links *graph_links(const struct graph *graph, uint32_t node,
                                                    uint32_t level)
{
    const struct graph_node *record = graph_node(graph, node);
    return level == 0
               ? (const void *)(record + 1)
               : (const void *)(record->upper_links + (level - 1) * graph_links_bytes(graph, 1));
}

/* As vector_space_distance, but a NaN counts as infinity. */
static inline double graph_distance(const struct graph *graph, const uint8_t *vector, uint32_t node,
                                    double bound)
{
    const double distance = vector_space_distance(&graph->store->space, vector,
                                                  vector_store_vector(graph->store, node), bound);
    return isnan(distance) ? INFINITY : distance;
}

struct graph_search {
    const uint8_t *vector;
    uint32_t level;
    uint32_t ef;                   /* the number of nearest nodes to find; at least 1 */
    double reach;                  /* nodes within this distance are found beyond ef; NaN: none */
    const struct doc_set *allowed; /* a result needs an owner in this set; NULL: all documents */
    uint32_t visits_max;
    struct search_work *work;
};

/* Walks greedily from the entry through the levels above search->level, and returns the node at
 * which the search of that level starts. The entry must have that level. */
uint32_t graph_descend(const struct graph *graph, const struct graph_search *search);

/* Fills an empty heap with live nodes, and uses its account. False: the query was stopped, or it
 * has exceeded visits_max. */
MUST_CHECK bool graph_search_level(const struct graph *graph, const struct graph_search *search,
                                   uint32_t start, struct candidate_heap *found);

#endif
