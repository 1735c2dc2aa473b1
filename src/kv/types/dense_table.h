/* dense_table.h -- byte strings, each with a value, in a dense order and findable by a hash index:
 * what hashes, sets and sorted sets are made of.
 *
 * Private to kv. Positions are 0 to count - 1, in the order of addition, but for this: when an
 * entry goes, the last one takes its place, unless the table is small and the order asked for. The
 * order is replicated state (random picks choose by position), the index is not.
 *
 * An entry is one allocation: a header of 6 bytes (14 with a long member or value), the member, the
 * value. Up to DENSE_TABLE_PLAIN_MAX entries need no index.
 */
#ifndef QUORUM_KV_TYPES_DENSE_TABLE_H
#define QUORUM_KV_TYPES_DENSE_TABLE_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "base/paged_array.h"
#include "base/slice.h"
#include "kv/container.h"
#include "kv/types/dense_index.h"

#define DENSE_TABLE_PLAIN_MAX 16
#define DENSE_TABLE_NOWHERE UINT32_MAX

/* A member or value of at least this size makes its entry a long one. */
#define DENSE_ENTRY_LONG_BYTES UINT8_MAX

struct dense_entry {
    uint32_t hash;
    uint8_t member_size; /* both at most DENSE_ENTRY_LONG_BYTES */
    uint8_t value_size;
    uint8_t bytes[]; /* of a long one, its struct dense_sizes; then member and value */
};

struct dense_sizes {
    uint32_t member;
    uint32_t value;
};

struct dense_table {
    struct paged_array entries; /* pointers to them, in their order */
    struct dense_index index;   /* holds none while there are few */
    uint32_t count;
    uint64_t hash_seed;
    uint64_t bytes; /* of memory, the struct itself excluded */
};

static inline bool dense_entry_is_long(const struct dense_entry *entry)
{
    return entry->member_size == DENSE_ENTRY_LONG_BYTES ||
           entry->value_size == DENSE_ENTRY_LONG_BYTES;
}

static inline struct dense_sizes dense_entry_long_sizes(const struct dense_entry *entry)
{
    struct dense_sizes sizes;
    memcpy(&sizes, entry->bytes, sizeof(sizes));
    return sizes;
}

static inline struct slice dense_entry_member(const struct dense_entry *entry)
{
    return dense_entry_is_long(entry) ? slice_of(entry->bytes + sizeof(struct dense_sizes),
                                                 dense_entry_long_sizes(entry).member)
                                      : slice_of(entry->bytes, entry->member_size);
}

static inline struct slice dense_entry_value(const struct dense_entry *entry)
{
    if (dense_entry_is_long(entry)) {
        struct dense_sizes sizes = dense_entry_long_sizes(entry);
        return slice_of(entry->bytes + sizeof(sizes) + sizes.member, sizes.value);
    }
    return slice_of(entry->bytes + entry->member_size, entry->value_size);
}

/* The entry at a position. */
static inline struct dense_entry *dense_table_at(const struct dense_table *table, uint64_t position)
{
    return *(struct dense_entry **)paged_array_at(&table->entries, position,
                                                  sizeof(struct dense_entry *));
}

/* The table lies right behind its container, which is told of positions that change
 * (dense_parts.h). */
void dense_table_init(struct dense_table *table, uint64_t hash_seed,
                      const struct full_container *owner);

/* The position of a member, or DENSE_TABLE_NOWHERE. */
uint32_t dense_table_find(const struct dense_table *table, struct slice member);

/* The position of an entry of the table. */
uint32_t dense_table_position(const struct dense_table *table, const struct dense_entry *entry);

/* Fetches into the cache what dense_table_find reads one after the other in a table that has an
 * index: the member's slot; its place in the order; its entry. Each looks at what the one before
 * fetched; the first returns the member's hash for the others. */
uint32_t dense_table_prefetch_slot(const struct dense_table *table, struct slice member);
void dense_table_prefetch_place(const struct dense_table *table, uint32_t hash);
void dense_table_prefetch_entry(const struct dense_table *table, uint32_t hash);

/* For adding what lies in another table, in its order: called before each position, fetches into
 * the cache what further ones will read and write. */
void dense_table_prefetch_copy(const struct dense_table *table, const struct dense_table *from,
                               uint32_t position);

/* Before these entries are removed one after the other: fetches what that will read of them, and of
 * the last ones of the table, which take their places. */
void dense_table_prefetch_removal(const struct dense_table *table,
                                  const struct dense_entry *const *entries, uint32_t count);

/* Adds a member that is not there, at the end. Returns its entry, which stays where it is until it
 * is removed, gets a value of another size, or is compacted. */
struct dense_entry *dense_table_add(struct dense_table *table, struct slice member,
                                    struct slice value);

/* Gives the entry at a position another value, in its place if the size is the same; value must
 * not lie in the entry. Returns the entry. */
struct dense_entry *dense_table_set_value(struct dense_table *table, uint32_t position,
                                          struct slice value);

/* Frees the entry at a position; the last one takes its place. */
void dense_table_remove(struct dense_table *table, uint32_t position);

/* Frees the entry at a position; all behind it move up, which takes as long as they are many. */
void dense_table_remove_in_order(struct dense_table *table, uint32_t position);

/* Called when an entry has moved. The old address is no longer readable. */
typedef void dense_entry_mover(void *context, const struct dense_entry *old,
                               const struct dense_entry *entry);

/* The cursors of dense_table_compact are below this. */
#define DENSE_TABLE_CURSOR_END (UINT64_C(1) << 33)

/* Compacts the table's cells as compact in container_operations describes, and at least one of
 * them. mover may be NULL. */
uint64_t dense_table_compact(struct dense_table *table, uint64_t cursor, uint32_t *budget,
                             dense_entry_mover *mover, void *context);

/* Frees up to entries_max entries from the end; true when everything is freed, then it is empty.
 * After the first call only this may be called until then. */
bool dense_table_free_some(struct dense_table *table, uint32_t entries_max);

#endif
