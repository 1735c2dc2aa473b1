/* row_batch.h -- rows of a snapshot, gathered to be written in the order that their table lies in.
 *
 * Private to storage. The rows stay encoded, where they are; 32 bytes are kept for each. Zeroed
 * memory is an empty batch.
 */
#ifndef QUORUM_STORAGE_STATE_ROW_BATCH_H
#define QUORUM_STORAGE_STATE_ROW_BATCH_H

#include <stddef.h>
#include <stdint.h>

#include "base/state_row.h"

struct row_place {
    const uint8_t *key;
    uint32_t key_bytes;
    uint32_t slot;
    uint32_t row_bytes;
    uint32_t key_at; /* in the row */
    uint64_t sign;   /* sort key: first state_row.slot, then eight bytes of the key */
};

struct row_batch {
    struct row_place *places;
    size_t count;
    size_t capacity;
};

void row_batch_deinit(struct row_batch *batch);

/* Adds encoded rows (state_row.h) that are well formed, borrowed until the batch is cleared. */
void row_batch_add(struct row_batch *batch, struct slice rows);

/* Puts them in the order of their slots and keys, of which there are no two alike. */
void row_batch_sort(struct row_batch *batch);

/* The row at a position, its key and value borrowed. */
struct state_row row_batch_at(const struct row_batch *batch, size_t position);

/* Forgets the rows. */
void row_batch_clear(struct row_batch *batch);

#endif
