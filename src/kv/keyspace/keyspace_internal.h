/* keyspace_internal.h -- the body of struct keyspace, for the keyspace_*.c files alone. */
#ifndef QUORUM_KV_KEYSPACE_KEYSPACE_INTERNAL_H
#define QUORUM_KV_KEYSPACE_KEYSPACE_INTERNAL_H

#include "base/buf.h"
#include "base/level.h"
#include "base/limits.h"
#include "base/slot_set.h"
#include "kv/container_limits.h"
#include "kv/keyspace/access.h"
#include "kv/keyspace/budgets.h"
#include "kv/keyspace/change_log.h"
#include "kv/keyspace/changed_map.h"
#include "kv/keyspace/dict.h"
#include "kv/keyspace/expiry_heap.h"
#include "kv/keyspace/garbage.h"
#include "kv/keyspace/keyspace.h"
#include "kv/keyspace/keyspace_cold_state.h"
#include "kv/keyspace/keyspace_compact.h"
#include "kv/keyspace/keyspace_journal.h"
#include "kv/keyspace/keyspace_journal_hooks.h"
#include "kv/keyspace/keyspace_long_row.h"
#include "kv/keyspace/keyspace_retries.h"
#include "kv/keyspace/keyspace_slots.h"
#include "kv/keyspace/keyspace_watcher.h"
#include "kv/keyspace/large_containers.h"
#include "kv/keyspace/recorder.h"
#include "kv/keyspace/removals.h"
#include "kv/snapshot_window.h"
#include "kv/state_hash.h"
#include "kv/types/expiry_clock.h"
#include "kv/types/type_table.h"

/* Keys that were removed and of which the store may hold a row: items without a value. */
struct removed_keys {
    struct dict dict;
    uint64_t bytes; /* of the items */
};

/* How far a snapshot got with a table. */
struct walk {
    uint64_t cursor; /* of dict_scan */
    bool is_done;    /* true also while no snapshot runs */
};

/* The keys of a database by hash slot (keyspace_slots.c). */
struct slot_tally {
    struct slot_count *counts; /* one for each hash slot; NULL: all are 0 */
    bool is_walking;           /* only the keys that the cursor has passed are counted */
    uint64_t cursor;
    uint64_t hidden;
    uint64_t hidden_expiring;
};

struct slot_state {
    bool is_counting;
    bool has_hidden;
    bool has_unserved;
    bool has_held;
    struct slot_set hidden;
    struct slot_set served;
    struct slot_set held;
    keyspace_guard *guard; /* NULL: none */
    const void *guard_context;
    keyspace_keeper *keeper; /* during keyspace_remove_due_except; else NULL */
    const void *keeper_context;
    uint64_t *operations;  /* an estimate for each hash slot; NULL: all are 0 */
    uint32_t lookups_left; /* until the next sample */
    uint32_t samples;
};

/* Counts a lookup towards keyspace_operations_in_slot. Inline code skips most of them. */
void keyspace_sample_lookup(struct slot_state *slots, uint32_t database, struct slice key);
static inline void keyspace_count_lookup(struct slot_state *slots, uint32_t database,
                                         struct slice key)
{
    if (slots->is_counting && slots->lookups_left-- == 0) {
        keyspace_sample_lookup(slots, database, key);
    }
}

/* The memory of the items that are in a database. */
struct database_memory {
    uint64_t item_bytes;
    uint64_t loose_bytes; /* these three as in struct cold_figures */
    uint64_t cold_keys;
    uint64_t cold_bytes;
    uint64_t cold_parts; /* these two as well */
    uint64_t single_bytes;
    uint64_t loose_parts_bytes; /* the shares of values with parts in loose_bytes and cold_bytes */
    uint64_t cold_parts_bytes;
    uint64_t row_surcharge; /* what keyspace_size_bytes adds for rows that are large on disk */
    /* Long strings by the power of two that their length rounds up to. */
    uint32_t string_counts[32];
    uint32_t string_mask; /* has a bit for each count that is not 0 */
};

struct database {
    struct dict dict;
    struct database_memory memory;
    struct walk walk;
    uint32_t slot;               /* where it is stored */
    uint64_t data_bytes;         /* its share of keyspace_data_bytes */
    struct expiry_heap expiries; /* exactly the volatile items of dict */
    struct container *timed;     /* hashes with fields that expire: keyspace_fields.h; or NULL */
    struct container *labeled;   /* keyspace_labeled.h; or NULL */
    struct removed_keys removed; /* since the last snapshot began: for the next one */
    struct removed_keys leaving; /* those of the running snapshot, unchanged until it ends */
    struct walk leaving_walk;
    struct changed_map changed; /* since the last snapshot began: for the next one */
    struct changed_map walked;  /* before that: where the running snapshot has to look */
    /* Keys that an undo has restored, each with the index of that entry (keyspace_snapshot.c). */
    struct removed_keys rewritten;
    struct removed_keys rewritten_earlier; /* before the running or the next snapshot began */
    struct slot_tally tally;
};

