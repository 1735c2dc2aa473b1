/* shard_catalog.h -- the shards of a cluster, the map of their slots, and the moves between them.
 *
 * Only shard 0's log changes the catalog. Every other shard gets copies through its own log, and
 * keeps the newest one as a row of the keyspace's library.
 *
 * Bytes: u8 format 1, then the fields of struct shard_catalog in their order. Numbers are varints.
 * Each array has its count in front, and each shard its number. Format 2, from level 5 on, is
 * used once a shard was replaced: the replacements follow at the end, each after its shard's
 * number. Format 3, from LEVEL_DRAINED_SHARDS on, is used once any shard's drain is known: the
 * drain of each listed shard comes before the replacements.
 */
#ifndef QUORUM_WIRE_SHARD_SHARD_CATALOG_H
#define QUORUM_WIRE_SHARD_SHARD_CATALOG_H

#include <stdbool.h>
#include <stdint.h>

#include "wire/shard/shard_roster.h"
#include "wire/shard/shard_state.h"

#define SHARD_CATALOG_ROW SLICE_LITERAL("C")

enum {
    CATALOG_ENDED_MOVES = 16, /* older ones are forgotten */
    CATALOG_MOVES = LIMIT_SHARDS / 2 + CATALOG_ENDED_MOVES,
    CATALOG_ANSWERS = 16, /* likewise */
    CATALOG_ERROR_BYTES = 256,
    CATALOG_HOLDER_BYTES = 128,
};

/* The last time that new nodes took the place of a shard: replica/shard/shard_replace.h. */
struct catalog_replacement {
    uint64_t generation;        /* their first one; 0: the shard was never replaced */
    struct shard_id group;      /* their Raft group */
    struct shard_id lost_group; /* that of their predecessors, whose archive has the data */
    uint64_t token;             /* above every fencing token and log index of their predecessors */
    bool is_pending;            /* they do not serve yet */
};

/* Whether an operator has drained a shard since it last got slots. The numbers are stored. */
enum catalog_drain {
    CATALOG_DRAIN_UNKNOWN, /* none of its slots has moved since the catalog records this */
    CATALOG_DRAIN_NO,
    CATALOG_DRAIN_YES, /* also if the drain was interrupted */
    CATALOG_DRAINS,
};

struct catalog_shard {
    bool exists;
    struct shard_id id; /* zero after a restore: the first shard that has this number claims it */
    struct slot_set slots;
    struct shard_roster roster;
    struct catalog_replacement replacement;
    enum catalog_drain drain;
};

struct catalog_move {
    uint64_t number;
    uint32_t from;
    uint32_t to;
    struct slot_set slots;
    bool is_cancelled; /* an operator has asked for it; the move may complete all the same */
    bool has_ended;
    enum move_outcome outcome; /* once it has ended */
};

/* The result of an operator's request. It reaches the node that asked with the catalog, and makes
 * a resent request harmless. */
struct catalog_answer {
    uint64_t request;
    uint64_t move;                   /* that the request has planned, or 0 */
    char error[CATALOG_ERROR_BYTES]; /* an error reply; "": the request was carried out */
};

struct shard_catalog {
    uint64_t version;
    uint64_t last_move;
    struct catalog_shard shards[LIMIT_SHARDS];
    struct catalog_move moves[CATALOG_MOVES]; /* by ascending number */
    uint32_t moves_count;
    struct catalog_answer answers[CATALOG_ANSWERS]; /* oldest first */
    uint32_t answers_count;
    /* Who is rebalancing, and until when by shard 0's log clock; "": nobody. It only keeps a second
     * rebalance out. No guarantee depends on it. */
    char lock_holder[CATALOG_HOLDER_BYTES];
    int64_t lock_until_ms;
};

/* An empty one. shard_catalog_destroy accepts NULL. */
struct shard_catalog *shard_catalog_create(void);
void shard_catalog_destroy(struct shard_catalog *catalog);

void shard_catalog_encode(const struct shard_catalog *catalog, struct buf *out);
/* The same, without what the nodes of a shard at that feature level could not read. */
void shard_catalog_encode_for_level(const struct shard_catalog *catalog, uint32_t level,
                                    struct buf *out);
/* NULL: the bytes are malformed, or of a later format. */
struct shard_catalog *shard_catalog_decode(struct slice bytes);

void catalog_replacement_encode(const struct catalog_replacement *replacement, struct buf *out);
void catalog_replacement_decode(struct bytes_reader *reader, struct catalog_replacement *out);

uint32_t shard_catalog_count(const struct shard_catalog *catalog);

/* The shard with that slot, or with that ID; SHARD_NONE: there is none. */
uint32_t shard_catalog_owner(const struct shard_catalog *catalog, uint32_t slot);
uint32_t shard_catalog_find(const struct shard_catalog *catalog, const struct shard_id *id);
/* The shard that this Raft group has replaced, or is replacing; SHARD_NONE: there is none. */
uint32_t shard_catalog_find_replaced(const struct shard_catalog *catalog,
                                     const struct shard_id *group);

/* Takes a shard off the list. */
void shard_catalog_remove(struct shard_catalog *catalog, uint32_t shard);

/* The move in which a shard takes part now, or NULL. */
const struct catalog_move *shard_catalog_move_of(const struct shard_catalog *catalog,
                                                 uint32_t shard);

/* Whether a shard has no slots, and takes part in no move. */
bool shard_catalog_is_empty(const struct shard_catalog *catalog, uint32_t shard);

/* NULL: there is none yet. */
const struct catalog_answer *shard_catalog_answer(const struct shard_catalog *catalog,
                                                  uint64_t request);

#endif
