/* mem.h -- allocation that cannot fail: out of memory is logged and stops the process.
 *
 * Sizes that come from outside are checked against a limit before they get here.
 */
#ifndef QUORUM_BASE_MEM_H
#define QUORUM_BASE_MEM_H

#include <stddef.h>
#include <stdint.h>

/* Returns size bytes (at least 1), uninitialised; the caller frees with mem_free. */
void *mem_alloc(size_t size) __attribute__((malloc, returns_nonnull, alloc_size(1)));

/* As mem_alloc for count * size bytes, zeroed; the product is checked for overflow. */
void *mem_alloc_zeroed(size_t count, size_t size)
    __attribute__((malloc, returns_nonnull, alloc_size(1, 2)));

/* As mem_alloc_zeroed, for an array whose pages will all be used. A large one gets huge pages. */
void *mem_alloc_table(size_t count, size_t size)
    __attribute__((malloc, returns_nonnull, alloc_size(1, 2)));

/* Grows or shrinks; memory may be NULL. The old pointer is gone afterwards. */
void *mem_realloc(void *memory, size_t size) __attribute__((returns_nonnull, alloc_size(2)));

/* As mem_realloc, for a block of size bytes that may go on growing in small steps. Once it has a
 * few megabytes it is no longer copied, which would pause the caller for longer each time. */
void *mem_extend(void *memory, size_t size, size_t new_size)
    __attribute__((returns_nonnull, alloc_size(3)));

/* Makes room for one more item behind count of them in an array that doubles. Returns where it is
 * now; memory may be NULL, with capacity 0. */
void *mem_grow(void *memory, uint32_t count, uint32_t *capacity, size_t item_size);

/* Copies a NUL-terminated string; the caller frees with mem_free. */
char *mem_copy_string(const char *text) __attribute__((malloc, returns_nonnull));

/* Copies size bytes and adds a NUL behind them; the caller frees with mem_free. */
char *mem_copy_bytes(const void *bytes, size_t size) __attribute__((malloc, returns_nonnull));

/* Frees; NULL is allowed. */
void mem_free(void *memory);

/* Returns size bytes, a power of two of at least a page, that begin at a multiple of size and lie
 * outside the heap: zeroed, each page taking memory when it is first touched. The caller gives them
 * back with mem_unmap. */
void *mem_reserve(size_t size) __attribute__((malloc, returns_nonnull, alloc_size(1)));
void mem_unmap(void *memory, size_t size);

/* As mem_reserve, but no page is accessible yet. */
void *mem_reserve_revoked(size_t size) __attribute__((returns_nonnull));

/* Makes inaccessible pages of such memory readable and writable. */
void mem_grant(void *memory, size_t size);

/* Has whole pages of such memory taken now, in one call, for all of it will soon be written to: a
 * fault for each can take longer than what writes there. */
void mem_populate(void *memory, size_t size);

/* Returns the whole pages within a range of any allocated memory to the system. Their contents are
 * lost, and they take memory again when they are next touched. */
void mem_discard(void *memory, size_t size);

/* Asks for transparent huge pages in a range that is large enough for one. */
void mem_prefer_huge_pages(void *memory, size_t size);

/* Excludes a range from transparent huge pages, until a large block is allocated in it. The kernel
 * would otherwise fill the pages that were returned to the system, to make huge ones. */
void mem_avoid_huge_pages(void *memory, size_t size);

/* Begins to fetch memory into the cache; any address will do. To gcc a function that does nothing
 * else has no effect, and calls of it are dropped: the empty statement is one. */
static inline void mem_prefetch(const void *memory)
{
    __builtin_prefetch(memory);
    __asm__ volatile("");
}

/* The bytes that mem_alloc takes for a size, with glibc's header and rounding; 0 for none. It is
 * calculated, because what the allocator reports depends on earlier allocations. */
static inline size_t mem_heap_bytes(size_t size)
{
    enum { HEADER_BYTES = 8, UNIT_BYTES = 16 };
    return size == 0 ? 0 : (size + HEADER_BYTES + UNIT_BYTES - 1) / UNIT_BYTES * UNIT_BYTES;
}

#endif
