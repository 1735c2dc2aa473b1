/* backpressure.h -- private: the queue in which connections wait while writes fill their window.
 *
 * A waiting connection is not read, so its client slows down. Its write has cost the cluster
 * nothing yet, and its request-timeout runs only while no other write commits. The queue is fair by
 * bytes: a small request passes large ones, and a large one still gets its turn.
 *
 * replica/write/write_window.h sizes the windows. request/direct_window.h has the queue for writes
 * without calls, and forward/forward_window.h has those of the shards.
 */
#ifndef QUORUM_CLIENT_BACKPRESSURE_H
#define QUORUM_CLIENT_BACKPRESSURE_H

#include <stdbool.h>

#include "base/bottleneck.h"
#include "base/list.h"
#include "replica/write/gate_state.h"
#include "replica/write/write_window.h"

struct executor;
struct session;

enum {
    /* A write of up to this size does not wait, unless its connection has other writes pending.
     * A few smaller ones may share this allowance. */
    BACKPRESSURE_EXEMPT_BYTES = 1024,
    /* While connections wait, their deadlines are checked this often. */
    BACKPRESSURE_CHECK_MS = 20,
};

/* A connection's position in a queue. */
struct write_ticket {
    struct list link;
    struct session *session;
    struct write_queue *queue; /* in which it waits or last waited */
    bool is_waiting;
    bool is_granted;     /* Its turn has come, and it has not used it yet. */
    bool has_lost_turn;  /* Its slot has moved, so it rejoins at the front. Otherwise it could
                            starve. */
    bool is_overdue;     /* It has left the queue because nothing committed for request-timeout. */
    uint64_t bytes;      /* the size of its turn; direct writes use it up as credit */
    uint64_t held_bytes; /* the memory that its waiting writes take */
    struct gate_weight weight; /* of its direct write, for replica/write/value_gate.h */
    uint64_t rank;             /* served_rank when it joined, plus its turn's size; 0: exempt */
    uint64_t since_ms;         /* when it began to wait, or was last found overdue */
};

struct write_queue {
    struct list tickets;  /* by rising rank */
    uint64_t served_rank; /* the bytes that each connection would have got with equal shares */
    uint64_t checked_ms;
    uint32_t count;
};

/* The statistics of all queues of a node. */
struct backpressure {
    uint32_t waiting_count;
    uint64_t waiting_bytes;
    uint64_t waited_ms;       /* the sum over all connections */
    uint64_t recent_until_ms; /* The last wait is reported until then. */
    bool is_for_other_shard;  /* The last wait was for another shard. */
};

/* A turn of up to BACKPRESSURE_EXEMPT_BYTES goes before all larger ones. A ticket that could not
 * use its turn keeps its rank. */
void backpressure_join(struct write_queue *queue, struct write_ticket *ticket, uint64_t bytes,
                       uint64_t held_bytes);

/* Moves a waiting ticket to the corresponding rank of another queue. */
void backpressure_move(struct write_ticket *ticket, struct write_queue *to);

/* Whether a ticket waits only for memory. */
bool backpressure_is_exempt(const struct write_ticket *ticket);

/* Ends the wait or the turn of a ticket, if it has one. */
void backpressure_leave(struct write_ticket *ticket);

/* Removes the first ticket from a queue that is not empty, and gives it its turn. */
struct write_ticket *backpressure_grant(struct write_queue *queue);

/* Removes a waiting ticket from any position in its queue, and gives it its turn. */
void backpressure_grant_ticket(struct write_ticket *ticket);

/* Removes the tickets that have waited for request-timeout since progress_ms, and wakes their
 * sessions. */
void backpressure_expire(struct executor *executor, struct write_queue *queue, uint64_t progress_ms,
                         void (*wake)(struct session *session));

/* Notes for backpressure_find_bottleneck that writes are being slowed now. */
void backpressure_report(struct executor *executor, bool is_for_other_shard);

/* The resource that has slowed writes on this node in the last seconds. */
enum bottleneck backpressure_find_bottleneck(const struct executor *executor);

#endif
