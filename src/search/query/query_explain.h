/* query_explain.h -- a parsed query as text, in the form of RediSearch's FT.EXPLAIN. */
#ifndef QUORUM_SEARCH_QUERY_QUERY_EXPLAIN_H
#define QUORUM_SEARCH_QUERY_QUERY_EXPLAIN_H

#include "search/query/query.h"

enum { QUERY_EXPLANATION_BYTES_MAX = 16 << 20 };

/* Fills an empty buffer with lines that each end in a line break. False: they exceed the limit. */
MUST_CHECK bool query_explain(const struct schema *schema, const struct query *query,
                              struct buf *out, struct search_work *work);

#endif
