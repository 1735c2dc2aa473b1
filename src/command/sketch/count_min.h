/* count_min.h -- a count-min sketch: rows of counters, of which an item has one in each row.
 *
 * The array (kv/block/block_array.h) holds the width, the depth and the sum of all increments, as
 * 64-bit numbers, and then the 32-bit counters by row. Counters saturate.
 * Source: Cormode and Muthukrishnan, "An improved data stream summary" (2005).
 */
#ifndef QUORUM_COMMAND_SKETCH_COUNT_MIN_H
#define QUORUM_COMMAND_SKETCH_COUNT_MIN_H

#include "command/sketch/sketch_draft.h"

enum { COUNT_MIN_HEADER_BYTES = 24 };

struct count_min {
    uint64_t width;
    uint64_t depth;
    uint64_t total; /* at most INT64_MAX */
};

/* The size of the array; 0 if a dimension is 0, or no container can hold it. */
uint64_t count_min_bytes(const struct count_min *sketch);

/* Reads the header. False: the container is damaged. */
MUST_CHECK bool count_min_open(const struct container *container, struct count_min *out);

/* Writes the header. An empty container also gets its counters, as zeros. */
void count_min_store(const struct count_min *sketch, struct container *container);

/* Adds to the count of an item, and returns its estimate. An increment of 0 changes nothing. The
 * result is meaningless if the command is stopped. */
uint32_t count_min_add(struct count_min *sketch, struct sketch_draft *draft, struct slice item,
                       uint64_t increment);

#endif
