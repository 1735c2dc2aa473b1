/* search_inquiry.h -- a query that needs several rounds.
 *
 * In each round, all shards run the same command with the same brief, and the client's node merges
 * their parts. It then replies, or writes the brief of a further round. Shards keep nothing between
 * rounds, so any of their nodes can serve the next one, and slots may move meanwhile.
 *
 *   scores on shards   PART_STATISTICS, and then one of the following
 *   most queries       PART_ROWS
 *   a late page        PART_KEYS and PART_LOADED. If a document of the page has changed in between,
 *                      the query starts over, and in the end it asks for PART_ROWS
 *   a large cursor     PART_REFUSED, and then PART_ROWS in an optional round. If that round fails,
 *                      PART_KEYS and PART_LOADED follow as the client reads
 *
 * Below LEVEL_SEARCH_ROUNDS, shards get no brief, and always send PART_ROWS.
 *
 * Bytes of a brief: none if all fields are 0, and otherwise the fields in their order, as varints
 * and slices. With a brief, a part ends with its mark and its kind (u8).
 */
#ifndef QUORUM_COMMAND_SEARCH_SEARCH_INQUIRY_H
#define QUORUM_COMMAND_SEARCH_SEARCH_INQUIRY_H

#include "command/search/cursors.h"

enum round_task { ROUND_ANY, ROUND_ROWS, ROUND_KEYS, ROUND_LOAD };

enum part_kind {
    PART_ROWS,
    PART_STATISTICS,
    PART_KEYS, /* the rows without the values that only the reply needs */
    PART_LOADED,
    PART_REFUSED, /* the rows are too large for a cursor, or a document has changed */
};

/* A mark has a hash of a shard's slots, and a log index that is not after the part's instant. */
enum { SEARCH_MARK_BYTES = 16 };

struct search_brief {
    enum round_task task;
    struct slice statistics; /* of the whole index; empty: a shard uses its own */
    struct slice first_key;  /* ROUND_KEYS: lower keys are left out */
    /* Of ROUND_LOAD. A ROUND_ROWS with bytes_max is optional: a shard may refuse it if the cursor's
     * rows would exceed bytes_max, or if wanted is not 0 and the part would have more bytes. */
    struct slice keys;  /* each is a slice, followed by a slice with what PART_KEYS knew of it */
    struct slice marks; /* of the PART_KEYS; empty: the documents may have changed */
    uint64_t wanted;    /* a shard may stop after this many keys */
    uint64_t bytes_max; /* it stops once it has loaded this much; 0: no limit */
    /* Only for the client's node. */
    uint64_t total;
    uint64_t number; /* the failed attempts of a page, or cursor.changes */
};

static inline bool search_brief_is_optional(const struct search_brief *brief)
{
    return brief->task == ROUND_ROWS && brief->bytes_max != 0;
}

/* What the client's node keeps between rounds. Zeroed memory is a query without briefs. */
struct search_inquiry {
    bool has_briefs;
    bool asks_again;
    struct buf brief;
    struct buf next;         /* the brief of the further round */
    struct cursor draft;     /* the cursor that FT.AGGREGATE is about to open */
    uint64_t part_bytes_max; /* in an optional round; 0: no limit */
    /* Of FT.CURSOR READ, whose rounds only refill a cursor, and make no reply. */
    uint64_t cursor_id;
    struct buf command; /* that the shards run in its place */
    struct buf profile; /* the records of the earlier rounds */
    uint64_t begun_us;
};

void search_inquiry_deinit(struct search_inquiry *inquiry);

/* Moves all that it owns to the result, and leaves it zeroed. */
struct search_inquiry search_inquiry_take(struct search_inquiry *inquiry);

/* Asks for a further round. The brief may borrow from the present one. */
void search_inquiry_ask(struct search_inquiry *inquiry, const struct search_brief *brief);

/* Begins the round that was asked for. False: there is none. */
bool search_inquiry_advance(struct search_inquiry *inquiry);

/* The result borrows from the inquiry. False: the brief is malformed. */
MUST_CHECK bool search_inquiry_brief(const struct search_inquiry *inquiry,
                                     struct search_brief *out);

/* Whether the present round is optional. */
bool search_inquiry_is_optional(const struct search_inquiry *inquiry);

/* If the present round is optional, asks for the round that replaces it, and returns true. */
bool search_inquiry_fall_back(struct search_inquiry *inquiry);

#endif
