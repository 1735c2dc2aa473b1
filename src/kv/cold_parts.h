/* cold_parts.h -- a container that keeps only some of its parts in memory, such as a long stream.
 *
 * Private to kv. The type has a sequence of parts with ascending numbers, and usually changes only
 * its ends. Any saved part but the last one may be replaced by a small stub, which keeps the facts
 * that the type needs for searching. Nodes differ in what is cold, and no result depends on it.
 *
 * Invariant: the state files have the row of a stub, with the same number and modification index.
 * So a part is warmed before it changes. It may be removed without that.
 *
 * Reading a cold part leaves the container as it is. The part is loaded into a cache of the
 * keyspace (part_cache.h), so that a long read cannot displace the hot data.
 */
#ifndef QUORUM_KV_COLD_PARTS_H
#define QUORUM_KV_COLD_PARTS_H

#include "base/limits.h"
#include "kv/cold_state.h"

enum { COLD_STUB_BYTES = 64 };

/* The memory that dropping a part frees. A part that is too large to load is never dropped. */
static inline uint64_t cold_parts_gain(uint64_t bytes)
{
    return bytes == 0 || bytes > LIMIT_COLD_VALUE_BYTES ? 0
           : bytes > COLD_STUB_BYTES                    ? bytes - COLD_STUB_BYTES
                                                        : 1;
}

/* The type calls this with -1 before a part changes its size or leaves, and with 1 afterwards. */
static inline void cold_parts_count(struct cold_parts *cold, struct part_facts part, int sign)
{
    const uint64_t bytes = cold_parts_gain(part.bytes) * (uint64_t)(int64_t)sign;
    cold->hot_bytes += part.is_cold ? 0 : bytes;
    cold->cold_bytes += part.is_cold ? bytes : 0;
    cold->cold_count += part.is_cold ? (uint32_t)sign : 0;
    if (part.is_cold && part.number >= cold->cold_end) {
        cold->cold_end = part.number + 1;
    }
}

/* The type reports a part that it changes or revives, unless it only adds to the last one. */
void cold_parts_note_edit(struct container_parts *parts, uint64_t number);

/* The type reports a part that has come into memory, other than a new last one. */
void cold_parts_note_hot(struct container_parts *parts, struct part_facts part);

/* The type reports a stub that it removes. */
void cold_parts_note_removed(struct container_parts *parts, struct part_facts part);

/* Whether any part is cold. Accepts NULL. */
bool cold_parts_exist(const struct container_parts *parts);

/* The memory of the parts whose stubs the current entry has removed. Accepts NULL. */
uint64_t cold_parts_removed_bytes(const struct container_parts *parts);

/* The memory of the parts that can be dropped, now or once they are saved. */
uint64_t cold_parts_loose_bytes(const struct container_parts *parts);

/* Looks at up to looks_max parts that can be cold, the oldest first, and drops the saved ones. */
void cold_parts_drop_some(struct container_parts *parts, uint32_t looks_max);

/* For the walk of a snapshot, which is at a saved part. Returns the next position at which a part
 * may be unsaved, or the count. */
uint32_t cold_parts_skip_saved(const struct container_parts *parts, uint32_t position);

#endif
