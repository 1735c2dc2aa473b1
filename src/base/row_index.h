/* row_index.h -- a hash index over the rows of an array that only grows.
 *
 * The caller keeps the rows and compares them. The index returns the numbers of the rows that were
 * added with a given hash, the newest first, so results never depend on the layout of the table.
 */
#ifndef QUORUM_BASE_ROW_INDEX_H
#define QUORUM_BASE_ROW_INDEX_H

#include <stdint.h>

#define ROW_INDEX_NONE UINT32_MAX

/* Zeroed memory is an empty index. */
struct row_index {
    struct row_index_cell *cells;
    uint32_t count;
    uint32_t capacity; /* 0 or a power of two */
};

/* Frees the memory; the index is empty and usable afterwards. */
void row_index_deinit(struct row_index *index);

void row_index_copy(struct row_index *out, const struct row_index *index);

/* Adds a row. Rows are numbered from 0 in the order in which they are added. */
void row_index_add(struct row_index *index, uint64_t hash);

/* The newest row with this hash, and the next older row with the same hash as `row`; or
 * ROW_INDEX_NONE. Only 32 bits of a hash are compared. */
uint32_t row_index_first(const struct row_index *index, uint64_t hash);
uint32_t row_index_next(const struct row_index *index, uint32_t row);

#define row_index_for_each(row, index, hash)                                                       \
    for (uint32_t row = row_index_first(index, hash); (row) != ROW_INDEX_NONE;                     \
         (row) = row_index_next(index, row))

#endif
