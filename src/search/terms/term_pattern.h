/* term_pattern.h -- tests terms against a prefix, suffix, infix, wildcard or fuzzy word.
 *
 * ? and an edit apply to a character of UTF-8, or to a byte that is none.
 */
#ifndef QUORUM_SEARCH_TERMS_TERM_PATTERN_H
#define QUORUM_SEARCH_TERMS_TERM_PATTERN_H

#include "search/query/query.h"
#include "search/search_work.h"

/* The bytes with which every matching term begins. They are borrowed from the node. */
struct slice term_pattern_start(const struct query_node *pattern);

/* The term begins with term_pattern_start. Also false if the query was stopped. */
bool term_pattern_matches(const struct query_node *pattern, struct slice term,
                          struct search_work *work);

#endif
