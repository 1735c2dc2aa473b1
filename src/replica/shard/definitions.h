/* definitions.h -- one set of users, functions, loaded scripts and cluster options for all shards.
 *
 * Only shard 0's log changes these definitions. Their version is the index of the last entry that
 * did. Every other shard gets copies through its own log, and refuses the commands themselves.
 * SCRIPT LOAD is the exception: a script is named by its text, so any shard may load one at once.
 * Its leader then offers the script to shard 0.
 *
 *     definitions_request.c   any node takes a command to shard 0, and waits for all shards
 *     definitions_serve.c     the leader of shard 0 proposes it, and answers
 *     definitions_run.c       such a command at its place in a log
 *     definitions_copy.c      the leader of shard 0 sends what another shard lacks
 *     definitions_apply.c     that shard applies it
 *     definitions_evaluated.c a node keeps the scripts of EVAL, until they have to be loaded
 */
#ifndef QUORUM_REPLICA_SHARD_DEFINITIONS_H
#define QUORUM_REPLICA_SHARD_DEFINITIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "replica/audience.h"

struct definition_request;
struct replica;

/* Whether a command of the log changes definitions. */
bool definitions_are_changed_by(const struct command *command);

/* Whether there are other shards, or this cluster is about to become one. Otherwise nothing below
 * needs to be asked. */
bool definitions_are_shared(const struct replica *replica);

/* Whether this is a new shard that has yet to receive them. Its own users must then not reach
 * shard 0, where the same names may stand for others. */
bool definitions_are_awaited(const struct replica *replica);

/* The error for such a command in this shard's own log; NULL: it may run there. */
const char *definitions_find_refusal(const struct replica *replica, const struct command *command);

/* True once after the first definitions have replaced this shard's own user "default". */
bool definitions_take_new_default(struct replica *replica);

/* Whether SCRIPT LOAD of this text should go to shard 0. Otherwise this shard's log takes it. */
bool definitions_want_script(const struct replica *replica, struct slice text);

/* A plain client of this node has sent this script with EVAL. SCRIPT FLUSH forgets it. */
void definitions_note_evaluated(struct replica *replica, struct slice text);

/* Finds a script that came to this node or its shard with EVAL, and that SCRIPT LOAD should now
 * take to shard 0. The text is borrowed until the next command. */
MUST_CHECK bool definitions_find_evaluated(struct replica *replica, struct slice digest,
                                           struct slice *text);

/* ---- Requests ---- */

enum definition_outcome {
    DEFINITION_WAITS,
    DEFINITION_DONE,     /* it has run, and all shards have what it changed */
    DEFINITION_PARTLY,   /* it has run, and a shard will get the change later */
    DEFINITION_UNKNOWN,  /* it may run yet */
    DEFINITION_NOT_DONE, /* and it never will be */
};

/* Takes a command to shard 0, where it runs at most once. Only its arguments and user are used, and
 * they are copied. The caller ends the request with definitions_end_request. */
struct definition_request *definitions_begin_request(struct replica *replica,
                                                     const struct given_command *given);
/* The same for a SCRIPT LOAD of the node itself, which needs no permission. */
struct definition_request *definitions_begin_load(struct replica *replica, struct slice text);
void definitions_end_request(struct definition_request *request);

/* Unless the request waits, appends the reply for its client: that of the command, or an error.
 * SCRIPT LOAD does not wait long, and is done as soon as this shard has the script. */
enum definition_outcome definitions_hear(struct replica *replica,
                                         const struct definition_request *request,
                                         struct reply *reply);

#endif
