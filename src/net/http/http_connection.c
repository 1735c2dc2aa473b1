/* http_connection.c -- one HTTP client: its bytes in, its answers out, its end.
 *
 * DESIGN
 *   take            http_front says what the bytes are: a head makes a request, content goes to its
 *                   body; until a request has to wait for its answer
 *   go_on           behind every answer, and when some have been sent: the requests that waited
 *   refill          a large value is written out piece by piece, as the client takes it
 *
 * A client may close its side behind its last request: it gets its answers. One that is gone looks
 * the same, so whoever has sent the last byte holds no place any more (server->leaving).
 *
 * The last answer is followed by our side's end, and what the client still sends is read and
 * dropped until it closes, too: closing a socket with bytes unread would reset it, and the answer
 * could be lost (RFC 9112, section 9.6).
 */
#include <stdio.h>

#include "base/limits.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "client/auth/audit.h"
#include "net/http/http_internal.h"

enum {
    READ_BYTES = 16 * 1024,
    READ_BODY_BYTES = LIMIT_TURN_INPUT_BYTES,
    /* Answers that the client does not take: no further request is read. */
    UNSENT_BYTES_MAX = 64 * 1024,
    /* Of a value that is written out, in one turn. */
    SEND_BYTES = 256 * 1024,
    KEPT_BYTES = 16 * 1024,
    /* For the client to close its side behind ours. */
    SHUT_MS = 2000,
};

/* To who speaks HTTP at the port for HTTPS. */
static const char answer_to_plain[] =
    "HTTP/1.1 400 Bad Request\r\nContent-Type: application/json\r\nContent-Length: 64\r\n"
    "Connection: close\r\n\r\n"
    "{\"ok\":false,\"error\":\"this port takes HTTPS only: use https://\"}\n";

static struct http_connection *of(struct connection *socket)
{
    return LIST_MEMBER(socket, struct http_connection, socket);
}

/* ---- Requests ---- */

/* Whether a request waits for the server, and not for more bytes from the client. */
static bool has_waiting_request(const struct http_connection *connection)
{
    const struct http_request *request = connection->request;
    return request != NULL && (request->is_whole || request->is_logging_in);
}

bool http_connection_owes(const struct http_connection *connection)
{
    return connection->is_writing_value || buf_size(&connection->output) > 0;
}

/* Whether what comes in has to wait. */
static bool is_held(const struct http_connection *connection)
{
    return has_waiting_request(connection) || connection->is_writing_value ||
           buf_size(&connection->output) >= UNSENT_BYTES_MAX;
}

static void refuse(struct http_connection *connection, const struct http_front_step *step)
{
    connection->is_closing = true;
    if (connection->is_skipping) {
        return; /* it was answered before its body */
    }
    if (connection->request == NULL) {
        connection->request = http_request_create(connection, slice_of(NULL, 0));
    }
    if (step->status == 413) {
        http_reply_too_large(connection->request, step->text, "http-max-body",
                             connection->server->options.body_bytes_max);
    } else if (step->status == 414 || step->status == 431) {
        const struct http_front_limits *limits = connection->front.limits;
        char detail[160];
        (void)snprintf(detail, sizeof(detail),
                       "a request may have %u headers, %u bytes in one line and %u in all lines: "
                       "send large data in the body",
                       limits->headers_max, limits->line_bytes_max, limits->head_bytes_max);
        http_reply_detail(connection->request, step->status, step->text, detail);
    } else {
        http_reply_error(connection->request, step->status, step->text);
    }
}

/* The client waits for a word before it sends a body. */
static void answer_expectation(struct http_connection *connection)
{
    if (connection->request == NULL) {
        http_front_end(&connection->front); /* it has the answer, and sends no body */
    } else {
        buf_append(&connection->output, "HTTP/1.1 100 Continue\r\n\r\n", 25);
    }
}

static void take_step(struct http_connection *connection, const struct http_front_step *step,
                      struct slice bytes)
{
    struct slice taken = slice_of(bytes.bytes, step->bytes_count);
    switch (step->kind) {
    case HTTP_FRONT_HEAD:
        connection->request = http_request_create(connection, taken);
        if (http_spare_admits(connection->request)) {
            http_route_begin(connection->request);
        }
        break;
    case HTTP_FRONT_CONTENT:
        if (connection->request != NULL && connection->request->body != NULL) {
            http_body_read(connection->request, taken);
        } else if (connection->request != NULL && taken.size > 0) {
            connection->request->has_ignored_body = true;
        }
        break;
    case HTTP_FRONT_CONTINUE:
        answer_expectation(connection);
        break;
    case HTTP_FRONT_REFUSE:
        refuse(connection, step);
        break;
    case HTTP_FRONT_DROP:
    case HTTP_FRONT_MORE:
        break;
    }
    if (step->ends_request) {
        connection->is_skipping = false;
        intake_end(&connection->socket);
        if (connection->request != NULL) {
            connection->request->is_whole = true;
            http_route_run(connection->request);
        }
    }
    if (connection->is_closing && !http_front_is_in_body(&connection->front)) {
        http_front_end(&connection->front);
    }
}

