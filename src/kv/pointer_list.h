/* pointer_list.h -- pointers in an order, for binary search. Adding and removing at
 * either end are cheap; elsewhere they take a memmove.
 *
 * Private to kv. The list does not own what it points at. Zeroed memory is an empty list. A list of
 * one pointer allocates nothing, and a longer one is a cell whose size follows the count. The
 * functions that take `bytes` add the change in allocated memory to it.
 */
#ifndef QUORUM_KV_POINTER_LIST_H
#define QUORUM_KV_POINTER_LIST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct pointer_block {
    uint32_t start; /* items[start..start + count) are the list */
    uint32_t count; /* at least 2 */
    uint32_t capacity;
    uint32_t tally; /* a figure of the owner's; 0 when the second pointer is added */
    void *items[];
};

struct pointer_list {
    /* NULL, the only pointer, or the address of a block plus 1. The pointers are even. */
    void *word;
};

static inline bool pointer_list_has_block(const struct pointer_list *list)
{
    return ((uintptr_t)list->word & 1) != 0;
}

static inline struct pointer_block *pointer_list_block(const struct pointer_list *list)
{
    return (struct pointer_block *)(void *)((char *)list->word - 1);
}

static inline uint32_t pointer_list_count(const struct pointer_list *list)
{
    return pointer_list_has_block(list) ? pointer_list_block(list)->count : list->word != NULL;
}

static inline void *pointer_list_at(const struct pointer_list *list, uint32_t position)
{
    if (!pointer_list_has_block(list)) {
        return list->word;
    }
    const struct pointer_block *block = pointer_list_block(list);
    return block->items[block->start + position];
}

/* Replaces the pointer at a position. */
void pointer_list_set(struct pointer_list *list, uint32_t position, void *pointer);

/* Puts a pointer before the one at a position, which may be the count. */
void pointer_list_insert(struct pointer_list *list, uint32_t position, void *pointer,
                         uint64_t *bytes);

/* Takes the pointer at a position out. */
void pointer_list_remove(struct pointer_list *list, uint32_t position, uint64_t *bytes);

/* Passes the list's cell, if it has one, to cell_compact. */
void pointer_list_compact(struct pointer_list *list);

#endif
