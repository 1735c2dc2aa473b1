/* hybrid_request.h -- the arguments of FT.HYBRID: a text search, a vector search, the way to
 * combine them, and then the steps of an aggregation. */
#ifndef QUORUM_SEARCH_AGGREGATE_HYBRID_REQUEST_H
#define QUORUM_SEARCH_AGGREGATE_HYBRID_REQUEST_H

#include "search/aggregate/request.h"

enum hybrid_score { HYBRID_TEXT, HYBRID_VECTOR, HYBRID_COMBINED, HYBRID_SCORES };

/* What becomes of a text score: BM25STD.NORM divides it by the highest one. */
enum text_scale { SCALE_NONE, SCALE_HIGHEST, SCALE_TANH };

/* It borrows from the arguments and from the schema, and must not be copied. */
struct hybrid_request {
    struct query text;
    struct slice scorer;
    enum text_scale scale;
    struct query vector; /* its first distance is that of the search */
    enum vector_metric metric;
    uint64_t window;       /* of each search, only this many documents count */
    uint64_t vector_limit; /* the window, or the K of KNN if that is less */
    bool is_linear;
    double constant;   /* of RRF */
    double weights[2]; /* of LINEAR, by enum hybrid_score */
    /* The scores that have a name, which the plan treats as distances. */
    struct slice names[HYBRID_SCORES];
    enum hybrid_score named[HYBRID_SCORES];
    uint32_t names_count;
    /* Of vector. */
    struct query_node clause;
    struct query_node conjunction;
};

/* Parses the arguments after the index's name. The steps include the default LOAD and LIMIT. Call
 * hybrid_request_deinit and aggregate_request_deinit afterwards, also if this fails. */
MUST_CHECK bool hybrid_request_parse(struct search_arguments arguments, const struct schema *schema,
                                     struct hybrid_request *out, struct aggregate_request *steps,
                                     const struct query_host *host);
void hybrid_request_deinit(struct hybrid_request *request);

#endif
