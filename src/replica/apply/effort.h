/* effort.h -- private: how much the commands of an entry will have to go through. */
#ifndef QUORUM_REPLICA_APPLY_EFFORT_H
#define QUORUM_REPLICA_APPLY_EFFORT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

struct command_context;
struct keyspace;
struct script_engine;

/* What the effort depends on. */
struct effort_state {
    struct keyspace *keyspace;
    struct script_engine *scripts;
    bool counts_replies; /* command_find_weight takes the place of command_find_effort */
};

/* What command_find_effort says of a command, and its arguments by the piece. */
uint64_t effort_of_command(const struct command_context *context);

/* The same of all commands in a COMMAND entry's payload together, those of transactions included,
 * as the keyspace is now: an entry before it may still change that. */
uint64_t effort_of_entry(const struct effort_state *state, struct slice payload);

/* The effort of commands as batch_put_command writes them, those of transactions included. */
uint64_t effort_of_commands(const struct effort_state *state, struct slice commands);

#endif
