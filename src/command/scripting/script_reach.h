/* script_reach.h -- a script's command that needs a locked key, or a key of another shard. */
#ifndef QUORUM_COMMAND_SCRIPTING_SCRIPT_REACH_H
#define QUORUM_COMMAND_SCRIPTING_SCRIPT_REACH_H

#include "command/command.h"

#define SCRIPT_KEY_IS_HELD                                                                         \
    "TRYAGAIN A transaction across shards holds a key that the script needs. The script has "      \
    "changed nothing: try again"

/* For a script that can be undone: why it has to stop before this command, or NULL.
 * has_whole_shard: its own lock is the only one in the shard. */
const char *script_reach_find_obstacle(const struct command_context *inner, bool has_whole_shard);

/* For other scripts, and under the debugger: the error with which the script goes on, or NULL. */
const char *script_reach_find_refusal(const struct command_context *inner, bool can_undo);

#endif
