/* script_demands.h -- what a script says about itself before it runs. */
#ifndef QUORUM_COMMAND_SCRIPTING_SCRIPT_DEMANDS_H
#define QUORUM_COMMAND_SCRIPTING_SCRIPT_DEMANDS_H

#include "command/command.h"

/* The flags of a command that a client has sent. Those of a script with a first line, and of a
 * function, are by what it says: it writes, unless it says no-writes, and needs memory, unless it
 * says allow-oom. A script without a first line may write. A deletion needs no memory. */
uint32_t script_demands_flags(struct keyspace *keyspace, const struct command *command,
                              const struct slice *arguments);

#endif
