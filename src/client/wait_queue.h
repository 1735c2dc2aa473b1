/* wait_queue.h -- private: the queues on which commands, and questions of other nodes, wait.
 *
 * A parked entry is on one queue, and may have a deadline. Waking removes it from both. Its owner
 * then tries again, and parks it again if need be, so a needless wake-up is harmless.
 * request/wake.c connects the queues to their events. A turn pays only for the entries that wake.
 */
#ifndef QUORUM_CLIENT_WAIT_QUEUE_H
#define QUORUM_CLIENT_WAIT_QUEUE_H

#include <stdbool.h>

#include "base/heap.h"
#include "base/limits.h"

struct executor;

enum wait_queue {
    /* All entries wake when a state changes, or a signal (replica/signals.h) is raised. */
    QUEUE_STATUS,       /* the node's leader, health, users, level or slots; wakes every queue */
    QUEUE_SUSPENSION,   /* a long command is suspended or ends; see depends_on_suspension */
    QUEUE_CLIENT_PAUSE, /* CLIENT PAUSE ends */
    QUEUE_BUILD,        /* the build of a search index ends, or the data changes */
    QUEUE_QUERY,        /* the job of a search query completes */
    QUEUE_POPS,         /* the blocked clients that a push has woken are served */
    QUEUE_LOCKS,        /* SIGNAL_LOCKS */
    QUEUE_SHARD_REPLY,  /* SIGNAL_SHARD_REPLY, or shard 0 goes down */
    QUEUE_HOST,         /* SIGNAL_HOST; polled */
    QUEUE_ADMIN,        /* SIGNAL_ADMIN, SIGNAL_HOST, mail of a shard, or a log entry; polled */

    /* Entries wake in the order of their targets, as those are reached. */
    QUEUE_ROUND,     /* the read round completes or fails */
    QUEUE_APPLIED,   /* this node has applied the index */
    QUEUE_PERSISTED, /* this node has the index on disk */
    QUEUE_COPIES,    /* plus N: more than N other members have the index */
    QUEUE_COPIES_LAST = QUEUE_COPIES + LIMIT_MEMBERS,
    QUEUE_ROOM,      /* the node has room for writes, or refuses them */
    QUEUE_NEXT_TURN, /* the command does a slice of its work in each turn */

    /* The module that owns the event wakes these entries. */
    QUEUE_ANSWER, /* shard/questions.c has an answer for the entry */
    QUEUE_VALUES, /* replica/resources/loads.c has read the cold values */
    QUEUE_EXPIRY, /* executor_resume finds that the log has expired the keys */
    QUEUE_MEMORY, /* a large forwarded command ends its try */
    QUEUE_TIME,   /* its deadline comes */

    WAIT_QUEUES,
    WAIT_STATE_QUEUES = QUEUE_ROUND,
};

struct wait_entry {
    struct heap_node place; /* on a queue, by its target */
    struct heap_node timer;
    void (*wake)(struct executor *executor, struct wait_entry *entry);
};

/* Zeroed memory is valid once read_state is set. */
struct wait_queues {
    struct heap queues[WAIT_QUEUES];
    struct heap timers;
    uint64_t (*read_state)(const struct executor *executor, enum wait_queue queue);
    uint64_t states[WAIT_STATE_QUEUES]; /* in which the entries were parked */
    uint32_t parked_count;
    uint64_t due_ms; /* of the next turn */
    uint64_t wakes;  /* the total number of wake-ups */
};

void wait_queues_deinit(struct wait_queues *waits);

/* Moves an entry to a queue, and keeps its deadline. A queue without targets ignores target. */
void wait_entry_park(struct executor *executor, struct wait_entry *entry, enum wait_queue queue,
                     uint64_t target);

/* Sets the entry's deadline, unless it has an earlier one. */
void wait_entry_wake_by(struct executor *executor, struct wait_entry *entry, uint64_t due_ms);

/* Removes the entry from its queue, and clears its deadline. */
void wait_entry_cancel(struct executor *executor, struct wait_entry *entry);

/* Cancels the entry, and calls its function if it was parked. */
void wait_entry_wake(struct executor *executor, struct wait_entry *entry);

static inline bool wait_entry_is_parked(const struct wait_entry *entry)
{
    return entry->place.heap != NULL;
}

void wait_queue_wake(struct executor *executor, enum wait_queue queue);

/* Wakes one of the WAIT_STATE_QUEUES if its state has changed. */
void wait_queue_follow(struct executor *executor, enum wait_queue queue);

/* Wakes the entries whose deadline has come, or whose state has changed. Sets due_ms. */
void wait_queues_turn(struct executor *executor);

#endif
