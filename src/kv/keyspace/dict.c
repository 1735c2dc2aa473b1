/* dict.c -- the hash table: see dict.h. */
#include "kv/keyspace/dict.h"

#include "base/assert.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/min_max.h"

enum {
    BUCKETS_MIN = 2,
    GROW_ABOVE = 10, /* items for each bucket */
    /* A table with fewer items than buckets shrinks by this factor. */
    SHRINK_FACTOR = 4,
    SCAN_STEPS_PER_BUCKET = 8,
    ITEMS_PER_CHANGE = 3,
    /* The pages of this many emptied buckets go back to the system together. They read as zeros. */
    DISCARDED_BUCKETS = 8 * 1024,
};

void dict_init(struct dict *dict, uint64_t hash_seed, struct garbage *garbage)
{
    *dict = (struct dict){.hash_seed = hash_seed, .garbage = garbage};
}

void dict_clear(struct dict *dict)
{
    for (int i = 0; i < 2; i++) {
        if (dict->tables[i].count != 0) {
            garbage_add_table(dict->garbage, &dict->tables[i]);
        }
    }
    dict_init(dict, dict->hash_seed, dict->garbage);
}

uint64_t dict_hash(const struct dict *dict, struct slice key)
{
    return hash_bytes(dict->hash_seed, key);
}

/* The number of the table in which a key with this hash is or belongs now. */
static size_t side_of(const struct dict *dict, uint64_t hash)
{
    return (hash & (dict->tables[0].count - 1)) < dict->moved;
}

struct item **dict_find(struct dict *dict, struct slice key, uint64_t hash)
{
    if (dict->count == 0) {
        return NULL;
    }
    const struct bucket_table *table = &dict->tables[side_of(dict, hash)];
    struct bucket *bucket = bucket_of_hash(table, hash);
    do {
        for (uint64_t matches = bucket_match(bucket, bucket_tag(table, hash), UINT8_MAX);
             matches != 0;) {
            struct item **link = bucket_take_match(bucket, &matches);
            if (slice_equals(item_key(*link), key)) {
                return link;
            }
        }
    } while ((bucket = bucket_overflow(bucket)) != NULL);
    return NULL;
}

/* Visits the items of the hash's bucket whose tags agree with the hash under the mask. */
static inline void visit_tagged(const struct bucket_table *table, uint64_t hash, uint64_t mask,
                                dict_visitor *visit, void *context)
{
    const uint8_t tag = bucket_tag(table, hash);
    const uint8_t tag_mask = bucket_tag(table, mask);
    struct bucket *bucket = bucket_of_hash(table, hash);
    do {
        for (uint64_t matches = bucket_match(bucket, tag, tag_mask); matches != 0;) {
            visit(*bucket_take_match(bucket, &matches), context);
        }
    } while ((bucket = bucket_overflow(bucket)) != NULL);
}

struct hash_search {
    const struct dict *dict;
    uint64_t hash;
    struct item *found;
};

static void compare_hash(struct item *item, void *context)
{
    struct hash_search *search = context;
    search->found = dict_hash(search->dict, item_key(item)) == search->hash ? item : search->found;
}

struct item *dict_find_hash(const struct dict *dict, uint64_t hash)
{
    struct hash_search search = {dict, hash, NULL};
    if (dict->count > 0) {
        visit_tagged(&dict->tables[side_of(dict, hash)], hash, UINT64_MAX, compare_hash, &search);
    }
    return search.found;
}

void dict_prefetch_bucket(const struct dict *dict, uint64_t hash)
{
    if (dict->count > 0) {
        mem_prefetch(bucket_of_hash(&dict->tables[side_of(dict, hash)], hash));
    }
}

static const struct item *prefetch_match(const struct dict *dict, uint64_t hash, bool is_overflow)
{
    const struct bucket_table *table = &dict->tables[side_of(dict, hash)];
    struct bucket *bucket = dict->count == 0 ? NULL : bucket_of_hash(table, hash);
    if (bucket == NULL || (is_overflow && (bucket = bucket_overflow(bucket)) == NULL)) {
        return NULL;
    }
    uint64_t matches = bucket_match(bucket, bucket_tag(table, hash), UINT8_MAX);
    if (matches == 0) {
        mem_prefetch(bucket_overflow(bucket));
        return NULL;
    }
    const struct item *item = *bucket_take_match(bucket, &matches);
    item_prefetch(item);
    return item;
}

