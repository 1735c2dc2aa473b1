/* keyspace.h -- the replicated state: 16 databases of keys, their values and expiry times.
 *
 * A pure state machine: the same calls in the same order give the same state, the same replies and
 * the same state hash on every node, whatever the hash seed. Its only "now" is the log's clock,
 * set by keyspace_set_clock: a key whose expiry is at or before it is not there any more for any
 * command, even while its memory still waits to be taken back by keyspace_remove_due.
 *
 * Lengthy work is cut up: growing a table, freeing, removing what is due.
 */
#ifndef QUORUM_KV_KEYSPACE_KEYSPACE_H
#define QUORUM_KV_KEYSPACE_KEYSPACE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"
#include "base/result.h"
#include "base/slice.h"
#include "kv/keyspace/item_facts.h"

/* Behind the databases that clients select: what belongs to none of them. No handler but those of
 * scripts gets there, no command about all databases means it. */
#define KEYSPACE_LIBRARY LIMIT_DATABASES
/* The same for the answers that are kept for retries (command/admin/retry_store.h). */
#define KEYSPACE_RETRIES (LIMIT_DATABASES + 1)
#define KEYSPACE_DATABASES (LIMIT_DATABASES + 2)

/* No expiry. */
#define KEYSPACE_NEVER INT64_MAX
/* Instead of an expiry time: leave it as it is. */
#define KEYSPACE_KEEP_EXPIRY INT64_MIN
/* Instead of a time of access: this lookup does not count as one (OBJECT IDLETIME). */
#define KEYSPACE_UNTOUCHED INT64_MIN

struct change_log;
struct item;
struct keyspace;
struct prng;

/* hash_seed keys the hash tables: the same on all nodes of a cluster (SCAN cursors then mean the
 * same, and RANDOMKEY picks the same, on all of them), secret to clients. It shows in no replicated
 * state. */
struct keyspace *keyspace_create(uint64_t hash_seed);
void keyspace_destroy(struct keyspace *keyspace);

/* Ends another keyspace, whose memory is freed bit by bit by this one's housekeeping. */
void keyspace_destroy_gradually(struct keyspace *keyspace, struct keyspace *old);

/* Takes the place of another keyspace, which ends: its memory is freed bit by bit by this one's
 * housekeeping, its figures (keyspace_stats) and keyspace_set_access go on here. */
void keyspace_bury(struct keyspace *keyspace, struct keyspace *old);

/* The log's clock, Unix milliseconds; never goes back (an earlier value is ignored). */
void keyspace_set_clock(struct keyspace *keyspace, int64_t now_ms);
int64_t keyspace_clock(const struct keyspace *keyspace);

/* Until the clock shows until_ms no key or field expires, whatever its time is. What is due and
 * still in memory would be there again: the caller sees to it that nothing is. */
void keyspace_pause_expiry(struct keyspace *keyspace, int64_t until_ms);
/* How long that pause lasts yet; 0: there is none. */
int64_t keyspace_paused_ms(const struct keyspace *keyspace);
/* Expiry times up to this one have come: the clock, or 0 in a pause. */
int64_t keyspace_due_ms(const struct keyspace *keyspace);

/* The cluster's level (base/level.h), LEVEL_FIRST at first, and what the clock shows at Unix time
 * 0: 0, unless it was found to be far from the time of day. Set by entries and snapshots. */
void keyspace_set_settings(struct keyspace *keyspace, uint32_t level, int64_t epoch_ms);
uint32_t keyspace_level(const struct keyspace *keyspace);
int64_t keyspace_epoch(const struct keyspace *keyspace);

/* What a listener is told of, when it is about to be or was done. */
enum keyspace_event {
    KEYSPACE_EXPIRED,
    KEYSPACE_ADDED,
    KEYSPACE_MISSED,
    KEYSPACE_FOUND,
    KEYSPACE_CHANGED, /* anything about a key, also that it comes or goes, but for expiring */
    KEYSPACE_FIELDS_EXPIRED, /* a hash lost fields */
    KEYSPACE_EMPTIED,        /* and the key is gone with the last of them */
    KEYSPACE_SWAPPED,        /* the database has the keys of another one now; no key is named */
    KEYSPACE_STREAM_GONE     /* a key does not hold the stream any more that it held */
};
typedef void keyspace_listener(void *context, enum keyspace_event event, uint32_t database,
                               struct slice key);

