/* reentry.h -- private: the only calls from a feature back up into command dispatch.
 *
 * Calls in src/client go downwards:
 *   1. life cycle and dispatch: lifecycle/, request/, node_commands.c
 *   2. features: transactions, blocking commands, pub/sub, logins and so on
 *   3. what every feature uses: session.c, session_wait.c, executor.c, stats/client_stats.c
 *
 * A feature that has to run a command or answer queued reads calls one of the functions below.
 * tests/tidy/call_cycles.py ignores these calls, and limits the size of any other call cycle.
 */
#ifndef QUORUM_CLIENT_REENTRY_H
#define QUORUM_CLIENT_REENTRY_H

#include "command/command.h"

struct executor;
struct session;

/* Runs a command that does not change this node's state. The caller completes it. */
void executor_run(struct executor *executor, struct command_context *context);

enum read_manner {
    READ_CONFIRMED, /* as executor_run */
    READ_LOCAL,     /* it fails for a missing key that the node may have had before a restart */
    READ_UNROUTED,  /* it runs even if the shard does not serve its keys */
};

void executor_run_as(struct executor *executor, struct command_context *context,
                     enum read_manner manner);

/* Runs and completes a node command. Returns false if it waits and must be offered again. */
bool executor_run_node(struct session *session, const struct command *command,
                       const struct slice *arguments, uint32_t arguments_count);

/* Hands a write that has passed all checks to the transport for which it was checked. */
void executor_send_write(struct session *session, const struct command *command,
                         const struct slice *arguments, uint32_t arguments_count, bool uses_calls);

enum drain_mode {
    DRAIN_READY,        /* reads whose round completed, and local ones */
    DRAIN_BEHIND_WRITE, /* also attached ones: a write of this session was just applied */
    DRAIN_ALL,          /* all reads up to the next write: that write is about to be applied */
    DRAIN_GIVE_UP,      /* all reads up to a pinned WATCH or a write: those not ready fail */
    DRAIN_ABANDON,      /* as DRAIN_GIVE_UP, with a pinned WATCH: the next write is about to fail */
    DRAIN_FAIL,         /* attached reads fail: the write before them was abandoned */
};

/* Answers the requests at the head of the session's queue that may be answered now. */
void executor_drain(struct session *session, enum drain_mode mode);

#endif
