/* search_memory.h -- allocation that counts the bytes of an index, and keeps what views still read.
 *
 * A view is a copy of an index's top structs. The blocks below them are shared with the index, and
 * copied on write: a change calls search_own before it writes to a block that a query can read. A
 * shared block that is freed or replaced remains until no view needs it.
 */
#ifndef QUORUM_SEARCH_SEARCH_MEMORY_H
#define QUORUM_SEARCH_SEARCH_MEMORY_H

#include <string.h>

#include "search/search_work.h"

/* Each block is followed by the time of its allocation, counted in versions. */
enum { SEARCH_STAMP_BYTES = sizeof(uint64_t) };

/* The blocks that existed at one time. */
struct search_version;

/* Zeroed memory has no versions. */
struct search_history {
    uint64_t now;
    uint64_t shared_before; /* blocks with a lower stamp belong to a version */
    struct search_version *newest;
    struct search_version *dropped; /* their blocks are yet to be freed */
    uint64_t bytes;                 /* of the blocks that only versions have */
    uint64_t kept_lately;           /* blocks, since the last search_history_free_some */
};

/* Zeroed memory has counted nothing. */
struct search_memory {
    uint64_t bytes;
    uint32_t frees;
    struct search_history *history; /* NULL: no block is ever shared */
};

/* Keeps all present blocks as they are, until the version is dropped. */
struct search_version *search_history_keep(struct search_history *history);
void search_history_drop(struct search_history *history, struct search_version *version);

/* Frees some blocks of dropped versions, and returns whether more are left. A change may still read
 * a block that it has replaced, so none may be under way. */
bool search_history_free_some(struct search_history *history, struct search_work *work);

static inline bool search_has_versions(const struct search_memory *memory)
{
    return memory->history != NULL && memory->history->newest != NULL;
}

/* Whether a version has a block of this size. */
static inline bool search_is_shared(const struct search_memory *memory, const void *block,
                                    size_t size)
{
    if (!search_has_versions(memory) || size == 0) {
        return false;
    }
    uint64_t stamp;
    memcpy(&stamp, (const uint8_t *)block + size, sizeof(stamp));
    return stamp < memory->history->shared_before;
}

/* Allocates, resizes or frees a block that has size bytes now. It is NULL exactly if its size is
 * 0. Added bytes are not initialized. A large block grows without being copied, unless it is
 * shared. The result is not shared. */
void *search_resize(struct search_memory *memory, void *block, size_t size, size_t new_size);

static inline void *search_alloc(struct search_memory *memory, size_t size)
{
    return search_resize(memory, NULL, 0, size);
}

static inline void search_free(struct search_memory *memory, void *block, size_t size)
{
    (void)search_resize(memory, block, size, 0);
}

/* Returns the block, or a copy in its place if it is shared. */
static inline void *search_own(struct search_memory *memory, void *block, size_t size)
{
    return search_is_shared(memory, block, size) ? search_resize(memory, block, size, size) : block;
}

/* Makes an array hold at least count items. It grows by a quarter, and new items are zeroed. */
void *search_fit(struct search_memory *memory, void *items, uint32_t *capacity, uint32_t count,
                 size_t item_bytes);

#endif
