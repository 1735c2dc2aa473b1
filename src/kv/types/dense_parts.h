/* dense_parts.h -- the parts of a large hash, set or sorted set: see container_parts.h.
 *
 * Part n is the positions from n * DENSE_PART_ELEMENTS on of its dense order (dense_table.h).
 */
#ifndef QUORUM_KV_TYPES_DENSE_PARTS_H
#define QUORUM_KV_TYPES_DENSE_PARTS_H

#include "base/result.h"
#include "kv/container_parts.h"

#define DENSE_PART_ELEMENTS 64u

/* The element at a position is about to change. */
void dense_parts_touch_position(struct container_parts *parts, uint64_t position);

static inline void dense_parts_touch(const struct full_container *container, uint64_t position)
{
    if (container->parts != NULL) {
        dense_parts_touch_position(container->parts, position);
    }
}

/* ---- For large_containers*.c ---- */

/* All parts of a container that just got its struct container_parts count as changed. */
void dense_parts_begin(struct container_parts *parts);

/* Takes the walk to the first part. */
void dense_parts_begin_walk(struct container_parts *parts);

/* Goes on; true when the walk is past all. */
bool dense_parts_walk(struct container_parts *parts, struct encode_budget *budget);

/* Adds the elements of a part's row at the end. RESULT_CORRUPT when they cannot be. */
MUST_CHECK enum result dense_parts_restore(struct container_parts *parts, uint64_t number,
                                           const struct state_row *row);

#endif
