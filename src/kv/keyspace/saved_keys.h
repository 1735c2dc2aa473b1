/* saved_keys.h -- the keys that sections of the undo journal have changed, as a hash table.
 *
 * Private to the journal: see keyspace_journal_internal.h.
 */
#ifndef QUORUM_KV_KEYSPACE_SAVED_KEYS_H
#define QUORUM_KV_KEYSPACE_SAVED_KEYS_H

#include "base/buf.h"
#include "base/list.h"
#include "kv/keyspace/item.h"

/* A key in a section. */
struct saved_name {
    struct slice key;
    uint64_t hash;
    uint32_t slot; /* of its database */
    uint32_t depth;
};

struct saved_key {
    struct saved_key *next; /* in its bucket */
    struct list link;       /* in its section */
    struct saved_name name;
    /* The key whose live value this one has now, which may be itself; NULL: none. */
    struct saved_key *origin;
    struct saved_key *heir; /* during a merge: who gets the original value; NULL: nobody */
    /* The original value. */
    struct item *held;
    struct buf log; /* inverse_log.h */
    uint64_t work;  /* of the log, beside its bytes */
    int64_t expiry_ms;
    uint64_t modified_index;
    uint64_t unwatched_index;
    uint32_t access;
    enum value_encoding encoding; /* of a container */
    bool was_absent;
    bool may_drop; /* the state files have the value, and only one change of the key has begun */
    /* Most scripts overwrite a few small strings. held then points here, and needs no allocation.
     */
    uint64_t small_item[16];
    uint8_t key[];
};

/* Zeroed memory is an empty table. */
struct saved_keys {
    struct saved_key **buckets;
    uint64_t buckets_count;
    uint64_t count;
    struct saved_key *spares; /* those with short names are used again */
    uint32_t spares_count;
};

/* NULL: it is not there. */
struct saved_key *saved_keys_find(const struct saved_keys *keys, const struct saved_name *name);

/* Adds a key that is not there, without a value or a log, and appends it to a section's list. */
struct saved_key *saved_keys_add(struct saved_keys *keys, const struct saved_name *name,
                                 struct list *section);

/* Frees a key and its log, but not the item that it holds. */
void saved_keys_remove(struct saved_keys *keys, struct saved_key *saved);

/* The table is empty. Frees its memory if it has more than buckets_max buckets. */
void saved_keys_shrink(struct saved_keys *keys, uint64_t buckets_max);

#endif