/* Has a function of this node told of keys that expire, come to be, change or lose a stream (but
 * not with all of their database), or are looked up for reading, and missed or found; NULL: nobody.
 * It must not call the keyspace, except keyspace_peek for KEYSPACE_SWAPPED. */
void keyspace_set_listener(struct keyspace *keyspace, keyspace_listener *listener, void *context);

/* Where changes are noted for those who follow them; NULL: nowhere. Not owned. */
void keyspace_set_change_log(struct keyspace *keyspace, struct change_log *changes);
/* Whose doing the next changes are: the number of a command, or CHANGE_BY_... (change_log.h). */
void keyspace_set_cause(struct keyspace *keyspace, uint16_t cause);

/* The index of the entry being applied; becomes the modification index of what it touches. Changes
 * after a snapshot's begin must have a greater one than those before: it begins between entries. */
void keyspace_set_applied_index(struct keyspace *keyspace, uint64_t index);
uint64_t keyspace_applied_index(const struct keyspace *keyspace);

/* Removes at most count_max keys whose time has come, in the order (expiry, database, key), and
 * then, if there are fewer, fields of hashes. Returns how many of both. Part of applying an entry:
 * count_max must be the same on all nodes. */
uint32_t keyspace_remove_due(struct keyspace *keyspace, uint32_t count_max);

/* Removes one key if it is due, or else its due fields. This does not count as an access. */
void keyspace_remove_due_at(struct keyspace *keyspace, uint32_t database, struct slice key);

/* The key of a database whose expiry time comes first, the lowest if several; NULL: none expires.
 */
const struct item *keyspace_earliest(const struct keyspace *keyspace, uint32_t database);

/* When the first of all keys and fields expires, or KEYSPACE_NEVER. */
int64_t keyspace_next_expiry(const struct keyspace *keyspace);

/* The same of those that are not due yet. Slow: looks at all that expire. */
int64_t keyspace_next_expiry_ahead(const struct keyspace *keyspace);

/* Does a bounded bit (about 1 ms at most) of pending housekeeping that no result depends on:
 * moving a hash table that grows, freeing a large value or a flushed database. Returns true while
 * there is more to do. */
bool keyspace_do_housekeeping(struct keyspace *keyspace);

/* The running hash over every mutation so far, in order. Nodes compare it for divergence. */
uint64_t keyspace_state_hash(const struct keyspace *keyspace);

/* A hash of the whole contents now, independent of order and history: for tests. Slow. */
uint64_t keyspace_content_hash(const struct keyspace *keyspace);

/* No string here is larger, nor was one since the start. */
uint64_t keyspace_string_bytes_max(const struct keyspace *keyspace);
/* False: the key has no string of over 256 KB in any database. This reads no table. */
bool keyspace_may_have_long_string(const struct keyspace *keyspace, struct slice key);

/* Keys of a database, due ones not yet removed included, as Redis counts; and those with expiry. */
uint64_t keyspace_keys_count(const struct keyspace *keyspace, uint32_t database);
uint64_t keyspace_expiring_count(const struct keyspace *keyspace, uint32_t database);

struct keyspace_stats {
    uint64_t hits; /* lookups of reads that found a key */
    uint64_t misses;
    uint64_t expired_keys;   /* removed because their time came */
    uint64_t expired_fields; /* of hashes */
    uint64_t memory_bytes;   /* of keys, values and tables, as the allocator counts, about right */
    uint64_t mutations;      /* changes since the start (rdb_changes_since_last_save) */
    uint64_t containers_to_free; /* of many elements, removed and still in memory */
    uint64_t containers_freed;   /* after they had waited for it */
    uint64_t evicted_scripts;    /* removed from the script cache to make room */
};
void keyspace_get_stats(const struct keyspace *keyspace, struct keyspace_stats *out);
/* CONFIG RESETSTAT: hits, misses, expired, evicted and freed. */
void keyspace_reset_stats(struct keyspace *keyspace);
void keyspace_count_evicted_script(struct keyspace *keyspace);

/* Bytes of keys, values and tables that only removing keys would give back: memory_bytes without
 * what is on its way out, what snapshots need for a while, and stored replies that have their own
 * budget. A flushed database stops counting at once, although it is freed later. */
