/* search_index.h -- the contents of one index on one node: its documents and all their fields.
 *
 * One change may be under way at a time. A query that can pause reads a view, which later changes
 * do not affect. Apart from approximate neighbours, results depend only on the current documents.
 */
#ifndef QUORUM_SEARCH_INDEX_SEARCH_INDEX_H
#define QUORUM_SEARCH_INDEX_SEARCH_INDEX_H

#include "search/index/hits.h"
#include "search/query/query.h"

struct search_index;
struct search_profile;
struct slot_set;

/* Borrows the schema. The seed keys its hash tables. */
struct search_index *search_index_create(const struct schema *schema, uint64_t seed);
void search_index_destroy(struct search_index *index, struct search_work *work);

/* ---- Changes ---- */

/* Switches to a schema that has the same options and fields, and further fields after them. A
 * document lacks those until it is put again. Open views still borrow the former schema. */
void search_index_extend(struct search_index *index, const struct schema *schema);

/* Adds or replaces a document, which has to stay valid during pauses. This is cheap if no indexed
 * value has changed. A document with a failure is only counted, until it is replaced or removed. */
void search_index_put(struct search_index *index, const struct document *document,
                      struct search_work *work);

/* The key need not be there. */
void search_index_remove(struct search_index *index, struct slice key, struct search_work *work);

/* Does a little work that no result waits for, and returns whether more is left. */
bool search_index_maintain(struct search_index *index, struct search_work *work);

/* The earliest expiry_ms of all documents, or INT64_MAX. Unless key is NULL, it gets that
 * document's key, which is borrowed until the next change. */
int64_t search_index_next_expiry(const struct search_index *index, struct slice *key);

/* ---- Views ---- */

/* The index as it is now, for the functions under "Queries". No change may be under way. This takes
 * time in proportion to the fields. While the view is open, changes copy what they overwrite. */
const struct search_index *search_index_open_view(struct search_index *index);
/* At any time, but before the index is destroyed. */
void search_index_close_view(struct search_index *index, const struct search_index *opened);

/* Whether closed views have left memory to be freed. */
bool search_index_has_garbage(const struct search_index *index);
/* A change that frees some of that memory, and returns whether more is left. */
bool search_index_free_garbage(struct search_index *index, struct search_work *work);

/* ---- Queries ---- */

struct index_search {
    const struct query *query;
    struct slice scorer;
    bool has_scores;               /* implied by HIT_ORDER_SCORE */
    const struct slot_set *hidden; /* keys of these slots do not match; NULL: none */
    bool has_in_keys;
    struct text_list in_keys;
    enum hit_order order;
    bool is_descending;
    uint32_t field;    /* of HIT_ORDER_VALUE: a NUMERIC field, or a SORTABLE TEXT or TAG field */
    uint32_t distance; /* of HIT_ORDER_DISTANCE: a position in query.distance_names */
    uint64_t limit;    /* only the first hits in that order are returned; UINT64_MAX: all */
    struct slice first_key;         /* lower keys count in the total, but are no hits */
    struct slice statistics;        /* for the scores (term_statistics.h); empty: the index's own */
    struct buf *counted;            /* not NULL: it gets the index's own, and there are no hits */
    struct search_profile *profile; /* NULL: nothing is measured */
};

/* How many of the schema's first fields include all that a search reads; at least 1. */
uint32_t index_search_count_fields(const struct index_search *search, const struct schema *schema);

static inline bool index_search_has_scores(const struct index_search *search)
{
    return search->limit > 0 && (search->has_scores || search->order == HIT_ORDER_SCORE);
}

/* Fills zeroed hits. Call hits_deinit afterwards. False: an error, or the query was stopped. */
MUST_CHECK bool search_index_find(const struct search_index *index,
                                  const struct index_search *search, struct hits *out,
                                  struct search_work *work, struct search_error *error);

/* Appends the tags of a TAG field as slices (bytes.h), in the order of their bytes. Keys of hidden
 * slots, which may be NULL, do not count. False: the query was stopped. */
MUST_CHECK bool search_index_list_tags(const struct search_index *index, uint32_t field,
                                       const struct slot_set *hidden, struct buf *out,
                                       struct search_work *work);

struct index_figures {
    uint64_t documents;
    uint64_t failures;
    uint64_t max_doc; /* numbers that are in use, or dead */
    uint64_t terms;
    uint64_t records;
    uint64_t unlinked_vectors;
    uint64_t term_bytes;
    uint64_t vector_bytes;
    uint64_t document_bytes;
    uint64_t column_bytes; /* numbers, points and sortable values */
    uint64_t bytes;        /* all of it */
    uint64_t view_bytes;   /* further memory that only views need */
    /* Of the last failure, or empty. They are borrowed until the next change. */
    struct slice failed_key;
    struct slice failure;
};

/* The counts leave out the keys of hidden slots, which may be NULL. It takes constant time, or
 * time in proportion to the hidden slots, and may be called while a change is paused. Of a view,
 * only the numbers are valid. */
struct index_figures search_index_figures(const struct search_index *index,
                                          const struct slot_set *hidden);

#endif
