/* connection_intake.c -- limits the memory of large requests that are arriving.
 *
 * Backpressure (client/backpressure.h) holds a write only once all of it has arrived. Hundreds of
 * large writes would exhaust a small node that way. While they fill their budget, the node
 * therefore leaves further large requests in their sockets, and reads them later.
 *
 * A request is charged for the bytes that it holds, and for those that it will receive in the next
 * seconds at its recent speed. A steady sender thus reserves what it needs to finish, and a stuck
 * one reserves nothing. A charge may rise only while the other requests are within the budget.
 * Otherwise the request returns to the front of the queue. The budget can therefore be exceeded by
 * one request, which lets a request of any size finish.
 */
#include <errno.h>

#include "base/logger.h"
#include "base/min_max.h"
#include "client/executor.h"
#include "net/connection_internal.h"

enum {
    FREE_BYTES = 64 * 1024, /* Every connection may read this much without a turn. */
    READ_BYTES_MIN = 16 * 1024,
    REVIEW_MS = 100,
    LOOKAHEAD_REVIEWS = 64,
    STUCK_MS = 10 * 1000,
    BLOCKED_MS = 1000,
    SLOWED_MS = 60 * 1000,
    /* Slow senders need more memory than waiting writes to keep the node busy. */
    BUDGET_FACTOR = 3,
    /* A request that is still growing is expected to reach this multiple of its known size. */
    GROWTH_FACTOR = 4,
    SMALL_PART = 8, /* A request counts as small up to the budget divided by this. */
    ADMITTED_PART = 16,
};

static struct connection *connection_at(struct list *link)
{
    return LIST_MEMBER(link, struct connection, intake.link);
}

/* ---- Accounting ---- */

static uint64_t find_budget(const struct transport *transport)
{
    struct replica *replica = transport->loop->replica;
    return replica == NULL ? INT64_MAX
                           : BUDGET_FACTOR * executor_intake_bytes(executor_of(replica));
}

/* The budget of the admitted requests. Queued ones never take all of it, or none could finish. */
static uint64_t find_admitted_budget(const struct transport *transport)
{
    const uint64_t budget = find_budget(transport);
    return max_u64(minus_u64(budget, transport->intake.charges[INTAKE_QUEUED]),
                   (budget + ADMITTED_PART - 1) / ADMITTED_PART);
}

static bool has_budget(const struct connection *connection)
{
    const struct intake *intake = &connection->transport->intake;
    const struct intake_entry *entry = &connection->intake;
    const uint64_t budget = find_admitted_budget(connection->transport);
    uint64_t others = intake->charges[INTAKE_ADMITTED];
    others -= entry->state == INTAKE_ADMITTED ? entry->charge : 0;
    /* One huge request must not keep out the small ones for as long as it takes. */
    if (intake->largest != NULL && intake->largest != entry && entry->size <= budget / SMALL_PART) {
        others -= intake->largest->charge;
    }
    return others < budget;
}

static void update_charge(struct connection *connection)
{
    struct intake_entry *entry = &connection->intake;
    const uint64_t soon_bytes = entry->held_bytes + LOOKAHEAD_REVIEWS * entry->recent_bytes;
    const uint64_t charge = entry->state == INTAKE_ADMITTED
                                ? minus_u64(min_u64(entry->size, soon_bytes), FREE_BYTES)
                                : entry->held_bytes;
    connection->transport->intake.charges[entry->state] += charge - entry->charge;
    entry->charge = charge;
}

static void unlink_request(struct connection *connection)
{
    struct intake *intake = &connection->transport->intake;
    struct intake_entry *entry = &connection->intake;
    intake->charges[entry->state] -= entry->charge;
    entry->charge = 0;
    list_remove(&entry->link);
    if (intake->largest == entry) {
        intake->largest = NULL;
    }
}

static void move_request(struct connection *connection, enum intake_state state,
                         struct list *successor)
{
    unlink_request(connection);
    list_push_back(successor, &connection->intake.link);
    connection->intake.state = state;
    connection->intake.progress_ms = connection->transport->loop->now_ms;
    update_charge(connection);
    if (state == INTAKE_QUEUED &&
        connection->input.capacity / 3 * 2 > buf_size(&connection->input)) {
        connection_fit_input(connection);
    }
}

static void note_progress(struct connection *connection, uint64_t held_bytes, uint64_t size)
{
    struct intake_entry *entry = &connection->intake;
    if (size > entry->size) {
        size *= entry->size == 0 ? 1 : GROWTH_FACTOR;
        connection->transport->intake.expected_bytes += size - entry->size;
        entry->size = size;
    }
    if (held_bytes > entry->held_bytes) {
        entry->recent_bytes += held_bytes - entry->held_bytes;
        entry->held_bytes = held_bytes;
        entry->progress_ms = connection->transport->loop->now_ms;
    }
    update_charge(connection);
}

/* ---- One connection ---- */

void intake_note_slowed(struct connection *connection)
{
    connection->slowed_until_ms = connection->transport->loop->now_ms + SLOWED_MS;
}

static bool is_slowed(const struct connection *connection)
{
    return connection->transport->loop->now_ms < connection->slowed_until_ms;
}

