/* heap.c -- see heap.h. */
#include "base/heap.h"

#include <stdbool.h>

#include "base/mem.h"

void heap_deinit(struct heap *heap)
{
    mem_free((void *)heap->nodes);
    *heap = (struct heap){0};
}

static bool precedes(const struct heap_node *a, const struct heap_node *b)
{
    return a->key != b->key ? a->key < b->key : a->rank < b->rank;
}

static void store_node(struct heap *heap, uint32_t position, struct heap_node *node)
{
    heap->nodes[position] = node;
    node->position = position;
}

/* Moves a vacant position up or down until the node fits there. */
static void sift(struct heap *heap, uint32_t at, struct heap_node *node)
{
    for (; at > 0 && precedes(node, heap->nodes[(at - 1) / 2]); at = (at - 1) / 2) {
        store_node(heap, at, heap->nodes[(at - 1) / 2]);
    }
    for (uint32_t child; (child = at * 2 + 1) < heap->count; at = child) {
        child += child + 1 < heap->count && precedes(heap->nodes[child + 1], heap->nodes[child]);
        if (!precedes(heap->nodes[child], node)) {
            break;
        }
        store_node(heap, at, heap->nodes[child]);
    }
    store_node(heap, at, node);
}

void heap_put(struct heap *heap, struct heap_node *node, uint64_t key)
{
    heap_remove(node);
    heap->nodes = mem_grow((void *)heap->nodes, heap->count, &heap->capacity, sizeof(*heap->nodes));
    node->heap = heap;
    node->key = key;
    sift(heap, heap->count++, node);
}

void heap_remove(struct heap_node *node)
{
    struct heap *heap = node->heap;
    if (heap == NULL) {
        return;
    }
    node->heap = NULL;
    struct heap_node *last = heap->nodes[--heap->count];
    if (last != node) {
        sift(heap, node->position, last);
    }
}
