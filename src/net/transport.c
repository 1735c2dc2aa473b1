/* transport.c -- one turn's reads and writes of all connections.
 *
 * DESIGN
 *   a socket is readable   noted in readers, unless others have used up the share of the turn
 *                          (turn_share.h); who sends much is read alone at once
 *   readers_event          behind all callbacks of the turn: one system call reads for all of them
 *                          (socket_batch.h), then each protocol is shown its bytes; with TLS, what
 *                          one showing leaves is shown in further ones (openers)
 *   connection_send        noted in writers
 *   transport_flush        one system call sends for all of them; what a socket does not take waits
 *                          until it is writable
 */
#include "net/transport.h"

#include "base/assert.h"
#include "base/mem.h"
#include "net/connection_internal.h"

/* The next connection of those in a system call; NULL: it has been closed by what became of the
 * others. */
static struct connection *end_slot(struct transport *transport, uint32_t i)
{
    struct connection *connection = transport->batched[i];
    if (connection != NULL) {
        connection->batch_slot = 0;
    }
    return connection;
}

static void take_slot(struct transport *transport, uint32_t i, struct connection *connection)
{
    ASSERT(connection->batch_slot == 0);
    connection->batch_slot = i + 1;
    transport->batched[i] = connection;
}

/* ---- Reading ---- */

static void read_together(struct transport *transport)
{
    struct socket_transfer transfers[SOCKET_BATCH_MAX];
    uint32_t count = 0;
    while (count < SOCKET_BATCH_MAX && !list_is_empty(&transport->readers)) {
        struct connection *connection =
            LIST_MEMBER(list_pop_front(&transport->readers), struct connection, read_link);
        if (count == 0 && list_is_empty(&transport->readers)) {
            connection_read_alone(connection);
            return;
        }
        size_t room = connection->protocol->room(connection);
        size_t size = room < CONNECTION_SHARED_READ_BYTES ? room : CONNECTION_SHARED_READ_BYTES;
        uint8_t *to = transport->scratch + (size_t)count * CONNECTION_SHARED_READ_BYTES;
        transfers[count] = (struct socket_transfer){connection->descriptor, to, size, 0};
        take_slot(transport, count++, connection);
    }
    socket_batch_receive(transport->batch, transfers, count);
    for (uint32_t i = 0; i < count; i++) {
        struct connection *connection = end_slot(transport, i);
        if (connection != NULL) {
            connection_received(connection, &transfers[i]);
        }
    }
}

/* Their sockets stay readable. Never twice in a row: peers may have something to say all the time.
 */
static void put_off_readers_if_due(struct transport *transport)
{
    transport->has_put_off_readers =
        transport->awaits_peers && transport->has_heard_peer && !transport->has_put_off_readers;
    while (transport->has_put_off_readers && !list_is_empty(&transport->readers)) {
        (void)list_pop_front(&transport->readers);
    }
}

void transport_await_peers(struct transport *transport, bool is_awaiting)
{
    transport->awaits_peers = is_awaiting;
    transport->has_heard_peer = false;
}

static void on_readers(evutil_socket_t descriptor, short what, void *context)
{
    (void)descriptor;
    (void)what;
    struct transport *transport = context;
    loop_wake(transport->loop);
    put_off_readers_if_due(transport);
    while (!list_is_empty(&transport->readers)) {
        read_together(transport);
    }
    while (!list_is_empty(&transport->openers)) {
        connection_tls_open(
            LIST_MEMBER(list_pop_front(&transport->openers), struct connection, tls_link));
    }
}

/* ---- Writing ---- */

static void write_together(struct transport *transport, struct list *writers)
{
    struct socket_transfer transfers[SOCKET_BATCH_MAX];
    uint32_t count = 0;
    while (count < SOCKET_BATCH_MAX && !list_is_empty(writers)) {
        struct connection *connection =
            LIST_MEMBER(list_pop_front(writers), struct connection, write_link);
        transfers[count] = connection_sending(connection);
        if (transfers[count].size > 0 && connection->rest.size == 0) {
            take_slot(transport, count++, connection);
            continue;
        }
        if (connection->rest.size > 0) {
            socket_batch_send_both(&transfers[count], connection->rest);
        }
        connection_sent(connection, &transfers[count]);
    }
    socket_batch_send(transport->batch, transfers, count);
    for (uint32_t i = 0; i < count; i++) {
        struct connection *connection = end_slot(transport, i);
        if (connection != NULL) {
            connection_sent(connection, &transfers[i]);
        }
    }
}

void transport_flush(struct transport *transport, enum transport_lane lane)
{
    while (!list_is_empty(&transport->writers[lane])) {
        write_together(transport, &transport->writers[lane]);
    }
    if (lane == TRANSPORT_CLIENTS) {
        intake_turn(transport);
    }
}

/* ---- Life ---- */

struct transport *transport_create(struct loop *loop)
{
    struct transport *transport = mem_alloc_zeroed(1, sizeof(*transport));
    transport->loop = loop;
    transport->batch = socket_batch_create();
    transport->scratch = mem_alloc(CONNECTION_SCRATCH_BYTES);
    list_init(&transport->readers);
    list_init(&transport->openers);
    list_init(&transport->intake.queued);
    list_init(&transport->intake.admitted);
    list_init(&transport->intake.paused);
    list_init(&transport->intake.short_requests);
    for (int lane = 0; lane < TRANSPORT_LANES_COUNT; lane++) {
        list_init(&transport->writers[lane]);
    }
    int failed = event_assign(&transport->readers_event, loop->base, -1, 0, on_readers, transport);
    ASSERT(failed == 0);
    return transport;
}

void transport_destroy(struct transport *transport)
{
    if (transport == NULL) {
        return;
    }
    (void)event_del(&transport->readers_event);
    socket_batch_destroy(transport->batch);
    mem_free(transport->scratch);
    mem_free(transport);
}

bool transport_has_io_uring(const struct transport *transport)
{
    return socket_batch_is_shared(transport->batch);
}
