/* keyspace_slots.h -- the keys of a shard by hash slot: how many there are, and which are hidden.
 *
 * A key is hidden while its slot is being imported, and after its slot has moved away, until it is
 * purged. Hidden keys stay in the ordinary tables and in snapshots, so that a slot changes its
 * owner in constant time. The caller keeps commands that name such a key away from the keyspace.
 * The keyspace keeps hidden keys out of everything else:
 *
 *   - keyspace_scan and its relatives, keyspace_for_each, keyspace_random_item and
 *     keyspace_sample_more pass over them;
 *   - keyspace_keys_count and keyspace_expiring_count leave them out;
 *   - the listener, the change log and the statistics of expired keys do not hear of them.
 *
 * Hidden keys expire unless they are held, and they count as memory and as data bytes. A flush
 * removes them, and the recorder hears of them. To bound their work, keyspace_sample_more counts
 * them towards count_min, and keyspace_random_item may find nothing if they outnumber the others by
 * thousands to one.
 *
 * All of this concerns the databases of clients only. A keyspace that was never asked to count
 * pays nothing for it.
 */
#ifndef QUORUM_KV_KEYSPACE_KEYSPACE_SLOTS_H
#define QUORUM_KV_KEYSPACE_KEYSPACE_SLOTS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slot_set.h"
#include "kv/keyspace/keyspace.h"

/* Counts keys by slot from now on; a second call does nothing. keyspace_do_housekeeping counts the
 * existing keys in steps. A function that needs the counts earlier finishes that walk at once, so
 * all results are equal on all nodes. */
void keyspace_count_slots(struct keyspace *keyspace);

/* Whether the counts are there without such a walk. */
bool keyspace_has_slot_counts(const struct keyspace *keyspace);

/* Hidden keys count here, and so do due keys that are not removed yet. */
struct slot_keys {
    uint64_t all;
    uint64_t lasting; /* those without an expiry time, and without fields that have one */
};

/* Of some slots in all databases, and of one slot in one database. Both call keyspace_count_slots.
 */
struct slot_keys keyspace_slot_keys(struct keyspace *keyspace, const struct slot_set *slots);
uint64_t keyspace_keys_in_slot(struct keyspace *keyspace, uint32_t database, uint32_t slot);

/* About how often keys of the slot were looked up, for reading or writing, since this keyspace
 * began to count. It is estimated from a sample, and is no replicated state. */
uint64_t keyspace_operations_in_slot(const struct keyspace *keyspace, uint32_t slot);

/* Hides the keys of exactly these slots; the set is copied. This is no mutation: the caller keeps
 * the set in replicated state, and calls this function again after a restore. */
void keyspace_hide_slots(struct keyspace *keyspace, const struct slot_set *slots);
/* The value of a hidden key may have arrived only in part, so no command may read it. */
bool keyspace_hides(const struct keyspace *keyspace, struct slice key);

/* As keyspace_content_hash, but with the hidden keys, which a snapshot has too. */
uint64_t keyspace_stored_hash(const struct keyspace *keyspace);
/* As keyspace_content_hash, with only some rows of the library. The hashes of disjoint parts add up
 * to that of the whole. */
uint64_t keyspace_partial_hash(const struct keyspace *keyspace,
                               bool (*has_row)(const struct item *row));

/* The slots whose keys commands may use, copied; NULL: all of them, as at first. The keyspace only
 * stores the set, for checks in handlers and for eviction. */
void keyspace_serve_slots(struct keyspace *keyspace, const struct slot_set *slots);
bool keyspace_serves_all(const struct keyspace *keyspace);
bool keyspace_serves(const struct keyspace *keyspace, struct slice key);
/* Whatever a guard says. */
bool keyspace_serves_slot(const struct keyspace *keyspace, uint32_t slot);

/* While a guard is set, keyspace_serves returns its verdict; is_served is the verdict by slots.
 * keyspace_serves_all ignores it. NULL: there is none, as at first. */
typedef bool keyspace_guard(const void *context, struct slice key, bool is_served);
void keyspace_set_guard(struct keyspace *keyspace, keyspace_guard *guard, const void *context);
bool keyspace_has_guard(const struct keyspace *keyspace);

/* From LEVEL_HELD_EXPIRY on, keyspace_remove_due skips the keys and fields of these slots, so that
 * only one side of a move reports their expiry. NULL: none, as at first. The set is copied, and the
 * caller keeps it in replicated state.
 *
 * Skipped keys are parked: keyspace_next_expiry no longer sees them. Which ones are parked differs
 * between nodes, so applied code that depends on that time calls keyspace_unpark_expiry first. */
void keyspace_hold_expiry(struct keyspace *keyspace, const struct slot_set *slots);
void keyspace_unpark_expiry(struct keyspace *keyspace);

/* While expiry is suspended, no key or field is due. The clock must not change meanwhile. */
void keyspace_suspend_expiry(struct keyspace *keyspace, bool is_suspended);

/* As keyspace_remove_due, but parks the keys for which the keeper returns true. The caller calls
 * keyspace_unpark_expiry when it would no longer keep one of them. */
typedef bool keyspace_keeper(const void *context, struct slice key);
uint32_t keyspace_remove_due_except(struct keyspace *keyspace, uint32_t count_max,
                                    keyspace_keeper *keeper, const void *context);

/* Sets the clock, even backwards. The caller sets it forward again with keyspace_set_clock. */
void keyspace_rewind_clock(struct keyspace *keyspace, int64_t clock_ms);

/* As keyspace_scan, but visits only the keys of these slots, hidden and due ones included. It
 * looks at about buckets_max buckets, and visits no key twice. */
struct slots_scan {
    const struct slot_set *slots; /* NULL: all */
    uint32_t buckets_max;
    keyspace_visitor *visit;
    void *context;
};
uint64_t keyspace_scan_slots(struct keyspace *keyspace, uint32_t database, uint64_t cursor,
                             const struct slots_scan *scan);

/* Whether a scan that continues at this cursor has passed the place of a key. */
bool keyspace_scan_is_past(const struct keyspace *keyspace, uint64_t cursor, struct slice key);
/* A cursor at which a scan continues with this key. It has 32 bits, so it fits a number of Lua. */
uint64_t keyspace_scan_cursor(const struct keyspace *keyspace, struct slice key);

#endif
