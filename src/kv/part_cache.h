/* part_cache.h -- loads the cold parts of containers (cold_parts.h), and holds them for readers.
 *
 * Private to kv. One load reads a run of neighbouring parts, and each becomes a page of the cache.
 * A page is unread until a command has used it. Unread pages may take half of the memory for
 * values. The others get a sixteenth, or whatever no hot value needs.
 *
 * A reader that continues where another one has stopped is replaying the container. The cache then
 * loads the following parts in the background.
 */
#ifndef QUORUM_KV_PART_CACHE_H
#define QUORUM_KV_PART_CACHE_H

#include "kv/cold_parts.h"
#include "kv/loader.h"

void part_cache_init(struct part_cache *cache);
/* The containers have to be forgotten first. */
void part_cache_deinit(struct part_cache *cache);

static inline uint64_t part_cache_bytes(const struct part_cache *cache)
{
    return cache->unread.bytes + cache->used.bytes;
}

/* Frees a few pages if the cache exceeds its limits. True: there is more to do. No page may be
 * borrowed. */
bool part_cache_shrink(struct part_cache *cache);

/* ---- Ordering ---- */

/* The most that one command should order. It reads the rest while it runs. */
uint64_t part_cache_want_bytes_max(const struct container_parts *parts);

/* Orders the cold parts from position first to before end. */
void part_cache_want(struct container_parts *parts, uint32_t first, uint32_t end,
                     struct value_request *request);

/* Reports the end of a load, as keyspace_install does. */
MUST_CHECK enum result part_cache_install(struct part_cache *cache, const struct row_name *name,
                                          const struct slice *rows);

/* ---- Reading ---- */

/* The state of one walk over parts. Zeroed memory reads forwards, and waits for loads. */
struct part_reader {
    bool is_backward;
    bool reads_ahead;
    bool polls; /* it orders missing parts with this rank, and does not wait for them */
    enum load_rank rank;
    uint64_t streak_bytes; /* that were read in sequence; 0: it has not begun */
};

/* Returns the cell of a cold part. It is valid until the fourth later read of any part, or the end
 * of the command. This pauses or blocks as keyspace_load does. NULL: the reader polls, and has to
 * try again in a later turn. */
const void *part_cache_read(struct container_parts *parts, uint32_t position,
                            struct part_reader *reader);

/* Reads a cold part, and puts it in the place of its stub. False: the reader polls. */
bool part_cache_warm(struct container_parts *parts, uint32_t position, struct part_reader *reader);

/* Reads the row of a part whose container is gone, but whose removal no snapshot has yet. This
 * blocks. The result is borrowed from scratch, which has to be empty. */
struct slice part_cache_read_row(const struct part_cache *cache, uint32_t slot,
                                 struct part_facts part, struct buf *scratch);

#endif
