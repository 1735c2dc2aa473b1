/* audience.h -- the one way from a replica up to those whom it serves.
 *
 * A replica makes a state out of a log, and knows nobody who reads it or writes to it. Whoever does
 * hands it these functions when it is created, asks it for everything else, and is told here:
 *
 *     a command of the log runs      begin_command, end_command
 *     keys change without a command  begin_changes, end_changes
 *     commands get no answer         give_up
 *     a command must be sent again   pass_over
 *     a refusal has its turn         refuse
 *     a snapshot replaces entries    begin_changes, end_changes, skip_entries
 *     a turn goes on                 answer_reads, then entries are applied, follow_up, then
 *                                    entries and messages are made, end_turn
 *     a long script takes a rest     pause, and once more when it goes on
 *
 * What is done here never changes the state, for that is the same on every node.
 */
#ifndef QUORUM_REPLICA_AUDIENCE_H
#define QUORUM_REPLICA_AUDIENCE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "command/command.h"

/* Who waits for a command that was given to the replica. It gives this back with the command's
 * outcome, once, and looks only at client and sender. */
struct waiter {
    void *client;    /* NULL: nobody, or nobody any more */
    uint64_t sender; /* the client's ID, which stays when the client is gone; 0: the node itself */
    uint32_t flags;  /* of the command */
    uint16_t command_id;
    bool is_silent;   /* does not want the reply */
    bool has_caching; /* CLIENT CACHING applies to the command */
    bool may_block;   /* the first try of a command such as BLPOP */
    bool notes_keys;  /* a WATCH whose transaction has not ended */
    bool selects;     /* an EXEC that may change its connection's database */
    uint8_t selected_database;
};

/* A command that is given to the log. */
struct given_command {
    uint32_t database; /* with BATCH_* flags */
    uint32_t arguments_count;
    const struct slice *arguments;
    struct slice user;   /* whose rights it is judged by; without bytes: "default"'s */
    struct slice number; /* as command_number_put writes it; without bytes: it has none */
};

/* What is known about the earlier run of a numbered write that was sent again. */
enum earlier_run {
    EARLIER_RUN_OTHER,     /* there was none, or its stored reply is given */
    EARLIER_RUN_DONE,      /* answered with DONE */
    EARLIER_RUN_FORGOTTEN, /* answered with FORGOTTEN */
};

/* A command of the log, from begin_command to end_command. */
struct applied_command {
    /* Its reply goes where begin_command says, and its events as well; else nowhere. */
    struct command_context run;
    const struct waiter *waiter; /* NULL: another node's, or from before this node's last start */
    uint64_t index;              /* of its entry */
    /* The same as a fencing token (shards_token), or that of the earlier entry that did it, if it
     * was sent again. */
    uint64_t done_index;
    uint64_t new_number; /* of a numbered write that ran for the first time; else 0 */
    enum earlier_run earlier_run;
    bool is_part; /* of a transaction, whose EXEC has begun and not ended: that one is answered */
    /* It came as a call (call/calls.h), so it has no waiter, and its origin counts and shows it. */
    bool is_call;
    bool is_own_call; /* which this node has proposed */
    /* The audience's own. */
    uint64_t begun_us;
    size_t reply_start;
};

/* What became of commands that get no answer. */
enum audience_outcome {
    AUDIENCE_NOT_DONE,   /* and never will be */
    AUDIENCE_UNKNOWN,    /* they were sent to a leader, and may be done yet */
    AUDIENCE_REPLY_LOST, /* likewise, or they are done: a snapshot took their place */
    AUDIENCE_LEAVES,     /* the replica ends: nobody is to be told anything */
};

/* The same of a batch that nobody waits for, as whoever gave a command away may ask. */
enum batch_outcome {
    BATCH_WAITS,
    BATCH_APPLIED,
    BATCH_DROPPED, /* and will never be applied */
    BATCH_UNKNOWN, /* out of time, and may be applied yet */
};

struct audience {
    void *context; /* first argument of each */

    void (*begin_command)(void *context, struct applied_command *command);
    void (*end_command)(void *context, struct applied_command *command);
    /* Instead of both, for a part that is about the client's connection or its node (SELECT). */
    void (*run_node_command)(void *context, struct applied_command *part);

    /* Runs a read that came as a call. Its user is set, and it has no client. */
    void (*run_read)(void *context, struct command_context *read);

    /* Between begin_command and end_command, instead of running it: this shard does not serve the
     * slot, or a key in it is locked. Writes the error reply. */
    void (*redirect)(void *context, struct applied_command *command, uint32_t slot);

    /* Returns where to tell what happens to keys, or NULL. */
    struct command_events *(*begin_changes)(void *context);
    void (*end_changes)(void *context);

    /* Another node's snapshot has replaced the state. The entries that it covers are never
     * applied here. */
    void (*skip_entries)(void *context);

    /* Of the commands of one batch; some may have no client. */
    void (*give_up)(void *context, const struct waiter *waiters, uint32_t count,
                    enum audience_outcome outcome);

    /* A command with BATCH_FOLLOWS was not run and never will be, because one before it blocks.
     * The waiter has a client. command is as the batch has it, for replica_write_again. */
    void (*pass_over)(void *context, const struct waiter *waiter, struct slice command,
                      uint32_t arguments_count);

    /* The place of a replica_write_refusal is reached. The waiter has a client. */
    void (*refuse)(void *context, const struct waiter *waiter, struct slice error);

    /* In the middle of a command, between begin_command and end_command or in answer_reads: other
     * work is done until the next turn, which sees the state of no entry (replica/apply/work.h). */
    void (*pause)(void *context, bool is_begin);

    /* Each but the last returns whether there is more to do than one turn has time for. */
    bool (*answer_reads)(void *context);
    bool (*follow_up)(void *context);
    bool (*end_turn)(void *context);
    /* When the next turn is due for the audience's sake, or UINT64_MAX. */
    uint64_t (*deadline_ms)(const void *context);
};

/* For a replica that nobody listens to. */
extern const struct audience audience_of_none;

#endif
