/* doc_table.h -- the keys of an index, the numbers of their documents, and when they expire.
 *
 * No call takes time in proportion to the table unless it reports steps.
 */
#ifndef QUORUM_SEARCH_INDEX_DOC_TABLE_H
#define QUORUM_SEARCH_INDEX_DOC_TABLE_H

#include "base/slot_set.h"
#include "search/doc_set.h"
#include "search/record_array.h"

/* An excluded key is kept only for its expiry time. */
enum doc_state { DOC_LIVE, DOC_FAILED, DOC_EXCLUDED, DOC_REMOVED };

enum { DOC_SHORT_KEY_BYTES = 16, DOC_LONG_KEY = UINT8_MAX };

/* It has 32 bytes, which is much of a text index's size. What few documents need is kept apart. */
struct doc_record {
    union {
        uint8_t short_key[DOC_SHORT_KEY_BYTES];
        struct {
            uint8_t *bytes;
            uint32_t size;
            uint32_t hash;
        } long_key;
    };
    uint64_t fingerprint; /* of the indexed values */
    uint32_t next;        /* in the chain of its bucket */
    unsigned slot : 14;
    unsigned state : 2;
    uint8_t short_size; /* or DOC_LONG_KEY */
    uint8_t weight;     /* encoded; what it adds to the work of a sweep */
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

struct doc_table {
    uint64_t seed;
    struct search_memory memory;
    struct record_array records; /* by number */
    struct doc_set live;
    struct doc_set unused; /* the numbers of records that may be given out again */
    uint32_t first_unused; /* no lower number is unused */
    struct doc_counts counts;
    /* Linear hashing: the table grows and shrinks by one bucket at a time. */
    struct record_array buckets;
    struct record_array heap; /* of struct doc_expiry, with the earliest first */
    /* By number. Each ends where all further documents have the usual value. */
    struct record_array heap_positions; /* usually DOC_NONE */
    struct record_array scores;
    double usual_score;
    bool counts_slots; /* a small table has no pages, and visits its records instead */
    struct doc_counts *slot_pages[HASH_SLOTS / DOC_TABLE_PAGE_SLOTS]; /* allocated when needed */
};

/* The table must not move afterwards. */
void doc_table_init(struct doc_table *table, uint64_t seed, double usual_score);
void doc_table_deinit(struct doc_table *table, struct search_work *work);

static inline const struct doc_record *doc_table_at(const struct doc_table *table, uint32_t doc)
{
    return record_array_at(&table->records, doc);
}

static inline struct doc_record *doc_table_change(struct doc_table *table, uint32_t doc)
{
    return record_array_change(&table->records, doc);
}

static inline struct slice doc_table_key(const struct doc_table *table, uint32_t doc)
{
    const struct doc_record *record = doc_table_at(table, doc);
    return record->short_size == DOC_LONG_KEY
               ? slice_of(record->long_key.bytes, record->long_key.size)
               : slice_of(record->short_key, record->short_size);
}

static inline double doc_table_score(const struct doc_table *table, uint32_t doc)
{
    return doc < table->scores.count ? *(const double *)record_array_at(&table->scores, doc)
                                     : table->usual_score;
}

void doc_table_set_score(struct doc_table *table, uint32_t doc, double score,
                         struct search_work *work);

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
void doc_table_set_expiry(struct doc_table *table, uint32_t doc, int64_t time_ms,
                          struct search_work *work);

/* Counts the keys outside of these slots, which may be NULL. */
struct doc_counts doc_table_count(const struct doc_table *table, const struct slot_set *hidden);

/* Makes room in a set for a number, and adds it. */
void doc_set_insert(struct doc_set *set, uint32_t doc, struct search_memory *memory);
void doc_set_free(struct doc_set *set, struct search_memory *memory);

#endif
