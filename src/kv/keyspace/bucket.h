/* bucket.h -- the buckets of a dict, and their array.
 *
 * Private to kv. A bucket is one cache line with up to seven items. Each has a tag of eight hash
 * bits, so a lookup seldom reads an item with another key. With more items, the last slot points to
 * an overflow bucket. That is a cell (base/cell.h) with only the slots that it uses, so a table can
 * hold ten items for each bucket, at about ten bytes each.
 *
 * A link is a slot that points to an item. It is valid until the bucket gains or loses an item.
 */
#ifndef QUORUM_KV_KEYSPACE_BUCKET_H
#define QUORUM_KV_KEYSPACE_BUCKET_H

#include "base/bytes.h"
#include "base/mem.h"
#include "kv/keyspace/item.h"

enum { BUCKET_SLOTS = 7, BUCKET_BYTES = 64 };

/* Zeroed memory is an empty bucket. */
struct bucket {
    uint8_t tags[BUCKET_SLOTS];
    uint8_t count : 3; /* of the items in its own slots */
    uint8_t has_overflow : 1;
    union {
        struct item *item;
        struct bucket *overflow;
    } slots[];
};

/* Zeroed memory is a table without buckets. */
struct bucket_table {
    uint8_t *lines; /* the buckets, aligned within memory */
    void *memory;
    uint64_t count; /* of buckets; a power of two */
    uint64_t overflow_bytes;
};

struct bucket_table bucket_table_create(uint64_t count);

/* The size of its block of memory. */
static inline uint64_t bucket_table_bytes(const struct bucket_table *table)
{
    return table->count == 0 ? 0 : (table->count + 1) * BUCKET_BYTES;
}

/* The low bits of a hash select the bucket, and the next eight are the tag. */
static inline struct bucket *bucket_of_hash(const struct bucket_table *table, uint64_t hash)
{
    return (struct bucket *)(void *)(table->lines + (hash & (table->count - 1)) * BUCKET_BYTES);
}

static inline uint8_t bucket_tag(const struct bucket_table *table, uint64_t hash)
{
    return (uint8_t)(hash >> __builtin_ctzll(table->count));
}

/* NULL: it has none. */
static inline struct bucket *bucket_overflow(const struct bucket *bucket)
{
    return bucket->has_overflow ? bucket->slots[BUCKET_SLOTS - 1].overflow : NULL;
}

/* Returns a bit for each of its own items whose tag equals this one in the bits of the mask. */
static inline uint64_t bucket_match(const struct bucket *bucket, uint8_t tag, uint8_t mask)
{
    const uint64_t ones = UINT64_MAX / 255;
    const uint64_t differences =
        (bytes_read_u64((const uint8_t *)bucket) ^ tag * ones) & mask * ones;
    const uint64_t nonzero = ((differences & 127 * ones) + 127 * ones) | differences;
    return ~nonzero & 128 * ones & ((UINT64_C(1) << 8 * bucket->count) - 1);
}

/* Removes the first of those bits, and returns the link to its item. */
static inline struct item **bucket_take_match(struct bucket *bucket, uint64_t *matches)
{
    const unsigned slot = (unsigned)__builtin_ctzll(*matches) / 8;
    *matches &= *matches - 1;
    return &bucket->slots[slot].item;
}

/* The link to an item of the bucket or its overflow. NULL: they have no item at that position. */
static inline struct item **bucket_link(struct bucket *bucket, uint32_t position)
{
    for (; bucket != NULL && position >= bucket->count; bucket = bucket_overflow(bucket)) {
        position -= bucket->count;
    }
    return bucket == NULL ? NULL : &bucket->slots[position].item;
}

void bucket_add(struct bucket_table *table, uint64_t hash, struct item *item);

/* Removes the item at a link of the hash's bucket, and returns it. */
struct item *bucket_remove(struct bucket_table *table, uint64_t hash, struct item **link);

/* Empties a bucket without freeing its items. */
void bucket_clear(struct bucket_table *table, struct bucket *bucket);

/* Passes its overflow to cell_compact. */
void bucket_compact(struct bucket *bucket);

void bucket_prefetch_items(const struct bucket *bucket);

/* For a walk in the order of the table: returns a bucket, and prefetches the items of later ones.
 */
struct bucket *bucket_walk(const struct bucket_table *table, uint64_t position);

#endif
