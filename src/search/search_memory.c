/* search_memory.c -- see search_memory.h. */
#include "search/search_memory.h"

#include <string.h>

#include "base/mem.h"
#include "base/min_max.h"

enum { FREES_AT_ONCE = 256 };

/* glibc merges small free blocks only when a large one is requested, and then all of them: after a
 * million documents were removed, that would take 100 ms. */
static void merge_free_blocks(void)
{
    enum { LARGE_BYTES = 4096 };
    void *volatile block = mem_alloc(LARGE_BYTES);
    mem_free(block);
}

void *search_resize(struct search_memory *memory, void *block, size_t size, size_t new_size)
{
    memory->bytes += mem_heap_bytes(new_size) - mem_heap_bytes(size);
    if (new_size == 0) {
        mem_free(block);
        if (++memory->frees % FREES_AT_ONCE == 0) {
            merge_free_blocks();
        }
        return NULL;
    }
    return new_size > size && size > 0 ? mem_extend(block, size, new_size)
                                       : mem_realloc(block, new_size);
}

void *search_fit(struct search_memory *memory, void *items, uint32_t *capacity, uint32_t count,
                 size_t item_bytes)
{
    enum { GROWTH_BYTES_MAX = 1024 * 1024 }; /* so that zeroing never takes long */
    if (count <= *capacity) {
        return items;
    }
    const uint64_t spare = min_u64(count / 4 + 3, GROWTH_BYTES_MAX / item_bytes);
    const size_t size = *capacity * item_bytes;
    *capacity = (uint32_t)min_u64(count + spare, UINT32_MAX);
    uint8_t *grown = search_resize(memory, items, size, *capacity * item_bytes);
    memset(grown + size, 0, *capacity * item_bytes - size);
    return grown;
}
