/* highlight.h -- HIGHLIGHT and SUMMARIZE: marks the words of a text that a query has asked for, and
 * cuts out the passages around them. */
#ifndef QUORUM_SEARCH_TERMS_HIGHLIGHT_H
#define QUORUM_SEARCH_TERMS_HIGHLIGHT_H

#include "search/query/query.h"
#include "search/search_work.h"

struct highlight_options {
    bool marks;
    struct slice open;
    struct slice close;
    bool summarizes;
    uint64_t fragments; /* at least 1 */
    uint64_t words;     /* of context around the matches of a fragment */
    struct slice separator;
};

/* Those of Redis, with marks and summarizes unset. */
struct highlight_options highlight_defaults(void);

struct highlight {
    struct highlight_options options;
    const struct schema *schema;
    const struct query *query;
    const struct schema_field *field; /* the TEXT field that has the text */
    struct search_work *work;
};

/* Appends the text as the options ask, and leaves reserving it to the caller. A summary has the
 * fragments with the most matches, in their order, or else the beginning of the text. False: the
 * query was stopped. */
MUST_CHECK bool highlight_text(const struct highlight *highlight, struct slice text,
                               struct buf *out);

#endif
