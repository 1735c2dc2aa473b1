/* dict.c -- the hash table: see dict.h. */
#include "kv/keyspace/dict.h"

#include "base/assert.h"
#include "base/hash.h"
#include "base/mem.h"

enum {
    BUCKETS_MIN = 16,
    /* Shrinks to a quarter below one item in eight buckets: at most half full afterwards. A step
     * of a scan then visits at most four buckets of the larger table. */
    SHRINK_BELOW = 8,
    SHRINK_FACTOR = 4,
    /* Two buckets a change: a doubled table is moved long before it is full itself. */
    BUCKETS_PER_CHANGE = 2,
    EMPTY_BUCKETS_PER_STEP = 16,
    MOVE_AHEAD_BUCKETS = 8,
    PREFETCH_LINE_BYTES = 64,
    /* The pages of this many emptied buckets go back to the system together. They read as NULL. */
    DISCARDED_BUCKETS = 64 * 1024,
};

void dict_init(struct dict *dict, uint64_t hash_seed, struct garbage *garbage)
{
    *dict = (struct dict){.hash_seed = hash_seed, .garbage = garbage};
}

static uint64_t buckets_count(const struct dict_table *table)
{
    return table->buckets == NULL ? 0 : table->mask + 1;
}

void dict_clear(struct dict *dict)
{
    for (int i = 0; i < 2; i++) {
        if (dict->tables[i].buckets != NULL) {
            garbage_add_table(dict->garbage, dict->tables[i].buckets,
                              buckets_count(&dict->tables[i]));
        }
    }
    dict_init(dict, dict->hash_seed, dict->garbage);
}

uint64_t dict_hash(const struct dict *dict, struct slice key)
{
    return hash_bytes(dict->hash_seed, key);
}

static uint8_t tag_of(uint64_t hash)
{
    return (uint8_t)(hash >> 56);
}

/* The bucket where a key with this hash lies or belongs now. */
static struct item **bucket_of(const struct dict *dict, uint64_t hash)
{
    const struct dict_table *old = &dict->tables[0];
    uint64_t bucket = hash & old->mask;
    if (dict_is_resizing(dict) && bucket < dict->moved) {
        return &dict->tables[1].buckets[hash & dict->tables[1].mask];
    }
    return &old->buckets[bucket];
}

struct item **dict_find(struct dict *dict, struct slice key, uint64_t hash)
{
    if (dict->count == 0) {
        return NULL;
    }
    uint8_t tag = tag_of(hash);
    struct item **link = bucket_of(dict, hash);
    for (; *link != NULL; link = &(*link)->next) {
        if ((*link)->tag == tag && slice_equals(item_key(*link), key)) {
            return link;
        }
    }
    return NULL;
}

struct item *dict_find_hash(const struct dict *dict, uint64_t hash)
{
    struct item *item = dict->count == 0 ? NULL : *bucket_of(dict, hash);
    while (item != NULL && (item->tag != tag_of(hash) || dict_hash(dict, item_key(item)) != hash)) {
        item = item->next;
    }
    return item;
}

void dict_prefetch_bucket(const struct dict *dict, uint64_t hash)
{
    if (dict->count > 0) {
        mem_prefetch(bucket_of(dict, hash));
    }
}

/* A small item lies on two lines of the cache: the header and the key, and the value. */
static void prefetch_item(const struct item *item)
{
    if (item != NULL) {
        mem_prefetch(item);
        mem_prefetch((const uint8_t *)item + PREFETCH_LINE_BYTES);
    }
}

void dict_prefetch_first(const struct dict *dict, uint64_t hash)
{
    if (dict->count > 0) {
        prefetch_item(*bucket_of(dict, hash));
    }
}

void dict_prefetch_second(const struct dict *dict, uint64_t hash)
{
    const struct item *first = dict->count == 0 ? NULL : *bucket_of(dict, hash);
    if (first != NULL && first->tag != tag_of(hash)) {
        prefetch_item(first->next);
    }
}

const struct item *dict_peek(const struct dict *dict, uint64_t hash)
{
    const struct item *first = dict->count == 0 ? NULL : *bucket_of(dict, hash);
    return first != NULL && first->tag == tag_of(hash) ? first : NULL;
}

static struct dict_table table_create(uint64_t count)
{
    return (struct dict_table){mem_alloc_zeroed(count, sizeof(struct item *)), count - 1};
}

static void resize_if_needed(struct dict *dict)
{
    if (dict_is_resizing(dict)) {
        return;
    }
    uint64_t buckets = buckets_count(&dict->tables[0]);
    if (dict->count > buckets) {
        dict->tables[1] = table_create(buckets * 2);
    } else if (buckets >= BUCKETS_MIN * SHRINK_FACTOR && dict->count < buckets / SHRINK_BELOW) {
        dict->tables[1] = table_create(buckets / SHRINK_FACTOR);
    }
    dict->moved = 0;
}

