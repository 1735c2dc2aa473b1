/* mem_reclaim.h -- lets one owner of expendable memory free it before an allocation needs it. */
#ifndef QUORUM_BASE_MEM_RECLAIM_H
#define QUORUM_BASE_MEM_RECLAIM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Makes room for size bytes, and returns how many more may be allocated before its next call. It
 * runs inside any allocation, except for its own. is_settled is true in mem_reclaim_ahead. */
typedef uint64_t mem_reclaimer(void *context, uint64_t size, bool is_settled);

/* Replaces the reclaimer of the process, and calls it with a size of 0. NULL removes it. */
void mem_reclaim_set(mem_reclaimer *reclaim, void *context);

/* Sets whether the allocations of the calling thread count; at first they do not. They may count
 * only in the thread that is running the event loop. */
void mem_reclaim_in_this_thread(bool is_on);

/* An allocator calls this before it takes size further bytes. */
void mem_reclaim_before(uint64_t size);

/* Makes room for size bytes that will be needed soon. The caller must not be inside an operation on
 * the keyspace or an index, because paused queries may end here. */
void mem_reclaim_ahead(uint64_t size);

/* The copies of a write below this size fit into the node's reserve. */
enum { MEM_LARGE_WRITE_BYTES = 1024 * 1024 };

/* Calls mem_reclaim_ahead before a large write is copied. */
static inline void mem_reclaim_for_copies(uint64_t size, uint32_t copies)
{
    if (size >= MEM_LARGE_WRITE_BYTES) {
        mem_reclaim_ahead(size * copies);
    }
}

/* As mem_alloc, but avoids growing the heap of a small node, whose holes do not count as free. */
void *mem_alloc_returnable(size_t size) __attribute__((returns_nonnull));

#endif
