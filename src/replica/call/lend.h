/* lend.h -- runs a command whose keys are in several shards, on copies of their values.
 *
 * Each shard locks its keys and lends their values. The origin runs the command in a scratch
 * keyspace, and each shard then applies the effects on its own keys from its log.
 *
 *     shard    lend_values ---.                                  .---> lend_apply
 *     origin                  '--> lend_take, lend_run, lend_effects
 */
#ifndef QUORUM_REPLICA_CALL_LEND_H
#define QUORUM_REPLICA_CALL_LEND_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/result.h"
#include "command/command.h"

struct lend_scratch;
struct replica;

/* Of the values that one command borrows from all shards together. */
enum { LEND_BYTES_MAX = 1024 * 1024 };

/* ---- On a shard that has keys ---- */

struct lend_source {
    struct keyspace *keyspace;
    int64_t script_us; /* the last TIME of the shard's scripts */
    int64_t access_ms; /* for keyspace_lookup_read */
};

/* Appends the values of a list of struct call_key, and changes no replicated state. The work is
 * bounded. False: they exceed LEND_BYTES_MAX, and out is as it was. */
MUST_CHECK bool lend_values(const struct lend_source *source, struct slice keys, struct buf *out);

/* Applies what lend_effects has written, as part of a log entry and alike on every node. The
 * audience hears the command's events, and the leader sends its messages to the other shards. */
void lend_apply(struct replica *replica, struct slice effects);

/* ---- On the origin ---- */

/* Begins with no keys. clock_ms is call_answer.clock_ms of the transaction's home. */
struct lend_scratch *lend_begin(struct replica *replica, int64_t clock_ms);
void lend_end(struct lend_scratch *scratch);

struct lent_values {
    uint32_t shard;
    int64_t clock_ms; /* call_answer.clock_ms */
    struct slice keys;
    struct slice values; /* of lend_values */
};

/* Adds the keys of one shard. The first one is the home. False: the values are malformed. */
MUST_CHECK bool lend_take(struct lend_scratch *scratch, const struct lent_values *lent);

/* Runs one data command, which may be a script, and appends exactly one reply. The caller sets
 * command, database, arguments, reply, user and the conditions such as is_full, and may set what
 * script_calls_listen does, and a keyspace that has the code in place of the node's. It gets miss,
 * denial, repeats_error and needs_renewal back. This never pauses, and must not be called while the
 * replica is paused. Without lend_take, it shows what a command replies when none of its keys
 * exist. */
void lend_run(struct lend_scratch *scratch, struct command_context *context);

/* Why the whole try must change nothing, as an error for the client; NULL: it may commit. Its
 * commands took too many steps, wrote too much, or used a key that was not lent. The command at
 * fault and all later ones have replied with this error, and there are no effects. */
const char *lend_refusal(const struct lend_scratch *scratch);

/* The events of the commands, as a tape of command_events.h. */
struct slice lend_events(const struct lend_scratch *scratch);

/* Appends what the commands have done to the keys of a shard, with their events. The home also gets
 * the published messages. Nothing is appended if there is nothing to apply. */
void lend_effects(struct lend_scratch *scratch, uint32_t shard, struct buf *out);

#endif
