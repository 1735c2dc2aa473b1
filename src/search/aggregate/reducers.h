/* reducers.h -- the functions of REDUCE. Their states can be merged, in any order.
 *
 * False means that the work was stopped, or that a reader is bad.
 */
#ifndef QUORUM_SEARCH_AGGREGATE_REDUCERS_H
#define QUORUM_SEARCH_AGGREGATE_REDUCERS_H

#include "search/aggregate/rows.h"

enum reducer_kind {
    /* These keep a few numbers. */
    REDUCER_COUNT,
    REDUCER_SUM,
    REDUCER_AVG,
    REDUCER_STDDEV,
    REDUCER_MIN,
    REDUCER_MAX,
    /* These keep values. */
    REDUCER_QUANTILE,
    REDUCER_COUNT_DISTINCT,
    REDUCER_COUNT_DISTINCTISH,
    REDUCER_TOLIST,
    /* These keep the best candidates. */
    REDUCER_FIRST_VALUE,
    REDUCER_RANDOM_SAMPLE,
};

struct reducer {
    enum reducer_kind kind;
    uint32_t column;
    struct row_key by; /* of FIRST_VALUE; column 0 has the order of the rows */
    double quantile;
    uint32_t sample_size;
    bool has_no_empty_sum; /* SUM without numbers is NaN, and not 0 */
};

/* The sum of two doubles, which has about 106 bits. */
struct long_sum {
    double high;
    double low;
};

/* Of one reducer in one group. Zeroed memory has seen no row. */
struct reducer_state {
    uint64_t count;
    union {
        struct {
            struct long_sum sum; /* MIN and MAX use only sum.high */
            struct long_sum squares;
        };
        struct {
            struct row_node *values;  /* a list of count nodes */
            const struct datum *last; /* a better candidate has to come before this one */
            size_t capacity;          /* the bytes of FIRST_VALUE's only row */
        };
    };
};

/* What all states of one GROUPBY share. Zeroed memory with a work is ready. */
struct reducer_memory {
    struct search_work *work;
    struct row_set distinct;
    struct datum_store kept;
    struct datum_store scratch;
    struct row_list sorted;
};

void reducer_memory_deinit(struct reducer_memory *memory);

MUST_CHECK bool reducer_add(const struct reducer *reducer, struct reducer_state *state,
                            const struct datum *row, struct reducer_memory *memory);

/* Appends a state for reducer_merge. */
MUST_CHECK bool reducer_put(const struct reducer *reducer, struct reducer_state *state,
                            struct buf *out, struct reducer_memory *memory);
MUST_CHECK bool reducer_merge(const struct reducer *reducer, struct reducer_state *state,
                              struct bytes_reader *reader, struct reducer_memory *memory);

/* The result borrows from the memory. */
MUST_CHECK bool reducer_finish(const struct reducer *reducer, struct reducer_state *state,
                               struct datum *out, struct reducer_memory *memory);

#endif
