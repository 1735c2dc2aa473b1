/* cell.h -- memory for the items, elements and nodes of a keyspace. Cells of up to 32 KiB lie in
 * slabs (slab.h), larger ones in the heap.
 *
 * A cell has no header, so the caller passes its size to every function. A build with the address
 * sanitizer (-DQUORUM_ASAN) puts all cells in the heap, where the sanitizer can check each one.
 * Only the loop thread may use cells.
 */
#ifndef QUORUM_BASE_CELL_H
#define QUORUM_BASE_CELL_H

#include <stdbool.h>
#include <string.h>

#include "base/mem.h"
#include "base/slab.h"

static inline bool cell_is_in_slab(size_t size)
{
#ifdef QUORUM_ASAN
    (void)size;
    return false;
#else
    return size <= SLAB_PIECE_BYTES_MAX;
#endif
}

/* Returns the bytes that a cell of that size takes: its size class, which is the same in every
 * build. A caller that wants to use them all allocates cell_size(size) bytes. Sizes of one class
 * are interchangeable in cell_free and cell_resize. */
static inline size_t cell_size(size_t size)
{
    size_t step = size <= SLAB_PIECE_BYTES_MAX ? slab_class_step(size) : SLAB_UNIT_BYTES;
    return (size + step - 1) & ~(step - 1);
}

/* For cell_alloc and cell_free. The heap keeps the pages of a freed block, and returning a gigabyte
 * of them at once would pause the node. So when far more has been freed than allocated, each freed
 * cell returns its pages itself. A block from mem_alloc may be freed in this way too. */
void *cell_alloc_in_heap(size_t size) __attribute__((malloc, returns_nonnull, alloc_size(1)));
void cell_free_in_heap(void *memory, size_t size);

/* Returns roughly how many bytes the cells in the heap take. Freeing a block from mem_alloc as a
 * cell also lowers the figure, so use it only to measure growth. */
size_t cell_heap_bytes(void);

/* Returns size bytes (at least 1), uninitialised, at a multiple of 8. */
static inline void *cell_alloc(size_t size)
{
    return cell_is_in_slab(size) ? slab_alloc(size) : cell_alloc_in_heap(size);
}

/* As cell_alloc, zeroed. */
static inline void *cell_alloc_zeroed(size_t size)
{
    return memset(cell_alloc(size), 0, size);
}

static inline void cell_free(void *memory, size_t size)
{
    if (cell_is_in_slab(size)) {
        slab_free(memory, size);
    } else {
        cell_free_in_heap(memory, size);
    }
}

/* Changes the size of a cell and returns its address, which stays the same within a size class
 * (except under the sanitizer). The bytes up to the smaller of the two sizes are kept. */
void *cell_resize(void *memory, size_t size, size_t new_size)
    __attribute__((returns_nonnull, warn_unused_result));

/* If compaction is emptying the cell's slab, copies size bytes to a new cell, frees the old one and
 * returns the new address. Otherwise returns memory. It reads the cell only if it moves it. */
void *cell_compact(void *memory, size_t size) __attribute__((returns_nonnull, warn_unused_result));

/* Sets whether each new cell that is too large for a slab gets its own mapping. Off by default. */
void cell_map_large(bool is_on);

/* For tests: while this is on, cell_compact moves every cell of up to 256 KiB and overwrites the
 * old copy, so that a stale pointer shows. */
void cell_force_moves(bool is_forced);

#endif
