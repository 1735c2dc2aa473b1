/* name_table.h -- a hash table of named entries that grows and shrinks without a pause.
 *
 * It adds or removes one bucket at a time (linear hashing, Litwin 1980), so no operation waits for
 * millions of entries to be moved. The caller allocates and frees the entries. A name_entry is the
 * last field of the caller's struct, and the name follows it in the same allocation. Only the loop
 * thread may use a table (cell.h).
 */
#ifndef QUORUM_BASE_NAME_TABLE_H
#define QUORUM_BASE_NAME_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/paged_array.h"
#include "base/slice.h"

struct name_entry {
    struct name_entry *next; /* in its bucket; the caller may use it outside of the table */
    uint32_t hash;
    uint32_t name_bytes;
};

/* Zeroed memory with a seed is an empty table. */
struct name_table {
    struct paged_array buckets; /* of struct name_entry * */
    uint32_t buckets_count;
    uint32_t count;
    uint32_t next_bucket; /* for name_table_any */
    uint64_t seed;
};

/* A name with its hash. */
struct name_key {
    struct slice name;
    uint32_t hash;
};

/* The struct of this type that has the entry as its last field, or NULL for NULL. */
#define NAME_OWNER(entry, type) ((type *)name_entry_owner((entry), sizeof(type)))

static inline void *name_entry_owner(struct name_entry *entry, size_t owner_bytes)
{
    return entry == NULL ? NULL : (char *)(entry + 1) - owner_bytes;
}

static inline struct slice name_entry_name(const struct name_entry *entry)
{
    return slice_of(entry + 1, entry->name_bytes);
}

/* Frees the buckets. The table has to be empty, and can be used again. */
void name_table_deinit(struct name_table *table);

/* Equal names in different spaces, such as databases, are different keys. */
struct name_key name_table_key(const struct name_table *table, uint32_t space, struct slice name);

/* NULL: the table does not have the key. */
struct name_entry *name_table_find(const struct name_table *table, struct name_key key);

/* Adds a key that the table does not have, and copies its name to the bytes after the entry. */
void name_table_add(struct name_table *table, struct name_entry *entry, struct name_key key);

void name_table_remove(struct name_table *table, struct name_entry *entry);

/* Returns some entry, or NULL if there is none. Removing each result visits the buckets in turn. */
struct name_entry *name_table_any(struct name_table *table);

/* Removes the entries whose names match, and returns them linked by next. It visits all entries. */
struct name_entry *name_table_remove_where(struct name_table *table,
                                           bool (*matches)(struct slice name, const void *context),
                                           const void *context);

/* The memory of the buckets. */
static inline size_t name_table_bytes(const struct name_table *table)
{
    return table->buckets.capacity * sizeof(struct name_entry *);
}

#endif
