/* chunk_index.h -- finds the full chunks of a time series by time, without reading them.
 *
 * Block 1 is the root, which has two totals and the block numbers of the pages. A page lists the
 * chunks in order of time. Both begin with a zero, and exist only while they list something. The
 * layout is replicated state. A damaged index gives wrong answers, but no crash or endless loop.
 */
#ifndef QUORUM_COMMAND_SERIES_CHUNK_INDEX_H
#define QUORUM_COMMAND_SERIES_CHUNK_INDEX_H

#include "kv/block/blocks.h"

struct chunk_entry {
    int64_t first_time;
    int64_t last_time;
    uint32_t number; /* of its block */
    uint32_t count;  /* of its samples */
};

/* A chunk owns the times after the previous chunk's last sample, up to its own last sample. */
struct chunk_place {
    struct chunk_entry entry; /* number is 0 after the last listed chunk */
    int64_t owned_from;
};

struct chunk_totals {
    uint64_t samples;
    uint32_t chunks;
};

struct chunk_totals chunk_index_totals(const struct container *container);

/* Finds the chunk that owns a time. */
struct chunk_place chunk_index_find(const struct container *container, int64_t time);

/* Whether the index can take the chunks of one more write. That ends only beyond 8 GB. */
bool chunk_index_has_room(const struct container *container);

/* Lists a chunk, and chooses the number of its block, which the caller has to create at once. */
uint32_t chunk_index_add(struct container *container, struct chunk_entry entry);

/* Removes the entry that chunk_index_find has returned. */
void chunk_index_remove(struct container *container, const struct chunk_entry *entry);

#endif
