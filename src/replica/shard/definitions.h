/* definitions.h -- one set of users, functions, loaded scripts, cluster options and search indexes
 * for all shards.
 *
 * Only shard 0's log changes these definitions. Their version is the index of the last entry that
 * did. Every other shard gets copies through its own log, and refuses the commands themselves.
 * SCRIPT LOAD is the exception: a script is named by its text, so any shard may load one at once.
 * Its leader then offers the script to shard 0. A flush of shard 0's database 0 is a change too,
 * because it removes the search indexes.
 *
 * A shard at a lower feature level gets every version too, reduced to what that level can read.
 * It gets the rest when its level rises.
 *
 *     definitions_request.c   a node takes its own command to shard 0, and waits for all shards
 *     definitions_message.c   the transport of version 0.3.0, in place of a call
 *     definitions_run.c       such a command at its place in a log
 *     definitions_copy.c      the leader of shard 0 sends what another shard lacks
 *     definitions_apply.c     that shard applies it
 *     definitions_evaluated.c a node keeps the scripts of EVAL, until they have to be loaded
 *     definitions_preview.c   a node works out what a transaction will make of them
 */
#ifndef QUORUM_REPLICA_SHARD_DEFINITIONS_H
#define QUORUM_REPLICA_SHARD_DEFINITIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "replica/audience.h"

struct definition_request;
struct item;
struct replica;

/* A row of the library of other shards than 0: the digests of loaded scripts that it may lack. */
#define DEFINITIONS_OFFERS_ROW SLICE_LITERAL("Do")

/* Whether a command of the log changes definitions. */
static inline bool definitions_are_changed_by(const struct command *command)
{
    return command->across == ACROSS_DEFINITION;
}

/* Whether it changes definitions in a way that only shard 0 may. */
static inline bool definitions_need_first_shard(const struct command *command)
{
    return definitions_are_changed_by(command) && !command_has(command, TRAIT_ON_ANY_SHARD);
}

/* Whether a row of the library is a function, a loaded script, or of a search index. */
bool definitions_is_code(const struct item *row);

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

/* A longer script is not shared. */
enum { DEFINITIONS_SCRIPT_BYTES_MAX = 32 * 1024 * 1024 };

/* A plain client has sent this script with EVAL, after that entry of this shard's log. The node
 * keeps it until a later SCRIPT FLUSH. Returns whether it is new. */
bool definitions_note_evaluated(struct replica *replica, struct slice text, uint64_t index);

enum script_presence {
    SCRIPT_IS_SETTLED, /* SCRIPT LOAD has brought it, or the digest is malformed */
    SCRIPT_IS_HERE,    /* it came to this node or its shard with EVAL */
    SCRIPT_IS_UNKNOWN,
};
/* Sets the text for SCRIPT_IS_HERE. It is borrowed until the next command. */
enum script_presence definitions_find_evaluated(struct replica *replica, struct slice digest,
                                                struct slice *text);
/* The keyspace with the text of such a script, if this shard lacks it and cannot load it now; else
 * NULL. */
struct keyspace *definitions_find_evaluated_library(struct replica *replica, struct slice digest);
/* Whether this shard has loaded the script, and shard 0 has yet to pass it on to the others. */
bool definitions_is_offered(const struct replica *replica, struct slice digest);

/* ---- Requests ---- */

enum definition_outcome {
    DEFINITION_WAITS,
    DEFINITION_DONE,     /* it has run, and all shards have what it changed */
    DEFINITION_PARTLY,   /* it has run, and a shard will get the change later */
    DEFINITION_UNKNOWN,  /* it may run yet */
    DEFINITION_NOT_DONE, /* and it never will be */
};

/* Whether a change goes to shard 0 as an ordinary call. If not, it needs definitions_begin_request.
 * Restored shards take no calls until all are admitted. In a call, version 0.3.0 does not put
 * options into effect, and does not notice the repeated command of a cluster client. */
bool definitions_go_by_call(const struct replica *replica, const struct command *command,
                            bool is_for_shard);

/* The error for a call of a node without requirepass, if it begins with a change by "default". */
const char *definitions_find_password_refusal(const struct replica *replica, struct slice commands);

/* Copies a command and takes it to shard 0, where it runs at most once. Its database is 0, or
 * BATCH_IS_FOR_SHARD. The caller ends the request with definitions_end_request. */
struct definition_request *definitions_begin_request(struct replica *replica,
                                                     const struct given_command *given);
/* Begins a SCRIPT LOAD of the node itself, which needs no permission, and waits briefly. */
struct definition_request *definitions_begin_load(struct replica *replica, struct slice text);
/* Only waits for all shards, after a call has got this reply at this index of shard 0's log. */
struct definition_request *definitions_begin_wait(struct replica *replica, struct slice reply,
                                                  uint64_t index);
void definitions_end_request(struct definition_request *request);

/* Unless the request waits, appends the reply for its client: that of the command, or an error. */
enum definition_outcome definitions_hear(struct replica *replica,
                                         const struct definition_request *request,
                                         struct reply *reply);

#endif
