/* plan.h -- the steps of FT.AGGREGATE, with properties resolved to the columns of rows.
 *
 * Every loaded or computed value has a column of its own, and GROUPBY begins new rows. Column 0
 * orders the rows: it has a document's key, or after SORTBY and GROUPBY a row's position.
 */
#ifndef QUORUM_SEARCH_AGGREGATE_PLAN_H
#define QUORUM_SEARCH_AGGREGATE_PLAN_H

#include "search/aggregate/expression.h"
#include "search/aggregate/reducers.h"
#include "search/aggregate/request.h"

enum { PLAN_COLUMNS_MAX = 4096, PLAN_SAMPLE_MAX = 1000 };

#define PLAN_NO_LIMIT UINT64_MAX

enum source_kind {
    SOURCE_NONE, /* APPLY fills the column */
    SOURCE_KEY,
    SOURCE_SCORE,
    SOURCE_DISTANCE,
    /* These are loaded from the document. */
    SOURCE_VALUE,
    SOURCE_FOLDED_VALUE,
    SOURCE_JSON_TEXT,  /* a JSON value as replies show it */
    SOURCE_ALL_FIELDS, /* a text with the bytes of document_load_all */
};

/* Where a column of a document's row comes from. */
struct plan_source {
    enum source_kind kind;
    uint32_t distance; /* a position in query.distance_names */
    struct slice name; /* of a field, or a path */
    bool is_used;      /* by a step */
    bool is_replied;
};

enum step_kind { STEP_APPLY, STEP_FILTER, STEP_ARRANGE, STEP_GROUP };

struct plan_step {
    enum step_kind kind;
    uint32_t number; /* its position in a plan that has all steps */
    uint32_t width;  /* of the rows that it takes */
    /* APPLY and FILTER */
    struct expression *expression;
    const uint32_t *inputs; /* a column for each property of the expression */
    uint32_t output;
    /* ARRANGE sorts by these keys, of which the last is column 0. GROUP groups by them. */
    struct row_order order;
    uint64_t offset;
    uint64_t limit;
    bool counts_dropped; /* the reply's total includes the rows beyond the offset and the limit */
    /* GROUP makes rows of column 0, the keys and the reducers. */
    uint32_t output_width;
    struct reducer *reducers;
    uint32_t reducers_count;
};

struct plan_property {
    struct slice name;
    uint32_t column;
    uint32_t replied_column;
    bool is_implicit; /* only a step has asked for it, so LOAD may replace it */
};

/* It borrows from the request, the schema and the query. */
struct plan {
    struct plan_source *sources; /* one for each column of a document's row */
    uint32_t sources_count;
    struct plan_step *steps; /* at least one of them is ARRANGE or GROUP */
    uint32_t steps_count;
    uint32_t dropped_count; /* further steps, which do not run; sources borrow names from them */
    struct plan_property *properties; /* of the reply's rows */
    uint32_t properties_count;
    uint32_t all_fields;   /* their column with SOURCE_ALL_FIELDS, or 0 */
    uint32_t score_column; /* of a document's row; 0: it has no scores */
    /* Of a plan that selects, and otherwise 0 and NULL. */
    uint32_t key_column;
    const bool *is_kept; /* for each column: whether it matters from the first ARRANGE on */
    struct datum_store store;
};

struct plan_input {
    const struct aggregate_request *request;
    const struct schema *schema;
    const struct query *query;
    /* It keeps the keys, so that plan_narrow can follow. The request must not have GROUPBY. */
    bool selects;
    uint64_t limit; /* for a request without SORTBY and LIMIT; 0: none */
};

/* Fills a zeroed plan. Call plan_deinit afterwards. False: an error, or the work was stopped. */
MUST_CHECK bool plan_build(struct plan *plan, struct plan_input input, struct search_work *work,
                           struct search_error *error);
void plan_deinit(struct plan *plan);

/* The number of first rows in its order that an ARRANGE step needs. */
static inline uint64_t plan_rows_wanted(const struct plan_step *step)
{
    return step->limit == 0 || step->limit == PLAN_NO_LIMIT ? step->limit
                                                            : step->offset + step->limit;
}

#endif
