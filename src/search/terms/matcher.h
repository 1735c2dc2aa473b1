/* matcher.h -- walks the documents that match a query tree in ascending order, and scores them.
 *
 * Matches and scores depend only on the live documents, and never on the history of the index.
 *
 * A word matches itself. Unless it is verbatim, it also matches its stem and the words with that
 * stem, in fields without NOSTEM. The query's language stems it, and a document's language stems
 * the document's words. It also matches the synonyms and sounds that its node asks for.
 * Positions count the words of a document without its stop words, through all its TEXT fields in
 * the schema's order. A field's further value begins 100 after the previous word. A slop limits the
 * other words between the first and the last one. Children without words do not take part in it.
 */
#ifndef QUORUM_SEARCH_TERMS_MATCHER_H
#define QUORUM_SEARCH_TERMS_MATCHER_H

#include "search/terms/matcher_setup.h"

/* Finds a scorer by its name. An empty name means TFIDF. */
MUST_CHECK bool scorer_find(struct slice name, enum scorer *out, struct search_error *error);

/* Whether the scores of a query depend on other documents than the scored one. */
bool matcher_uses_statistics(const struct query *query, struct slice scorer_name);

struct matcher;

/* The setup is copied. NULL: an error, or the query was stopped. */
struct matcher *matcher_open(const struct matcher_setup *setup);
void matcher_close(struct matcher *matcher);

/* The next match; DOC_NONE at the end, and when the query was stopped. */
uint32_t matcher_next(struct matcher *matcher);

/* The score of the current match, whose document has a score of its own. */
double matcher_score(struct matcher *matcher, double document_score);

#endif
