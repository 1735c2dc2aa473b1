/* graph_change.h -- adds nodes to an HNSW graph, removes them, and repairs the graph afterwards.
 *
 * Nodes do not know their incoming links, which would double the graph's size. Instead, a sweep
 * visits all nodes once enough are dead, so its cost for each removal is constant.
 */
#ifndef QUORUM_SEARCH_VECTOR_GRAPH_CHANGE_H
#define QUORUM_SEARCH_VECTOR_GRAPH_CHANGE_H

#include "search/vector/graph.h"

void graph_init(struct graph *graph, struct vector_store *store,
                const struct vector_options *options, uint64_t seed);
/* Leaves an empty graph, which holds no memory. It releases no nodes of the store. */
void graph_clear(struct graph *graph, struct search_work *work);

/* Links a node of the store, whose vector is finite. */
void graph_add(struct graph *graph, uint32_t node, struct search_work *work);

/* Makes a live node dead. A later sweep releases it in the store. */
void graph_remove(struct graph *graph, uint32_t node);

static inline uint32_t graph_count_dead(const struct graph *graph)
{
    return graph->dead.count + graph->doomed.count;
}

static inline bool graph_is_sweeping(const struct graph *graph)
{
    return graph->doomed.count > 0;
}

/* Continues the sweep a little, or begins one. There have to be dead nodes. */
void graph_sweep(struct graph *graph, struct search_work *work);

#endif
