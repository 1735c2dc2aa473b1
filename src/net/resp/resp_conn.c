/* resp_conn.c -- one Redis client: its connection's begin, end and age. Bytes in: resp_input.c;
 * bytes out: resp_output.c.
 *
 * DESIGN
 *
 *   resp_input_take  every whole command goes to the executor, until a hold
 *   serve            every touched session at the end of the turn: if a hold has ended, on from the
 *                    byte where it began
 *   on_sent          the same, if what was sent ends a hold
 * When bytes are read and sent is the transport's matter (net/transport.c).
 *
 * A hold stops executing and reading until its reason has gone:
 *   HOLD_STALLED     the executor does not take the command; ends when the session is touched
 *   HOLD_UNANSWERED  as many are under way as it may have; ends when some are answered
 *   HOLD_OUTPUT      the client does not read its replies; ends when it has read enough
 * The replies of reads that were taken before wait for the same (client/request/answer.c).
 * While there is a hold, input begins with a whole command that waits; so input is bounded by one
 * read after one command. Only a client that waits, or that has stopped reading its replies,
 * is read further (resp_input_update).
 *
 * Nothing here is closed while its own callback still needs it: every function that may close says
 * so by answering whether the connection lives.
 */
#include "net/resp/resp_conn.h"

#include <stdio.h>
#include <string.h>

#include "base/logger.h"
#include "base/mem.h"
#include "client/auth/audit.h"
#include "net/resp/resp_conn_internal.h"
#include "net/resp/resp_guard.h"
#include "replica/service.h"

enum {
    RESP_STRANGER_MS = 60 * 1000, /* to AUTH within, if that is needed */
    /* A client that sent its last byte and waits for answers; one that died looks the same. */
    RESP_HALF_CLOSED_MS = 30 * 1000,
    /* What an idle connection keeps until the next tick. */
    RESP_BUFFER_KEPT_BYTES = 16 * 1024,
    KEEPALIVE_QUESTIONS = 3,
};

bool resp_conn_is_settled(const struct resp_conn *conn)
{
    if (session_is_blocked(conn->session)) {
        return (conn->socket.has_ended || conn->common->is_draining) &&
               resp_conn_unsent_bytes(conn) == 0;
    }
    return session_unanswered(conn->session) == 0 && resp_conn_unsent_bytes(conn) == 0 &&
           (conn->hold == HOLD_NONE || conn->is_finished);
}

bool resp_conn_close_with(struct resp_conn *conn, const char *reason)
{
    resp_warn(conn->common, reason, conn->address);
    resp_conn_close(conn);
    return false;
}

static void set_output_bounds(struct resp_conn *conn)
{
    const struct resp_server_options *options = &conn->common->options;
    session_set_output_bounds(conn->session, resp_guard_output_hold_bytes(options, false),
                              resp_guard_output_bytes_max(options));
}

/* The client is gone; what it has under way goes on without it. */
static void on_broken(struct connection *connection, int error)
{
    (void)error;
    struct resp_conn *conn = resp_conn_of(connection);
    const char *failure = connection_tls_failure(connection);
    if (failure != NULL) {
        char text[256];
        (void)snprintf(text, sizeof(text), "closed, TLS failed: %s", failure);
        resp_warn(conn->common, text, conn->address);
        audit_note_refusal(
            executor_of(conn->common->loop->replica),
            &(struct audit_refusal){.via = "resp", .address = conn->address, .reason = text});
        connection_tell_plain(
            connection, SLICE_LITERAL("-ERR This port accepts only TLS (redis-cli --tls)\r\n"));
    }
    resp_conn_close(conn);
}

/* Whether the client is in the middle of a pipeline. */
static bool has_more(struct connection *connection)
{
    const struct resp_conn *conn = resp_conn_of(connection);
    return (buf_size(&connection->input) > 0 || connection->is_streaming ||
            session_unanswered(conn->session) > 0) &&
           !session_is_blocked(conn->session);
}

/* A client may send a pipeline and close without reading, so the first reply causes a reset. The
 * rest of the pipeline must still run, as it would have without backpressure. */
static bool outlives_reset(struct connection *connection)
{
    return session_may_be_slowed(resp_conn_of(connection)->session);
}

static const struct connection_protocol RESP_PROTOCOL = {
    .lane = TRANSPORT_CLIENTS,
    .kept_bytes = RESP_BUFFER_KEPT_BYTES,
    .turn_bytes_max = SIZE_MAX, /* replies are made as the client takes them */
    .room = resp_input_room,
    .take = resp_input_take,
    .on_read = resp_input_on_read,
    .refill = resp_probe_refill,
    .on_sent = resp_output_on_sent,
    .on_broken = on_broken,
    .has_more = has_more,
    .outlives_reset = outlives_reset,
};

static void keep_alive(const struct resp_conn *conn)
{
    uint32_t seconds = conn->common->options.keepalive_seconds;
    int idle = seconds > INT16_MAX ? INT16_MAX : (int)seconds;
    if (idle > 0) {
        connection_keep_alive(&conn->socket, idle,
                              idle < KEEPALIVE_QUESTIONS ? 1 : idle / KEEPALIVE_QUESTIONS);
    }
}