const struct item *dict_prefetch_first(const struct dict *dict, uint64_t hash)
{
    return prefetch_match(dict, hash, false);
}

const struct item *dict_prefetch_second(const struct dict *dict, uint64_t hash)
{
    return prefetch_match(dict, hash, true);
}

static void resize_if_needed(struct dict *dict)
{
    if (dict_is_resizing(dict)) {
        return;
    }
    const uint64_t buckets = dict->tables[0].count;
    if (dict->count > buckets * GROW_ABOVE) {
        dict->tables[1] = bucket_table_create(buckets * 2);
    } else if (buckets >= BUCKETS_MIN * SHRINK_FACTOR && dict->count < buckets) {
        dict->tables[1] = bucket_table_create(buckets / SHRINK_FACTOR);
    }
}

static void add_to_new_table(struct item *item, void *context)
{
    struct dict *dict = context;
    bucket_add(&dict->tables[1], dict_hash(dict, item_key(item)), item);
}

/* Returns how many items it has moved. */
static uint32_t move_bucket(struct dict *dict)
{
    struct bucket_table *old = &dict->tables[0];
    const uint32_t count = dict_visit_bucket(dict, dict->moved, add_to_new_table, dict);
    bucket_clear(old, bucket_of_hash(old, dict->moved++));
    /* Otherwise a table that doubles would take three times its memory until the end. */
    if (dict->moved % DISCARDED_BUCKETS == 0) {
        mem_discard(bucket_of_hash(old, dict->moved - DISCARDED_BUCKETS),
                    (size_t)DISCARDED_BUCKETS * BUCKET_BYTES);
    }
    return count;
}

void dict_step(struct dict *dict, uint32_t items_max)
{
    struct bucket_table *old = &dict->tables[0];
    if (!dict_is_resizing(dict)) {
        return;
    }
    for (uint64_t items = 0; dict->moved < old->count && items < items_max;) {
        items += max_u32(move_bucket(dict), 1);
    }
    if (dict->moved == old->count) {
        garbage_add_block(dict->garbage, old->memory, bucket_table_bytes(old));
        *old = dict->tables[1];
        dict->tables[1] = (struct bucket_table){.count = 0};
        dict->moved = 0;
        /* A table that is much too large shrinks in several rounds. */
        resize_if_needed(dict);
    }
}

void dict_insert(struct dict *dict, struct item *item, uint64_t hash)
{
    DEBUG_ASSERT(dict_find(dict, item_key(item), hash) == NULL);
    if (dict->tables[0].count == 0) {
        dict->tables[0] = bucket_table_create(BUCKETS_MIN);
    }
    dict_step(dict, ITEMS_PER_CHANGE);
    bucket_add(&dict->tables[side_of(dict, hash)], hash, item);
    dict->count++;
    resize_if_needed(dict);
}

static void insert_again(struct item *item, void *context)
{
    dict_insert(context, item, dict_hash(context, item_key(item)));
}

void dict_set_hash_seed(struct dict *dict, uint64_t hash_seed)
{
    struct dict old = *dict;
    dict_init(dict, hash_seed, old.garbage);
    dict_for_each(&old, insert_again, dict);
    for (struct bucket_table *table = old.tables; table < old.tables + 2; table++) {
        for (uint64_t i = 0; i < table->count; i++) {
            bucket_clear(table, bucket_of_hash(table, i));
        }
        mem_free(table->memory);
    }
}

struct item *dict_remove(struct dict *dict, struct item **link, uint64_t hash)
{
    struct item *item = bucket_remove(&dict->tables[side_of(dict, hash)], hash, link);
    dict->count--;
    resize_if_needed(dict);
    dict_step(dict, ITEMS_PER_CHANGE);
    return item;
}

uint64_t dict_memory(const struct dict *dict)
{
    return dict_lasting_memory(dict) +
           (dict_is_resizing(dict) ? bucket_table_bytes(&dict->tables[0]) : 0);
}

uint64_t dict_lasting_memory(const struct dict *dict)
{
    return bucket_table_bytes(&dict->tables[dict_is_resizing(dict)]) +
           dict->tables[0].overflow_bytes + dict->tables[1].overflow_bytes;
}

