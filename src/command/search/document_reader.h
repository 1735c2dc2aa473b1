/* document_reader.h -- takes the values that a schema names out of a hash or a JSON document. */
#ifndef QUORUM_COMMAND_SEARCH_DOCUMENT_READER_H
#define QUORUM_COMMAND_SEARCH_DOCUMENT_READER_H

#include "kv/keyspace/keyspace.h"
#include "search/document.h"
#include "search/search_work.h"

struct document_reader;

/* Compiles the paths and the filter of a schema, which it borrows. NULL: one is malformed. */
struct document_reader *document_reader_create(const struct schema *schema,
                                               struct search_error *error);
/* Accepts NULL. */
void document_reader_destroy(struct document_reader *reader);

/* Whether the definition covers a key: by its prefix, its type and the filter. The answer and the
 * steps that it adds are equal on all nodes. It pauses only for a cold value that the filter
 * needs. */
bool document_reader_covers(struct document_reader *reader, const struct keyspace *keyspace,
                            const struct item *item, uint64_t *steps);

/* Copies the values of a key that is not cold. The document is valid until the next call, whatever
 * happens to the key. NULL: the key is not covered, and only a write can change that. */
const struct document *document_reader_read(struct document_reader *reader,
                                            const struct keyspace *keyspace,
                                            const struct item *item, uint64_t *steps);

#endif
