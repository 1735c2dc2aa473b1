/* json_samples.h -- typical JSON documents for tests and benchmarks, as compact text. */
#ifndef QUORUM_TESTS_UNIT_KV_JSON_JSON_SAMPLES_H
#define QUORUM_TESTS_UNIT_KV_JSON_JSON_SAMPLES_H

#include "base/buf.h"

struct container;

enum sample_shape {
    SAMPLE_RECORDS,  /* an object with an array of orders, which have mixed fields */
    SAMPLE_MAP,      /* one object with a small record for each user */
    SAMPLE_COUNTERS, /* one object of integers */
    SAMPLE_INTEGERS, /* an array */
    SAMPLE_VECTOR,   /* an array of doubles with up to 17 digits */
    SAMPLE_PROSE,    /* an array of paragraphs, with escapes and more than ASCII */
    SAMPLE_SHAPES,
};

extern const char *const sample_names[SAMPLE_SHAPES];

/* Appends a document that ends with the first child to reach the size. */
void sample_write(enum sample_shape shape, size_t size, uint64_t seed, struct buf *out);

/* Returns a new full container with the document of a valid text. */
struct container *sample_store(struct slice text);

#endif
