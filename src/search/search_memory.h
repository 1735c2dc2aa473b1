/* search_memory.h -- allocation that counts the bytes of an index. */
#ifndef QUORUM_SEARCH_SEARCH_MEMORY_H
#define QUORUM_SEARCH_SEARCH_MEMORY_H

#include <stddef.h>
#include <stdint.h>

/* Zeroed memory has counted nothing. */
struct search_memory {
    uint64_t bytes;
    uint32_t frees;
};

/* Allocates, resizes or frees a block that has size bytes now. It is NULL exactly if its size is
 * 0. Added bytes are not initialized. A large block grows without being copied. */
void *search_resize(struct search_memory *memory, void *block, size_t size, size_t new_size);

static inline void *search_alloc(struct search_memory *memory, size_t size)
{
    return search_resize(memory, NULL, 0, size);
}

static inline void search_free(struct search_memory *memory, void *block, size_t size)
{
    (void)search_resize(memory, block, size, 0);
}

/* Makes an array hold at least count items. It grows by a quarter, and new items are zeroed. */
void *search_fit(struct search_memory *memory, void *items, uint32_t *capacity, uint32_t count,
                 size_t item_bytes);

#endif
