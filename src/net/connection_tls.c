/* connection_tls.c -- TLS between a connection's buffers and its socket.
 *
 * DESIGN
 *   in    the socket's records --> tls_stream --> the second half of scratch --> protocol
 *         What a protocol has no room for stays in the stream, and the connection in openers.
 *   out   output --> tls_stream --> the socket
 *         The output keeps the text until its last record is sent: whatever a protocol concludes
 *         from an empty output is as true as without TLS.
 */
#include <errno.h>

#include "base/limits.h"
#include "net/connection_internal.h"
#include "tls/tls_stream.h"

enum {
    /* Made into records at a time: a processor does so much in less than a millisecond. */
    SEALED_BYTES_MAX = 256 * 1024,
    /* Each step of a handshake takes up a turn's whole share for those: it may last 3 ms. */
    SHAKE_BYTES = LIMIT_TURN_INPUT_BYTES,
    SHAKE_MS_MAX = 10 * 1000,
};

bool connection_is_shaking(const struct connection *connection)
{
    return connection->tls != NULL && !tls_stream_is_up(connection->tls);
}

bool connection_has_certificate(const struct connection *connection)
{
    return connection->tls != NULL && tls_stream_has_certificate(connection->tls);
}

bool connection_shakes_too_long(const struct connection *connection)
{
    return connection_is_shaking(connection) &&
           connection->transport->loop->now_ms - connection->opened_ms >= SHAKE_MS_MAX;
}

const char *connection_tls_failure(const struct connection *connection)
{
    const char *failure = connection->tls == NULL ? "" : tls_stream_failure(connection->tls);
    return failure[0] == '\0' ? NULL : failure;
}

void connection_tell_plain(struct connection *connection, struct slice text)
{
    if (connection->tls != NULL && tls_stream_is_plain(connection->tls)) {
        struct socket_transfer transfer = {connection->descriptor, (void *)(uintptr_t)text.bytes,
                                           text.size, 0};
        connection_drop_input(connection);
        socket_batch_send(NULL, &transfer, 1);
    }
}

/* ---- Records out ---- */

/* Sends what the socket takes at once; whether that was all. */
static bool send_at_once(struct connection *connection)
{
    struct buf *records = tls_stream_records(connection->tls);
    struct slice bytes = buf_slice(records);
    struct socket_transfer transfer = {connection->descriptor, (void *)(uintptr_t)bytes.bytes,
                                       bytes.size, 0};
    if (bytes.size > 0) {
        socket_batch_send(NULL, &transfer, 1);
    }
    if (transfer.done > 0) {
        connection_note_sent(connection, (size_t)transfer.done);
        connection_tls_sent(connection, (size_t)transfer.done);
    }
    return buf_size(records) == 0;
}

struct socket_transfer connection_tls_sending(struct connection *connection)
{
    struct tls_stream *tls = connection->tls;
    struct socket_transfer transfer = {connection->descriptor, NULL, 0, 0};
    if (tls_stream_is_up(tls) && connection->sealed_bytes == 0) {
        if (connection->protocol->refill != NULL) {
            connection->protocol->refill(connection);
        }
        struct slice text = buf_slice(connection->output);
        text.size = text.size < SEALED_BYTES_MAX ? text.size : SEALED_BYTES_MAX;
        if (text.size > 0 && !tls_stream_seal(tls, text)) {
            transfer.done = -EPROTO;
            return transfer;
        }
        connection->sealed_bytes = text.size;
    }
    const struct buf *records = tls_stream_records(tls);
    transfer.size = buf_size(records);
    transfer.bytes = transfer.size == 0 ? NULL : records->bytes + records->head;
    return transfer;
}

void connection_tls_sent(struct connection *connection, size_t sent)
{
    struct buf *records = tls_stream_records(connection->tls);
    buf_consume(records, sent);
    if (buf_size(records) == 0) {
        buf_consume(connection->output, connection->sealed_bytes);
        connection->sealed_bytes = 0;
        buf_clear_and_shrink(records, connection->protocol->kept_bytes);
    }
}

bool connection_tls_has_unsent(const struct connection *connection)
{
    return buf_size(tls_stream_records(connection->tls)) > 0 ||
           (tls_stream_is_up(connection->tls) && buf_size(connection->output) > 0);
}

void connection_tls_trim(struct connection *connection)
{
    struct buf *records = tls_stream_records(connection->tls);
    if (buf_size(records) == 0) {
        buf_clear_and_shrink(records, 0);
    }
}

