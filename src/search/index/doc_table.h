/* doc_table.h -- the keys of an index, the numbers of their documents, and when they expire.
 *
 * No call takes time in proportion to the table unless it reports steps.
 */
#ifndef QUORUM_SEARCH_INDEX_DOC_TABLE_H
#define QUORUM_SEARCH_INDEX_DOC_TABLE_H

#include "base/slot_set.h"
#include "search/doc_set.h"
#include "search/search_memory.h"
#include "search/search_work.h"

/* An excluded key is kept only for its expiry time. */
enum doc_state { DOC_LIVE, DOC_FAILED, DOC_EXCLUDED };

struct doc_record {
    uint8_t *key;
    uint64_t fingerprint; /* of the indexed values */
    double score;
    uint32_t key_size;
    uint32_t hash;
    uint32_t next;          /* in the chain of its bucket */
    uint32_t heap_position; /* DOC_NONE: it does not expire */
    uint32_t weight;        /* what it adds to the work of a sweep */
    uint16_t slot;
    uint8_t state;
};

struct doc_counts {
    uint32_t live;
    uint32_t failed;
};

struct doc_expiry {
    int64_t time_ms;
    uint32_t doc;
};

enum { DOC_TABLE_PAGE_SLOTS = 64 };

/* Zeroed memory with a seed is an empty table. */
struct doc_table {
    uint64_t seed;
    struct search_memory memory;
    struct doc_record *records;
    uint32_t records_capacity;
    uint32_t numbers; /* every number from this one on is unused */
    struct doc_set live;
    struct doc_set unused; /* the numbers below .numbers that may be given out again */
    uint32_t first_unused; /* no lower number is unused */
    struct doc_counts counts;
    /* Linear hashing: the table grows and shrinks by one bucket at a time. */
    uint32_t *buckets;
    uint32_t buckets_count;
    uint32_t buckets_capacity;
    struct doc_expiry *heap;
    uint32_t heap_count;
    uint32_t heap_capacity;
    struct doc_counts *slot_pages[HASH_SLOTS / DOC_TABLE_PAGE_SLOTS]; /* allocated when needed */
};

void doc_table_deinit(struct doc_table *table, struct search_work *work);

static inline struct slice doc_table_key(const struct doc_table *table, uint32_t doc)
{
    return slice_of(table->records[doc].key, table->records[doc].key_size);
}

/* DOC_NONE: the key is not there. */
uint32_t doc_table_find(const struct doc_table *table, struct slice key);

/* Copies a key that is not there, and returns its number: the lowest unused one. */
uint32_t doc_table_add(struct doc_table *table, struct slice key, enum doc_state state);

/* Removes the key. Its number is dead until it is released. */
void doc_table_remove(struct doc_table *table, uint32_t doc);
void doc_table_release(struct doc_table *table, uint32_t doc);

/* Frees the memory of the unused numbers at the end. */
void doc_table_trim(struct doc_table *table, struct search_work *work);

/* INT64_MAX: never. */
void doc_table_set_expiry(struct doc_table *table, uint32_t doc, int64_t time_ms);

/* Counts the keys outside of these slots, which may be NULL. */
struct doc_counts doc_table_count(const struct doc_table *table, const struct slot_set *hidden);

/* Makes room in a set for a number, and adds it. */
void doc_set_insert(struct doc_set *set, uint32_t doc, struct search_memory *memory);
void doc_set_free(struct doc_set *set, struct search_memory *memory);

/* The reverse of search_fit: frees the end of an array that is less than half full. */
void *doc_array_trim(struct search_memory *memory, void *items, uint32_t *capacity, uint32_t count,
                     size_t item_bytes);

#endif
