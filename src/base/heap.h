/* heap.h -- a binary min-heap whose nodes live inside its members, as the links of list.h do. */
#ifndef QUORUM_BASE_HEAP_H
#define QUORUM_BASE_HEAP_H

#include <stddef.h>
#include <stdint.h>

/* Zeroed memory is an empty heap. */
struct heap {
    struct heap_node **nodes;
    uint32_t count;
    uint32_t capacity;
};

/* Zeroed memory is a node that is in no heap. */
struct heap_node {
    struct heap *heap; /* NULL: it is in none */
    uint64_t key;
    uint64_t rank; /* set by the owner; the lower rank comes first among equal keys */
    uint32_t position;
};

void heap_deinit(struct heap *heap);

/* Inserts a node with this key, after removing it from any heap that it is in. */
void heap_put(struct heap *heap, struct heap_node *node, uint64_t key);

/* Does nothing if the node is in no heap. */
void heap_remove(struct heap_node *node);

/* The node with the lowest key, or NULL. */
static inline struct heap_node *heap_first(const struct heap *heap)
{
    return heap->count == 0 ? NULL : heap->nodes[0];
}

/* The lowest key, or UINT64_MAX. */
static inline uint64_t heap_first_key(const struct heap *heap)
{
    return heap->count == 0 ? UINT64_MAX : heap->nodes[0]->key;
}

#endif
