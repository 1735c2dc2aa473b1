/* datum_store.h -- memory for values that are freed together. It is reserved from a query's work.
 */
#ifndef QUORUM_SEARCH_AGGREGATE_DATUM_STORE_H
#define QUORUM_SEARCH_AGGREGATE_DATUM_STORE_H

#include "base/buf.h"
#include "search/search_work.h"

/* Zeroed memory is empty. */
struct datum_store {
    struct store_chunk *chunk; /* the newest one */
    size_t used;               /* of that chunk */
    uint64_t bytes;            /* of all chunks */
    uint64_t reserved;         /* the most bytes that it has had */
};

/* Returns uninitialized bytes that are aligned to 8. NULL: the work was stopped. */
void *datum_store_take(struct datum_store *store, size_t size, struct search_work *work);

/* Frees all values, and keeps the reservation for the next ones. */
void datum_store_clear(struct datum_store *store);

/* Frees all values, and releases the reservation unless work is NULL. It may pause. */
void datum_store_deinit(struct datum_store *store, struct search_work *work);

/* Grows a block that may be NULL, and reserves the growth. It may pause. NULL: the
 * work was stopped, and the block is unchanged. */
void *datum_block_grow(void *block, size_t size, size_t new_size, struct search_work *work);

/* Frees such a block, and releases its reservation. It may pause. */
void datum_block_free(void *block, size_t size, struct search_work *work);

/* As buf_reserve, but it reserves the growth from the work. False: the work was stopped. */
MUST_CHECK bool datum_make_room(struct buf *buf, size_t size, struct search_work *work);

#endif
