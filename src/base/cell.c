/* cell.c -- see cell.h. */
#include "base/cell.h"

#include "base/mem_reclaim.h"

enum { POISON = 0xdb, SPARE_BYTES_MAX = 32 * 1024 * 1024, FORCED_BYTES_MAX = 256 * 1024 };

static bool moves_every_cell;
static bool maps_large_cells;
static size_t spare_bytes; /* freed into the heap with their pages, and not allocated again */
static size_t heap_bytes;

static void note_taken(size_t size)
{
    heap_bytes += size;
    spare_bytes -= size < spare_bytes ? size : spare_bytes;
}

static void note_unused(void *memory, size_t size)
{
    heap_bytes -= size < heap_bytes ? size : heap_bytes;
    if (spare_bytes < SPARE_BYTES_MAX) {
        spare_bytes += size;
    } else {
        mem_discard(memory, size);
    }
}

void *cell_alloc_in_heap(size_t size)
{
    note_taken(size);
    return maps_large_cells ? mem_alloc_returnable(size) : mem_alloc(size);
}

void cell_free_in_heap(void *memory, size_t size)
{
    note_unused(memory, size);
    mem_free(memory);
}

size_t cell_heap_bytes(void)
{
    return heap_bytes;
}

void *cell_resize(void *memory, size_t size, size_t new_size)
{
    if (!cell_is_in_slab(size) && !cell_is_in_slab(new_size)) {
        if (new_size < size) {
            note_unused((uint8_t *)memory + new_size, size - new_size);
            return mem_realloc(memory, new_size);
        }
        note_taken(new_size - size);
        return mem_extend(memory, size, new_size);
    }
    if (cell_size(size) == cell_size(new_size)) {
        return memory;
    }
    void *resized = memcpy(cell_alloc(new_size), memory, size < new_size ? size : new_size);
    cell_free(memory, size);
    return resized;
}

void *cell_compact(void *memory, size_t size)
{
    if (!moves_every_cell || size > FORCED_BYTES_MAX) {
        return cell_is_in_slab(size) ? slab_compact(memory, size) : memory;
    }
    void *moved = memcpy(cell_alloc(size), memory, size);
    memset(memory, POISON, size);
    cell_free(memory, size);
    return moved;
}

void cell_map_large(bool is_on)
{
    maps_large_cells = is_on;
}

void cell_force_moves(bool is_forced)
{
    moves_every_cell = is_forced;
}
