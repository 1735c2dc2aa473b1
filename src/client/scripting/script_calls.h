/* script_calls.h -- the commands that scripts call: counted, and shown to MONITOR and in SLOWLOG
 * (private to client).
 *
 * Every node runs every script and counts what it calls; shown are those of this node's clients.
 * A script that runs on this node alone also gets its answers to INFO and PUBSUB from here.
 */
#ifndef QUORUM_CLIENT_SCRIPTING_SCRIPT_CALLS_H
#define QUORUM_CLIENT_SCRIPTING_SCRIPT_CALLS_H

#include "client/executor_internal.h"

/* Before a command runs: has the executor told what it calls, if it is a script, which MONITOR sees
 * before its commands. */
void script_calls_listen(struct executor *executor, struct command_context *context);

#endif