uint64_t keyspace_lasting_bytes(const struct keyspace *keyspace);

/* The length of the longest string that a key holds now, rounded up to a power of two; 0 if no
 * string has more than 256 KB. */
uint64_t keyspace_longest_string_bytes(const struct keyspace *keyspace);

/*
 * Lookups. database is below KEYSPACE_DATABASES. The item is borrowed until the next call that
 * changes the keyspace; NULL when the key is not there or is due.
 *
 * A read counts a hit or a miss and notes access_ms as the time of access, on this node alone; it
 * changes no replicated state. A write removes a key that is due, which counts as expired.
 */
const struct item *keyspace_lookup_read(struct keyspace *keyspace, uint32_t database,
                                        struct slice key, int64_t access_ms);
const struct item *keyspace_lookup_write(struct keyspace *keyspace, uint32_t database,
                                         struct slice key);

/* What an item holds; the slices are borrowed as the item is. */
struct slice keyspace_item_key(const struct item *item);
enum value_type keyspace_item_type(const struct item *item);
struct item_facts keyspace_item_facts(const struct item *item);
/* Loads the value first if it is not in memory, which may pause (keyspace_cold.h). */
struct value keyspace_item_value(const struct keyspace *keyspace, const struct item *item);
/* The value of a key that cannot be cold: one of KEYSPACE_LIBRARY or KEYSPACE_RETRIES, or of a
 * keyspace without a loader. */
struct value keyspace_row_value(const struct item *item);
int64_t keyspace_item_expiry(const struct item *item); /* KEYSPACE_NEVER: none */
/* The same, or the next time at which one of its fields expires, if that is earlier. */
int64_t keyspace_item_next_expiry(const struct item *item);
uint64_t keyspace_item_modified_index(const struct item *item);
/* Bytes of memory that the key with its value takes, as the allocator counts, without its place in
 * the table. */
uint64_t keyspace_item_memory(const struct item *item);
/* The same with the key's share of its database's tables: what the key adds to memory_bytes. */
uint64_t keyspace_key_memory(const struct keyspace *keyspace, uint32_t database,
                             const struct item *item);

/*
 * How this node notes the use of keys: the time of the last, or (is_counting) how often, by Redis's
 * logarithmic counter of 0 to 255. No replicated state. One of the two is known of a key: ask, and
 * set, what keyspace_counts_access says.
 */
struct keyspace_access {
    bool is_counting;
    uint32_t log_factor;    /* the higher, the slower the counter grows */
    uint32_t decay_minutes; /* it falls by one in so many; 0: never */
};
void keyspace_set_access(struct keyspace *keyspace, const struct keyspace_access *access);
/* Seeds the random numbers for increments of LFU counters. */
void keyspace_seed_access(struct keyspace *keyspace, uint64_t seed);
bool keyspace_counts_access(const struct keyspace *keyspace);

/* From now on lookups are no use, or are again, as at first (CLIENT NO-TOUCH). Changes always are.
 */
void keyspace_set_unnoted(struct keyspace *keyspace, bool is_unnoted);

/* Milliseconds (to the second) between the last access on this node and now_ms. */
int64_t keyspace_item_idle_ms(const struct keyspace *keyspace, const struct item *item,
                              int64_t now_ms);
uint8_t keyspace_item_frequency(const struct keyspace *keyspace, const struct item *item,
                                int64_t now_ms);
/* Has a key that is there seem unused on this node for so many seconds, at most for as many as are
 * remembered; or used so often. */
void keyspace_set_idle(struct keyspace *keyspace, uint32_t database, struct slice key,
                       uint64_t idle_s);
void keyspace_set_frequency(struct keyspace *keyspace, uint32_t database, struct slice key,
                            uint8_t frequency);

/*
 * Changes. Made by handlers of writes while an entry is applied, in the same order on every node.
 * A handler that changes a key has looked it up for writing first, so that it is not there due.
 * Keys and values are copied; they may lie in the keyspace, but a new value not in the key's own.
 */

/* Makes key hold value. expiry_ms may be KEYSPACE_NEVER or KEYSPACE_KEEP_EXPIRY. */
void keyspace_set(struct keyspace *keyspace, uint32_t database, struct slice key,
                  const struct value *value, int64_t expiry_ms);