/* Adds one to the cursor's bits under mask, carrying from the most significant to the least. */
static uint64_t next_cursor(uint64_t cursor, uint64_t mask)
{
    return dict_scan_place(dict_scan_place(cursor | ~mask) + 1);
}

/* The hash bits that select one step of a scan, by the smaller table. */
static uint64_t scan_mask(const struct dict *dict)
{
    const bool shrinks = dict_is_resizing(dict) && dict->tables[1].count < dict->tables[0].count;
    return dict->tables[shrinks].count * SCAN_STEPS_PER_BUCKET - 1;
}

/* Visits the items whose hash is this one under the mask, which must not reach beyond the tags. */
static void visit_matching(const struct dict *dict, uint64_t hash, uint64_t mask,
                           dict_visitor *visit, void *context)
{
    for (size_t i = 0; i <= dict_is_resizing(dict); i++) {
        const struct bucket_table *table = &dict->tables[i];
        DEBUG_ASSERT(mask >> 8 < table->count);
        for (uint64_t j = hash & mask; j <= max_u64(mask, table->count - 1); j += mask + 1) {
            /* Much of a new table has not been touched yet, and each page would cost a fault. */
            if (i == 0 || side_of(dict, j & (table->count - 1)) == 1) {
                visit_tagged(table, j, mask, visit, context);
            }
        }
    }
}

uint64_t dict_scan(const struct dict *dict, uint64_t cursor, dict_visitor *visit, void *context)
{
    if (dict->count == 0) {
        return 0;
    }
    uint64_t mask = scan_mask(dict);
    const struct bucket_table *table = &dict->tables[0];
    if (dict_is_resizing(dict)) {
        visit_matching(dict, cursor, mask, visit, context);
        return next_cursor(cursor, mask);
    }
    /* At the first step in a bucket, its items and the next two buckets are prefetched. */
    if (bucket_tag(table, cursor & mask) == 0) {
        bucket_prefetch_items(bucket_of_hash(table, cursor));
        const uint64_t next = next_cursor(cursor, table->count - 1);
        mem_prefetch(bucket_overflow(bucket_of_hash(table, next)));
        mem_prefetch(bucket_of_hash(table, next_cursor(next, table->count - 1)));
    }
    visit_tagged(table, cursor, mask, visit, context);
    return next_cursor(cursor, mask);
}

bool dict_scan_is_past(uint64_t cursor, uint64_t hash)
{
    /* Read backwards, the cursor is a number that only grows, and the hashes that a bucket holds
     * are those from it up to the next bucket's. */
    return dict_scan_place(hash) < dict_scan_place(cursor);
}

void dict_for_each(const struct dict *dict, dict_visitor *visit, void *context)
{
    for (uint64_t i = 0; i < dict_buckets_count(dict); i++) {
        (void)dict_visit_bucket(dict, i, visit, context);
    }
}

uint64_t dict_cells_count(const struct dict *dict)
{
    return dict->count < 2 ? 1 : UINT64_C(1) << (62 - __builtin_clzll(dict->count));
}

void dict_visit_cell(const struct dict *dict, uint64_t hash, dict_visitor *visit, void *context)
{
    if (dict->count > 0) {
        visit_matching(dict, hash, dict_cells_count(dict) - 1, visit, context);
    }
}

uint64_t dict_scan_cell(const struct dict *dict, uint64_t cursor, dict_visitor *visit,
                        void *context)
{
    if (dict->count == 0) {
        return 0;
    }
    dict_visit_cell(dict, cursor, visit, context);
    return next_cursor(cursor, dict_cells_count(dict) - 1);
}

uint64_t dict_buckets_count(const struct dict *dict)
{
    return dict->tables[0].count + dict->tables[1].count;
}

struct bucket *dict_walk_bucket(const struct dict *dict, uint64_t position)
{
    const uint64_t old_count = dict->tables[0].count;
    return position < old_count ? bucket_walk(&dict->tables[0], position)
                                : bucket_walk(&dict->tables[1], position - old_count);
}

uint32_t dict_visit_bucket(const struct dict *dict, uint64_t position, dict_visitor *visit,
                           void *context)
{
    uint32_t count = 0;
    for (const struct bucket *bucket = dict_walk_bucket(dict, position); bucket != NULL;
         bucket = bucket_overflow(bucket)) {
        for (uint32_t i = 0; i < bucket->count; i++, count++) {
            visit(bucket->slots[i].item, context);
        }
    }
    return count;
}
