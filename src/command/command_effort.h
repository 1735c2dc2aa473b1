/* command_effort.h -- how much a command has to go through, told beforehand.
 *
 * Nothing but waiting depends on it: who knows that a node is about to copy a million elements does
 * not take it for dead.
 */
#ifndef QUORUM_COMMAND_COMMAND_EFFORT_H
#define QUORUM_COMMAND_COMMAND_EFFORT_H

#include "command/command.h"

/*
 * About how many bytes of the values at its keys a command reads or writes, where an element counts
 * as more than it is long. 0 for commands that look at a few elements, however large the key is.
 *
 * Of context: keyspace, command, database and arguments. Nothing is changed.
 */
uint64_t command_find_effort(const struct command_context *context);

/* The effort, but at least what a short string or a typical element may add to the reply. */
uint64_t command_find_weight(const struct command_context *context);

/* False: the command's reply or cost may be far above its weight. */
bool command_can_be_weighed(const struct command *command);

#endif
