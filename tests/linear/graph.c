/* graph.c -- see graph.h. */
#include "linear/graph.h"

#include <stdbool.h>
#include <string.h>

#include "base/mem.h"

struct vertex {
    uint32_t first; /* the next edge that the search follows, plus 1; 0: none is left */
    uint32_t depth; /* its place on the path of the search, plus 1; 0: it is not on the path */
};

struct search {
    struct vertex *vertices;
    uint32_t *next; /* for each edge: another one from the same vertex, as vertex.first */
    struct graph_edge *path;
};

void graph_add_edge(struct graph *graph, uint32_t from, uint32_t to, const char *reason)
{
    if (from != to) {
        graph->edges =
            mem_grow(graph->edges, graph->count, &graph->capacity, sizeof(*graph->edges));
        graph->edges[graph->count++] = (struct graph_edge){from, to, reason};
    }
}

/* Goes depth first, and uses up the edges that it follows. */
static bool reduce_from(struct graph *graph, const struct search *search, uint32_t at)
{
    uint32_t length = 0;
    for (;;) {
        struct vertex *vertex = &search->vertices[at];
        if (vertex->first == 0) {
            vertex->depth = 0;
            if (length == 0) {
                return false;
            }
            at = search->path[--length].from;
            continue;
        }
        vertex->depth = length + 1;
        search->path[length] = graph->edges[vertex->first - 1];
        vertex->first = search->next[vertex->first - 1];
        at = search->path[length++].to;
        uint32_t depth = search->vertices[at].depth;
        if (depth > 0) {
            graph->count = length - depth + 1;
            memcpy(graph->edges, &search->path[depth - 1], graph->count * sizeof(*graph->edges));
            return true;
        }
    }
}

void graph_reduce_to_cycle(struct graph *graph, uint32_t vertices_count)
{
    const struct search search = {mem_alloc_zeroed(vertices_count, sizeof(*search.vertices)),
                                  mem_alloc_zeroed(graph->count, sizeof(*search.next)),
                                  mem_alloc_zeroed(vertices_count, sizeof(*search.path))};
    for (uint32_t i = 0; i < graph->count; i++) {
        search.next[i] = search.vertices[graph->edges[i].from].first;
        search.vertices[graph->edges[i].from].first = i + 1;
    }
    bool is_found = false;
    for (uint32_t i = 0; i < vertices_count && !is_found; i++) {
        is_found = reduce_from(graph, &search, i);
    }
    graph->count = is_found ? graph->count : 0;
    mem_free(search.vertices);
    mem_free(search.next);
    mem_free(search.path);
}

void graph_deinit(struct graph *graph)
{
    mem_free(graph->edges);
    *graph = (struct graph){0};
}
