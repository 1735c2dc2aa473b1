/* script_calls.h -- the commands that scripts call: counted, and shown to MONITOR and in SLOWLOG
 * (private to client).
 *
 * Every node of a shard runs a script and counts what it calls. The client's node also shows and
 * audits the calls. For a forwarded script, that node alone does all of this, from a trace
 * (trace.h). A script that runs on this node alone also gets its answers to INFO and PUBSUB from
 * here.
 */
#ifndef QUORUM_CLIENT_SCRIPTING_SCRIPT_CALLS_H
#define QUORUM_CLIENT_SCRIPTING_SCRIPT_CALLS_H

#include "client/executor_internal.h"

struct trace;

/* Before a command runs: has the executor told what it calls, if it is a script, which MONITOR sees
 * before its commands. */
void script_calls_listen(struct executor *executor, struct command_context *context);

/* A forwarded command has run. If it is a script, reports it and its calls as if they ran now.
 * trace may be NULL. index is that of struct completion. */
void script_calls_replay(struct session *session, const struct command_context *script,
                         const struct trace *trace, uint64_t index);

#endif
