/* watches.h -- the watched keys of a transaction as the log has them, and their check at EXEC.
 *
 * Each watch is: u32 database, u64 index of the entry that changed the key last (0: the key was
 * absent), slice key. From LEVEL_WATCH_ABSENT on, the highest bit of the database is set, and a u64
 * follows the key: the index of an entry after which the key is known to have been unchanged. The
 * replicated history (kv/keyspace/keyspace_history.h) answers for the entries after that one.
 */
#ifndef QUORUM_REPLICA_APPLY_WATCHES_H
#define QUORUM_REPLICA_APPLY_WATCHES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/bytes.h"
#include "base/slice.h"

struct item;
struct keyspace;

/* The most that a watch takes in addition to its key. */
enum { WATCH_BYTES_MAX = 24 };

/* Adds a key as it is now, between two entries. item is NULL if the key is absent. */
void watches_put(struct buf *watches, const struct keyspace *keyspace, uint32_t database,
                 struct slice key, const struct item *item);

/* Notes that the absent keys have stayed absent until now. The history is inexact, so the less time
 * it has to cover, the fewer transactions fail without a reason. */
void watches_confirm_absent(struct buf *watches, const struct keyspace *keyspace);

/* Takes the key of the next watch. False: there is none, or it is damaged. */
MUST_CHECK bool watches_next_key(struct bytes_reader *watches, const struct keyspace *keyspace,
                                 struct slice *key);

/* Whether no watched key has changed. The answer is the same on every node. Damaged watches count
 * as changed. */
bool watches_are_unchanged(struct slice watches, struct keyspace *keyspace);

/* The same for a node by itself: it removes no key that has expired. */
bool watches_look_unchanged(struct slice watches, struct keyspace *keyspace);

#endif
