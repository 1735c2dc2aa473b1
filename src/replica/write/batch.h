/* batch.h -- private: the writes of this node's own clients, gathered and awaiting their turn in
 * the log.
 *
 * DESIGN. A batch is open while it gathers, queued when it is full but unsent, sent once a leader
 * (maybe ourselves) was given it, and gone when its entry is applied here. Its sequence is given
 * at the first sending and kept through every resend; apply takes sequences strictly in order, so
 * a batch runs exactly once however often it was sent. A batch that was never sent can be dropped
 * without a trace ("provably not done"); one that was sent stays until it is applied, even when
 * its clients were told that its outcome is unknown, because its successors need its place.
 */
#ifndef QUORUM_REPLICA_WRITE_BATCH_H
#define QUORUM_REPLICA_WRITE_BATCH_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/histogram.h"
#include "base/list.h"
#include "base/slice.h"
#include "replica/audience.h"
#include "replica/write/write_window.h"

/* So many are remembered when they are gone. */
enum { BATCH_OUTCOMES = 64 };

struct batch {
    struct list link;
    uint64_t sequence;   /* 0 before the first sending */
    uint64_t generation; /* counts batches opened on this node */
    uint64_t opened_ms;  /* when its first command came */
    uint64_t opened_us;
    uint64_t sent_us;    /* when it got its sequence */
    struct buf commands; /* as batch_put_command */
    uint32_t commands_count;
    uint64_t arguments_count; /* of all of them */
    uint64_t bytes_up_to;   /* of all commands held with the last of these, batches before it too */
    uint64_t client_bytes;  /* its part of batches.clients.bytes */
    struct waiter *waiters; /* one a command */
    uint32_t waiters_capacity;
    bool is_given_up; /* its clients were told that the outcome is unknown */
    bool is_owed;     /* holds a command of the node's own, which is never dropped */
    bool is_watched;  /* somebody will ask for its outcome */
    bool is_applied;
    bool is_postponed; /* it may be older than the batches before it (batch_requeue.h) */
};

/* Lists in order: sent (ascending sequence), queued, and the open one. */
struct batches {
    uint64_t next_sequence;
    uint64_t generation_sent; /* generation of the newest batch that was sent */
    uint64_t generations;
    uint64_t now_ms; /* of this turn, set by the owner, as is the next */
    uint64_t now_us;
    uint64_t bytes; /* of all commands held */
    /* This counts the commands that have a client. Calls count on the node that sends them. */
    struct write_window clients;
    uint64_t backlog_ms; /* when a backlog last made progress (backlog.h); 0: never */
    struct list sent;
    uint32_t sent_count;
    uint32_t window; /* how many may be in flight: fair_share.h */
    uint32_t postponed_count;
    uint64_t dropped_count; /* of the batches that were removed without having been applied */
    struct list queued;
    struct batch *open;          /* NULL when nothing gathered */
    struct list spares;          /* emptied batches, kept because fresh memory costs page faults */
    size_t spare_bytes;          /* the memory that they hold */
    struct histogram applied_us; /* from their opening to their application */
    struct {
        uint64_t generation;
        bool is_applied;
    } outcomes[BATCH_OUTCOMES]; /* of those watched */
    uint32_t outcomes_next;
    bool names_users; /* all nodes know who gives commands (BATCH_NAMES_USER); set by the owner */
};

void batches_init(struct batches *batches);
/* Nobody waits any more. */
void batches_deinit(struct batches *batches);

/* Adds a command to the open batch. Returns the generation of the batch it went into. */
uint64_t batches_add(struct batches *batches, const struct waiter *waiter,
                     const struct given_command *given);

/* Adds a command as batch_put_command wrote it. Returns as batches_add. */
uint64_t batches_add_encoded(struct batches *batches, const struct waiter *waiter,
                             struct slice command, uint32_t arguments_count);

/* Adds a command that no client waits for, and that is not dropped however late it is. */
void batches_add_owed(struct batches *batches, uint32_t database, const struct slice *arguments,
                      uint32_t arguments_count);

/* Somebody will ask for the outcome of the next command. */
void batches_watch_open(struct batches *batches);

/* Adds a command that no client waits for, but whose outcome somebody will ask for. Returns as
 * batches_add. */
uint64_t batches_add_watched(struct batches *batches, uint32_t database,
                             const struct slice *arguments, uint32_t arguments_count);

/* What became of the batch with a watched command. */
enum batch_outcome batches_outcome(const struct batches *batches, uint64_t generation);

/* Queues the open batch, if there is one, behind the others. */
void batches_close_open(struct batches *batches);

/* The first unsent batch, or NULL; an open one is closed by this. */
struct batch *batches_first_unsent(struct batches *batches);

/* The same without closing it. */
const struct batch *batches_peek_unsent(const struct batches *batches);

/* The batch behind one in the queued list, or NULL. */
struct batch *batches_next_unsent(const struct batches *batches, const struct batch *batch);

/* Moves the first unsent batch to the sent ones and gives it the next sequence. */
void batches_mark_sent(struct batches *batches, struct batch *batch);

/* The batch that will be applied next, whether it was sent or not, or NULL. */
const struct batch *batches_peek_first(const struct batches *batches);

/* The first sent batch, or NULL. */
struct batch *batches_first_sent(const struct batches *batches);

/* The batch behind one in the sent list, or NULL. */
struct batch *batches_next_sent(const struct batches *batches, const struct batch *batch);

/* A sent batch was applied: notes how long that took, and widens the window. */
void batches_note_applied(struct batches *batches, struct batch *batch);

/* How many commands are held. */
uint64_t batches_count_commands(const struct batches *batches);

/* Whether one of them is from this sender. */
bool batches_have_sender(const struct batches *batches, uint64_t sender);

/* Takes a batch off its list and frees it; nobody may wait for it any more. */
void batches_remove(struct batches *batches, struct batch *batch);

/* Sent batches are to be sent anew from sequence 1, in order; those given up are dropped, if
 * nothing is owed by them. Only when it is certain that none of them will be applied as it was
 * sent. */
void batches_renumber(struct batches *batches);

/* Whether batches of unknown outcome are held, so that room may be long in coming. */
bool batches_are_stuck(const struct batches *batches);

/* Whether a batch of that generation has been sent to anyone. */
static inline bool batches_is_sent(const struct batches *batches, uint64_t generation)
{
    return generation <= batches->generation_sent;
}

#endif
