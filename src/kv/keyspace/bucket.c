/* bucket.c -- see bucket.h. */
#include "kv/keyspace/bucket.h"

#include "base/assert.h"
#include "base/cell.h"

enum { LAST = BUCKET_SLOTS - 1, AHEAD_BUCKETS = 2 };

static size_t bytes_for(uint32_t slots)
{
    return sizeof(struct bucket) + slots * sizeof(struct item *);
}

static size_t bytes_of(const struct bucket *overflow)
{
    return bytes_for((uint32_t)overflow->count + overflow->has_overflow);
}

struct bucket_table bucket_table_create(uint64_t count)
{
    uint8_t *memory = mem_alloc_table(count + 1, BUCKET_BYTES);
    return (struct bucket_table){
        .lines = memory + -(uintptr_t)memory % BUCKET_BYTES, .memory = memory, .count = count};
}

static void push(struct bucket *bucket, uint8_t tag, struct item *item)
{
    bucket->tags[bucket->count] = tag;
    bucket->slots[bucket->count++].item = item;
}

/* Returns the last bucket of the chain. Its parent is NULL if that is the one in the table. */
static struct bucket *find_last(struct bucket *bucket, struct bucket **parent)
{
    for (*parent = NULL; bucket->has_overflow; bucket = bucket->slots[LAST].overflow) {
        *parent = bucket;
    }
    return bucket;
}

static struct bucket *resize_overflow(struct bucket_table *table, struct bucket *parent,
                                      uint32_t slots)
{
    struct bucket **overflow = &parent->slots[LAST].overflow;
    table->overflow_bytes += bytes_for(slots) - (uint64_t)bytes_of(*overflow);
    *overflow = cell_resize(*overflow, bytes_of(*overflow), bytes_for(slots));
    return *overflow;
}

static void free_overflow(struct bucket_table *table, struct bucket *overflow)
{
    table->overflow_bytes -= bytes_of(overflow);
    cell_free(overflow, bytes_of(overflow));
}

void bucket_add(struct bucket_table *table, uint64_t hash, struct item *item)
{
    struct bucket *parent;
    struct bucket *last = find_last(bucket_of_hash(table, hash), &parent);
    if (last->count == BUCKET_SLOTS) {
        struct bucket *overflow = cell_alloc_zeroed(bytes_for(2));
        table->overflow_bytes += bytes_for(2);
        push(overflow, last->tags[LAST], last->slots[LAST].item);
        last->count = LAST;
        last->has_overflow = true;
        last->slots[LAST].overflow = overflow;
        last = overflow;
    } else if (parent != NULL) {
        last = resize_overflow(table, parent, last->count + 1u);
    }
    push(last, bucket_tag(table, hash), item);
}

/* The last item of the chain fills the hole. */
struct item *bucket_remove(struct bucket_table *table, uint64_t hash, struct item **link)
{
    struct item *item = *link;
    struct bucket *bucket = bucket_of_hash(table, hash);
    struct bucket *parent;
    struct bucket *last = find_last(bucket, &parent);
    size_t slot;
    while ((slot = ((uintptr_t)link - (uintptr_t)bucket->slots) / sizeof(*link)) >= bucket->count) {
        ASSERT(bucket->has_overflow);
        bucket = bucket->slots[LAST].overflow;
    }
    bucket->tags[slot] = last->tags[last->count - 1];
    *link = last->slots[last->count - 1].item;
    if (parent == NULL) {
        last->count--;
    } else if (last->count > 2) {
        resize_overflow(table, parent, last->count - 1u)->count--;
    } else {
        parent->has_overflow = false;
        push(parent, last->tags[0], last->slots[0].item);
        free_overflow(table, last);
    }
    return item;
}

void bucket_clear(struct bucket_table *table, struct bucket *bucket)
{
    for (struct bucket *overflow = bucket_overflow(bucket), *next; overflow != NULL;
         overflow = next) {
        next = bucket_overflow(overflow);
        free_overflow(table, overflow);
    }
    /* A write would make the system provide the pages of a table that are still untouched. */
    if (bucket->count > 0) {
        *bucket = (struct bucket){.count = 0};
    }
}

void bucket_compact(struct bucket *bucket)
{
    for (struct bucket *overflow; (overflow = bucket_overflow(bucket)) != NULL;
         bucket = bucket->slots[LAST].overflow) {
        bucket->slots[LAST].overflow = cell_compact(overflow, bytes_of(overflow));
    }
}

void bucket_prefetch_items(const struct bucket *bucket)
{
    for (; bucket != NULL; bucket = bucket_overflow(bucket)) {
        for (uint32_t i = 0; i < bucket->count; i++) {
            item_prefetch(bucket->slots[i].item);
        }
    }
}

struct bucket *bucket_walk(const struct bucket_table *table, uint64_t position)
{
    mem_prefetch(bucket_overflow(bucket_of_hash(table, position + 2 * AHEAD_BUCKETS)));
    bucket_prefetch_items(bucket_of_hash(table, position + AHEAD_BUCKETS));
    return bucket_of_hash(table, position);
}
