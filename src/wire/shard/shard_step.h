/* shard_step.h -- one step of the protocols between shards, as a message or as a log entry.
 *
 * A leader appends a step as an entry of the kind ENTRY_SHARD (payload format version 6): the
 * header of wire/entry_payload.h, then the step. Applying a step checks whether it is still due, so
 * every step may be repeated or arrive late.
 *
 * Bytes: the numbers of struct shard_step in their order, as varints, and then its bytes up to the
 * end. Fields that a type does not name are 0.
 */
#ifndef QUORUM_WIRE_SHARD_SHARD_STEP_H
#define QUORUM_WIRE_SHARD_SHARD_STEP_H

#include <stdbool.h>
#include <stdint.h>

#include "wire/shard/shard_state.h"

/* The numbers are stored: append only. */
enum shard_step_type {
    /* In the log of shard 0. */
    STEP_REGISTER, /* bytes: the ID and the roster of a new shard, and the ID of shard 0; then a
                    * u64, the hash seed of shard 0 */
    STEP_ROSTER,   /* shard, and bytes as before: it has other nodes or addresses now. token: a
                    * version that the catalog is to exceed. index: the generation of the shard's
                    * last replacement */
    STEP_END,      /* move, outcome: the source has released or thawed the slots */
    /* Requests of an operator, also in the log of shard 0. All have a request. */
    STEP_PLAN,   /* shard: the target; bytes: the slots */
    STEP_CANCEL, /* move */
    STEP_REMOVE, /* shard */
    STEP_LOCK,   /* bytes: who rebalances; time_ms: for how long, or 0 to unlock */
    /* In the log of another shard. */
    STEP_CATALOG, /* bytes: the ID of the whole cluster, its hash seed as a u64, and its catalog. In
                   * the log, shard: the number under which that lists this shard, or else 0 */
    /* In the log of a move's source. All have a move. */
    STEP_EXPORT,
    STEP_FREEZE,
    STEP_RELEASE, /* the target has accepted */
    STEP_THAW,    /* outcome: the target has rejected */
    STEP_ABANDON, /* outcome: ends a move without the target, unless the slots are frozen */
    /* In the log of a move's target. All have a move. */
    STEP_IMPORT, /* time_ms: the source's log clock in the message, the shift in the log */
    STEP_DATA,   /* chunk, from 1; bytes: records of command/transfer/transfer.h */
    STEP_ACCEPT, /* the last chunk; the source's time_ms, token, index, keys and definitions */
    STEP_REJECT, /* outcome */
    /* In any log. */
    STEP_PURGE, /* bytes: keys of foreign slots, each a varint database and a slice */
    /* In the log of a shard other than 0. */
    STEP_DEFINITIONS, /* see replica/shard/definitions_apply.c */
    /* In any log, for a backup: replica/shard/shard_cut.h. */
    STEP_DEFER_COMMITS,
    STEP_ALLOW_COMMITS,
    /* In any log, from LEVEL_GENERATIONS on: shard_generation.h. */
    STEP_GENERATION, /* bytes: this shard's generation, and a directory as a u64 */
    STEP_REJECTION,  /* bytes: a varint enum shard_rejection, and the ID of a cluster */
    STEP_RECORDS,    /* bytes: records of other shards, each after the shard's number */
    /* In any log, also in that of an unsharded cluster, from LEVEL_ARCHIVE on. */
    STEP_MARK, /* shard_mark.h */
    /* request: an archive, or 0 to forget all; index; token: its newest point; chunk: the time of
     * that point; time_ms: the time of the report; bytes: the ID of this Raft group */
    STEP_ARCHIVED,
    /* From LEVEL_GENERATIONS on: shard_replacement.h. In the log of each surviving shard: */
    STEP_FENCE,
    /* In the log of the new group: */
    STEP_ADOPT,
    STEP_LOAD,
    STEP_OPEN,
    /* From LEVEL_DRAINED_SHARDS on, a request of an operator in the log of shard 0. */
    STEP_DRAIN, /* shard */
    /* In any log, from LEVEL_SUMMARIES on. */
    STEP_SUMMARY, /* shard_summary.h */
    STEP_TYPES,
};

struct shard_step {
    enum shard_step_type type;
    uint32_t shard;
    enum move_outcome outcome;
    uint64_t request;
    uint64_t move;
    uint64_t chunk;
    int64_t time_ms;
    uint64_t token;
    uint64_t index;
    uint64_t keys;
    uint64_t lasting_keys;
    uint64_t definitions;
    struct slice bytes; /* borrowed */
};

void shard_step_encode(const struct shard_step *step, struct buf *out);

/* Reads all that the reader has left. RESULT_VERSION: a later version has written it. */
MUST_CHECK enum result shard_step_decode(struct bytes_reader *reader, struct shard_step *out);

const char *shard_step_name(enum shard_step_type type);

static inline bool shard_step_is_request(enum shard_step_type type)
{
    return (type >= STEP_PLAN && type <= STEP_LOCK) || type == STEP_DRAIN;
}

static inline bool shard_step_replaces(enum shard_step_type type)
{
    return type >= STEP_FENCE && type <= STEP_OPEN;
}

static inline bool shard_step_is_for_archive(enum shard_step_type type)
{
    return type == STEP_MARK || type == STEP_ARCHIVED || type == STEP_SUMMARY;
}

#endif
