/* pointer_list.c -- see pointer_list.h. */
#include "kv/pointer_list.h"

#include <string.h>

#include "base/assert.h"
#include "base/cell.h"

static size_t block_size(uint32_t capacity)
{
    return sizeof(struct pointer_block) + (size_t)capacity * sizeof(void *);
}

static void set_block(struct pointer_list *list, struct pointer_block *block)
{
    list->word = (char *)block + 1;
}

static void free_block(struct pointer_block *block, uint64_t *bytes)
{
    *bytes -= cell_size(block_size(block->capacity));
    cell_free(block, block_size(block->capacity));
}

/* Moves the pointers, of which there is at least one, to a new block with room for more. */
static void rebuild(struct pointer_list *list, uint64_t *bytes)
{
    uint32_t count = pointer_list_count(list);
    ASSERT(count <= UINT32_MAX / 2);
    uint32_t capacity = count + count / 2 + 1;
    struct pointer_block *block = cell_alloc(block_size(capacity));
    *bytes += cell_size(block_size(capacity));
    *block = (struct pointer_block){.count = count, .capacity = capacity};
    if (pointer_list_has_block(list)) {
        struct pointer_block *old = pointer_list_block(list);
        memcpy(block->items, old->items + old->start, count * sizeof(void *));
        block->tally = old->tally;
        free_block(old, bytes);
    } else {
        block->items[0] = list->word;
    }
    set_block(list, block);
}

void pointer_list_set(struct pointer_list *list, uint32_t position, void *pointer)
{
    if (pointer_list_has_block(list)) {
        struct pointer_block *block = pointer_list_block(list);
        block->items[block->start + position] = pointer;
    } else {
        list->word = pointer;
    }
}

static bool has_room(const struct pointer_block *block, uint32_t position)
{
    return (position == 0 ? 0 : block->start) + block->count < block->capacity;
}

/* Half of the room at the end goes to the front, so that further pointers need no move. */
static void insert_first(struct pointer_block *block, void *pointer)
{
    if (block->start == 0) {
        block->start = (block->capacity - block->count + 1) / 2;
        memmove(block->items + block->start, block->items, block->count * sizeof(void *));
    }
    block->items[--block->start] = pointer;
    block->count++;
}

void pointer_list_insert(struct pointer_list *list, uint32_t position, void *pointer,
                         uint64_t *bytes)
{
    ASSERT(position <= pointer_list_count(list));
    if (list->word == NULL) {
        list->word = pointer;
        return;
    }
    if (!pointer_list_has_block(list) || !has_room(pointer_list_block(list), position)) {
        rebuild(list, bytes);
    }
    struct pointer_block *block = pointer_list_block(list);
    if (position == 0) {
        insert_first(block, pointer);
        return;
    }
    void **at = block->items + block->start + position;
    memmove(at + 1, at, (block->count - position) * sizeof(void *));
    *at = pointer;
    block->count++;
}

void pointer_list_remove(struct pointer_list *list, uint32_t position, uint64_t *bytes)
{
    ASSERT(position < pointer_list_count(list));
    if (!pointer_list_has_block(list)) {
        list->word = NULL;
        return;
    }
    struct pointer_block *block = pointer_list_block(list);
    block->count--;
    if (position == 0) {
        block->start++;
    } else {
        void **at = block->items + block->start + position;
        memmove(at, at + 1, (block->count - position) * sizeof(void *));
    }
    if (block->count == 1) {
        list->word = block->items[block->start];
        free_block(block, bytes);
    } else if (block->count < block->capacity / 3) {
        rebuild(list, bytes);
    }
}

void pointer_list_compact(struct pointer_list *list)
{
    if (pointer_list_has_block(list)) {
        struct pointer_block *block = pointer_list_block(list);
        set_block(list, cell_compact(block, block_size(block->capacity)));
    }
}
