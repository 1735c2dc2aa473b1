/* keyspace_journal_hooks.h -- what the undo journal (keyspace_journal.h) needs to hear of changes.
 *
 * For the keyspace*.c files alone. They call these only while keyspace->section is set.
 */
#ifndef QUORUM_KV_KEYSPACE_KEYSPACE_JOURNAL_HOOKS_H
#define QUORUM_KV_KEYSPACE_KEYSPACE_JOURNAL_HOOKS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

struct database;
struct item;
struct keyspace;
struct keyspace_change;
struct saved_key;
struct spot;

/* The key at the spot is about to change, to come or to go. This precedes all calls below. */
void journal_save_key(struct keyspace *keyspace, const struct spot *spot);

/* Whether any open section has saved the key. */
bool journal_has_key(const struct keyspace *keyspace, const struct database *database,
                     struct slice key);

/* Whether the item at the spot may be overwritten now. Otherwise it must be replaced. */
bool journal_allows_overwrite(struct keyspace *keyspace, const struct spot *spot);

/* So many bytes of the string at the spot are about to be written, perhaps beyond its end. */
void journal_save_range(struct keyspace *keyspace, const struct spot *spot, uint64_t offset,
                        uint64_t size);

/* Takes over an item that was replaced at the spot, or removed from it. */
void journal_take_item(struct keyspace *keyspace, const struct spot *spot, struct item *item,
                       bool is_replaced);

/* A value has left one spot and has then arrived at another. The second call gets the result of the
 * first. */
struct saved_key *journal_move_from(struct keyspace *keyspace, const struct spot *spot);
void journal_move_to(struct keyspace *keyspace, const struct spot *spot, struct saved_key *origin);

/* A change of the container of the item at the spot. It begins before the container is opened. If
 * the first call returns true, the second one makes the journal its listener instead of the
 * recorder, to which the journal passes the changes on. */
bool journal_begin_change(struct keyspace *keyspace, const struct spot *spot,
                          const struct item *item);
void journal_listen(const struct keyspace_change *change);
void journal_end_change(struct keyspace *keyspace);

/* A key with this hash is about to be added to the removals. */
void journal_save_removals(struct keyspace *keyspace, uint64_t hash);

/* Databases are about to be flushed or swapped, or to forget their history. */
void journal_save_databases(struct keyspace *keyspace);

/* Empties a database, after the flush has been noted. */
void journal_flush(struct keyspace *keyspace, uint32_t number);

/* At any time: the databases that sections have set aside, and NULL after the last one. */
struct database *journal_flushed_database(struct keyspace *keyspace, uint32_t position);

/* Outside of sections: frees the journal, if there is one. */
void journal_destroy(struct keyspace *keyspace);

#endif
