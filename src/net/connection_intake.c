/* connection_intake.c -- limits the memory of large requests that are arriving or waiting.
 *
 * Backpressure (client/backpressure.h) holds a write only once all of it has arrived. Hundreds of
 * large writes would exhaust a small node that way. While they fill their budget, the node
 * therefore leaves further large requests in their sockets, and reads them later in the order of
 * arrival. A slow sender soon stops counting against the budget, so that it cannot hold up the
 * others.
 */
#include "client/executor.h"
#include "net/connection_internal.h"

enum { QUEUED_BYTES_MIN = 64 * 1024, SILENT_SENDER_MS = 100, SLOW_SENDER_MS = 1000 };

static struct connection *first_connection(const struct list *list)
{
    return LIST_MEMBER(list->next, struct connection, intake.link);
}

static bool has_budget(const struct transport *transport)
{
    struct replica *replica = transport->loop->replica;
    return replica == NULL ||
           transport->intake.arriving_bytes < executor_intake_bytes(executor_of(replica));
}

static void admit_request(struct connection *connection)
{
    struct transport *transport = connection->transport;
    list_remove(&connection->intake.link);
    list_push_back(&transport->intake.arriving, &connection->intake.link);
    transport->intake.arriving_bytes += connection->intake.bytes;
    connection->intake.state = INTAKE_ADMITTED;
    connection->intake.admitted_ms = transport->loop->now_ms;
}

static void stop_counting(struct connection *connection)
{
    if (connection->intake.state == INTAKE_ADMITTED) {
        connection->transport->intake.arriving_bytes -= connection->intake.bytes;
    }
    connection->intake.bytes = 0;
    list_remove(&connection->intake.link);
}

bool intake_is_full(const struct transport *transport)
{
    return !list_is_empty(&transport->intake.queued);
}

void intake_end(struct connection *connection)
{
    if (connection->intake.state != INTAKE_NONE) {
        stop_counting(connection);
        connection->intake.state = INTAKE_NONE;
    }
}

/* The size of a command with many arguments, or of a chunked body, shows only as it arrives. If it
 * outgrows the budget, it returns to the front of the queue. The oldest request always continues.
 */
static void note_growth(struct connection *connection, uint64_t bytes)
{
    struct intake *intake = &connection->transport->intake;
    intake->arriving_bytes += bytes - connection->intake.bytes;
    connection->intake.bytes = bytes;
    if (!has_budget(connection->transport) && connection != first_connection(&intake->arriving)) {
        stop_counting(connection);
        connection->intake.bytes = bytes;
        connection->intake.state = INTAKE_QUEUED;
        list_push_back(intake->queued.next, &connection->intake.link);
    }
}

bool intake_admits(struct connection *connection, uint64_t bytes)
{
    struct transport *transport = connection->transport;
    struct intake_entry *entry = &connection->intake;
    if (bytes < QUEUED_BYTES_MIN) {
        intake_end(connection);
    } else if (entry->state == INTAKE_NONE) {
        entry->bytes = bytes;
        if (!intake_is_full(transport) && has_budget(transport)) {
            admit_request(connection);
        } else {
            entry->state = INTAKE_QUEUED;
            list_push_back(&transport->intake.queued, &entry->link);
        }
    } else if (entry->state == INTAKE_ADMITTED && entry->bytes != 0 && bytes > entry->bytes) {
        note_growth(connection, bytes);
    }
    return entry->state != INTAKE_QUEUED;
}

static bool is_slow_sender(const struct connection *connection, uint64_t now_ms)
{
    return now_ms - connection->intake.admitted_ms >= SLOW_SENDER_MS ||
           now_ms - connection->active_ms >= SILENT_SENDER_MS;
}

void intake_turn(struct transport *transport)
{
    const struct intake *intake = &transport->intake;
    const uint64_t now_ms = transport->loop->now_ms;
    while (!list_is_empty(&intake->arriving) &&
           is_slow_sender(first_connection(&intake->arriving), now_ms)) {
        stop_counting(first_connection(&intake->arriving));
    }
    while (intake_is_full(transport) && has_budget(transport)) {
        struct connection *connection = first_connection(&intake->queued);
        admit_request(connection);
        connection->active_ms = now_ms; /* The wait is not the client's idle time. */
        connection_want_input(connection, true);
    }
}
