/* range_index.h -- pairs of a 64-bit key and a document, ordered by key, for numbers and points.
 *
 * A sorted directory points to sorted leaves. Dead documents remain until a sweep.
 */
#ifndef QUORUM_SEARCH_INDEX_RANGE_INDEX_H
#define QUORUM_SEARCH_INDEX_RANGE_INDEX_H

#include "search/doc_set.h"
#include "search/query/query.h"
#include "search/search_memory.h"
#include "search/search_work.h"

/* Zeroed memory with a search_memory, which it borrows, is empty. */
struct range_index {
    struct search_memory *memory;
    struct range_leaf *leaves;
    uint32_t count;
    uint32_t capacity;
};

void range_index_deinit(struct range_index *index, struct search_work *work);

/* Keys of numbers are ordered as the numbers are. */
uint64_t range_key_of_number(double number);

void range_index_add(struct range_index *index, uint64_t key, uint32_t doc,
                     struct search_work *work);

/* Removes these documents from one leaf. Begin with cursor 0; 0 is returned at the end. Pairs may
 * be added between calls. */
uint64_t range_index_sweep(struct range_index *index, const struct doc_set *dead, uint64_t cursor,
                           struct search_work *work);

struct range_scan {
    uint64_t first; /* both ends belong to the range */
    uint64_t last;
    bool (*accepts)(const void *context, uint64_t key); /* NULL: all keys of the range */
    const void *context;
};

/* Both functions add documents to a set, dead ones too. False: the query was stopped. */
MUST_CHECK bool range_index_scan(const struct range_index *index, const struct range_scan *scan,
                                 struct doc_set *out, struct search_work *work);
MUST_CHECK bool range_index_find_numbers(const struct range_index *index,
                                         const struct numeric_range *range, struct doc_set *out,
                                         struct search_work *work);

#endif
