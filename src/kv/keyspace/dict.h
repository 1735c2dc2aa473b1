/* dict.h -- the hash table of one database: key -> item, growing and shrinking in small steps.
 *
 * Private to kv. During a resize there are two tables of buckets (bucket.h). A key is in the new
 * one exactly if its bucket of the old one was moved already, so a lookup reads one bucket.
 * Insertions and removals move a few items each, and dict_step moves more.
 *
 * A link is the pointer that points at an item: it stays valid until the next insertion, removal
 * or step.
 */
#ifndef QUORUM_KV_KEYSPACE_DICT_H
#define QUORUM_KV_KEYSPACE_DICT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"
#include "kv/keyspace/bucket.h"
#include "kv/keyspace/garbage.h"

struct dict {
    struct bucket_table tables[2]; /* old or only one, new one */
    uint64_t moved;                /* buckets of the old table that are moved, while resizing */
    uint64_t count;
    uint64_t hash_seed;
    struct garbage *garbage; /* borrowed: takes over outgrown tables */
};

void dict_init(struct dict *dict, uint64_t hash_seed, struct garbage *garbage);

/* Hands all items and tables to the garbage; the dict is empty and usable again. */
void dict_clear(struct dict *dict);

/* Moves all items to where the new seed puts them, in one step. */
void dict_set_hash_seed(struct dict *dict, uint64_t hash_seed);

uint64_t dict_hash(const struct dict *dict, struct slice key);

/* Returns the link to the key's item, or NULL. */
struct item **dict_find(struct dict *dict, struct slice key, uint64_t hash);

/* Returns an item whose key has this hash, or NULL. */
struct item *dict_find_hash(const struct dict *dict, uint64_t hash);

/* Call these in order. dict_prefetch_first searches the bucket, and dict_prefetch_second its
 * overflow. Each of those two prefetches and returns the probable item, or returns NULL. */
void dict_prefetch_bucket(const struct dict *dict, uint64_t hash);
const struct item *dict_prefetch_first(const struct dict *dict, uint64_t hash);
const struct item *dict_prefetch_second(const struct dict *dict, uint64_t hash);

/* Takes over an item whose key is not there yet. */
void dict_insert(struct dict *dict, struct item *item, uint64_t hash);

/* Takes the item at link out and returns it. */
struct item *dict_remove(struct dict *dict, struct item **link, uint64_t hash);

static inline bool dict_is_resizing(const struct dict *dict)
{
    return dict->tables[1].count != 0;
}

/* Continues a resize until items_max items are moved. An empty bucket counts as an item. */
void dict_step(struct dict *dict, uint32_t items_max);

/* The bytes of all buckets, and the same without the old table of a resize. */
uint64_t dict_memory(const struct dict *dict);
uint64_t dict_lasting_memory(const struct dict *dict);

typedef void dict_visitor(struct item *item, void *context);

/*
 * Visits an eighth of a bucket, which has about one item, and returns the next cursor. A scan
 * begins and ends with the cursor 0. Callers' limits count these steps, not buckets.
 *
 * Every item present from the first call to the last is visited at least once, even if the table
 * is resized between the calls or they go to another node with the same hash seed: the cursor
 * counts over the low bits of the hash with the most significant bit first, so what it has behind
 * it stays behind it when buckets split or merge. (The idea is Redis's dictScan.)
 */
uint64_t dict_scan(const struct dict *dict, uint64_t cursor, dict_visitor *visit, void *context);

/* Where in a scan a hash, or a cursor, comes: its bits backwards. And the cursor of such a place.
 */
static inline uint64_t dict_scan_place(uint64_t bits)
{
    bits = ((bits >> 1) & 0x5555555555555555u) | ((bits & 0x5555555555555555u) << 1);
    bits = ((bits >> 2) & 0x3333333333333333u) | ((bits & 0x3333333333333333u) << 2);
    bits = ((bits >> 4) & 0x0f0f0f0f0f0f0f0fu) | ((bits & 0x0f0f0f0f0f0f0f0fu) << 4);
    return __builtin_bswap64(bits);
}

/* Whether a scan that goes on at cursor has all keys of this hash behind it, in whatever steps it
 * came there and whatever the table's size was and is. */
bool dict_scan_is_past(uint64_t cursor, uint64_t hash);

/* The items divided by their hashes into a power of two of cells, with 2 to 4 items each on
 * average. Unlike buckets, they are the same in every dict that holds the same under the same hash
 * seed. */
uint64_t dict_cells_count(const struct dict *dict);

/* Visits the cell that a hash, or any number, falls into. */
void dict_visit_cell(const struct dict *dict, uint64_t hash, dict_visitor *visit, void *context);

/* dict_scan by cells: the same keys with each step, and the same cursors, in every such dict. */
uint64_t dict_scan_cell(const struct dict *dict, uint64_t cursor, dict_visitor *visit,
                        void *context);

/* The buckets of both tables. An item is in only one of them, until the dict changes. */
uint64_t dict_buckets_count(const struct dict *dict);

/* Returns such a bucket, and prefetches the items of the following ones. */
struct bucket *dict_walk_bucket(const struct dict *dict, uint64_t position);

/* Visits the items of such a bucket, and returns their number. */
uint32_t dict_visit_bucket(const struct dict *dict, uint64_t position, dict_visitor *visit,
                           void *context);

/* Visits everything; the visitor must not change the dict. */
void dict_for_each(const struct dict *dict, dict_visitor *visit, void *context);

#endif