struct snapshot {
    bool is_merging;      /* it was given up: leaving keys are noted again, bit by bit */
    uint64_t fresh_index; /* changes since the last begin have at least this one */
    uint32_t next_slot;   /* never used before */
    uint32_t unseen_slot; /* slots from here on were in no snapshot yet */
    uint32_t spare_slots[LIMIT_DATABASES]; /* unseen ones that no database has any more */
    uint32_t spare_count;
    /* Databases flushed before the walk was through with them: what is left of each is its dict and
     * its leaving keys, kept until both are encoded. */
    struct database detached[KEYSPACE_DATABASES];
    uint32_t detached_count;
    struct long_row long_row;
};

/* For keyspace_probe.h. */
struct read_probe {
    struct expiry_probe expiry;
    uint64_t hits; /* when it began */
    uint64_t misses;
};

struct keyspace {
    struct database databases[KEYSPACE_DATABASES];
    struct garbage garbage;
    struct compact_walk compact_walk;
    int64_t clock_ms;
    int64_t paused_until_ms;    /* expiry is, while the clock is before it */
    struct expiry_clock expiry; /* follows from both */
    struct read_probe probe;
    int64_t epoch_ms;
    uint32_t level;
    uint64_t state_hash;
    uint64_t data_bytes;     /* keyspace_data_bytes */
    uint64_t steps;          /* keyspace_steps */
    uint64_t field_changes;  /* in hashes with fields that expire */
    uint64_t item_bytes;     /* of all items, also removed keys and those in the garbage */
    uint64_t spare_bytes;    /* keyspace_set_spare_bytes */
    uint64_t unpacked_bytes; /* keyspace_unpacked_bytes */
    uint64_t item_bytes_max; /* of the largest one so far */
    uint8_t long_keys[128];  /* a bit for the hash of each key that has had a long string */
    struct keyspace_stats stats;
    struct snapshot_window window;
    struct snapshot snapshot;
    struct large_containers large;
    struct removals removals;
    struct removal_indexes removal_indexes;
    struct retry_use retries;
    struct access_rule access;
    struct buf *uses; /* keyspace_record_uses */
    bool is_unnoted;  /* keyspace_set_unnoted */
    struct budgets budgets;
    bool has_budgets;     /* else budgets_default apply */
    uint8_t json_choice;  /* enum json_choice */
    uint8_t redis_compat; /* enum redis_compat */
    struct container_limits limits;
    bool has_limits;             /* else container_limits_default are in force */
    keyspace_listener *listener; /* NULL: none */
    void *listener_context;
    struct change_log *changes;      /* NULL: none is kept */
    const struct recorder *recorder; /* NULL: none */
    const struct watcher *watcher;   /* NULL: none */
    uint32_t watched_databases;      /* a bit for each one whose keys it is notified of */
    struct slot_state slots;
    struct journal_section *section; /* the innermost one; NULL: changes are not journaled */
    struct journal *journal;         /* NULL before the first section */
    journal_observer *observer;      /* NULL: none */
    void *observer_context;
    struct cold_state cold;
};

/* A place in a database, with what was found there. */
struct spot {
    struct database *database;
    uint32_t number; /* of the database */
    struct slice key;
    uint64_t hash;
    struct item **link; /* NULL: not there */
};

/* Looks where a key is, due or not. */
struct spot keyspace_spot(struct keyspace *keyspace, uint32_t database, struct slice key);

/* The number of the database with a slot, or KEYSPACE_DATABASES. */
uint32_t keyspace_database_of_slot(const struct keyspace *keyspace, uint32_t slot);

void keyspace_call_watcher(const struct keyspace *keyspace, const struct spot *spot,
                           const struct item *item);

/* The key at the spot is about to change; the link is to its item, or NULL. */
static inline void keyspace_notify_watcher(const struct keyspace *keyspace, const struct spot *spot,
                                           struct item *const *link)
{
    if ((keyspace->watched_databases >> spot->number & 1) != 0) {
        keyspace_call_watcher(keyspace, spot, link == NULL ? NULL : *link);
    }
}

/* Returns an exact copy of a key's container, with its due fields. */
struct container *keyspace_copy_stored(struct keyspace *keyspace, const struct container *from);

