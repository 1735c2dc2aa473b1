/* hits.h -- the documents that a query has found. They do not refer to the index. */
#ifndef QUORUM_SEARCH_INDEX_HITS_H
#define QUORUM_SEARCH_INDEX_HITS_H

#include "base/buf.h"
#include "search/search_work.h"

/* Ties are broken by ascending keys, so that all nodes and shards agree. */
enum hit_order {
    HIT_ORDER_NONE,
    HIT_ORDER_KEY,
    HIT_ORDER_SCORE, /* the highest first, whatever is_descending says */
    HIT_ORDER_VALUE, /* hits without a value come last in both directions */
    HIT_ORDER_DISTANCE,
};

enum sort_kind { SORT_NONE, SORT_NUMBER, SORT_TEXT };

/* The first value of a field, or a distance. A text is folded unless its field has UNF. */
struct sort_value {
    enum sort_kind kind;
    double number;
    struct slice text;
};

struct hit {
    struct slice key;
    double score;           /* 0 unless scores were asked for */
    struct sort_value sort; /* with HIT_ORDER_VALUE and HIT_ORDER_DISTANCE */
    /* One for each of query.distance_names. NaN: that clause has not found the document. */
    const double *distances;
};

/* Zeroed memory is empty. It owns everything that its hits point to. */
struct hits {
    struct hit *items;
    uint32_t count;
    uint64_t total; /* of all matches, before the limit */
    void *storage;  /* private */
};

void hits_deinit(struct hits *hits);

/* Copies bytes into the storage of the hits. The caller has reserved the memory. */
struct slice hits_keep(struct hits *hits, struct slice bytes);

/* Negative if a comes first, and 0 only for equal keys. */
int hit_compare(const struct hit *a, const struct hit *b, enum hit_order order, bool is_descending);

/* Keeps only the first hits in an order, and sorts them. False: the query was stopped. */
MUST_CHECK bool hits_sort(struct hits *hits, enum hit_order order, bool is_descending,
                          uint64_t limit, struct search_work *work);

#endif
