/* connection.c -- see connection.h. */
#include "net/connection.h"

#include <errno.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/mem_reclaim.h"
#include "net/connection_internal.h"
#include "net/descriptor_ranges.h"

enum {
    /* As much of a begun message is copied in front of what a read brings, if there is no room
     * behind it; more is read on to where it lies. */
    KEPT_BYTES_LITTLE = 16 * 1024,
    KEEPALIVE_PROBES = 3,
    UNSENT_BYTES_LIMITED = 16 * 1024,
    /* An input buffer that is larger, and mostly empty, is made smaller. */
    INPUT_BYTES_LARGE = 1024 * 1024,
};

static bool is_client(const struct connection *connection)
{
    return connection->protocol->lane == TRANSPORT_CLIENTS;
}

static bool is_for_later(ssize_t done)
{
    return done == -EAGAIN || done == -EINTR;
}

static void set_pending(struct event *event, bool *is_pending, bool is_wanted)
{
    if (*is_pending != is_wanted) {
        int failed = is_wanted ? event_add(event, NULL) : event_del(event);
        ASSERT(failed == 0);
        *is_pending = is_wanted;
    }
}

/* ---- Bytes in ---- */

void connection_watch(struct connection *connection, bool is_wanted)
{
    set_pending(&connection->read_event, &connection->is_reading,
                is_wanted && !connection->has_ended);
}

void connection_want_input(struct connection *connection, bool is_wanted)
{
    if (connection->tls == NULL) {
        connection_watch(connection, is_wanted);
    } else {
        connection_tls_want_input(connection, is_wanted);
    }
}

static void shrink_input(struct connection *connection)
{
    if (buf_size(&connection->input) == 0) {
        buf_clear_and_shrink(&connection->input, connection->protocol->kept_bytes);
    }
}

void connection_take_kept(struct connection *connection)
{
    struct buf *input = &connection->input;
    buf_consume(input, connection->protocol->take(connection, buf_slice(input)));
    shrink_input(connection);
}

/* The bytes at the end of all are new, the others are in input as well. */
static void take_new(struct connection *connection, struct slice all)
{
    struct buf *input = &connection->input;
    size_t kept = buf_size(input);
    size_t used = connection->protocol->take(connection, all);
    size_t used_new = used > kept ? used - kept : 0;
    size_t left_new = all.size - kept - used_new;
    buf_consume(input, used - used_new);
    if (left_new > KEPT_BYTES_LITTLE) {
        (void)buf_reserve(input, 2 * left_new); /* more is read on to there, without a move */
    }
    buf_append(input, all.bytes + kept + used_new, left_new);
    shrink_input(connection);
}

void connection_show(struct connection *connection, const struct socket_transfer *transfer)
{
    size_t got = (size_t)transfer->done;
    struct buf *input = &connection->input;
    size_t kept = buf_size(input);
    if (got == 0) {
        connection->has_ended = true;
        connection_want_input(connection, false);
    } else if (input->bytes != NULL && transfer->bytes == input->bytes + input->tail) {
        buf_commit(input, got);
        connection_take_kept(connection);
    } else {
        take_new(connection, slice_of((uint8_t *)transfer->bytes - kept, kept + got));
    }
    connection->protocol->on_read(connection);
}

void connection_received(struct connection *connection, const struct socket_transfer *transfer)
{
    ssize_t got = transfer->done;
    if (is_for_later(got)) {
        return;
    }
    if (got < 0) {
        connection->protocol->on_broken(connection, (int)-got);
        return;
    }
    /* The short end of a pipeline counts too, or the next pipeline would be cut in two again. */
    connection->reads_much = got >= CONNECTION_SHARED_READ_BYTES || connection->is_streaming;
    connection->is_streaming = (size_t)got == transfer->size;
    if (got > 0) {
        connection->active_ms = connection->transport->loop->now_ms;
        connection->received_bytes += (uint64_t)got;
        connection->traffic->input_bytes += (uint64_t)got;
    }
    if (connection->tls == NULL) {
        connection_show(connection, transfer);
    } else {
        connection_tls_received(connection, slice_of(transfer->bytes, (size_t)got));
    }
}

