/* memory_sample.h -- estimates this node's memory by type and by key prefix, and finds the largest
 * keys, from a sample of the keys.
 *
 * The sample of a database is the beginning of a SCAN. That order follows the keys' hashes, so it
 * is unrelated to their names, types and sizes. The sample is taken in short steps, and the data
 * may change between them. Looking at a key does not count as an access.
 */
#ifndef QUORUM_CLIENT_STATS_MEMORY_SAMPLE_H
#define QUORUM_CLIENT_STATS_MEMORY_SAMPLE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"
#include "kv/value.h"

enum {
    MEMORY_SAMPLE_NAME_BYTES = 256, /* of a prefix at most; a longer key is cut */
    MEMORY_SAMPLE_ROWS = 30,        /* of each ranking */
};

struct executor;
struct memory_sample;

/* The slices are borrowed for the life of the sample. */
struct memory_sample_options {
    struct slice user;   /* only keys on which this user may run MEMORY USAGE are counted */
    struct slice prefix; /* only keys that begin with it; at most MEMORY_SAMPLE_NAME_BYTES */
    uint32_t databases;  /* a bit for each database to look at */
    uint64_t keys_max;   /* to look at; each database may add the rest of one hash bucket */
};

struct memory_share {
    uint64_t keys;
    uint64_t bytes;
};

/* One key, or the keys of one database that have the same prefix. A prefix ends with the first
 * colon after options.prefix. Keys without such a colon have the prefix options.prefix. */
struct memory_row {
    struct memory_share share;
    uint32_t database;
    enum value_type type; /* of a key */
    uint32_t key_size;    /* of a key, before it was cut */
    uint32_t name_size;
    uint8_t name[MEMORY_SAMPLE_NAME_BYTES];
};

/* The rows with the most bytes, in descending order. */
struct memory_ranking {
    uint32_t count;
    struct memory_row rows[MEMORY_SAMPLE_ROWS];
};

/* All shares except those of `largest` are scaled from the sample to the whole databases. */
struct memory_report {
    uint64_t total_keys;   /* in the databases */
    uint64_t sampled_keys; /* that were looked at, whether they were counted or not */
    bool is_complete;      /* every key was looked at */
    struct memory_share all;
    struct memory_share types[VALUE_TYPE_COUNT];
    struct memory_ranking prefixes;
    struct memory_ranking largest;
};

struct memory_sample *memory_sample_create(const struct memory_sample_options *options);
/* Accepts NULL. */
void memory_sample_destroy(struct memory_sample *sample);

/* Looks at a few hundred keys at most. Returns the report when the sample is finished, else NULL.
 * The report is borrowed from the sample. Does nothing while a script is suspended. */
const struct memory_report *memory_sample_step(struct memory_sample *sample,
                                               struct executor *executor);

#endif
