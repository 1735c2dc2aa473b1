/* script_sharing.h -- private: a plain client's EVALSHA finds the script of its EVAL on any shard.
 *
 * When a command names such a script by its digest for the first time, the node loads the script on
 * all shards, as SCRIPT LOAD does. It also does so before a SCRIPT LOAD that has a number or is in
 * MULTI. The command is stalled meanwhile.
 */
#ifndef QUORUM_CLIENT_SHARD_SCRIPT_SHARING_H
#define QUORUM_CLIENT_SHARD_SCRIPT_SHARING_H

#include "command/command.h"

struct session;

/* For every command that has passed the checks, also within MULTI. True: it has to stall. If the
 * script cannot be loaded, the command goes on, and may get NOSCRIPT. */
bool script_sharing_holds(struct session *session, const struct command *command,
                          const struct slice *arguments, uint32_t arguments_count);

#endif