struct socket_transfer connection_place(struct connection *connection, uint8_t *scratch,
                                        size_t scratch_bytes)
{
    struct buf *input = &connection->input;
    size_t kept = buf_size(input);
    size_t size = connection->protocol->room(connection);
    ASSERT(size > 0);
    if (kept > INPUT_BYTES_LARGE && input->capacity - input->tail < size) {
        mem_reclaim_ahead(3 * kept); /* a complete write is copied several times in one turn */
    }
    if (kept > KEPT_BYTES_LITTLE || input->capacity - input->tail >= size) {
        /* One message that fills the buffer may be near its end; a stream of them goes on. */
        uint8_t *room =
            input->head == 0 ? buf_reserve_sparingly(input, size) : buf_reserve(input, size);
        return (struct socket_transfer){connection->descriptor, room, size, 0};
    }
    if (kept > 0) {
        memcpy(scratch, buf_slice(input).bytes, kept);
    }
    size = size < scratch_bytes - kept ? size : scratch_bytes - kept;
    return (struct socket_transfer){connection->descriptor, scratch + kept, size, 0};
}

void connection_read_alone(struct connection *connection)
{
    struct transport *transport = connection->transport;
    struct socket_transfer transfer = {connection->descriptor, transport->scratch,
                                       CONNECTION_RECORDS_BYTES, 0};
    if (connection->tls == NULL) {
        transfer = connection_place(connection, transport->scratch, CONNECTION_SCRATCH_BYTES);
    }
    socket_batch_receive(NULL, &transfer, 1);
    if (is_client(connection)) {
        turn_share_use(&transport->loop->share, transfer.done > 0 ? (size_t)transfer.done : 0);
    }
    connection_received(connection, &transfer);
}

void connection_fit_input(struct connection *connection)
{
    struct buf smaller = {0};
    buf_append_slice(&smaller, buf_slice(&connection->input));
    buf_deinit(&connection->input);
    connection->input = smaller;
}

void connection_trim(struct connection *connection)
{
    struct buf *input = &connection->input;
    size_t kept = buf_size(input);
    if (kept == 0) {
        buf_clear_and_shrink(input, 0);
    } else if (input->capacity / 4 > kept && input->capacity > INPUT_BYTES_LARGE) {
        connection_fit_input(connection);
    }
    if (buf_size(connection->output) == 0) {
        buf_clear_and_shrink(connection->output, 0);
    }
    if (connection->tls != NULL) {
        connection_tls_trim(connection);
    }
}

static void on_readable(evutil_socket_t descriptor, short what, void *context)
{
    (void)descriptor;
    (void)what;
    struct connection *connection = context;
    struct transport *transport = connection->transport;
    bool is_shaking = connection_is_shaking(connection);
    struct turn_share *share = is_shaking ? &transport->loop->shakes : &transport->loop->share;
    loop_wake(transport->loop);
    if (is_client(connection) && !turn_share_admits(share, &connection->read_round)) {
        return;
    }
    transport->has_heard_peer = transport->has_heard_peer || !is_client(connection);
    /* Peers are few, and what one sends in a turn is often more than a shared read takes. */
    if (!is_client(connection) || is_shaking || connection->reads_much ||
        buf_size(&connection->input) > 0) {
        connection_read_alone(connection);
        return;
    }
    turn_share_use(share, 0);
    if (list_is_empty(&transport->readers)) {
        event_active(&transport->readers_event, EV_READ, 0); /* behind the callbacks of this turn */
    }
    list_remove(&connection->read_link);
    list_push_back(&transport->readers, &connection->read_link);
}

/* ---- Bytes out ---- */