static inline bool keyspace_is_hidden(const struct keyspace *keyspace, uint32_t database,
                                      struct slice key)
{
    return keyspace->slots.has_hidden && database < LIMIT_DATABASES &&
           slot_set_has(&keyspace->slots.hidden, hash_slot(key));
}

/* See keyspace_hold_expiry. */
static inline bool keyspace_is_held(const struct keyspace *keyspace, uint32_t database,
                                    struct slice key)
{
    const struct slot_state *slots = &keyspace->slots;
    return keyspace->level >= LEVEL_HELD_EXPIRY && database < LIMIT_DATABASES &&
           ((slots->has_held && slot_set_has(&slots->held, hash_slot(key))) ||
            (slots->keeper != NULL && slots->keeper(slots->keeper_context, key)));
}

/* For keyspace_slots.h: an item enters (change 1) or leaves (-1) a database. An item whose
 * is_volatile or item_is_timed changes leaves and enters again. */
void keyspace_tally_item(struct keyspace *keyspace, struct database *database,
                         const struct item *item, int32_t change);

static inline void keyspace_tally(struct keyspace *keyspace, struct database *database,
                                  const struct item *item, int32_t change)
{
    if (keyspace->slots.is_counting) {
        keyspace_tally_item(keyspace, database, item, change);
    }
}

/* For keyspace_labeled.h: an item enters or leaves a database, or the database loses all keys. */
void keyspace_change_labeled(struct keyspace *keyspace, struct database *database, struct slice key,
                             bool is_added);
void keyspace_forget_labeled(struct keyspace *keyspace, struct database *database);

static inline void keyspace_note_labeled(struct keyspace *keyspace, struct database *database,
                                         const struct item *item, bool is_added)
{
    if (container_types[item->type].has_labels) {
        keyspace_change_labeled(keyspace, database, item_key(item), is_added);
    }
}

static inline uint64_t keyspace_labeled_memory(const struct database *database)
{
    return database->labeled == NULL ? 0 : container_memory(database->labeled);
}

/* The database loses all its keys. */
void keyspace_clear_tally(struct database *database);

/* Counts some of the keys that were there before counting began; false if none was left. */
bool keyspace_tally_some(struct keyspace *keyspace);

static inline void keyspace_tell(const struct keyspace *keyspace, enum keyspace_event event,
                                 const struct spot *spot)
{
    if (keyspace->listener != NULL &&
        (event == KEYSPACE_SWAPPED || !keyspace_is_hidden(keyspace, spot->number, spot->key))) {
        keyspace->listener(keyspace->listener_context, event, spot->number, spot->key);
    }
}

/* The Raft index of the last change of an item that WATCH ignores, or 0. */
static inline uint64_t item_unwatched_index(const struct item *item)
{
    const struct container_type *type = &container_types[item->type];
    return type->unwatched_index == NULL ? 0 : type->unwatched_index(item_container(item));
}

/* Tells if it was a stream that leaves its place. */
static inline void keyspace_tell_gone(const struct keyspace *keyspace, const struct spot *spot,
                                      const struct item *item)
{
    const struct container *container = keyspace->listener == NULL ? NULL : item_container(item);
    if (container != NULL && container->type == VALUE_TYPE_STREAM) {
        keyspace_tell(keyspace, KEYSPACE_STREAM_GONE, spot);
    }
}

/* Updates keyspace_data_bytes for something in a database whose size has changed. */
static inline void keyspace_resize_data(struct keyspace *keyspace, struct database *database,
                                        uint64_t bytes_before, uint64_t bytes)
{
    database->data_bytes += bytes - bytes_before;
    keyspace->data_bytes += bytes - bytes_before;
}

/* Counts the memory of an item that enters or leaves a database (keyspace_memory.c). A string that
 * grows in place leaves and enters again. */
void keyspace_count_item(struct keyspace *keyspace, struct database *database, struct item *item);
void keyspace_uncount_item(struct keyspace *keyspace, struct database *database, struct item *item);

/* For keyspace_uses.h: a read has changed the LRU or LFU data of the item at the spot. */
void keyspace_note_use(struct keyspace *keyspace, const struct spot *spot, int64_t access_ms);

/* Mixes a mutation into the state hash and counts it. */
void keyspace_note(struct keyspace *keyspace, const struct mutation *mutation);

/* Has the change log, which there is, note a mutation of what clients see: not of the library. */
void keyspace_log_change(const struct keyspace *keyspace, const struct mutation *mutation);

/* Takes what is at the spot's link out of the keyspace and frees it, large values later. */
void keyspace_discard(struct keyspace *keyspace, const struct spot *spot);

/* The same without history and events, for an item that was preserved. It is now the caller's. */
struct item *keyspace_take(struct keyspace *keyspace, const struct spot *spot);