/* Each item that is moved is a miss of the cache, and so is the one behind it in its chain. */
static void prefetch_to_move(const struct dict *dict)
{
    const struct dict_table *old = &dict->tables[0];
    prefetch_item(old->buckets[(dict->moved + 2 * MOVE_AHEAD_BUCKETS) & old->mask]);
    const struct item *first = old->buckets[(dict->moved + MOVE_AHEAD_BUCKETS) & old->mask];
    if (first != NULL) {
        prefetch_item(first->next);
    }
}

static void move_bucket(struct dict *dict)
{
    prefetch_to_move(dict);
    struct dict_table *new_table = &dict->tables[1];
    struct item *item = dict->tables[0].buckets[dict->moved];
    dict->tables[0].buckets[dict->moved] = NULL;
    while (item != NULL) {
        struct item *next = item->next;
        uint64_t hash = hash_bytes(dict->hash_seed, item_key(item));
        struct item **bucket = &new_table->buckets[hash & new_table->mask];
        item->next = *bucket;
        *bucket = item;
        item = next;
    }
    dict->moved++;
    /* Otherwise a table that doubles would take three times its memory until the end. */
    if (dict->moved % DISCARDED_BUCKETS == 0) {
        mem_discard(dict->tables[0].buckets + dict->moved - DISCARDED_BUCKETS,
                    DISCARDED_BUCKETS * sizeof(struct item *));
    }
}

void dict_step(struct dict *dict, uint32_t buckets_max)
{
    if (!dict_is_resizing(dict)) {
        return;
    }
    uint64_t buckets = buckets_count(&dict->tables[0]);
    uint32_t empty_max = buckets_max * EMPTY_BUCKETS_PER_STEP;
    while (dict->moved < buckets && buckets_max > 0 && empty_max > 0) {
        if (dict->tables[0].buckets[dict->moved] == NULL) {
            empty_max--;
        } else {
            buckets_max--;
        }
        move_bucket(dict);
    }
    if (dict->moved == buckets) {
        garbage_add_block(dict->garbage, dict->tables[0].buckets, buckets * sizeof(struct item *));
        dict->tables[0] = dict->tables[1];
        dict->tables[1] = (struct dict_table){NULL, 0};
        dict->moved = 0;
        /* A table that is much too large shrinks in several rounds. */
        resize_if_needed(dict);
    }
}

void dict_insert(struct dict *dict, struct item *item, uint64_t hash)
{
    DEBUG_ASSERT(dict_find(dict, item_key(item), hash) == NULL);
    if (dict->tables[0].buckets == NULL) {
        dict->tables[0] = table_create(BUCKETS_MIN);
    }
    dict_step(dict, BUCKETS_PER_CHANGE);
    struct item **bucket = bucket_of(dict, hash);
    item->tag = tag_of(hash);
    item->next = *bucket;
    *bucket = item;
    dict->count++;
    resize_if_needed(dict);
}

void dict_set_hash_seed(struct dict *dict, uint64_t hash_seed)
{
    struct dict old = *dict;
    dict_init(dict, hash_seed, old.garbage);
    for (int i = 0; i < 2; i++) {
        for (uint64_t bucket = 0; bucket < buckets_count(&old.tables[i]); bucket++) {
            for (struct item *item = old.tables[i].buckets[bucket], *next; item != NULL;
                 item = next) {
                next = item->next;
                dict_insert(dict, item, dict_hash(dict, item_key(item)));
            }
        }
        mem_free(old.tables[i].buckets);
    }
}

struct item *dict_remove(struct dict *dict, struct item **link)
{
    struct item *item = *link;
    ASSERT(item != NULL);
    *link = item->next;
    item->next = NULL;
    dict->count--;
    resize_if_needed(dict);
    dict_step(dict, BUCKETS_PER_CHANGE);
    return item;
}

struct item *dict_replace(struct item **link, struct item *item)
{
    struct item *old = *link;
    item->next = old->next;
    item->tag = old->tag;
    *link = item;
    return old;
}

uint64_t dict_memory(const struct dict *dict)
{
    return dict_buckets_count(dict) * sizeof(struct item *);
}

uint64_t dict_lasting_memory(const struct dict *dict)
{
    return buckets_count(&dict->tables[dict_is_resizing(dict) ? 1 : 0]) * sizeof(struct item *);
}

static uint32_t visit_bucket(struct item *item, dict_visitor *visit, void *context)
{
    uint32_t count = 0;
    for (; item != NULL; item = item->next) {
        visit(item, context);
        count++;
    }
    return count;
}

