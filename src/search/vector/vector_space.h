/* vector_space.h -- the distance between two vectors of one field.
 *
 * For COSINE, vectors are normalized first. Half of their squared L2 distance is then 1 - cosine.
 * Unlike 1 - IP, it is exactly 0 for equal vectors, and its kernel can stop early. Integers cannot
 * be normalized, so such a vector is followed by the sum of its squares, as a u32.
 */
#ifndef QUORUM_SEARCH_VECTOR_VECTOR_SPACE_H
#define QUORUM_SEARCH_VECTOR_VECTOR_SPACE_H

#include <math.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/mem.h"
#include "search/vector/kernel.h"

struct vector_space {
    distance_kernel *kernel;
    enum vector_element element;
    enum vector_metric metric;
    bool has_squares; /* after the elements */
    size_t bytes;     /* of a prepared vector */
    uint32_t steps;   /* of search_work, for one distance */
};

static inline struct vector_space vector_space_of(const struct vector_options *options)
{
    const struct kernel_set *sets[KERNEL_SETS_MAX];
    (void)kernel_sets_list(sets);
    const bool has_squares =
        options->metric == VECTOR_COSINE && vector_element_is_integer(options->element);
    const bool multiplies = options->metric == VECTOR_IP || has_squares;
    return (struct vector_space){
        .kernel = (multiplies ? sets[0]->products : sets[0]->squares)[options->element],
        .element = options->element,
        .metric = options->metric,
        .has_squares = has_squares,
        .bytes = vector_bytes(options) + (has_squares ? sizeof(uint32_t) : 0),
        .steps = (uint32_t)(8 + vector_bytes(options) / 32),
    };
}

/* Copies a client's vector into the form that vector_space_distance takes. */
static inline void vector_space_prepare(const struct vector_space *space, struct slice vector,
                                        uint8_t *out)
{
    ASSERT(vector.size + (space->has_squares ? sizeof(uint32_t) : 0) == space->bytes);
    if (space->has_squares) {
        memcpy(out, vector.bytes, vector.size);
        bytes_set_u32(out + vector.size, (uint32_t)space->kernel(out, out, vector.size, INFINITY));
    } else if (space->metric == VECTOR_COSINE) {
        vector_normalize(space->element, vector, out);
    } else {
        memcpy(out, vector.bytes, vector.size);
    }
}

/* Whether a prepared vector has a finite distance from other such vectors. */
static inline bool vector_space_is_finite(const struct vector_space *space, const uint8_t *vector)
{
    return space->has_squares ? bytes_read_u32(vector + space->bytes - sizeof(uint32_t)) != 0
                              : vector_is_finite(space->element, slice_of(vector, space->bytes));
}

/* If the distance exceeds the bound, the result may be any number above the bound. */
static inline double vector_space_distance(const struct vector_space *space, const uint8_t *a,
                                           const uint8_t *b, double bound)
{
    if (space->metric == VECTOR_L2) {
        return space->kernel(a, b, space->bytes, bound);
    }
    if (space->has_squares) {
        const size_t size = space->bytes - sizeof(uint32_t);
        const double squares = (double)bytes_read_u32(a + size) * bytes_read_u32(b + size);
        return squares == 0 ? NAN : (float)(1 - space->kernel(a, b, size, bound) / sqrt(squares));
    }
    if (space->metric == VECTOR_COSINE) {
        return space->kernel(a, b, space->bytes, bound * 2) / 2;
    }
    const double distance = 1 - space->kernel(a, b, space->bytes, bound);
    return space->element == VECTOR_FLOAT64 ? distance : (float)distance;
}

/* Begins to load the start of a vector. The CPU's own prefetcher follows with the rest. */
static inline void vector_space_prefetch(const struct vector_space *space, const uint8_t *vector)
{
    enum { LINE_BYTES = 64, PREFETCH_BYTES = 2048 };
    for (size_t at = 0; at < space->bytes && at < PREFETCH_BYTES; at += LINE_BYTES) {
        mem_prefetch(vector + at);
    }
}

#endif
