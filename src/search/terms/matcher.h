/* matcher.h -- walks the documents that match a query tree in ascending order, and scores them.
 *
 * Matches and scores depend only on the live documents, and never on the history of the index.
 *
 * A word matches itself. Unless it is verbatim, it also matches its stem and the words with that
 * stem, in fields without NOSTEM. The query's language stems it, and a document's language stems
 * the document's words.
 * Positions count the words of a document without its stop words, through all its TEXT fields in
 * the schema's order. A field's further value begins 100 after the previous word. A slop limits the
 * other words between the first and the last one. Children without words do not take part in it.
 */
#ifndef QUORUM_SEARCH_TERMS_MATCHER_H
#define QUORUM_SEARCH_TERMS_MATCHER_H

#include "search/query/query.h"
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

/* Finds a scorer by its name. An empty name means TFIDF. */
MUST_CHECK bool scorer_find(struct slice name, enum scorer *out, struct search_error *error);

struct matcher_setup {
    const struct term_index *terms;
    const struct doc_set *live; /* only these match, and only these count in the statistics */
    uint32_t live_count;
    const struct query *query;
    bool has_scores; /* matcher_score will be called */
    enum scorer scorer;
    /* Finds the matches of a QUERY_NUMERIC, GEO, MISSING or VECTOR_RANGE, and may add dead
     * documents. The set is empty, and as large as live. False: the query was stopped. */
    bool (*resolve)(void *context, const struct query_node *node, struct doc_set *out);
    void *context;
    struct search_work *work;
    struct search_error *error;
};

struct matcher;

/* The setup is copied. NULL: an error, or the query was stopped. */
struct matcher *matcher_open(const struct matcher_setup *setup);
void matcher_close(struct matcher *matcher);

/* The next match; DOC_NONE at the end, and when the query was stopped. */
uint32_t matcher_next(struct matcher *matcher);

/* The score of the current match, whose document has a score of its own. */
double matcher_score(struct matcher *matcher, double document_score);

#endif
