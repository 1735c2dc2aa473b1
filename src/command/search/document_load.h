/* document_load.h -- the values of a found document as replies and expressions show them. */
#ifndef QUORUM_COMMAND_SEARCH_DOCUMENT_LOAD_H
#define QUORUM_COMMAND_SEARCH_DOCUMENT_LOAD_H

#include "base/buf.h"
#include "kv/value.h"
#include "search/schema.h"
#include "search/search_work.h"

struct document_loader;

/* Prepares to load one property. The name is that of a field of the schema, or else a hash's field
 * or a JSON path. Both are borrowed. NULL: the path is malformed. The error is borrowed too: a load
 * that is too expensive sets it, and stops the work. */
struct document_loader *document_loader_create(const struct schema *schema, struct slice name,
                                               uint32_t dialect, struct search_error *error);
/* Accepts NULL. */
void document_loader_destroy(struct document_loader *loader);

/* The schema's field that it loads, or NULL. */
const struct schema_field *document_loader_field(const struct document_loader *loader);

enum load_form {
    LOAD_AS_REPLIED,  /* from dialect 3 on, a JSON array of all matches; before, the first one */
    LOAD_FIRST_VALUE, /* for sorting: the first match, or its first element if it is an array */
};

/* Appends the value as text: a JSON string without its quotes, a boolean as 1 or 0, other
 * JSON values serialized. False: the document has none, or null, or the work was stopped. It adds
 * steps to the work, but never pauses. */
bool document_load(struct document_loader *loader, const struct value *document,
                   enum load_form form, struct buf *out, struct search_work *work);

/* Whether the last single value that it loaded was a JSON number or boolean. */
bool document_loader_had_number(const struct document_loader *loader);

/* Appends all fields of a hash, or "$" and the text of a JSON document. Each name and each value is
 * as by bytes_put_slice. Returns the number of pairs. It adds steps, but never pauses. */
uint32_t document_load_all(const struct value *document, uint32_t dialect, struct buf *out,
                           struct search_work *work);

#endif