/* Frees an item that was replaced at the spot or removed from it, unless the journal needs it. */
static inline void keyspace_retire(struct keyspace *keyspace, const struct spot *spot,
                                   struct item *item, bool is_replaced)
{
    if (keyspace->section != NULL) {
        journal_take_item(keyspace, spot, item, is_replaced);
    } else {
        garbage_add_item(&keyspace->garbage, item);
    }
}

/* Puts an item that was not there into the keyspace, unstamped. */
void keyspace_attach(struct keyspace *keyspace, const struct spot *spot, struct item *item,
                     int64_t expiry_ms);

/* Marks an item as changed by the entry being applied. */
void keyspace_stamp(struct keyspace *keyspace, uint32_t database, struct item *item);

/* Puts an item at the spot, in the place of what it holds, and stamps it; what it holds was
 * preserved. */
void keyspace_put(struct keyspace *keyspace, const struct spot *spot, struct item *item,
                  int64_t expiry_ms);

/* For keyspace_history.h: an item is about to leave its spot, a database is about to lose all its
 * keys, or it has received those of another one. */
void keyspace_note_leaving(struct keyspace *keyspace, const struct spot *spot,
                           const struct item *item);
void keyspace_note_flushing(struct keyspace *keyspace, uint32_t database);
void keyspace_note_swapped(struct keyspace *keyspace, uint32_t database);

/* For keyspace_retries.h: an item enters or leaves KEYSPACE_RETRIES. */
void keyspace_count_retry(struct keyspace *keyspace, const struct item *item);
void keyspace_uncount_retry(struct keyspace *keyspace, const struct item *item);

/*
 * What snapshots need to hear of changes (keyspace_snapshot.c). If you add a change, call
 * keyspace_preserve before it for every key it overwrites or removes, and the next two for keys
 * that come and go; a change of a key in its place carries is_stored over. The undo journal needs
 * more than that: see keyspace_journal_hooks.h.
 */

/* Encodes the item at the spot, which is about to change, if the running snapshot needs it. */
void keyspace_encode_ahead(struct keyspace *keyspace, const struct spot *spot);

static inline void keyspace_preserve(struct keyspace *keyspace, const struct spot *spot)
{
    changed_map_add(&spot->database->changed, spot->hash);
    keyspace_notify_watcher(keyspace, spot, spot->link);
    if (keyspace->section != NULL) {
        journal_save_key(keyspace, spot);
    }
    if (!spot->database->walk.is_done && spot->link != NULL) {
        keyspace_encode_ahead(keyspace, spot);
    }
}

/* An item whose is_stored is set was taken out of the spot: its row is to be deleted. */
void keyspace_note_removed(struct keyspace *keyspace, const struct spot *spot,
                           const struct item *item);

/* An item with the spot's key comes in: sets its is_stored, and forgets that the key was removed.
 */
void keyspace_note_added(struct keyspace *keyspace, const struct spot *spot, struct item *item);

/* Whether the item has changed since the last snapshot began, even if that was undone. */
bool keyspace_is_fresh(struct keyspace *keyspace, uint32_t database, const struct item *item);

/* An undo has put the item, with its former modification index, into the empty spot. */
void keyspace_note_rewritten(struct keyspace *keyspace, const struct spot *spot,
                             const struct item *item);

/* Makes an empty database. */
void keyspace_init_database(struct keyspace *keyspace, struct database *database,
                            uint64_t hash_seed, uint32_t slot);

/* Empties a database's tables, or saves them for the running snapshot. The caller sees to its slot,
 * its data bytes and its large containers. */
void keyspace_clear_tables(struct keyspace *keyspace, struct database *database);

/* A slot without rows for a database, and one that a database has given up. */
uint32_t keyspace_take_slot(struct keyspace *keyspace);
void keyspace_return_slot(struct keyspace *keyspace, uint32_t slot);

/* The row of KEYSPACE_LIBRARY that holds the removals. It is no key in memory. */
#define KEYSPACE_REMOVALS_ROW SLICE_LITERAL("w")

/* Prepares the databases and what belongs to snapshots, and frees the latter. */
void keyspace_snapshot_init(struct keyspace *keyspace, uint64_t hash_seed);
void keyspace_snapshot_deinit(struct keyspace *keyspace);

/* Goes on after a snapshot that was given up; true while there is more to do. */
bool keyspace_merge_some(struct keyspace *keyspace, uint32_t items_max);

/* Bytes of tables and buffers that exist for snapshots alone. */
uint64_t keyspace_snapshot_overhead(const struct keyspace *keyspace);

#endif
