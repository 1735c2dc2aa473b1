/* queue_memory.c -- see queue_memory.h. A thing's piece is found by its address. */
#include "base/queue_memory.h"

#include <stdalign.h>
#include <stdint.h>

#include "base/assert.h"
#include "base/mem.h"

/* GCC brings it along; a clang that has no sanitizers installed lacks it. */
#if __has_include(<sanitizer/asan_interface.h>)
#include <sanitizer/asan_interface.h>
#else
#define ASAN_POISON_MEMORY_REGION(memory, size) ((void)(memory), (void)(size))
#define ASAN_UNPOISON_MEMORY_REGION(memory, size) ((void)(memory), (void)(size))
#endif

struct piece {
    size_t used;      /* bytes from its begin */
    size_t populated; /* bytes from its begin that have their pages */
    uint32_t count;   /* of things in it that are not freed */
    enum queue_memory_use use;
    struct piece *next; /* of the spare ones */
};

enum {
    ALIGNMENT = alignof(max_align_t),
    /* On a virtual machine, a whole piece of fresh memory can take 4 ms. */
    POPULATE_BYTES = 64 * 1024,
    /* Things of this size fill a piece soon, and one huge page costs less than its small ones. */
    HEAVY_BYTES = 32 * 1024,
};

static const size_t piece_begin = (sizeof(struct piece) + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;

static struct piece *current[QUEUE_MEMORY_USES]; /* things are cut from it; NULL: none yet */
static struct piece *spares;                     /* empty ones, the next to begin */
static uint32_t spares_count;
static uint32_t spares_left_over; /* the least there were since the last trim */
static size_t mapped_bytes;

static struct piece *begin_piece(enum queue_memory_use use, size_t size)
{
    struct piece *piece = spares;
    if (piece != NULL) {
        spares = piece->next;
        spares_count--;
        spares_left_over = spares_left_over < spares_count ? spares_left_over : spares_count;
    } else {
        piece = mem_reserve(QUEUE_MEMORY_PIECE_BYTES);
        if (size >= HEAVY_BYTES) {
            mem_populate(piece, QUEUE_MEMORY_PIECE_BYTES);
            piece->populated = QUEUE_MEMORY_PIECE_BYTES;
        } else {
            mem_avoid_huge_pages(piece, QUEUE_MEMORY_PIECE_BYTES);
        }
        mapped_bytes += QUEUE_MEMORY_PIECE_BYTES;
    }
    *piece = (struct piece){.used = piece_begin, .populated = piece->populated, .use = use};
    return piece;
}

static void give_back(struct piece *piece)
{
    ASAN_UNPOISON_MEMORY_REGION(piece, QUEUE_MEMORY_PIECE_BYTES);
    mem_unmap(piece, QUEUE_MEMORY_PIECE_BYTES);
    mapped_bytes -= QUEUE_MEMORY_PIECE_BYTES;
}

static void end_piece(struct piece *piece)
{
    if (spares_count == QUEUE_MEMORY_SPARES) {
        give_back(piece);
        return;
    }
    piece->next = spares;
    spares = piece;
    spares_count++;
}

void *queue_memory_alloc(enum queue_memory_use use, size_t size)
{
    ASSERT(size > 0);
    ASSERT(size <= QUEUE_MEMORY_BYTES_MAX);
    size_t rounded = (size + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
    struct piece *piece = current[use];
    if (piece == NULL || piece->used + rounded > QUEUE_MEMORY_PIECE_BYTES) {
        piece = begin_piece(use, size);
        current[use] = piece;
    }
    uint8_t *memory = (uint8_t *)piece + piece->used;
    piece->used += rounded;
    piece->count++;
    if (piece->used > piece->populated) {
        size_t end = (piece->used + POPULATE_BYTES - 1) / POPULATE_BYTES * POPULATE_BYTES;
        mem_populate((uint8_t *)piece + piece->populated, end - piece->populated);
        piece->populated = end;
    }
    ASAN_UNPOISON_MEMORY_REGION(memory, size);
    return memory;
}

void queue_memory_free(void *memory, size_t size)
{
    uintptr_t offset = (uintptr_t)memory % QUEUE_MEMORY_PIECE_BYTES;
    struct piece *piece = (struct piece *)(void *)((uint8_t *)memory - offset);
    ASAN_POISON_MEMORY_REGION(memory, size);
    ASSERT(piece->count > 0);
    if (--piece->count > 0) {
        return;
    }
    if (piece == current[piece->use]) {
        piece->used = piece_begin;
    } else {
        end_piece(piece);
    }
}

void queue_memory_trim(void)
{
    if (spares_left_over > 0) {
        struct piece *piece = spares;
        spares = piece->next;
        spares_count--;
        give_back(piece);
    }
    spares_left_over = spares_count;
}

void queue_memory_trim_all(void)
{
    for (uint32_t use = 0; use < QUEUE_MEMORY_USES; use++) {
        if (current[use] != NULL && current[use]->count == 0) {
            give_back(current[use]);
            current[use] = NULL;
        }
    }
    while (spares_count > 0) {
        queue_memory_trim();
    }
}

size_t queue_memory_mapped_bytes(void)
{
    return mapped_bytes;
}