bool connection_tls_greet(struct connection *connection, struct slice bytes)
{
    return tls_stream_seal(connection->tls, bytes) && send_at_once(connection);
}

/* ---- Records in ---- */

/* The alert that says why is all that the other side learns: it must not be lost by a reset. */
static void fail(struct connection *connection)
{
    (void)send_at_once(connection);
    connection_drop_input(connection);
    connection->protocol->on_broken(connection, EPROTO);
}

static void watch(struct connection *connection)
{
    struct transport *transport = connection->transport;
    bool is_up = tls_stream_is_up(connection->tls);
    connection_watch(connection, (connection->wants_input || !is_up) && !connection->is_cut);
    list_remove(&connection->tls_link);
    if (is_up && connection->wants_input && tls_stream_has_more(connection->tls)) {
        list_push_back(&transport->openers, &connection->tls_link);
        event_active(&transport->readers_event, EV_READ, 0);
    }
}

void connection_tls_want_input(struct connection *connection, bool is_wanted)
{
    connection->wants_input = is_wanted && !connection->has_ended;
    watch(connection);
}

static void send_records(struct connection *connection)
{
    if (buf_size(tls_stream_records(connection->tls)) > 0) {
        connection_send(connection);
    }
}

/* Goes on with the handshake. */
static void shake(struct connection *connection)
{
    enum tls_shake step = tls_stream_shake(connection->tls);
    tls_stream_keep(connection->tls);
    if (connection->protocol->lane == TRANSPORT_CLIENTS) {
        turn_share_use(&connection->transport->loop->shakes, SHAKE_BYTES);
    }
    if (step == TLS_SHAKE_FAILED) {
        fail(connection);
        return;
    }
    watch(connection);
    send_records(connection);
    if (step == TLS_SHAKE_DONE) {
        connection->read_round = 0;  /* from here on it has its part of the other share */
        connection_send(connection); /* what the protocol has had to say meanwhile */
        if (connection->protocol->on_connected != NULL) {
            connection->protocol->on_connected(connection);
        }
    }
}

/* Shows the protocol the text of what was fed. */
static void open_records(struct connection *connection)
{
    struct tls_stream *tls = connection->tls;
    uint8_t *scratch = connection->transport->scratch + CONNECTION_RECORDS_BYTES;
    struct socket_transfer text =
        connection_place(connection, scratch, CONNECTION_SCRATCH_BYTES - CONNECTION_RECORDS_BYTES);
    text.done = tls_stream_open(tls, text.bytes, text.size);
    tls_stream_keep(tls);
    if (text.done == TLS_OPEN_FAILED) {
        fail(connection);
        return;
    }
    send_records(connection);
    watch(connection);
    if (text.done == TLS_OPEN_ENDED) {
        text.done = 0;
    } else if (text.done == 0) {
        return; /* a record has only begun, or had no text */
    }
    connection_show(connection, &text);
}

void connection_tls_open(struct connection *connection)
{
    tls_stream_feed(connection->tls, slice_of(NULL, 0));
    open_records(connection);
}

void connection_tls_received(struct connection *connection, struct slice records)
{
    if (records.size == 0) {
        connection->is_cut = true;
        tls_stream_end(connection->tls);
    }
    tls_stream_feed(connection->tls, records);
    if (tls_stream_is_up(connection->tls)) {
        open_records(connection);
    } else {
        shake(connection);
    }
}

/* ---- Life ---- */

void connection_secure(struct connection *connection, const struct tls_context *context,
                       struct slice first)
{
    connection->wants_input = connection->is_reading;
    connection->tls = tls_stream_create(context, NULL);
    if (first.size > 0) {
        connection_tls_received(connection, first);
    } else if (!connection->is_connecting) {
        watch(connection);
    }
}

void connection_tls_begin(struct connection *connection)
{
    shake(connection);
}

void connection_tls_say_end(struct connection *connection)
{
    if (buf_size(tls_stream_records(connection->tls)) == 0) {
        tls_stream_say_end(connection->tls);
        (void)send_at_once(connection);
    }
}

void connection_tls_close(struct connection *connection)
{
    connection_tls_say_end(connection);
    tls_stream_destroy(connection->tls);
    list_remove(&connection->tls_link);
    connection->tls = NULL;
    connection->sealed_bytes = 0;
    connection->wants_input = false;
    connection->is_cut = false;
}
