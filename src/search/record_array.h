/* record_array.h -- an array of equal records in blocks, which grows and shrinks at its end.
 *
 * No operation copies or frees more than one block. Blocks are aligned to cache lines. The first
 * block starts small, so a push can move records. Unlike base/paged_array.h, it counts its
 * memory, shares its blocks with views, and limits a block in bytes, because one vector can have
 * 256 KB.
 */
#ifndef QUORUM_SEARCH_RECORD_ARRAY_H
#define QUORUM_SEARCH_RECORD_ARRAY_H

#include "search/search_memory.h"
#include "search/search_work.h"

enum { RECORD_ALIGNMENT = 64 };

struct record_array {
    struct search_memory *memory;
    uint8_t **blocks;
    size_t record_bytes;
    uint32_t blocks_capacity;
    uint32_t shift; /* a whole block has 2^shift records */
    uint32_t count;
    uint32_t capacity;
};

/* An empty array, which holds no memory. */
struct record_array record_array_of(struct search_memory *memory, size_t record_bytes);

/* The first aligned address in an allocation that has RECORD_ALIGNMENT spare bytes. */
static inline uint8_t *record_align(uint8_t *allocation)
{
    return allocation + (-(uintptr_t)allocation & (RECORD_ALIGNMENT - 1));
}

/* Only an array that no query reads may be changed through this. */
static inline void *record_array_in_place(const struct record_array *array, uint32_t position)
{
    return record_align(array->blocks[position >> array->shift]) +
           (position & ((1U << array->shift) - 1)) * array->record_bytes;
}

static inline const void *record_array_at(const struct record_array *array, uint32_t position)
{
    return record_array_in_place(array, position);
}

/* The slow path of record_array_change. */
void record_array_own(struct record_array *array, uint32_t position);

/* A record that may be written to. Earlier results of record_array_at may miss such writes. */
static inline void *record_array_change(struct record_array *array, uint32_t position)
{
    if (search_has_versions(array->memory)) {
        record_array_own(array, position);
    }
    return record_array_in_place(array, position);
}

/* Appends a record, which is not initialized. */
void *record_array_push(struct record_array *array);

/* Drops the records from this position on. With 0, it frees all memory. */
void record_array_truncate(struct record_array *array, uint32_t count, struct search_work *work);

#endif
