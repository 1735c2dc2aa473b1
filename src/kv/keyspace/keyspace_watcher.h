/* keyspace_watcher.h -- notifies the search indexes before a key of database 0 changes.
 *
 * A recorder hears what was done, so that it can be repeated elsewhere. A watcher only hears which
 * key is about to change, but for every reason: also for an undo, and for hidden keys. It can still
 * read the former value then. It may be notified although nothing changes, and it must not change
 * the keyspace.
 */
#ifndef QUORUM_KV_KEYSPACE_KEYSPACE_WATCHER_H
#define QUORUM_KV_KEYSPACE_KEYSPACE_WATCHER_H

#include "kv/keyspace/keyspace.h"
#include "kv/types/expiry_clock.h"

struct slot_set;

struct watcher {
    void *context; /* first argument of each */
    /* The item is NULL if the key is not stored. */
    void (*on_key)(void *context, struct slice key, const struct item *item);
    /* Follows on_key if the change is a removal. */
    void (*on_removal)(void *context, const struct item *item);
    /* A row of KEYSPACE_LIBRARY is about to change. */
    void (*on_row)(void *context, struct slice key);
    /* Database 0 is flushed or swapped, or that is undone. */
    void (*on_database)(void *context);
    /* Other slots are about to be hidden (keyspace_slots.h). */
    void (*on_hidden)(void *context);
    /* Whether on_key has done much work since this last returned true. */
    bool (*wants_pause)(void *context);
    /* Lets the node pause then, in a command that has no meter to do that. */
    void (*pause)(void *context);
};

/* The watcher is borrowed until the next call; NULL: there is none. on_key and on_removal are only
 * called with wants_keys. */
void keyspace_set_watcher(struct keyspace *keyspace, const struct watcher *watcher,
                          bool wants_keys);

/* The watcher, if it wants a pause; otherwise NULL. */
const struct watcher *keyspace_find_pausing_watcher(const struct keyspace *keyspace);

/* For work of the log that is no command, such as expiry: lets the node pause if that is wanted. */
void keyspace_pause_for_watcher(const struct keyspace *keyspace);

/* NULL: no slot is hidden. */
const struct slot_set *keyspace_hidden_slots(const struct keyspace *keyspace);
/* The slots of a move that is not decided (keyspace_hold_expiry); NULL: there are none. */
const struct slot_set *keyspace_undecided_slots(const struct keyspace *keyspace);
/* NULL: all slots are served. */
const struct slot_set *keyspace_served_slots(const struct keyspace *keyspace);

/* Copies an item that has a container, with its due fields. The copy belongs to no database. It may
 * be read while the keyspace exists, and freed at any time. */
struct item *keyspace_copy_item(struct keyspace *keyspace, const struct item *item);
void keyspace_free_copy(struct item *copy);

/* Whether the key has expired, or all fields of its hash have. */
bool keyspace_is_due(const struct keyspace *keyspace, const struct item *item);

/* Lets reads see keys and fields as of another time, and returns the former clock. The caller puts
 * that back before anything else uses the keyspace. */
struct expiry_clock keyspace_exchange_expiry(struct keyspace *keyspace, struct expiry_clock clock);

#endif
