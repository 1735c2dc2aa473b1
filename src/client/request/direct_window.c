/* direct_window.c -- see direct_window.h. */
#include "client/request/direct_window.h"

#include "base/min_max.h"
#include "client/executor_internal.h"
#include "client/request/direct.h"
#include "client/request/size_limit.h"
#include "client/transaction.h"
#include "replica/resources/memory_guard.h"
#include "replica/time/write_time.h"
#include "replica/write/value_gate.h"

enum {
    /* A pipeline gets at least this much at a time, so that small commands do not queue singly. */
    PIPELINE_TURN_BYTES = 16 * 1024,
    /* A write this soon after a timeout counts as part of the same pipeline, and fails too. */
    SAME_PIPELINE_MS = 100,
};

/* A quarter of the memory for pending writes is reserved for writes that bypass the window. */
static uint64_t find_window_bytes(const struct replica *replica)
{
    return min_u64(replica_write_window(replica)->bytes_max,
                   memory_guard_pending_bytes_max(replica) / 4 * 3);
}

static struct gate_weight weigh_write(const struct session *session, const struct admitted *write)
{
    const struct replica *replica = session->executor->replica;
    return write->command->id == COMMAND_EXEC
               ? value_gate_weigh_batch(replica, buf_slice(&session->transaction->commands))
               : value_gate_weigh(replica, session->database, write->arguments,
                                  write->arguments_count);
}

static enum window_verdict check_ticket(struct session *session, const struct admitted *write)
{
    struct executor *executor = session->executor;
    const struct write_window *window = replica_write_window(executor->replica);
    struct write_ticket *ticket = &session->write_ticket;
    const uint64_t own_bytes =
        size_limit_count_bytes(session, write->command, write->arguments, write->arguments_count);
    ticket->weight = weigh_write(session, write);
    const uint64_t bytes =
        max_u64(own_bytes, value_gate_count_bytes(executor->replica, ticket->weight));
    if (ticket->is_overdue && window->progress_ms < ticket->since_ms &&
        executor_now_ms(executor) < ticket->since_ms + SAME_PIPELINE_MS) {
        return WINDOW_TIMES_OUT;
    }
    const uint64_t limit = find_window_bytes(executor->replica);
    const bool has_room = list_is_empty(&executor->write_queue.tickets) && window->bytes < limit;
    const bool has_credit =
        !ticket->is_waiting && bytes <= ticket->bytes && window->bytes < 2 * limit;
    const bool is_exempt = (session->writes_count + 1) * bytes <= BACKPRESSURE_EXEMPT_BYTES;
    if (direct_has_room(executor->replica) &&
        (ticket->is_granted || has_room || has_credit || (is_exempt && !ticket->is_waiting)) &&
        !value_gate_awaits_kind(executor->replica, ticket->weight) &&
        (is_exempt || value_gate_admits(executor->replica, GATE_CLIENTS, ticket->weight, 0))) {
        (void)value_gate_charge(executor->replica, GATE_CLIENTS, ticket->weight);
        backpressure_leave(ticket);
        ticket->bytes = minus_u64(ticket->bytes, bytes);
        return WINDOW_ADMITS;
    }
    if (!ticket->is_waiting) {
        const bool is_pipeline = session->writes_count > 0 && !is_exempt;
        backpressure_join(&executor->write_queue, ticket,
                          max_u64(bytes, is_pipeline ? PIPELINE_TURN_BYTES : 0), own_bytes);
    }
    return WINDOW_HOLDS;
}

enum window_verdict direct_window_check(struct session *session, const struct admitted *write)
{
    const struct executor *executor = session->executor;
    const bool is_free =
        session->write_ticket.bytes == 0 && list_is_empty(&executor->write_queue.tickets) &&
        replica_write_window(executor->replica)->bytes < find_window_bytes(executor->replica) &&
        direct_has_room(executor->replica) && !value_gate_covers(executor->replica, write->command);
    return is_free ? WINDOW_ADMITS : check_ticket(session, write);
}

/* The network may take several iterations to serve all sessions that were woken. */
static uint64_t count_promised_bytes(struct executor *executor, uint64_t *weight)
{
    uint64_t bytes = 0;
    for (struct list *link = executor->granted_tickets.next; link != &executor->granted_tickets;) {
        struct write_ticket *ticket = LIST_MEMBER(link, struct write_ticket, link);
        link = link->next;
        if (list_is_empty(&ticket->session->touched_link)) {
            backpressure_leave(ticket); /* Something else holds its write, such as a pause. */
        } else {
            bytes += ticket->bytes;
            *weight += value_gate_count_bytes(executor->replica, ticket->weight);
        }
    }
    return bytes;
}

bool direct_window_turn(struct executor *executor)
{
    struct write_queue *queue = &executor->write_queue;
    struct replica *replica = executor->replica;
    if (list_is_empty(&queue->tickets)) {
        return false;
    }
    const struct write_window *window = replica_write_window(replica);
    backpressure_expire(executor, queue,
                        window->progress_ms + write_time_find_extra_ms(replica, window->bytes),
                        session_touch);
    /* Without a leader, room comes from writes that have failed. A write that took it would wait
     * for a second request-timeout. */
    if (!replica_has_leader(replica)) {
        return false;
    }
    /* Writes that were admitted earlier and kept after a blocking command get memory first. */
    if (heap_first(&executor->waits->queues[QUEUE_ROOM]) != NULL) {
        return false;
    }
    bool has_woken = false;
    uint64_t weight = 0;
    uint64_t promised = count_promised_bytes(executor, &weight);
    for (struct list *link = queue->tickets.next; link != &queue->tickets;) {
        struct write_ticket *ticket = LIST_MEMBER(link, struct write_ticket, link);
        link = link->next;
        if (replica_unanswered_bytes(replica) + promised >=
                memory_guard_pending_bytes_max(replica) ||
            (window->bytes + promised >= find_window_bytes(replica) &&
             !backpressure_is_exempt(ticket))) {
            backpressure_report(executor, false);
            break;
        }
        if (value_gate_awaits_kind(replica, ticket->weight)) {
            continue;
        }
        if (!backpressure_is_exempt(ticket) &&
            !value_gate_admits(replica, GATE_CLIENTS, ticket->weight, weight)) {
            backpressure_report(executor, false);
            continue; /* Lighter writes may still pass. */
        }
        backpressure_grant_ticket(ticket);
        weight += value_gate_count_bytes(replica, ticket->weight);
        list_push_back(&executor->granted_tickets, &ticket->link);
        session_touch(ticket->session);
        promised += ticket->bytes;
        has_woken = true;
    }
    return has_woken;
}