static size_t room(struct connection *socket)
{
    return http_front_is_in_body(&of(socket)->front) ? intake_limit_read(socket, READ_BODY_BYTES)
                                                     : READ_BYTES;
}

/* Reads on until a request has to wait. */
static size_t take(struct connection *socket, struct slice bytes)
{
    struct http_connection *connection = of(socket);
    size_t used = 0;
    while (!is_held(connection)) {
        struct slice rest = slice_of(bytes.bytes + used, bytes.size - used);
        struct http_front_step step = http_front_step(&connection->front, rest);
        if (step.kind == HTTP_FRONT_MORE) {
            break;
        }
        take_step(connection, &step, rest);
        used += step.bytes_count;
    }
    return used;
}

/* ---- Answers ---- */

void http_connection_write_value(struct http_connection *connection)
{
    struct buf *output = &connection->output;
    while (connection->is_writing_value && buf_size(output) < SEND_BYTES) {
        if (http_value_write(&connection->value, HTTP_PIECE_BYTES, output)) {
            connection->is_writing_value = false;
            buf_append_slice(output, buf_slice(&connection->tail));
            buf_deinit(&connection->tail);
            http_value_deinit(&connection->value);
        }
    }
}

static void refill(struct connection *socket)
{
    http_connection_write_value(of(socket));
}

/* ---- What comes next ---- */

static void give_up_slot(struct http_connection *connection)
{
    list_remove(&connection->link);
    connection->server->connections_count -= connection->slot == HTTP_SLOT_HELD;
    connection->server->leaving_count -= connection->slot == HTTP_SLOT_LEAVING;
}

static void take_slot(struct http_connection *connection, enum http_slot slot)
{
    struct http_server *server = connection->server;
    connection->slot = slot;
    list_push_back(slot == HTTP_SLOT_HELD      ? &server->connections
                   : slot == HTTP_SLOT_LEAVING ? &server->leaving
                                               : &server->spares,
                   &connection->link);
    server->connections_count += slot == HTTP_SLOT_HELD;
    server->leaving_count += slot == HTTP_SLOT_LEAVING;
}

void http_connection_set_slot(struct http_connection *connection, enum http_slot slot)
{
    give_up_slot(connection);
    take_slot(connection, slot);
}

/* From here on it does not count against http-max-connections. */
static void leave(struct http_connection *connection)
{
    if (connection->slot == HTTP_SLOT_HELD) {
        http_connection_set_slot(connection, HTTP_SLOT_LEAVING);
    }
}

/* Whether the intake lets the connection read on. A body takes memory only if it is kept. */
static bool may_read_body(struct http_connection *connection)
{
    const struct http_request *request = connection->request;
    connection->socket.intake.is_no_evict = true;
    if (request == NULL || request->body == NULL || is_held(connection)) {
        const bool is_in_head =
            request == NULL && !is_held(connection) && !http_front_is_in_body(&connection->front);
        const size_t bytes = is_in_head ? buf_size(&connection->socket.input) : 0;
        return intake_admits(&connection->socket, bytes, bytes);
    }
    const uint64_t held_bytes = request->body->bytes_count;
    const uint64_t size = max_u64(connection->front.head.length, connection->front.body_bytes);
    return intake_admits(&connection->socket, held_bytes, size);
}

/* Closes, or waits for what is to come next. */
static void settle(struct http_connection *connection)
{
    bool is_quiet = !http_connection_owes(connection) && !has_waiting_request(connection);
    if (is_quiet && connection->socket.has_ended) {
        http_connection_close(connection);
        return;
    }
    if (is_quiet && connection->is_closing && !connection->is_shut &&
        !http_front_is_in_body(&connection->front)) {
        connection->is_shut = true;
        connection->shut_ms = connection->server->loop->now_ms;
        connection_shut(&connection->socket);
    }
    if (connection->socket.has_ended || connection->is_shut) {
        leave(connection);
    }
    const bool is_queued = !may_read_body(connection);
    if (is_queued || !http_front_is_amid(&connection->front) || has_waiting_request(connection)) {
        http_pace_end(&connection->asking);
    } else if (!connection->asking.is_on) {
        http_pace_begin(&connection->asking, connection->server->loop->now_ms);
    }
    size_t held_bytes = buf_size(&connection->socket.input);
    connection_want_input(&connection->socket,
                          is_held(connection) ? held_bytes < HTTP_HELD_BYTES_MAX : !is_queued);
}

void http_connection_go_on(struct http_connection *connection)
{
    struct http_request *request = connection->request;
    if (request != NULL && request->stream != NULL && http_stream_has_room(request)) {
        request->stream->on_room(request);
    }
    connection_take_kept(&connection->socket);
    if (http_connection_owes(connection)) {
        connection_send(&connection->socket);
    }
    settle(connection);
}

static void on_read(struct connection *socket)
{
    struct http_connection *connection = of(socket);
    http_pace_note(&connection->asking, socket->received_bytes - connection->asked_bytes);
    connection->asked_bytes = socket->received_bytes;
    http_connection_go_on(connection);
}