void resp_conn_open(struct resp_common *common, int descriptor, const struct tls_context *tls,
                    const struct resp_origin *origin)
{
    size_t address_bytes = strlen(origin->address) + 1;
    struct resp_conn *conn = mem_alloc_zeroed(1, sizeof(*conn) + address_bytes);
    memcpy(conn->address, origin->address, address_bytes);
    conn->is_unchecked = origin->is_unchecked;
    conn->common = common;
    conn->may_be_tls = tls == NULL && common->options.detects_tls;
    conn->parser = resp_parser_create();
    struct session_options options = {
        .kind = common->options.kind,
        .owner = conn,
        .address = origin->address,
        .local_address = origin->local_address,
        .descriptor = descriptor,
        .has_tls = tls != NULL,
        .is_unix = origin->is_unix,
        .is_on_plain_port = common->options.is_on_plain_port,
    };
    conn->session = session_open(resp_conn_executor(conn), &options);
    set_output_bounds(conn);
    connection_init(&conn->socket, common->loop, &RESP_PROTOCOL, session_output(conn->session),
                    &common->traffic);
    connection_open(&conn->socket, descriptor);
    keep_alive(conn);
    list_push_back(&common->conns, &conn->link);
    if (tls != NULL) {
        connection_secure(&conn->socket, tls, slice_of(NULL, 0));
    }
    resp_input_update(conn);
}

/* Whether it has needed AUTH for longer than a stranger may. */
static bool is_late_stranger(struct resp_conn *conn)
{
    (void)resp_input_review_login(conn);
    if (!conn->is_stranger) {
        conn->stranger_since_ms = 0;
        return false;
    }
    if (conn->stranger_since_ms == 0) {
        conn->stranger_since_ms = resp_conn_now_ms(conn);
    }
    return resp_conn_now_ms(conn) - conn->stranger_since_ms >= RESP_STRANGER_MS;
}

static bool awaits_turn(const struct resp_conn *conn)
{
    return session_awaits_turn(conn->session) || conn->socket.intake.state == INTAKE_QUEUED;
}

void resp_conn_tick(struct resp_conn *conn)
{
    if (conn->is_left) {
        resp_conn_close(conn);
        return;
    }
    uint64_t now = resp_conn_now_ms(conn);
    uint64_t idle_ms = conn->common->options.idle_timeout_seconds * UINT64_C(1000);
    bool is_waiting = session_unanswered(conn->session) > 0 || conn->hold == HOLD_STALLED ||
                      conn->socket.intake.state == INTAKE_QUEUED ||
                      session_is_listener(conn->session);
    if (idle_ms > 0 && !is_waiting && now - conn->socket.active_ms >= idle_ms) {
        logger_log(LOGGER_VERBOSE, "Client %s: closed, it was idle.", conn->address);
        resp_conn_close(conn);
        return;
    }
    if (connection_shakes_too_long(&conn->socket)) {
        (void)resp_conn_close_with(conn, "closed, its TLS handshake was not finished in time");
        return;
    }
    if (conn->socket.intake.state != INTAKE_QUEUED && awaits_turn(conn)) {
        intake_note_slowed(&conn->socket);
    }
    if (conn->socket.has_ended && awaits_turn(conn)) {
        conn->ended_ms = now;
    }
    if (conn->socket.has_ended &&
        (now - conn->ended_ms >= RESP_HALF_CLOSED_MS || !resp_probe_tick(conn))) {
        resp_conn_close(conn);
        return;
    }
    if (is_late_stranger(conn)) {
        (void)resp_conn_close_with(conn, "closed, it did not authenticate in time");
        return;
    }
    if (!resp_output_survives_limits(conn)) {
        return;
    }
    resp_input_tick(conn);
    connection_trim(&conn->socket);
    resp_input_note_buffers(conn);
    set_output_bounds(conn); /* CONFIG SET may have changed them */
}

void resp_conn_check_leaving(struct resp_conn *conn)
{
    if (!conn->is_leaving && !conn->is_left && awaits_turn(conn) &&
        connection_is_hung_up(&conn->socket)) {
        conn->is_leaving = true;
        conn->common->leaving_count++;
    }
}

void resp_conn_dismiss_if_overdue(struct resp_conn *conn)
{
    const uint64_t timeout_ms = replica_options(conn->common->loop->replica)->request_timeout_ms;
    if (conn->is_leaving && !conn->is_finished && awaits_turn(conn) &&
        resp_conn_now_ms(conn) - conn->socket.active_ms >= timeout_ms) {
        resp_warn(conn->common,
                  "closed at maxclients, it hung up and its write has waited for request-timeout",
                  conn->address);
        conn->is_finished = true;
        forward_window_abandon(conn->session);
        executor_protocol_error(
            resp_conn_executor(conn), conn->session,
            "max number of clients reached; the remaining commands were not executed");
    }
}

void resp_conn_drain(struct resp_conn *conn)
{
    if (conn->is_left) {
        resp_conn_close(conn);
        return;
    }
    if (resp_output_is_over(conn)) {
        resp_output_close(conn);
        return;
    }
    resp_input_update(conn);
}

void resp_conn_close(struct resp_conn *conn)
{
    conn->common->leaving_count -= conn->is_leaving;
    list_remove(&conn->link);
    connection_close(&conn->socket);
    session_close(conn->session);
    resp_parser_destroy(conn->parser);
    mem_free(conn);
}

bool resp_conn_has_tls(const struct resp_conn *conn, int descriptor)
{
    return conn->socket.descriptor == descriptor && conn->socket.tls != NULL;
}

struct resp_conn *resp_conn_at(struct list *link)
{
    return LIST_MEMBER(link, struct resp_conn, link);
}
