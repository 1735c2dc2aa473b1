/* vector_index.h -- the vectors of one field, searched exhaustively or through an HNSW graph.
 *
 * A vector can be found as soon as it is stored. vector_index_maintain links it into the graph
 * later, and queries scan it until then. A document may have several vectors, of which the nearest
 * one counts. Distances are those of Redis: squared L2, 1 - IP, and 1 - cosine.
 *
 * Any bytes are a valid vector. A distance can be infinite or NaN, and NaN is the farthest. The
 * cosine of a zero vector is NaN, as in Redis.
 */
#ifndef QUORUM_SEARCH_VECTOR_VECTOR_INDEX_H
#define QUORUM_SEARCH_VECTOR_VECTOR_INDEX_H

#include "search/doc_set.h"
#include "search/query/query.h"
#include "search/search_memory.h"
#include "search/search_work.h"
#include "search/vector/neighbor.h"

struct vector_index;

/* Borrows the memory. The seed decides the levels of the graph. */
struct vector_index *vector_index_create(const struct vector_options *options,
                                         struct search_memory *memory, uint64_t seed);
void vector_index_destroy(struct vector_index *index, struct search_work *work);

/* A copy for a view, which shares all blocks (search_memory.h). Free it with mem_free. */
struct vector_index *vector_index_copy_top(const struct vector_index *index);
/* Call this after search_history_keep, before the next change. */
void vector_index_own_sets(struct vector_index *index);

/* Removes the vectors of old_doc, and stores those of doc. Either may be DOC_NONE, or have no
 * vectors. Vectors that have not changed keep their links. old_doc is free again at once. */
void vector_index_replace(struct vector_index *index, uint32_t old_doc, uint32_t doc,
                          const struct field_values *values, struct search_work *work);

/* Links one vector, or repairs the graph around a few removed ones, and returns whether more is
 * left. Anything may happen between two calls. */
bool vector_index_maintain(struct vector_index *index, struct search_work *work);

/* The caller frees the items with mem_free, also after a failure. */
struct neighbors {
    struct neighbor *items; /* each document once, in no order */
    uint32_t count;
};

struct vector_search {
    const struct vector_query *query;
    const struct doc_set *allowed; /* NULL: all documents */
    uint32_t allowed_count;
    /* Whether document a comes before b at an equal distance. */
    bool (*precedes)(const void *context, uint32_t a, uint32_t b);
    const void *context;
    struct search_work *work;
};

/* Finds query->count documents, or all allowed ones if there are fewer. False: it was stopped. */
MUST_CHECK bool vector_index_find_nearest(const struct vector_index *index,
                                          const struct vector_search *search,
                                          struct neighbors *out);

/* Finds the documents within query->radius. False: it was stopped. */
MUST_CHECK bool vector_index_find_within(const struct vector_index *index,
                                         const struct vector_search *search, struct neighbors *out);

struct vector_figures {
    uint64_t vectors;
    uint64_t unlinked; /* of them, the distinct ones that wait for the graph */
};
struct vector_figures vector_index_figures(const struct vector_index *index);

#endif
