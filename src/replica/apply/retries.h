/* retries.h -- private: a write that has a number (struct command_number) is done once.
 *
 * Its client sends it again when it does not know what became of it, by whichever node. Applying it
 * looks at what was answered (command/admin/retry_store.h): the same write gets the same answer,
 * from the same place of the log on every node.
 *
 * A write that its user may not give is not done, and its number stays free. A reply that is large,
 * or that nodes may make differently, is not kept: it is answered again that it was done.
 *
 * The stored reply is replicated state. So every node builds it in a buffer of its own, which no
 * limit, message or MONITOR line of a client can affect, and only then copies it to the client.
 */
#ifndef QUORUM_REPLICA_APPLY_RETRIES_H
#define QUORUM_REPLICA_APPLY_RETRIES_H

#include "base/buf.h"
#include "wire/reply.h"

struct applied_command;
struct command_arguments;
struct keyspace;
struct prng;
struct replica;

/* Zeroed memory is good. */
struct retries {
    struct buf text;    /* the reply to the numbered write that runs */
    struct reply reply; /* writes it there */
    bool has_client;    /* a client of this node waits for that reply */
    bool may_differ;    /* so may the reply to the write that runs, by what it has run as parts */
};

/* Runs the command that replica->arguments hold, as run_whole, or answers it again. */
void retries_run(struct replica *replica, struct applied_command *command, struct prng *prng);

/* That command is not run, because its keys are locked or in another shard. */
void retries_note_redirection(struct replica *replica);

/* A command of a transaction is about to append to this reply. Discards the earlier replies of a
 * numbered transaction if they are too long to store and no client needs them. */
void retries_begin_part(struct retries *retries, struct reply *reply);

/* ---- A write over several shards, whose number is checked at its home (call/call_apply.c) ---- */

struct numbered_write {
    struct slice number; /* as command_number_put writes it */
    struct slice user;
    uint64_t request; /* retries_hash */
};

/* The hash that distinguishes writes with the same number. EXEC is decoded into parts. */
uint64_t retries_hash(const struct command_arguments *arguments, struct command_arguments *parts);

/* Whether the write must not run now. Its reply is then appended to that of the command. */
bool retries_repeat(struct keyspace *keyspace, const struct numbered_write *write,
                    struct applied_command *command);
/* Like retries_repeat, but it changes nothing, so it may be called outside of a log entry. */
bool retries_peek(struct keyspace *keyspace, const struct numbered_write *write,
                  struct applied_command *command);

/* Notes that it has run, with that fencing token. An empty reply is not known yet. */
void retries_keep(struct keyspace *keyspace, const struct numbered_write *write, uint64_t token,
                  struct slice reply);
/* Adds that reply afterwards. */
void retries_amend(struct keyspace *keyspace, const struct numbered_write *write,
                   struct slice reply);

#endif
