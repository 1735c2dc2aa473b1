/* removals.h -- private to kv: a record of fixed size of the keys that were removed recently.
 *
 * A key that is created and removed again leaves nothing in its database, yet WATCH has to notice
 * it. So each removal is recorded by the key's hash, with the log index of the key's last change.
 * The hash selects one of REMOVALS_SETS sets, and a set keeps its REMOVALS_WAYS highest indexes.
 * Removing old keys, however many, therefore never displaces the record of a short-lived one.
 *
 * The record never misses a removal. It reports one that did not happen if another key of the set
 * has the same 16 bits of hash, or if the whole set is newer than the index asked about. Its
 * contents do not depend on the order of the removals, so they are the same on all nodes.
 */
#ifndef QUORUM_KV_KEYSPACE_REMOVALS_H
#define QUORUM_KV_KEYSPACE_REMOVALS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/limits.h"
#include "base/result.h"
#include "base/slice.h"

/* Part of the replicated behaviour. */
enum { REMOVALS_SETS = 1024, REMOVALS_WAYS = 8 };

/* Zeroed memory is an empty record. */
struct removals {
    /* Each word is an index above 16 bits of hash, in descending order. NULL: all are 0. */
    uint64_t (*sets)[REMOVALS_WAYS];
    /* For each database, the last entry that may have removed any key, and that swapped it. */
    uint64_t cleared_index[LIMIT_DATABASES];
    uint64_t swapped_index[LIMIT_DATABASES];
    uint64_t changed_index; /* the last entry that changed this record; 0: none did */
};

/* When keys were removed, and not when they were last changed. Of one node alone. */
enum { REMOVAL_INDEXES = 64 * 1024 };
struct removal_indexes {
    uint64_t *by_hash; /* the last entry that removed such a key; NULL: nobody has asked yet */
    uint64_t floor;    /* the last entry that may have removed or replaced any key */
};

void removals_deinit(struct removals *removals);

/* The only set that a key with this hash can change. */
uint32_t removals_set_of(uint64_t hash);

/* Records a removed key whose last change had that index. */
void removals_add(struct removals *removals, uint64_t hash, uint64_t index);

/* Whether a key may have been removed whose last change was after that index. */
bool removals_has(const struct removals *removals, uint64_t hash, uint64_t after_index);

/* The record as the value of a snapshot row, without changed_index: for each database its cleared
 * and swapped index (varints), then for each word that is not 0 its set (varint) and the word
 * (u64). */
void removals_encode(const struct removals *removals, struct buf *out);
MUST_CHECK enum result removals_decode(struct slice bytes, struct removals *removals);

#endif
