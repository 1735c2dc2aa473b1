/* request.h -- the arguments of FT.AGGREGATE, split into clauses. Names are resolved in plan.h. */
#ifndef QUORUM_SEARCH_AGGREGATE_REQUEST_H
#define QUORUM_SEARCH_AGGREGATE_REQUEST_H

#include "search/query/query.h"
#include "search/search_work.h"

enum { AGGREGATE_CLAUSES_MAX = 1024, AGGREGATE_GROUPINGS_MAX = 32 };

enum clause_kind {
    CLAUSE_LOAD,
    CLAUSE_LOAD_ALL,
    CLAUSE_APPLY,
    CLAUSE_FILTER,
    CLAUSE_GROUPBY,
    CLAUSE_REDUCE, /* only after CLAUSE_GROUPBY or CLAUSE_REDUCE */
    CLAUSE_SORTBY,
    CLAUSE_LIMIT,
};

struct clause {
    enum clause_kind kind;
    bool has_alias;
    struct slice alias;
    struct slice text;      /* an expression, or the name of a reducer */
    struct text_list words; /* the counted arguments */
    int64_t offset;
    int64_t limit; /* of LIMIT, or the MAX of SORTBY, where 0 means none */
};

/* It borrows from the arguments. */
struct aggregate_request {
    struct query_options options;
    bool has_scores;
    bool has_cursor;
    bool takes_bare_names;  /* a property of SORTBY or GROUPBY need not begin with @ */
    int64_t cursor_rows;    /* 0: the default */
    int64_t cursor_idle_ms; /* 0: the default */
    struct clause *clauses;
    uint32_t clauses_count;
    uint32_t clauses_capacity;
};

/* Parses the arguments after the index's name. Call aggregate_request_deinit afterwards, also if
 * this fails. */
MUST_CHECK bool aggregate_request_parse(struct text_list words, struct aggregate_request *out,
                                        struct search_work *work, struct search_error *error);
void aggregate_request_deinit(struct aggregate_request *request);

/* Takes the next option or clause. False: an error. */
MUST_CHECK bool aggregate_request_take(struct search_arguments *arguments,
                                       struct aggregate_request *request);
void aggregate_request_insert(struct aggregate_request *request, uint32_t position,
                              struct clause clause);

#endif
