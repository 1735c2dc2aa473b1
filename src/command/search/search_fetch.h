/* search_fetch.h -- loads the rows of keys that an earlier round has chosen (search_inquiry.h).
 *
 * Each shard runs the query again for just those keys, so a row always belongs to a match.
 *
 * Bytes of a PART_LOADED: for each row, its key's position in the brief plus 1 (varint) and the row
 * (slice). Then a 0, and the number of keys that the shard has dealt with.
 */
#ifndef QUORUM_COMMAND_SEARCH_SEARCH_FETCH_H
#define QUORUM_COMMAND_SEARCH_SEARCH_FETCH_H

#include "command/search/search_run.h"

/* Of the keys in one brief. */
enum { FETCH_KEYS_BYTES_MAX = 2 * 1024 * 1024 };

/* Whether a further round costs less than loading the rows before the page. */
static inline bool search_page_is_late(uint64_t offset, uint64_t count)
{
    return count > 0 && offset >= count;
}

/* Writes a match's row into an empty buffer, or leaves it out by writing nothing. The head is what
 * the brief has after the key. False: an error, or the work was stopped. */
typedef bool fetch_visitor(void *context, const struct hit *hit, struct slice head,
                           struct buf *row);

/* Collects the part of a ROUND_LOAD. */
MUST_CHECK bool search_fetch_collect(struct search_run *run, const struct query *query,
                                     fetch_visitor *visit, void *context, struct buf *part);

struct fetched_rows {
    struct slice *items; /* one for each key, borrowed from the parts; empty: it has no row */
    size_t count;        /* the first keys, which all shards have dealt with */
    size_t keys_bytes;   /* of those keys in the brief */
    bool is_complete;    /* every key of the brief has its row */
};

/* Merges the parts of a ROUND_LOAD. Free the items afterwards, also if this fails. */
MUST_CHECK bool search_fetch_merge(const struct search_parts *parts, struct fetched_rows *out);

/* After PART_KEYS: asks for the rows of a page, which must still be as they were then. */
void search_fetch_ask(const struct search_parts *parts, struct slice keys, uint64_t total);

/* Starts the query of a page over, because its rows are not complete. */
void search_fetch_retry(const struct search_parts *parts);

#endif
