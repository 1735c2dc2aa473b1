/* row_index.c -- see row_index.h. */
#include "base/row_index.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"

/* Cell i holds both row i and the head of bucket i. */
struct row_index_cell {
    uint32_t hash;
    uint32_t older; /* the next row in this row's bucket */
    uint32_t head;
};

void row_index_deinit(struct row_index *index)
{
    mem_free(index->cells);
    *index = (struct row_index){0};
}

void row_index_copy(struct row_index *out, const struct row_index *index)
{
    *out = *index;
    if (index->capacity > 0) {
        out->cells = mem_alloc(index->capacity * sizeof(*index->cells));
        memcpy(out->cells, index->cells, index->capacity * sizeof(*index->cells));
    }
}

static void link_row(struct row_index *index, uint32_t row)
{
    struct row_index_cell *bucket = &index->cells[index->cells[row].hash & (index->capacity - 1)];
    index->cells[row].older = bucket->head;
    bucket->head = row;
}

static void grow(struct row_index *index)
{
    ASSERT(index->capacity <= UINT32_MAX / 2);
    index->capacity = index->capacity == 0 ? 2 : index->capacity * 2;
    index->cells = mem_realloc(index->cells, index->capacity * sizeof(*index->cells));
    for (uint32_t i = 0; i < index->capacity; i++) {
        index->cells[i].head = ROW_INDEX_NONE;
    }
    for (uint32_t row = 0; row < index->count; row++) {
        link_row(index, row);
    }
}

void row_index_add(struct row_index *index, uint64_t hash)
{
    if (index->count == index->capacity) {
        grow(index);
    }
    index->cells[index->count].hash = (uint32_t)hash;
    link_row(index, index->count++);
}

static uint32_t skip_other_hashes(const struct row_index *index, uint32_t row, uint32_t hash)
{
    while (row != ROW_INDEX_NONE && index->cells[row].hash != hash) {
        row = index->cells[row].older;
    }
    return row;
}

uint32_t row_index_first(const struct row_index *index, uint64_t hash)
{
    if (index->count == 0) {
        return ROW_INDEX_NONE;
    }
    return skip_other_hashes(index, index->cells[hash & (index->capacity - 1)].head,
                             (uint32_t)hash);
}

uint32_t row_index_next(const struct row_index *index, uint32_t row)
{
    return skip_other_hashes(index, index->cells[row].older, index->cells[row].hash);
}
