/* matcher_setup.h -- what a matcher works on, and how it scores. See matcher.h. */
#ifndef QUORUM_SEARCH_TERMS_MATCHER_SETUP_H
#define QUORUM_SEARCH_TERMS_MATCHER_SETUP_H

#include "search/query/query.h"
#include "search/search_profile.h"
#include "search/terms/term_index.h"

enum scorer {
    SCORER_TFIDF,
    SCORER_TFIDF_DOCNORM,
    SCORER_BM25,
    SCORER_BM25STD,
    SCORER_DISMAX,
    SCORER_DOCSCORE,
    SCORER_HAMMING, /* always 0, because a query has no payload */
};

struct matcher_setup {
    const struct term_index *terms;
    const struct doc_set *live; /* only these match, and only these count in the statistics */
    uint32_t live_count;
    const struct query *query;
    bool has_scores; /* matcher_score will be called */
    enum scorer scorer;
    struct slice statistics; /* to score with (term_statistics.h); empty: those of live */
    struct buf *counted; /* not NULL: matcher_open writes those of live, and nothing else follows */
    struct search_profile *profile; /* NULL: nothing is measured */
    /* Finds the matches of a QUERY_NUMERIC, GEO, MISSING or VECTOR_RANGE, and may add dead
     * documents. The set is empty, and as large as live. False: the query was stopped. */
    bool (*resolve)(void *context, const struct query_node *node, struct doc_set *out);
    void *context;
    struct search_work *work;
    struct search_error *error;
};

#endif
