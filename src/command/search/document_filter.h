/* document_filter.h -- the FILTER of an index, applied to keys. Its verdict and its steps are equal
 * on all nodes. */
#ifndef QUORUM_COMMAND_SEARCH_DOCUMENT_FILTER_H
#define QUORUM_COMMAND_SEARCH_DOCUMENT_FILTER_H

#include "kv/value.h"
#include "search/schema.h"

struct document_filter;

/* Borrows a schema that has a filter. NULL: the filter is malformed. */
struct document_filter *document_filter_create(const struct schema *schema,
                                               struct search_error *error);
/* Accepts NULL. */
void document_filter_destroy(struct document_filter *filter);

/* False also if the expression has no value, or is too expensive for this key. Below
 * LEVEL_LATER_SEARCH, the first operation that fails leaves it without a value. It never pauses. */
bool document_filter_accepts(struct document_filter *filter, struct slice key,
                             const struct value *value, uint64_t *steps);

#endif