static void on_sent(struct connection *socket)
{
    http_connection_go_on(of(socket));
}

/* The client is gone; what it asked for goes on without it. */
static void on_broken(struct connection *socket, int error)
{
    (void)error;
    struct http_connection *connection = of(socket);
    const char *failure = connection_tls_failure(socket);
    if (failure != NULL) {
        char text[256];
        (void)snprintf(text, sizeof(text), "HTTPS: connection closed after a TLS error: %s",
                       failure);
        client_warn(&connection->server->warnings, connection->server->loop->now_ms,
                    connection->address, text);
        if (connection->server->loop->replica != NULL) {
            audit_note_refusal(executor_of(connection->server->loop->replica),
                               &(struct audit_refusal){
                                   .via = "http", .address = connection->address, .reason = text});
        }
        connection_tell_plain(socket, slice_of_string(answer_to_plain));
    }
    http_connection_close(connection);
}

static const struct connection_protocol HTTP_PROTOCOL = {
    .lane = TRANSPORT_CLIENTS,
    .kept_bytes = KEPT_BYTES,
    .turn_bytes_max = SEND_BYTES,
    .room = room,
    .take = take,
    .on_read = on_read,
    .refill = refill,
    .on_sent = on_sent,
    .on_broken = on_broken,
};

/* ---- Too slow ---- */

static bool takes_too_slowly(struct http_connection *connection, uint64_t untaken)
{
    const struct http_server *server = connection->server;
    uint64_t taken = connection->socket.sent_bytes - untaken;
    uint64_t now_ms = server->loop->now_ms;
    if (!connection->taking.is_on) {
        http_pace_begin(&connection->taking, now_ms);
    }
    http_pace_note(&connection->taking, taken - connection->taken_bytes);
    connection->taken_bytes = taken;
    return http_pace_is_stuck(&connection->taking, now_ms, server->grace_ms);
}

static uint64_t idle_since_ms(const struct http_connection *connection)
{
    uint64_t active_ms = connection->socket.active_ms;
    if (connection->is_shut) {
        return connection->shut_ms;
    }
    return active_ms > connection->waited_ms ? active_ms : connection->waited_ms;
}

static void check_asking(struct http_connection *connection)
{
    const struct http_server *server = connection->server;
    uint64_t now_ms = server->loop->now_ms;
    bool is_head = http_front_is_in_head(&connection->front);
    if (!connection->asking.is_on) {
        uint64_t idle_ms =
            connection->is_shut ? SHUT_MS : server->options.timeout_seconds * UINT64_C(1000);
        if (idle_ms > 0 && now_ms - idle_since_ms(connection) > idle_ms) {
            http_connection_close(connection);
        }
    } else if (http_pace_is_too_slow(&connection->asking, is_head, now_ms, server->grace_ms)) {
        struct http_front_step step =
            http_front_refuse(&connection->front, 408, "the request is too slow");
        refuse(connection, &step);
        http_connection_go_on(connection);
    }
}

void http_connection_check(struct http_connection *connection)
{
    if (connection_shakes_too_long(&connection->socket)) {
        http_connection_close(connection);
        return;
    }
    struct http_request *request = connection->request;
    if (request != NULL && request->session != NULL && session_awaits_turn(request->session)) {
        http_request_end_deferral(request); /* Its deadline does not run during backpressure. */
        http_request_defer(request);
        intake_note_slowed(&connection->socket);
    }
    uint64_t untaken = connection_untaken_bytes(&connection->socket);
    if (untaken > 0 || http_connection_owes(connection)) {
        if (takes_too_slowly(connection, untaken)) {
            http_connection_close(connection);
        }
        return;
    }
    http_pace_end(&connection->taking);
    if (has_waiting_request(connection) || connection->socket.intake.state == INTAKE_QUEUED) {
        connection->waited_ms = connection->server->loop->now_ms;
        return;
    }
    check_asking(connection);
}

/* ---- Life ---- */

void http_connection_open(struct http_server *server, int descriptor, const struct tls_context *tls,
                          const struct sockaddr *address, enum http_slot slot)
{
    struct http_connection *connection = mem_alloc_zeroed(1, sizeof(*connection));
    connection->server = server;
    connection->is_from_loopback = listener_is_loopback(address);
    listener_format_address(address, connection->address);
    http_front_init(&connection->front, &server->front_limits);
    connection_init(&connection->socket, server->loop, &HTTP_PROTOCOL, &connection->output,
                    &server->traffic);
    connection_open(&connection->socket, descriptor);
    take_slot(connection, slot);
    if (tls != NULL) {
        connection_secure(&connection->socket, tls, slice_of(NULL, 0));
    }
    http_connection_go_on(connection);
}

void http_connection_close(struct http_connection *connection)
{
    if (connection->request != NULL) {
        http_request_destroy(connection->request);
    }
    give_up_slot(connection);
    connection_close(&connection->socket);
    http_value_deinit(&connection->value);
    buf_deinit(&connection->credentials);
    buf_deinit(&connection->certified_user);
    buf_deinit(&connection->tail);
    buf_deinit(&connection->output);
    mem_free(connection);
}