void connection_send(struct connection *connection)
{
    const struct transport *transport = connection->transport;
    if (connection->is_full || connection->is_connecting ||
        !list_is_empty(&connection->write_link)) {
        return;
    }
    if (connection->turn_us == transport->loop->woken_us &&
        connection->turn_bytes >= connection->protocol->turn_bytes_max) {
        set_pending(&connection->write_event, &connection->is_full, true);
        return;
    }
    list_push_back(&connection->transport->writers[connection->protocol->lane],
                   &connection->write_link);
}

struct socket_transfer connection_sending(struct connection *connection)
{
    if (connection->tls != NULL) {
        return connection_tls_sending(connection);
    }
    if (connection->protocol->refill != NULL) {
        connection->protocol->refill(connection);
    }
    const struct buf *output = connection->output;
    void *bytes = output->bytes == NULL ? NULL : output->bytes + output->head;
    return (struct socket_transfer){connection->descriptor, bytes, buf_size(output), 0};
}

void connection_note_sent(struct connection *connection, size_t sent)
{
    const struct loop *loop = connection->transport->loop;
    if (connection->turn_us != loop->woken_us) {
        connection->turn_us = loop->woken_us;
        connection->turn_bytes = 0;
    }
    connection->turn_bytes += sent;
    connection->active_ms = loop->now_ms;
    connection->sent_bytes += sent;
    connection->traffic->output_bytes += sent;
}

static void consume_sent(struct connection *connection, size_t sent)
{
    size_t unsent = buf_size(connection->output);
    if (sent <= unsent) {
        buf_consume(connection->output, sent);
        return;
    }
    size_t of_rest = sent - unsent;
    buf_clear(connection->output);
    connection->rest = slice_of(connection->rest.bytes + of_rest, connection->rest.size - of_rest);
}

static bool discards_output(struct connection *connection, ssize_t done)
{
    return (done == -EPIPE || done == -ECONNRESET) && !connection->has_ended &&
           connection->protocol->outlives_reset != NULL &&
           connection->protocol->outlives_reset(connection);
}

void connection_sent(struct connection *connection, const struct socket_transfer *transfer)
{
    struct buf *output = connection->output;
    const ssize_t done = discards_output(connection, transfer->done)
                             ? (ssize_t)(transfer->size + connection->rest.size)
                             : transfer->done;
    if (done < 0 && !is_for_later(done)) {
        connection->protocol->on_broken(connection, (int)-done);
        return;
    }
    if (done > 0) {
        connection_note_sent(connection, transfer->done > 0 ? (size_t)done : 0);
        if (connection->tls == NULL) {
            consume_sent(connection, (size_t)done);
        } else {
            connection_tls_sent(connection, (size_t)done);
        }
    }
    const struct connection_protocol *protocol = connection->protocol;
    if (buf_size(output) == 0 && (protocol->has_more == NULL || !protocol->has_more(connection))) {
        buf_clear_and_shrink(output, protocol->kept_bytes);
    }
    set_pending(&connection->write_event, &connection->is_full,
                connection->tls == NULL ? buf_size(output) + connection->rest.size > 0
                                        : connection_tls_has_unsent(connection));
    if (!connection_is_shaking(connection)) {
        connection->protocol->on_sent(connection);
    }
}

/* Whoever refills the output for a client has work to do for that. */
static bool has_work_to_send(const struct connection *connection)
{
    return is_client(connection) && connection->protocol->refill != NULL;
}

static void send_alone(struct connection *connection)
{
    struct socket_transfer transfer = connection_sending(connection);
    if (connection->rest.size > 0) {
        socket_batch_send_both(&transfer, connection->rest);
    } else if (transfer.size > 0) {
        socket_batch_send(NULL, &transfer, 1);
    }
    if (has_work_to_send(connection)) {
        turn_share_use(&connection->transport->loop->share,
                       transfer.done > 0 ? (size_t)transfer.done : 0);
    }
    connection_sent(connection, &transfer);
}