/* Adds one to the cursor's bits under mask, carrying from the most significant to the least. */
static uint64_t next_cursor(uint64_t cursor, uint64_t mask)
{
    return dict_scan_place(dict_scan_place(cursor | ~mask) + 1);
}

/* The mask of the smaller table. */
static uint64_t smaller_mask(const struct dict *dict)
{
    bool shrinks = dict_is_resizing(dict) && dict->tables[1].mask < dict->tables[0].mask;
    return dict->tables[shrinks ? 1 : 0].mask;
}

/* Visits the items whose hash is this one under mask, which no table's is smaller than: a larger
 * table has them in every bucket that such a one splits into. */
static void visit_matching(const struct dict *dict, uint64_t hash, uint64_t mask,
                           dict_visitor *visit, void *context)
{
    for (int i = 0; i < 2; i++) {
        const struct dict_table *table = &dict->tables[i];
        for (uint64_t j = hash & mask; j < buckets_count(table); j += mask + 1) {
            /* Much of a new table has not been touched yet, and each page would cost a fault. */
            if (i == 0 || (j & dict->tables[0].mask) < dict->moved) {
                (void)visit_bucket(table->buckets[j], visit, context);
            }
        }
    }
}

uint64_t dict_scan(const struct dict *dict, uint64_t cursor, dict_visitor *visit, void *context)
{
    if (dict->count == 0) {
        return 0;
    }
    uint64_t mask = smaller_mask(dict);
    visit_matching(dict, cursor, mask, visit, context);
    return next_cursor(cursor, mask);
}

uint64_t dict_scan_prefetch(const struct dict *dict, uint64_t cursor)
{
    /* Without it each bucket costs two misses in a row. A resize is too short to matter. */
    if (dict->count == 0 || dict_is_resizing(dict)) {
        return 0;
    }
    const struct dict_table *table = &dict->tables[0];
    prefetch_item(table->buckets[cursor & table->mask]);
    return next_cursor(cursor, table->mask);
}

bool dict_scan_is_past(uint64_t cursor, uint64_t hash)
{
    /* Read backwards, the cursor is a number that only grows, and the hashes that a bucket holds
     * are those from it up to the next bucket's. */
    return dict_scan_place(hash) < dict_scan_place(cursor);
}

void dict_for_each(const struct dict *dict, dict_visitor *visit, void *context)
{
    for (int i = 0; i < 2; i++) {
        const struct dict_table *table = &dict->tables[i];
        for (uint64_t bucket = 0; bucket < buckets_count(table); bucket++) {
            const struct item *soon = table->buckets[(bucket + MOVE_AHEAD_BUCKETS) & table->mask];
            prefetch_item(table->buckets[(bucket + 2 * MOVE_AHEAD_BUCKETS) & table->mask]);
            prefetch_item(soon == NULL ? NULL : soon->next);
            (void)visit_bucket(table->buckets[bucket], visit, context);
        }
    }
}

uint64_t dict_cells_count(const struct dict *dict)
{
    /* Half the items at most: no table has fewer buckets, however slowly a resize goes on. */
    return dict->count < 2 ? 1 : UINT64_C(1) << (62 - __builtin_clzll(dict->count));
}

void dict_visit_cell(const struct dict *dict, uint64_t hash, dict_visitor *visit, void *context)
{
    uint64_t mask = dict_cells_count(dict) - 1;
    DEBUG_ASSERT(mask <= smaller_mask(dict));
    visit_matching(dict, hash, mask, visit, context);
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

static struct item **bucket_at(const struct dict *dict, uint64_t position)
{
    uint64_t old_count = buckets_count(&dict->tables[0]);
    return position < old_count ? &dict->tables[0].buckets[position]
                                : &dict->tables[1].buckets[position - old_count];
}

uint64_t dict_buckets_count(const struct dict *dict)
{
    return buckets_count(&dict->tables[0]) + buckets_count(&dict->tables[1]);
}

uint32_t dict_visit_bucket(const struct dict *dict, uint64_t position, dict_visitor *visit,
                           void *context)
{
    return visit_bucket(*bucket_at(dict, position), visit, context);
}

struct item **dict_walk_bucket(struct dict *dict, uint64_t position)
{
    if (position + 2 * MOVE_AHEAD_BUCKETS < dict_buckets_count(dict)) {
        prefetch_item(*bucket_at(dict, position + 2 * MOVE_AHEAD_BUCKETS));
        const struct item *first = *bucket_at(dict, position + MOVE_AHEAD_BUCKETS);
        prefetch_item(first == NULL ? NULL : first->next);
    }
    return bucket_at(dict, position);
}
