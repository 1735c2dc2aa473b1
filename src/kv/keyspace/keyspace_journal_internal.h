/* keyspace_journal_internal.h -- what the undo journal (keyspace_journal.h) is made of.
 *
 * DESIGN. A section has one struct saved_key for each key that it has changed. A key is named by
 * the slot of its database, which SWAPDB does not change. The key's original value is in one of
 * three states:
 *
 *     absent   the key had none
 *     live     it is still in the keyspace, perhaps under another key, and its changes are logged
 *     held     the journal owns it, and what the keyspace has instead needs no log
 *
 * A live value becomes held when it is replaced or removed. A copy of it becomes held when it is a
 * pack or a short string that is about to change, or when its log has cost more than a copy would.
 * That bounds the memory and the work. Undo takes out what each saved key has now, applies each log
 * to its value, and puts the values back with the ordinary code, which keeps all tables and counts
 * right.
 *
 * A value that is replaced or removed is held as a stub if it could have been dropped just before
 * (keyspace_cold.h).
 *
 * A flush sets the database aside until the outermost section ends. The fresh database in its place
 * has only keys that were written since, so another flush removes those one by one.
 *
 *     keyspace_journal.c              sections, and the state that belongs to no key
 *     keyspace_journal_keys.c         saving, merging and restoring keys
 *     keyspace_journal_databases.c    flushes and swaps
 *     saved_keys.c                    the table of saved keys
 */
#ifndef QUORUM_KV_KEYSPACE_KEYSPACE_JOURNAL_INTERNAL_H
#define QUORUM_KV_KEYSPACE_KEYSPACE_JOURNAL_INTERNAL_H

#include "kv/keyspace/keyspace_internal.h"
#include "kv/keyspace/saved_keys.h"

/* What only flushes and swaps change. */
struct saved_databases {
    uint32_t slots[LIMIT_DATABASES];
    uint64_t cleared_index[LIMIT_DATABASES];
    uint64_t swapped_index[LIMIT_DATABASES];
};

struct journal_section {
    struct journal_section *outer;
    struct journal_section *inner; /* kept for the next use */
    uint32_t depth;                /* from 1 on */
    struct list keys;              /* struct saved_key */
    /* As they were at its beginning. */
    uint64_t state_hash;
    uint64_t unpacked_bytes;
    uint64_t released_bytes;
    uint64_t field_changes;
    uint64_t removals_index;
    struct keyspace_stats stats;
    struct retry_use retries;
    struct change_log *changes; /* NULL: none */
    struct change_log_mark changes_mark;
    bool is_observed;
    uint32_t sets_count;
    uint32_t flushed_count;
    bool has_databases;
    struct saved_databases databases;
};

/* A set of the removals, before a section changed it. */
struct saved_set {
    uint32_t set;
    uint32_t earlier_depth; /* of the section that had saved it last; 0: none */
    uint64_t ways[REMOVALS_WAYS];
};

struct flushed_database {
    struct database database;
    uint32_t fresh_slot; /* of the one that took its place */
};

struct journal {
    struct journal_section outermost;
    struct saved_keys keys;
    struct saved_set *sets;
    uint32_t sets_count;
    uint32_t sets_capacity;
    uint32_t set_depths[REMOVALS_SETS];
    struct flushed_database flushed[LIMIT_DATABASES];
    uint32_t flushed_count;
    /* Between keyspace_change_begin and keyspace_change_end. */
    struct saved_key *changing; /* whose value is logged; NULL: none is */
    const struct keyspace_change *change;
};

/* ---- keyspace_journal_keys.c. keyspace->section is NULL during these calls. ---- */

/* Passes the saved keys of an inner section to the outer one. */
void journal_merge_keys(struct keyspace *keyspace, struct journal_section *section);

/* Frees the saved keys of the outermost section. */
void journal_forget_keys(struct keyspace *keyspace, struct journal_section *section);

/* Empties the saved keys, except those of databases that are set aside. */
void journal_empty_keys(struct keyspace *keyspace, struct journal_section *section);

/* Gives the emptied keys their original values, and frees the saved keys. */
void journal_restore_keys(struct keyspace *keyspace, struct journal_section *section);

/* ---- keyspace_journal_databases.c ---- */

/* Puts the databases back in their places. The fresh ones are empty. */
void journal_restore_databases(struct keyspace *keyspace, const struct journal_section *section);

/* Completes the flushes at the end of the outermost section. */
void journal_finish_flushes(struct keyspace *keyspace);

#endif
