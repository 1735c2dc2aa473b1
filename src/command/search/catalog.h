/* catalog.h -- the definitions of indexes with their aliases and synonyms, which are replicated.
 *
 * They are rows of KEYSPACE_LIBRARY, so snapshots and backups have them. In a sharded cluster only
 * shard 0 changes them, and the other shards get copies (replica/shard/definitions.h).
 */
#ifndef QUORUM_COMMAND_SEARCH_CATALOG_H
#define QUORUM_COMMAND_SEARCH_CATALOG_H

#include "base/buf.h"
#include "kv/keyspace/keyspace.h"
#include "search/query/query.h"

/* The first byte of the key of every such row. */
#define CATALOG_ROW 'x'

/* Part of the replicated behaviour. */
enum {
    CATALOG_INDEXES_MAX = 1024,
    CATALOG_ALIASES_MAX = 4096,
    CATALOG_NAME_BYTES_MAX = 512,
    CATALOG_SCHEMA_BYTES_MAX = 1024 * 1024,
    CATALOG_SYNONYMS_BYTES_MAX = 2 * 1024 * 1024, /* of one index */
};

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

/* The bytes of search/words/synonyms.h for the index with this name. They are borrowed until the
 * library changes. */
struct slice catalog_find_synonyms(struct keyspace *keyspace, struct slice index);

/* The dialect of queries without DIALECT. */
uint32_t catalog_default_dialect(struct keyspace *keyspace);

/* The values of search-default-scorer, and then NULL. Their positions are stored. The first one
 * leaves the choice to redis-compat. */
extern const char *const catalog_scorer_names[];
/* A position in that list. */
uint8_t catalog_default_scorer(struct keyspace *keyspace);

/* For queries that use the catalog of *keyspace, which may change during a pause or be NULL. */
struct query_host catalog_query_host(struct keyspace **keyspace, struct search_work *work);

uint32_t catalog_count_indexes(struct keyspace *keyspace);
uint32_t catalog_count_aliases(struct keyspace *keyspace);

/* ---- Changes. The caller has checked the limits, and no argument lies in the keyspace. ---- */

void catalog_add(struct keyspace *keyspace, struct slice name, struct slice schema,
                 bool skips_initial_scan);
/* Replaces the schema of an existing index. From LEVEL_ALTER_SCANS_ALL on, its first_index becomes
 * 0. */
void catalog_alter(struct keyspace *keyspace, struct slice name, struct slice schema);
/* Removes an index, if it exists, with its aliases and synonyms. */
void catalog_remove(struct keyspace *keyspace, struct slice name);

void catalog_set_synonyms(struct keyspace *keyspace, struct slice index, struct slice synonyms);
void catalog_set_default_dialect(struct keyspace *keyspace, uint8_t dialect);
void catalog_set_default_scorer(struct keyspace *keyspace, uint8_t scorer);

/* Adds an alias of an existing index, or moves it there. */
void catalog_set_alias(struct keyspace *keyspace, struct slice alias, struct slice index);
void catalog_remove_alias(struct keyspace *keyspace, struct slice alias);

/* Removes all indexes and aliases after a client's flush of database 0, unless they are copies. */
void catalog_flush(struct keyspace *keyspace);

/* ---- Shards ---- */

/* Whether the keyspace belongs to another shard than shard 0. */
bool catalog_is_copy(struct keyspace *keyspace);

/* Makes catalog_find give the same answer for a name in a scratch keyspace as in another one. */
void catalog_lend(struct keyspace *keyspace, struct slice name, struct keyspace *scratch);
/* Copies all definitions into a scratch keyspace. */
void catalog_lend_all(struct keyspace *keyspace, struct keyspace *scratch);

/* Appends all that a query needs of the index with this name, which must exist. Log entries have
 * these bytes: a slice each with the name, and with the rows of the index, synonyms and defaults.
 */
void catalog_put_index(struct keyspace *keyspace, struct slice name, struct buf *out);
/* Defines such an index, in a trial that will be undone. Returns the name to query. That is a
 * private one if the index differs from the present one, whose contents thus stay. */
struct slice catalog_try_index(struct keyspace *keyspace, struct slice bytes);

/* In another shard than 0: the present entry's transaction creates this index with SKIPINITIALSCAN.
 * The index is to cover the keys that change from now on, although its copy may arrive later. */
void catalog_start_early(struct keyspace *keyspace, struct slice name);

/* Notes a change of shard 0's definitions that no command of its log has made by itself. */
void catalog_note_change(struct keyspace *keyspace);
/* True once after catalog_note_change or catalog_flush, unless that was undone. */
bool catalog_take_change(struct keyspace *keyspace);

/* Whether a key of the library names a row that all shards have. */
bool catalog_row_is_shared(struct slice key);
/* Whether it names a row that holds an index of this shard's log, and means nothing in another. */
bool catalog_row_is_local(struct slice key);

/* The feature level from which a shard can read a shared row. */
uint32_t catalog_row_level(struct slice key);

/* The row of an index, of an alias or of synonyms. It borrows from the key and the value. */
struct catalog_row {
    bool is_alias;
    bool is_synonyms;
    struct slice name;
    struct slice content; /* the index's schema or synonyms, or the name of the alias's index */
};

/* False: the key names another row of the library. The value of a deleted row is empty. */
MUST_CHECK bool catalog_read_row(struct slice key, struct slice value, struct catalog_row *out);

/* Whether this version can read a shared row. */
bool catalog_row_is_sound(struct slice key, struct slice value);

/* Stores a sound row from shard 0, or deletes it if the value is empty. With is_late, clients may
 * have written to this shard since the row's change was acknowledged, so a new index skips no key.
 */
void catalog_copy_row(struct keyspace *keyspace, struct slice key, struct slice value,
                      bool is_late);

#endif
