/* transaction.h -- MULTI, EXEC, DISCARD, WATCH and UNWATCH of a session (private to client).
 *
 * DESIGN. Between MULTI and EXEC commands are checked and gathered with the session. EXEC sends
 * them all as one command of this node's batch: one unit in one entry, which is forwarded, sent
 * again and applied exactly once as any write is. What all nodes do with it is told in exec.h; the
 * session's own node has the replies.
 *
 * WATCH is a linearizable read that notes the modification index of each key, 0 if it is not there;
 * whether such a key has existed since is known to the session's node until EXEC is sent
 * (absences.h), and to the replicated state from then on (replica/apply/watches.h).
 *
 * A modification index is that of an entry, so WATCH has to look between two entries, and a later
 * write stalls until it has. But if EXEC is taken while WATCH is still in the queue, no index is
 * needed: WATCH and the reads after it are pinned, and run directly before EXEC is applied. Nothing
 * can change the keys in between. A pinned WATCH fails only together with its EXEC.
 * Source: https://redis.io/docs/manual/transactions/
 */
#ifndef QUORUM_CLIENT_TRANSACTION_H
#define QUORUM_CLIENT_TRANSACTION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/slice.h"
#include "command/command.h"
#include "replica/audience.h"

struct absence;
struct session;

/* Zeroed memory is none. */
struct transaction {
    bool is_open;          /* after MULTI */
    bool is_aborted;       /* a command of it was refused: EXEC will be, too */
    bool is_unsettling;    /* a command of it may change how later commands are dispatched */
    bool has_searches;     /* one of its commands searches, or is a label query */
    bool uses_indexes;     /* one of them searches, or names an index as FT.ADD does */
    bool changes_indexes;  /* one of them changes a definition, or flushes or swaps a database */
    bool flushes;          /* one of them flushes or swaps a database */
    bool may_write;        /* one of its commands may change the state */
    bool selects;          /* it has a valid SELECT */
    uint32_t database;     /* of the last such SELECT */
    uint32_t flags;        /* of the gathered commands, together */
    uint64_t reply_weight; /* of the gathered commands: reply_weight.h */
    uint32_t commands_count;
    struct buf commands;   /* as batch_put_command writes them */
    bool has_unnoted_eval; /* among them, after noted_bytes: shard/script_sharing.h */
    size_t noted_bytes;
    uint32_t watches_count;
    struct buf watches;       /* as watches_put writes them */
    struct buf shard_watches; /* if forwarded: for each WATCH and shard, varints with the shard and
                               * calls_replacement, and slices with the claims and the watches */
    struct absence *absences; /* those of them that are not there, as absences.h has them */
    bool has_changed;         /* one of these was created, or a WATCH failed */
    uint32_t queued_watches;  /* WATCH commands in the session's queue with notes_keys */
    uint64_t queued_from;     /* requests_pushed before the first of them */
    uint64_t queued_ms;       /* when the first of them was taken */
    size_t queued_bytes;      /* the most that they add to watches */
};

/* Ends the transaction and forgets the watches; frees the memory. */
void transaction_reset(struct session *session);

/* The database of the session's next command, in a transaction or outside. */
uint32_t transaction_database(const struct session *session);

/* Runs a valid SELECT, by itself or as a part of the EXEC that is being applied. */
void transaction_select(struct session *session, uint32_t database);

/* It is unknown whether the session's oldest write, an EXEC with SELECT, has run. Reads and writes
 * are refused until the client selects a database. */
void transaction_lose_database(struct session *session);

/* The session's oldest write, an EXEC that selects this database, is answered. If it was resent,
 * the connection's database follows from its earlier run. */
void transaction_follow_earlier_run(struct session *session, enum earlier_run earlier_run,
                                    uint32_t database);

/* The error for a command that needs the database while that is unknown, or NULL. */
const char *transaction_find_database_refusal(const struct session *session,
                                              const struct command *command);

/* The flags of a command, which may be what a script says (script_demands.h), or, of EXEC, those of
 * all that it runs. */
uint32_t transaction_flags(const struct session *session, const struct command *command,
                           const struct slice *arguments);

/* The protocol of the replies that follow a command, given that of the replies before it. */
enum reply_protocol transaction_protocol_after(const struct command *command,
                                               const struct slice *arguments,
                                               uint32_t arguments_count,
                                               enum reply_protocol before);

/* Whether a command that was resolved is to be gathered instead of executed. */
bool transaction_takes(const struct session *session, const struct command *command);

/* Gathers a command and replies QUEUED, or with an error, which aborts the transaction. False:
 * the command has to stall, because unanswered writes may remove the cause of the error. */
bool transaction_queue(struct session *session, const struct command *command,
                       const struct slice *arguments, uint32_t arguments_count);

/* Discards the transaction for an EXEC that was refused, and says so in the error that stands in
 * the output from start to its end. */
void transaction_refuse_exec(struct session *session, size_t start);

/* Whether EXEC has something to send; else has replied. */
bool transaction_begin_exec(struct session *session, const struct slice *arguments);

/* Whether a write, which may be EXEC, has to stall for the sake of watched keys. */
bool transaction_holds_write(const struct session *session, const struct command *command);

/* Hands the transaction to the batch of this turn, or to the queue of calls, and ends it. */
void transaction_send(struct session *session, const struct command *exec, bool uses_calls);

/* WATCH is about to go into the session's queue. */
void transaction_note_watch(struct session *session, const struct slice *arguments,
                            uint32_t arguments_count);

/* A command is refused because of the state of the node. If it is WATCH, the next EXEC replies
 * nil, so that it cannot run without the watch. */
void transaction_note_failure(struct session *session, const struct command *command);

#define TRANSACTION_ERROR_WATCHES "ERR too many keys are watched"

/* Whether there is room for the keys of a WATCH. */
bool transaction_may_watch(const struct session *session, const struct slice *arguments,
                           uint32_t arguments_count);

/* WATCH was read: notes the keys of its arguments. False: they would be more than an entry has room
 * for beside commands, and none was noted. */
bool transaction_watch(struct session *session, uint32_t database, const struct slice *arguments,
                       uint32_t arguments_count);

/* Whether a command is an EXEC whose transaction has a search query. */
static inline bool transaction_searches(const struct transaction *transaction,
                                        const struct command *command)
{
    return command->id == COMMAND_EXEC && transaction->has_searches;
}

/* Whether a data command, or each command that EXEC would run, only reads. */
static inline bool transaction_only_reads(const struct transaction *transaction,
                                          const struct command *command)
{
    return command->id == COMMAND_EXEC ? !transaction->may_write
                                       : command->class == COMMAND_CLASS_READ;
}

#endif
