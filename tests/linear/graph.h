/* graph.h -- a directed graph, and the search for a cycle in it. */
#ifndef QUORUM_TESTS_LINEAR_GRAPH_H
#define QUORUM_TESTS_LINEAR_GRAPH_H

#include <stdint.h>

struct graph_edge {
    uint32_t from;
    uint32_t to;
    const char *reason;
};

/* Zeroed memory has no edges. */
struct graph {
    struct graph_edge *edges;
    uint32_t count;
    uint32_t capacity;
};

/* An edge from a vertex to itself is left out. */
void graph_add_edge(struct graph *graph, uint32_t from, uint32_t to, const char *reason);

/* Keeps only the edges of one cycle, in their order, or none if there is no cycle. */
void graph_reduce_to_cycle(struct graph *graph, uint32_t vertices_count);

void graph_deinit(struct graph *graph);

#endif