/* The end of connection_connect. */
static void on_answered(struct connection *connection)
{
    int error = 0;
    socklen_t error_bytes = sizeof(error);
    if (getsockopt(connection->descriptor, SOL_SOCKET, SO_ERROR, &error, &error_bytes) != 0) {
        error = errno;
    }
    if (error != 0) {
        connection->protocol->on_broken(connection, error);
        return;
    }
    connection->is_connecting = false;
    set_pending(&connection->write_event, &connection->is_full, false);
    if (connection->tls == NULL) {
        connection->protocol->on_connected(connection);
    } else {
        connection_tls_begin(connection);
    }
}

static void on_writable(evutil_socket_t descriptor, short what, void *context)
{
    (void)descriptor;
    (void)what;
    struct connection *connection = context;
    struct turn_share *share = &connection->transport->loop->share;
    loop_wake(connection->transport->loop);
    if (connection->is_connecting) {
        on_answered(connection);
        return;
    }
    if (!has_work_to_send(connection) || turn_share_admits(share, &connection->write_round)) {
        send_alone(connection);
    }
}

bool connection_greet(struct connection *connection, struct slice bytes)
{
    if (connection->tls != NULL) {
        return connection_tls_greet(connection, bytes);
    }
    ssize_t sent =
        send(connection->descriptor, bytes.bytes, bytes.size, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent > 0) {
        connection_note_sent(connection, (size_t)sent);
    }
    return sent == (ssize_t)bytes.size;
}

/* ---- Life ---- */

void connection_init(struct connection *connection, struct loop *loop,
                     const struct connection_protocol *protocol, struct buf *output,
                     struct connection_traffic *traffic)
{
    memset(connection, 0, sizeof(*connection));
    connection->descriptor = -1;
    connection->transport = loop->transport;
    connection->protocol = protocol;
    connection->output = output;
    connection->traffic = traffic;
    list_init(&connection->read_link);
    list_init(&connection->write_link);
    list_init(&connection->tls_link);
    list_init(&connection->intake.link);
}

/* An option that a system lacks costs time, and nothing else. */
static void set_option(int descriptor, int level, int option, int value)
{
    (void)setsockopt(descriptor, level, option, &value, sizeof(value));
}

void connection_open(struct connection *connection, int descriptor)
{
    struct event_base *base = connection->transport->loop->base;
    ASSERT(connection->descriptor < 0);
    connection->descriptor = descriptor;
    connection->opened_ms = connection->transport->loop->now_ms;
    connection->active_ms = connection->opened_ms;
    int failed = event_assign(&connection->read_event, base, descriptor, EV_READ | EV_PERSIST,
                              on_readable, connection);
    failed += event_assign(&connection->write_event, base, descriptor, EV_WRITE | EV_PERSIST,
                           on_writable, connection);
    ASSERT(failed == 0);
    set_option(descriptor, IPPROTO_TCP, TCP_NODELAY, 1);
}

int connection_connect(struct connection *connection, const struct sockaddr *address,
                       socklen_t address_bytes)
{
    int descriptor =
        socket(address->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_TCP);
    if (descriptor < 0) {
        return errno;
    }
    bool is_client = connection->protocol->lane == TRANSPORT_CLIENTS || connection->dials_as_client;
    enum descriptor_range range = is_client ? DESCRIPTOR_RANGE_CLIENTS : DESCRIPTOR_RANGE_PEERS;
    if (!descriptor_ranges_move(range, &descriptor) ||
        (connect(descriptor, address, address_bytes) != 0 && errno != EINPROGRESS)) {
        int error = errno;
        (void)close(descriptor);
        return error;
    }
    connection_open(connection, descriptor);
    connection->is_connecting = true;
    set_pending(&connection->write_event, &connection->is_full, true);
    return 0;
}

