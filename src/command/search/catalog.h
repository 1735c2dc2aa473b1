/* catalog.h -- the definitions of indexes and their aliases, which are replicated.
 *
 * They are rows of KEYSPACE_LIBRARY, so snapshots and backups have them.
 */
#ifndef QUORUM_COMMAND_SEARCH_CATALOG_H
#define QUORUM_COMMAND_SEARCH_CATALOG_H

#include "base/buf.h"
#include "kv/keyspace/keyspace.h"
#include "search/search_error.h"

/* The first byte of the key of every such row. */
#define CATALOG_ROW 'x'

/* It is borrowed until the library changes. */
struct catalog_entry {
    struct slice name;
    struct slice schema; /* for schema_decode */
    /* With SKIPINITIALSCAN, keys that were last changed before this entry of this shard's log are
     * left out. Otherwise it is 0. */
    uint64_t first_index;
};

/* Finds an index by its name or by an alias. */
MUST_CHECK bool catalog_find(struct keyspace *keyspace, struct slice name,
                             struct catalog_entry *out);

/* Visits the indexes in the order of their names. This is cheap if there are none. */
typedef void catalog_visitor(void *context, const struct catalog_entry *entry);
void catalog_visit(struct keyspace *keyspace, catalog_visitor *visit, void *context);

/* Visits the aliases of an index in the order of their names. */
typedef void alias_visitor(void *context, struct slice alias);
void catalog_visit_aliases(struct keyspace *keyspace, struct slice index, alias_visitor *visit,
                           void *context);

#endif
