/* record_array.c -- see record_array.h. */
#include "search/record_array.h"

#include <string.h>

#include "base/assert.h"
#include "base/min_max.h"

enum {
    /* A write copies a whole block if a view shares it. Only large records get larger blocks. */
    BLOCK_BYTES = 32 * 1024,
    BLOCK_RECORDS_MIN = 16,
    BLOCK_BYTES_MAX = 256 * 1024,
    FREED_BYTES_PER_STEP = 64,
};

struct record_array record_array_of(struct search_memory *memory, size_t record_bytes)
{
    struct record_array array = {.memory = memory, .record_bytes = record_bytes};
    const size_t bytes =
        min_u64(max_u64(record_bytes * BLOCK_RECORDS_MIN, BLOCK_BYTES), BLOCK_BYTES_MAX);
    while (record_bytes << (array.shift + 1) <= bytes) {
        array.shift++;
    }
    return array;
}

static size_t block_bytes(const struct record_array *array, uint32_t records)
{
    return records * array->record_bytes + RECORD_ALIGNMENT;
}

static void set_block(struct record_array *array, uint32_t number, uint8_t *block)
{
    array->blocks =
        search_own(array->memory, array->blocks, array->blocks_capacity * sizeof(array->blocks[0]));
    array->blocks[number] = block;
}

void record_array_own(struct record_array *array, uint32_t position)
{
    const uint32_t number = position >> array->shift;
    const uint32_t records = min_u32(array->capacity, 1U << array->shift);
    const size_t bytes = block_bytes(array, records);
    uint8_t *shared = array->blocks[number];
    if (search_is_shared(array->memory, shared, bytes)) {
        uint8_t *copy = search_alloc(array->memory, bytes);
        memcpy(record_align(copy), record_align(shared), records * array->record_bytes);
        search_free(array->memory, shared, bytes);
        set_block(array, number, copy);
    }
}

static void grow(struct record_array *array)
{
    const uint32_t whole = 1U << array->shift;
    const uint32_t last = array->capacity >> array->shift;
    const uint32_t records = (uint32_t)min_u64(max_u64(2 * (uint64_t)array->capacity, 1), whole);
    ASSERT(array->capacity < UINT32_MAX - whole);
    array->blocks = search_fit(array->memory, array->blocks, &array->blocks_capacity, last + 1,
                               sizeof(array->blocks[0]));
    uint8_t *block = search_alloc(array->memory, block_bytes(array, records));
    if (last == 0 && array->capacity > 0) {
        memcpy(record_align(block), record_array_at(array, 0), array->count * array->record_bytes);
        search_free(array->memory, array->blocks[0], block_bytes(array, array->capacity));
    }
    set_block(array, last, block);
    array->capacity = last * whole + records;
}

void *record_array_push(struct record_array *array)
{
    if (array->count == array->capacity) {
        grow(array);
    }
    return record_array_change(array, array->count++);
}

void record_array_truncate(struct record_array *array, uint32_t count, struct search_work *work)
{
    const uint32_t whole = 1U << array->shift;
    /* Spare records keep alternating pushes and removals from allocating a block each time. */
    const uint32_t spare_max = count == 0 ? 0 : whole + whole / 2;
    array->count = count;
    while (array->capacity - count > spare_max) {
        const uint32_t records = min_u32(array->capacity, whole);
        array->capacity -= records;
        search_free(array->memory, array->blocks[array->capacity >> array->shift],
                    block_bytes(array, records));
        search_charge(work, block_bytes(array, records) / FREED_BYTES_PER_STEP);
    }
    if (count == 0) {
        search_free(array->memory, array->blocks,
                    array->blocks_capacity * sizeof(array->blocks[0]));
        *array = record_array_of(array->memory, array->record_bytes);
    }
}
