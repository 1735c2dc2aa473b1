/* dense_parts.h -- the parts of a large container whose elements have the positions 0 to count - 1:
 * see container_parts.h.
 *
 * Every part but the last has the same number of positions. Its row holds their elements as the
 * container encodes them.
 */
#ifndef QUORUM_KV_DENSE_PARTS_H
#define QUORUM_KV_DENSE_PARTS_H

#include "kv/container_parts.h"

#define DENSE_PART_BITS 6
#define DENSE_PART_ELEMENTS (1u << DENSE_PART_BITS)

/* A part has DENSE_PART_ELEMENTS elements of a hash, set or sorted set. */
extern const struct parts_operations dense_parts_of_many;

/* A part has one large element, such as a block. */
extern const struct parts_operations dense_parts_of_one;

/* The operations of both, for a type that has its own encode_part. */
void dense_parts_begin(struct container_parts *parts);
void dense_parts_begin_walk(struct container_parts *parts);
bool dense_parts_walk(struct container_parts *parts, struct encode_budget *budget);

/* The element at a position is about to change. */
void dense_parts_touch_position(struct container_parts *parts, uint64_t position);

static inline void dense_parts_touch(const struct full_container *container, uint64_t position)
{
    if (container->parts != NULL) {
        dense_parts_touch_position(container->parts, position);
    }
}

#endif
