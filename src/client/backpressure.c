/* backpressure.c -- see backpressure.h. */
#include "client/backpressure.h"

#include "base/min_max.h"
#include "client/executor_internal.h"
#include "replica/resources/memory_guard.h"
#include "replica/write/backlog.h"

/* Caps a write's rank, so that a huge write need not wait until all others have sent as much. */
enum { RANKED_BYTES_MAX = 1024 * 1024 };

static struct write_ticket *ticket_at(struct list *link)
{
    return LIST_MEMBER(link, struct write_ticket, link);
}

/* Searches from both ends, because small requests belong near the front, and the others near the
 * back. */
static struct list *find_successor(struct list *tickets, uint64_t rank)
{
    struct list *front = tickets->next;
    struct list *back = tickets->previous;
    for (; back != tickets && ticket_at(back)->rank > rank; back = back->previous) {
        if (ticket_at(front)->rank > rank) {
            return front;
        }
        front = front->next;
    }
    return back->next;
}

/* The rank of a small write, which may have to wait for memory but never for a window. */
enum { EXEMPT_RANK = 0 };

void backpressure_join(struct write_queue *queue, struct write_ticket *ticket, uint64_t bytes,
                       uint64_t held_bytes)
{
    struct executor *executor = ticket->session->executor;
    if (bytes <= BACKPRESSURE_EXEMPT_BYTES) {
        ticket->rank = EXEMPT_RANK;
    } else if (ticket->has_lost_turn) {
        ticket->rank = EXEMPT_RANK + 1;
    } else if (!ticket->is_granted || ticket->rank == EXEMPT_RANK) {
        ticket->rank = queue->served_rank + min_u64(bytes, RANKED_BYTES_MAX);
    }
    backpressure_leave(ticket);
    ticket->is_waiting = true;
    ticket->bytes = bytes;
    ticket->held_bytes = held_bytes;
    ticket->since_ms = executor_now_ms(executor);
    list_push_back(find_successor(&queue->tickets, ticket->rank), &ticket->link);
    ticket->queue = queue;
    queue->count++;
    executor->backpressure.waiting_count++;
    executor->backpressure.waiting_bytes += held_bytes;
    replica_want_turn(executor->replica);
}

void backpressure_move(struct write_ticket *ticket, struct write_queue *to)
{
    ticket->rank = to->served_rank + minus_u64(ticket->rank, ticket->queue->served_rank);
    ticket->queue->count--;
    ticket->queue = to;
    to->count++;
    list_remove(&ticket->link);
    list_push_back(find_successor(&to->tickets, ticket->rank), &ticket->link);
}

bool backpressure_is_exempt(const struct write_ticket *ticket)
{
    return ticket->rank == EXEMPT_RANK;
}

void backpressure_leave(struct write_ticket *ticket)
{
    if (ticket->is_waiting) {
        struct executor *executor = ticket->session->executor;
        ticket->queue->count--;
        executor->backpressure.waiting_count--;
        executor->backpressure.waiting_bytes -= ticket->held_bytes;
        executor->backpressure.waited_ms += executor_now_ms(executor) - ticket->since_ms;
    }
    list_remove(&ticket->link);
    ticket->is_waiting = ticket->is_granted = ticket->is_overdue = ticket->has_lost_turn = false;
}

void backpressure_grant_ticket(struct write_ticket *ticket)
{
    struct write_queue *queue = ticket->queue;
    backpressure_leave(ticket);
    ticket->is_granted = true;
    queue->served_rank += min_u64(ticket->bytes, RANKED_BYTES_MAX) / (queue->count + 1) + 1;
}

struct write_ticket *backpressure_grant(struct write_queue *queue)
{
    struct write_ticket *ticket = ticket_at(queue->tickets.next);
    backpressure_grant_ticket(ticket);
    return ticket;
}

void backpressure_expire(struct executor *executor, struct write_queue *queue, uint64_t progress_ms,
                         void (*wake)(struct session *session))
{
    const uint64_t now_ms = executor_now_ms(executor);
    const uint64_t timeout_ms = replica_options(executor->replica)->request_timeout_ms;
    if (now_ms < progress_ms + timeout_ms || now_ms < queue->checked_ms + BACKPRESSURE_CHECK_MS) {
        return;
    }
    queue->checked_ms = now_ms;
    for (struct list *link = queue->tickets.next; link != &queue->tickets;) {
        struct write_ticket *ticket = ticket_at(link);
        link = link->next;
        if (now_ms >= ticket->since_ms + timeout_ms) {
            backpressure_leave(ticket);
            ticket->is_overdue = true;
            ticket->since_ms = now_ms;
            wake(ticket->session);
        }
    }
}

void backpressure_report(struct executor *executor, bool is_for_other_shard)
{
    executor->backpressure.recent_until_ms = executor_now_ms(executor) + BACKLOG_REPORTED_MS;
    executor->backpressure.is_for_other_shard = is_for_other_shard;
}

enum bottleneck backpressure_find_bottleneck(const struct executor *executor)
{
    const struct backpressure *backpressure = &executor->backpressure;
    const bool have_waited = executor_now_ms(executor) < backpressure->recent_until_ms;
    if (backlog_slows_writes(executor->replica) ||
        (have_waited && !backpressure->is_for_other_shard)) {
        return backlog_find_bottleneck(executor->replica);
    }
    return have_waited ? BOTTLENECK_SHARD : BOTTLENECK_NONE;
}

/* A request can take twice its size in buffers, and replies need memory too. */
uint64_t executor_intake_bytes(const struct executor *executor)
{
    enum { INTAKE_DIVISOR = 8 };
    const uint64_t option = replica_options(executor->replica)->clients_bytes_max;
    const uint64_t limit = option != 0 ? option : memory_guard_clients_bytes_max(executor->replica);
    return minus_u64(limit / INTAKE_DIVISOR + 1, executor->backpressure.waiting_bytes);
}
