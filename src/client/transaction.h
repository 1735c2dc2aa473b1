/* transaction.h -- MULTI, EXEC, DISCARD, WATCH and UNWATCH of a session (private to client).
 *
 * DESIGN. Between MULTI and EXEC commands are checked and gathered with the session. EXEC sends
 * them all as one command of this node's batch: one unit in one entry, which is forwarded, sent
 * again and applied exactly once as any write is. What all nodes do with it is told in exec.h; the
 * session's own node has the replies.
 *
 * WATCH is a linearizable read that notes the modification index of each key, 0 if it is not there;
 * whether such a key has existed since is known to the session's node until EXEC is sent
 * (absences.h), and to the replicated state from then on (replica/watches.h).
 * Source: https://redis.io/docs/manual/transactions/
 */
#ifndef QUORUM_CLIENT_TRANSACTION_H
#define QUORUM_CLIENT_TRANSACTION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/slice.h"
#include "command/command.h"

struct absence;
struct session;

/* Zeroed memory is none. */
struct transaction {
    bool is_open;          /* behind MULTI */
    bool is_aborted;       /* a command of it was refused: EXEC will be, too */
    bool has_node_command; /* SELECT or another that changes the session itself */
    uint32_t database;     /* of the next command, SELECTs among the gathered considered */
    uint32_t flags;        /* of the gathered commands, together */
    uint32_t commands_count;
    struct buf commands; /* as batch_put_command writes them */
    uint32_t watches_count;
    struct buf watches;       /* as watches_put writes them */
    struct absence *absences; /* those of them that are not there, as absences.h has them */
    bool has_changed;         /* one of these came to be */
};

/* Ends the transaction and forgets the watches; frees the memory. */
void transaction_reset(struct transaction *transaction);

/* The flags of a command, which may be what a script says (script_demands.h), or, of EXEC, those of
 * all that it runs. */
uint32_t transaction_flags(const struct session *session, const struct command *command,
                           const struct slice *arguments);

/* Whether a command that was resolved is to be gathered instead of executed. */
bool transaction_takes(const struct session *session, const struct command *command);

/* Gathers a command and replies QUEUED, or with an error, which aborts the transaction. */
void transaction_queue(struct session *session, const struct command *command,
                       const struct slice *arguments, uint32_t arguments_count);

/* Discards the transaction for an EXEC that was refused, and says so in the error that stands in
 * the output from start to its end. */
void transaction_refuse_exec(struct session *session, size_t start);

/* Whether EXEC has something to send; else has replied. No request is waiting. */
bool transaction_begin_exec(struct session *session);

/* Hands the transaction to the batch of this turn, and ends it. */
void transaction_send(struct session *session, const struct command *exec);

/* WATCH was read: notes the keys of its arguments. False: they would be more than an entry has room
 * for beside commands, and none was noted. */
bool transaction_watch(struct session *session, uint32_t database, const struct slice *arguments,
                       uint32_t arguments_count);

#endif
