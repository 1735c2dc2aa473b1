/* keyspace_fields.h -- hashes whose fields expire: which ones a database has, when the next field's
 * time comes, and their removal.
 *
 * Private to kv. Each database keeps their keys in the order of the earliest time of their fields.
 * The item of such a hash says so (item_is_timed), so that no other key costs a look. When all
 * fields of a hash are due, the key is: keyspace_is_due.
 *
 * If you add a way for an item to come or go, call the first two for it.
 */
#ifndef QUORUM_KV_KEYSPACE_KEYSPACE_FIELDS_H
#define QUORUM_KV_KEYSPACE_KEYSPACE_FIELDS_H

#include "kv/keyspace/keyspace_internal.h"

/* An item came into the database, or its hash was changed. */
void keyspace_watch_fields(struct keyspace *keyspace, struct database *database, struct item *item);

/* An item is about to leave its place in the database. */
void keyspace_unwatch_fields(struct keyspace *keyspace, struct database *database,
                             const struct item *item);

/* All keys of the database are gone, or it is. */
void keyspace_forget_fields(struct keyspace *keyspace, struct database *database);

/* Whether no field of a hash that is timed is there any more. */
bool keyspace_fields_are_over(const struct item *item);

/* Removes fields whose time has come, in the order (earliest time of the hash, database, key), as
 * many as take as long as removing keys_max keys, and returns how many. No key is due. */
uint32_t keyspace_remove_due_fields(struct keyspace *keyspace, uint32_t keys_max);

bool keyspace_has_due_fields(const struct keyspace *keyspace, const struct item *timed_hash);

/* Removes all due fields of the timed hash at a spot. */
void keyspace_remove_due_fields_at(struct keyspace *keyspace, const struct spot *spot);

/* The earliest time of all fields, and of those that are not due yet; or KEYSPACE_NEVER. */
int64_t keyspace_next_field_time(const struct keyspace *keyspace);
int64_t keyspace_next_field_time_ahead(const struct keyspace *keyspace);

/* Bytes of memory that the order takes. */
uint64_t keyspace_fields_memory(const struct database *database);

/* For keyspace_unpark_expiry. */
void keyspace_unpark_fields(struct keyspace *keyspace, uint32_t number);

#endif