/* Adds bytes (none: it only becomes raw) at the end of a string that is there. The sum of sizes has
 * been checked against LIMIT_BULK_BYTES. Returns the new size. */
uint64_t keyspace_append(struct keyspace *keyspace, uint32_t database, struct slice key,
                         struct slice bytes);

/* Overwrites a string from offset on with bytes (at least one), padding with zeros before; the
 * key is made if it is not there. Sizes as for keyspace_append. Returns the new size. */
uint64_t keyspace_set_range(struct keyspace *keyspace, uint32_t database, struct slice key,
                            uint64_t offset, struct slice bytes);

/* Removes a key; returns whether it was there. Large values are freed later. */
bool keyspace_delete(struct keyspace *keyspace, uint32_t database, struct slice key);

/* Sets or (KEYSPACE_NEVER) clears the expiry of a key that is there. */
void keyspace_set_expiry(struct keyspace *keyspace, uint32_t database, struct slice key,
                         int64_t expiry_ms);

/* Moves a key that is there, value and expiry, to another place, replacing what that holds. The
 * two places differ. */
void keyspace_move(struct keyspace *keyspace, uint32_t from_database, struct slice from,
                   uint32_t to_database, struct slice to);

/* As keyspace_move, leaving the original. */
void keyspace_copy(struct keyspace *keyspace, uint32_t from_database, struct slice from,
                   uint32_t to_database, struct slice to);

/* Exchanges the contents of two databases. */
void keyspace_swap_databases(struct keyspace *keyspace, uint32_t a, uint32_t b);

/* Empties a database; its memory is freed by keyspace_do_housekeeping. */
void keyspace_flush(struct keyspace *keyspace, uint32_t database);

/* Empties all databases of clients in a keyspace that is about to be replaced. This is no change of
 * the state: the state hash stays, and no event is sent. Users, options and scripts stay too. */
void keyspace_drop_data(struct keyspace *keyspace);

typedef void keyspace_visitor(const struct item *item, void *context);

/*
 * Visits a few keys that are not due and returns the next cursor; begin with 0, 0 ends it.
 *
 * A key that is there from the first call to the last is visited at least once, whatever else
 * changes and whichever nodes (with the same hash seed) the calls go to. The visitor must not
 * change the keyspace.
 */
uint64_t keyspace_scan(struct keyspace *keyspace, uint32_t database, uint64_t cursor,
                       keyspace_visitor *visit, void *context);

/* The same, with the same keys in the same order on all nodes: for what may write down what it
 * saw. */
uint64_t keyspace_scan_alike(struct keyspace *keyspace, uint32_t database, uint64_t cursor,
                             keyspace_visitor *visit, void *context);

struct slot_visitor {
    uint32_t slot;
    keyspace_visitor *visit;
    void *context;
};

/* As keyspace_scan, but only keys of one of Redis Cluster's hash slots, and none of them twice. */
uint64_t keyspace_scan_slot(struct keyspace *keyspace, uint32_t database, uint64_t cursor,
                            const struct slot_visitor *visitor);

/* Visits all keys of a database that are not due, in no order. */
void keyspace_for_each(struct keyspace *keyspace, uint32_t database, keyspace_visitor *visit,
                       void *context);

/* A key by chance that is not due, or NULL when there is none. What prng gives and the contents
 * decide which one: it is the same on all nodes with the same hash seed. Below
 * LEVEL_LIVING_PICKS it may be a due key, if thousands wait to be removed. This may pause. */
const struct item *keyspace_random_item(struct keyspace *keyspace, uint32_t database,
                                        struct prng *prng);

/* A sample of a database's keys, in no meaningful order, that grows while the keyspace does not
 * change: no key comes twice. */
struct keyspace_sample {
    uint32_t database;
    bool is_volatile; /* only of keys with an expiry time */
    uint64_t start;   /* a random number */
    uint64_t looked;  /* 0 at first; moved on by each call */
};

/* Visits at least count_min more keys, due ones included, and a few more; false when all were
 * visited. */
bool keyspace_sample_more(struct keyspace *keyspace, struct keyspace_sample *sample,
                          uint32_t count_min, keyspace_visitor *visit, void *context);

#endif
