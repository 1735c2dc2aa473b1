/* lend_shard.h -- what a shard does for a command that its origin runs on lent values (lend.h).
 *
 *     lend_give.c    lends values
 *     lend_apply.c   applies effects, and runs trials
 *     lend_memory.c  its budget
 *
 * lend_format.h has the bytes.
 */
#ifndef QUORUM_REPLICA_LEND_LEND_SHARD_H
#define QUORUM_REPLICA_LEND_LEND_SHARD_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/result.h"
#include "wire/reply.h"

struct keyspace;
struct replica;

/* Of the values in one answer. */
enum { LEND_BYTES_MAX = 1024 * 1024 };

/* What becomes of values that are too large to be lent. */
enum lend_rule {
    LEND_ALL_OR_NONE, /* they fail the call, as below LEVEL_UNDO */
    LEND_WHAT_FITS,   /* a stub stands for each */
    LEND_SMALL,       /* the same above a few KB, because the command may need little of them */
};

struct lend_source {
    struct keyspace *keyspace;
    enum lend_rule rule;
    int64_t script_us;   /* the last TIME of the shard's scripts */
    int64_t access_ms;   /* for keyspace_lookup_read */
    uint32_t conditions; /* BATCH_IS_FULL and its relatives */
    uint64_t room_bytes; /* by which the shard's data may grow */
    /* All shards are at LEVEL_EXACT_LENDING, so the origin understands what that level adds. */
    bool is_exact;
    bool has_older_shard;  /* some shard may be below LEVEL_LATER_STREAMS */
    uint64_t budget_bytes; /* lend_budget_bytes */
};

/* The memory that commands across shards may take for a moment on each node of this shard. */
uint64_t lend_budget_bytes(const struct replica *replica);

/* Appends the values of a list of struct call_key, and changes no replicated state. The work is
 * bounded by that list and LEND_BYTES_MAX. False: they do not fit, and out is as it was. */
MUST_CHECK bool lend_values(const struct lend_source *source, struct slice keys, struct buf *out);

/* ---- The writes of these functions need locks_enter. ---- */

struct lend_cost {
    uint64_t steps; /* of the writes */
    uint64_t added_bytes;
};

/* Applies effects as part of a log entry, alike on every node. The audience hears the events, and
 * the leader sends the messages to the other shards. Returns the steps of the writes. */
uint64_t lend_apply(struct replica *replica, struct slice effects);

/* Runs the actions of a trial, appends the answers, and undoes everything. It stops early at a
 * budget. Outside of a log entry, it stops at the first write too. */
struct lend_cost lend_try(struct replica *replica, struct slice trial, bool is_logged,
                          const struct reply *answers);

#endif
