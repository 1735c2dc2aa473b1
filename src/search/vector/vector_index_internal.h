/* vector_index_internal.h -- the parts of a vector index, which its changes and queries share. */
#ifndef QUORUM_SEARCH_VECTOR_VECTOR_INDEX_INTERNAL_H
#define QUORUM_SEARCH_VECTOR_VECTOR_INDEX_INTERNAL_H

#include "search/vector/graph.h"
#include "search/vector/vector_index.h"

struct vector_index {
    enum vector_algorithm algorithm;
    struct vector_store store;
    /* With HNSW, each node that has an owner is live in the graph, or in one of the two sets. With
     * FLAT, all three are empty. */
    struct graph graph;
    struct node_set unlinked;
    struct node_set not_finite; /* they have no useful neighbours, so they are never linked */
    bool has_swept_last;
};

#endif