/* Slowed connections and the others alternate in the queue, so that neither kind starves. */
static struct list *find_queue_successor(const struct connection *connection)
{
    struct list *queued = &connection->transport->intake.queued;
    struct list *first_slowed = queued;
    while (!is_slowed(connection) && first_slowed->previous != queued &&
           is_slowed(connection_at(first_slowed->previous))) {
        first_slowed = first_slowed->previous;
    }
    return first_slowed == queued ? queued : first_slowed->next;
}

void intake_end(struct connection *connection)
{
    struct intake_entry *entry = &connection->intake;
    if (entry->state != INTAKE_NONE) {
        unlink_request(connection);
        connection->transport->intake.expected_bytes -= entry->size;
        *entry = (struct intake_entry){.link = entry->link};
    }
}

bool intake_admits(struct connection *connection, uint64_t held_bytes, uint64_t size)
{
    if (size < FREE_BYTES) {
        intake_end(connection);
        return true;
    }
    struct intake *intake = &connection->transport->intake;
    const struct intake_entry *entry = &connection->intake;
    const uint64_t old_charge = entry->charge;
    note_progress(connection, held_bytes, size);
    if (entry->state == INTAKE_NONE && list_is_empty(&intake->queued) && has_budget(connection)) {
        move_request(connection, INTAKE_ADMITTED, &intake->admitted);
    } else if (entry->state == INTAKE_NONE) {
        move_request(connection, INTAKE_QUEUED, find_queue_successor(connection));
    } else if (entry->state == INTAKE_ADMITTED && entry->charge > old_charge &&
               !has_budget(connection)) {
        move_request(connection, INTAKE_QUEUED, intake->queued.next);
    }
    return entry->state != INTAKE_QUEUED;
}

size_t intake_limit_read(const struct connection *connection, size_t bytes)
{
    const struct intake_entry *entry = &connection->intake;
    const bool is_covered = entry->state == INTAKE_NONE
                                ? list_is_empty(&connection->transport->intake.queued)
                                : entry->charge + FREE_BYTES == entry->size;
    return is_covered ? bytes : min_u64(bytes, max_u64(entry->recent_bytes, READ_BYTES_MIN));
}

bool intake_is_crowded(const struct connection *connection)
{
    const struct transport *transport = connection->transport;
    const uint64_t others = transport->intake.expected_bytes - connection->intake.size;
    return connection->intake.state == INTAKE_QUEUED ||
           (others > 0 && others >= find_budget(transport) / BUDGET_FACTOR);
}

/* ---- The turn ---- */

static bool is_stuck(const struct connection *connection)
{
    return connection->intake.charge > 0 &&
           connection->transport->loop->now_ms - connection->intake.progress_ms >= STUCK_MS;
}

/* Lowers the charges of senders that have slowed down. Returns the stuck senders' total charge. */
static uint64_t review_charges(struct intake *intake)
{
    uint64_t stuck_bytes = 0;
    for (struct list *link = intake->admitted.next; link != &intake->admitted; link = link->next) {
        struct connection *connection = connection_at(link);
        struct intake_entry *entry = &connection->intake;
        entry->recent_bytes = is_stuck(connection) ? 0 : entry->recent_bytes / 2;
        update_charge(connection);
        stuck_bytes += is_stuck(connection) ? entry->charge : 0;
        if (intake->largest == NULL || entry->charge > intake->largest->charge) {
            intake->largest = entry;
        }
    }
    return stuck_bytes;
}

static void close_stuck_senders(struct intake *intake)
{
    logger_log(LOGGER_WARNING,
               "closing clients that stopped in the middle of a large request at least %d s ago, "
               "because other requests need their memory",
               STUCK_MS / 1000);
    for (struct list *link = intake->admitted.next; link != &intake->admitted;) {
        struct connection *connection = connection_at(link);
        link = link->next;
        if (is_stuck(connection)) {
            connection->protocol->on_broken(connection, ETIMEDOUT);
        }
    }
}

void intake_turn(struct transport *transport)
{
    struct intake *intake = &transport->intake;
    const uint64_t now_ms = transport->loop->now_ms;
    uint64_t stuck_bytes = 0;
    if (now_ms - intake->reviewed_ms >= REVIEW_MS) {
        intake->reviewed_ms = now_ms;
        stuck_bytes = review_charges(intake);
    }
    if (list_is_empty(&intake->queued) || find_budget(transport) == 0) {
        intake->moved_ms = now_ms;
    }
    while (!list_is_empty(&intake->queued) && has_budget(connection_at(intake->queued.next))) {
        struct connection *connection = connection_at(intake->queued.next);
        move_request(connection, INTAKE_ADMITTED, &intake->admitted);
        intake->moved_ms = now_ms;
        connection->active_ms = now_ms; /* The wait is not the client's idle time. */
        connection_want_input(connection, true);
    }
    /* Waiting writes shrink the budget, but only briefly as long as they commit. */
    if (now_ms - intake->moved_ms >= BLOCKED_MS && stuck_bytes >= find_admitted_budget(transport)) {
        close_stuck_senders(intake);
    }
}
