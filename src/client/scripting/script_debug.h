/* script_debug.h -- EVAL of a client that has asked for the debugger (private to client).
 *
 * The log runs a script on every node, and nobody can stop in the middle of that. So a debugged one
 * never gets there. It is taken as a read is, and so sees all that was committed when it came; and
 * where a read would be answered, this node's process makes a copy of itself, in which the script
 * runs (host.h, debug). There it may write: the copy is thrown away.
 *
 * Redis's other mode, in which the script runs on the data itself, would stop the cluster.
 */
#ifndef QUORUM_CLIENT_SCRIPTING_SCRIPT_DEBUG_H
#define QUORUM_CLIENT_SCRIPTING_SCRIPT_DEBUG_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

struct command;
struct session;

/* Whether a command of the session is debugged. */
bool script_debug_takes(const struct session *session, const struct command *command);

/* For a debugged command. True: it stalls while a trial run finds the keys that it uses, or while
 * those are fetched from other shards. */
bool script_debug_awaits_keys(struct session *session, const struct command *command,
                              const struct slice *arguments, uint32_t arguments_count);

/* Why a command of a client that debugs cannot be run, or NULL. */
const char *script_debug_find_refusal(const struct session *session, const struct command *command);

#endif