static void reassign(struct event *event, int descriptor, bool is_pending)
{
    (void)event_assign(event, event_get_base(event), descriptor, event_get_events(event),
                       event_get_callback(event), event_get_callback_arg(event));
    if (is_pending) {
        (void)event_add(event, NULL);
    }
}

static void close_former(evutil_socket_t unused, short what, void *descriptor)
{
    (void)unused;
    (void)what;
    (void)close((int)(intptr_t)descriptor);
}

bool connection_move(struct connection *connection, enum descriptor_range range)
{
    int former = connection->descriptor;
    int moved = descriptor_ranges_copy(range, former);
    if (moved < 0 || moved == former) {
        return moved == former;
    }
    (void)event_del(&connection->read_event);
    (void)event_del(&connection->write_event);
    connection->descriptor = moved;
    reassign(&connection->read_event, moved, connection->is_reading);
    reassign(&connection->write_event, moved, connection->is_full);
    /* The loop passes changes to epoll only when it next waits. If the former number were closed
     * by then, epoll would keep reporting the socket under it. A timer fires after that wait. */
    (void)event_base_once(connection->transport->loop->base, -1, EV_TIMEOUT, close_former,
                          (void *)(intptr_t)former, &(struct timeval){0, 1});
    return true;
}

void connection_close(struct connection *connection)
{
    if (connection->descriptor < 0) {
        return;
    }
    if (connection->batch_slot > 0) {
        connection->transport->batched[connection->batch_slot - 1] = NULL;
    }
    if (connection->tls != NULL) {
        connection_tls_close(connection);
    }
    intake_end(connection);
    list_remove(&connection->read_link);
    list_remove(&connection->write_link);
    set_pending(&connection->read_event, &connection->is_reading, false);
    set_pending(&connection->write_event, &connection->is_full, false);
    (void)close(connection->descriptor);
    buf_deinit(&connection->input);
    connection->rest = slice_of(NULL, 0);
    connection->descriptor = -1;
    connection->batch_slot = 0;
    connection->is_connecting = false;
    connection->has_ended = false;
    connection->reads_much = false;
}

void connection_shut(struct connection *connection)
{
    if (connection->tls != NULL) {
        connection_tls_say_end(connection);
    }
    (void)shutdown(connection->descriptor, SHUT_WR);
}

void connection_drop_input(struct connection *connection)
{
    /* TCP drops them by itself: tcp(7). */
    (void)recv(connection->descriptor, NULL, INT32_MAX, MSG_DONTWAIT | MSG_TRUNC);
}

void connection_keep_alive(const struct connection *connection, int idle_seconds,
                           int interval_seconds)
{
    int descriptor = connection->descriptor;
    set_option(descriptor, SOL_SOCKET, SO_KEEPALIVE, 1);
    set_option(descriptor, IPPROTO_TCP, TCP_KEEPIDLE, idle_seconds);
    set_option(descriptor, IPPROTO_TCP, TCP_KEEPINTVL, interval_seconds);
    set_option(descriptor, IPPROTO_TCP, TCP_KEEPCNT, KEEPALIVE_PROBES);
}

void connection_limit_unsent(const struct connection *connection)
{
    set_option(connection->descriptor, IPPROTO_TCP, TCP_NOTSENT_LOWAT, UNSENT_BYTES_LIMITED);
}

uint64_t connection_untaken_bytes(const struct connection *connection)
{
    int bytes = 0;
    return ioctl(connection->descriptor, SIOCOUTQ, &bytes) == 0 && bytes > 0 ? (uint64_t)bytes : 0;
}

bool connection_is_hung_up(const struct connection *connection)
{
    struct pollfd question = {.fd = connection->descriptor, .events = POLLRDHUP};
    return poll(&question, 1, 0) > 0 && (question.revents & (POLLRDHUP | POLLHUP | POLLERR)) != 0;
}
