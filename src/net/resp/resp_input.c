/* resp_input.c -- what a Redis client sends: reading it, and giving its commands to the executor.
 * The design is in resp_conn.c. */
#include <stdio.h>

#include "base/min_max.h"
#include "net/resp/resp_conn_internal.h"
#include "net/resp/resp_guard.h"
#include "replica/service.h"
#include "tls/tls_stream.h"

enum {
    /* One read, in which a command with 64 KB comes whole; behind the begin of a large one more and
     * more, as it has really been sent. */
    RESP_READ_BYTES = 128 * 1024,
    RESP_READ_BYTES_MIN = 16 * 1024,
    RESP_READ_BYTES_MAX = 1024 * 1024,
    RESP_LARGE_BYTES = 1024 * 1024, /* of a command: the length it gives is believed */
    /* What a client in WAIT or CLIENT PAUSE may send ahead; a disconnect after more is not seen. */
    RESP_PUT_OFF_INPUT_BYTES_MAX = 1024 * 1024,
    RESP_NOT_READING_MS = 500, /* with a full socket: the client is not just slow */
};

/* ---- Executing ---- */

static enum hold hold_now(const struct resp_conn *conn)
{
    if (session_is_busy(conn->session)) {
        return HOLD_UNANSWERED;
    }
    uint64_t hold_bytes = resp_guard_output_hold_bytes(&conn->common->options, conn->is_stranger);
    return resp_conn_unsent_bytes(conn) >= hold_bytes ? HOLD_OUTPUT : HOLD_NONE;
}

static void warn_of(struct resp_conn *conn, const char *what, const char *error)
{
    char text[256];
    (void)snprintf(text, sizeof(text), "%s%s", what, error);
    resp_warn(conn->common, text, conn->address);
}

/* Executes one parsed command; answers whether its bytes are used up. */
static bool execute_command(struct resp_conn *conn, const struct resp_command *command,
                            bool is_inline)
{
    if (command->arguments_count == 0) {
        return true;
    }
    if (resp_guard_is_http(command, is_inline)) {
        conn->is_hostile = true;
        conn->is_finished = true;
        return true;
    }
    conn->hold = hold_now(conn);
    if (conn->hold != HOLD_NONE) {
        return false;
    }
    uint32_t wrong_passwords = session_wrong_passwords(conn->session);
    if (executor_execute(resp_conn_executor(conn), conn->session, command->arguments,
                         command->arguments_count) == EXECUTE_STALLED) {
        conn->hold = HOLD_STALLED;
        return false;
    }
    if (session_wrong_passwords(conn->session) != wrong_passwords) {
        resp_warn(conn->common, "sent a wrong password", conn->address);
    }
    conn->is_finished = session_is_closing(conn->session) || session_is_killed(conn->session);
    return true;
}

/* Applies protected mode to a client that connected before the first users were in effect. */
static void check_protection(struct resp_conn *conn)
{
    struct executor *executor = resp_conn_executor(conn);
    conn->is_unchecked = executor_awaits_users(executor);
    if (conn->common->options.is_protected && executor_is_open(executor)) {
        resp_audit_protected(executor, conn->address);
        conn->is_denied = true;
        conn->is_finished = true;
    }
}

bool resp_input_review_login(struct resp_conn *conn)
{
    if (!conn->has_certificate && connection_has_certificate(&conn->socket)) {
        conn->has_certificate = true;
        session_note_certificate(conn->session);
        certificate_login_begin(conn->session, &conn->common->loop->certificates, &conn->socket);
    }
    /* A client that logs in by certificate may stay idle, and its first command may be large. */
    const bool is_pending = conn->has_certificate && certificate_login_is_pending(conn->session);
    conn->is_stranger = !is_pending && session_needs_auth(conn->session);
    return is_pending || conn->is_stranger;
}

/* While a write waits for its cold values, the disk can work on those of the next commands. */
static void look_ahead(struct resp_conn *conn, struct slice bytes, const struct resp_limits *limits)
{
    enum { COMMANDS_MAX = 256 };
    struct resp_parser *parser = resp_parser_create();
    struct resp_command command;
    const char *error = NULL;
    for (uint32_t i = 0;
         i < COMMANDS_MAX && bytes.size > 0 &&
         resp_parse(parser, bytes, limits, &command, &error) == PARSE_DONE &&
         (command.arguments_count == 0 ||
          session_look_ahead(conn->session, command.arguments, command.arguments_count));
         i++) {
        bytes = slice_of(bytes.bytes + command.consumed, bytes.size - command.consumed);
    }
    resp_parser_destroy(parser);
}

/* Executes the whole commands at the front of bytes; answers how many bytes they were. */
static size_t execute(struct resp_conn *conn, struct slice bytes)
{
    size_t done = 0;
    conn->hold = HOLD_NONE;
    if (conn->is_unchecked) {
        check_protection(conn);
    }
    bool may_change = resp_input_review_login(conn);
    const struct resp_server_options *options = &conn->common->options;
    struct resp_limits limits = resp_guard_limits(options, conn->is_stranger);
    while (done < bytes.size && !conn->is_finished) {
        struct resp_command command;
        const char *error = NULL;
        const uint8_t *at = bytes.bytes + done;
        enum parse parsed =
            resp_parse(conn->parser, slice_of(at, bytes.size - done), &limits, &command, &error);
        if (parsed == PARSE_MORE) {
            break;
        }
        if (parsed == PARSE_BAD) {
            warn_of(conn, "closed: ", error);
            executor_protocol_error(resp_conn_executor(conn), conn->session, error);
            conn->is_finished = true;
            break;
        }
        if (!execute_command(conn, &command, *at != '*')) {
            if (session_wants_look_ahead(conn->session)) {
                look_ahead(conn,
                           slice_of(at + command.consumed, bytes.size - done - command.consumed),
                           &limits);
            }
            break;
        }
        done += command.consumed;
        if (may_change) {
            may_change = resp_input_review_login(conn);
            limits = resp_guard_limits(options, conn->is_stranger);
        }
    }
    return conn->is_finished ? bytes.size : done;
}

/* A partly received command counts with its announced size, as in Redis, so that a client above
 * maxmemory-clients is closed at once. While requests may have to queue (intake_is_crowded), a
 * command below that limit counts only with its buffer, because they do not all arrive at once. */
static void note_input(struct resp_conn *conn, size_t bytes)
{
    uint64_t announced = bytes == 0 ? 0 : bytes + resp_parser_missing_bytes(conn->parser);
    session_note_announced(conn->session, announced);
    if (announced > bytes + 1 && intake_is_crowded(&conn->socket)) {
        const uint64_t max = replica_options(conn->common->loop->replica)->clients_bytes_max;
        announced = max != 0 && announced >= max ? announced : bytes;
    }
    session_note_input(conn->session, bytes, max_u64(conn->socket.input.capacity, announced));
}

void resp_input_note_buffers(struct resp_conn *conn)
{
    note_input(conn, buf_size(&conn->socket.input));
}

size_t resp_input_take(struct connection *connection, struct slice bytes)
{
    struct resp_conn *conn = resp_conn_of(connection);
    if (conn->may_be_tls && bytes.size > 0) {
        conn->may_be_tls = conn->common->tls != NULL && tls_stream_is_handshake(bytes);
        if (conn->may_be_tls) {
            return 0; /* resp_input_on_read begins the handshake */
        }
    }
    note_input(conn, bytes.size);
    size_t done = execute(conn, bytes);
    size_t left = bytes.size - done;
    if (done > 0) {
        intake_end(connection);
    }
    if (left >= RESP_LARGE_BYTES) {
        session_note_large(conn->session, left + resp_parser_missing_bytes(conn->parser));
    }
    return done;
}

/* ---- Reading ---- */

/* Reading ahead ends before the next read could make survives_limits close the client. */
static bool has_room_ahead(const struct resp_conn *conn)
{
    uint64_t max = resp_guard_query_bytes_max(&conn->common->options, conn->is_stranger);
    uint64_t bytes = buf_size(&conn->socket.input) + (uint64_t)RESP_READ_BYTES_MAX;
    return (max == 0 || bytes <= max) && bytes <= session_input_bytes_max(conn->session);
}

void resp_input_tick(struct resp_conn *conn)
{
    if (conn->socket.is_full && conn->hold != HOLD_NONE && !conn->is_stranger && !conn->is_left &&
        resp_conn_now_ms(conn) - conn->socket.active_ms >= RESP_NOT_READING_MS) {
        conn->is_read_ahead = true;
    }
    if (conn->hold != HOLD_NONE && !conn->is_left) { /* A query may have turned out to be slow. */
        resp_input_update(conn);
    }
}

/* The expected size of the partly received command that could run next, or 0. */
static uint64_t count_arriving_bytes(const struct resp_conn *conn)
{
    const size_t kept = buf_size(&conn->socket.input);
    return kept == 0 || conn->hold != HOLD_NONE || session_is_blocked(conn->session)
               ? 0
               : max_u64(kept + resp_parser_missing_bytes(conn->parser),
                         resp_parser_estimate_bytes(conn->parser));
}

void resp_input_update(struct resp_conn *conn)
{
    /* A disconnect shows only after all the input before it. A blocked client that has left must
     * not get an element, so it is read until survives_limits closes it, as in Redis. */
    bool is_watched = (session_is_put_off(conn->session) &&
                       buf_size(&conn->socket.input) < RESP_PUT_OFF_INPUT_BYTES_MAX) ||
                      (conn->is_read_ahead && has_room_ahead(conn));
    bool is_wanted = session_is_blocked(conn->session) ||
                     ((conn->hold == HOLD_NONE || is_watched) && !conn->is_finished);
    is_wanted &= !conn->common->is_draining;
    if (!intake_admits(&conn->socket, buf_size(&conn->socket.input),
                       is_wanted ? count_arriving_bytes(conn) : 0)) {
        resp_input_note_buffers(conn);
        is_wanted = false;
    }
    conn->socket.intake.is_no_evict =
        conn->socket.intake.state != INTAKE_NONE && session_is_no_evict(conn->session);
    connection_want_input(&conn->socket, is_wanted);
}

/* Behind the begin of a command: what it certainly lacks, but never more than doubles what the
 * client has sent of it, for a length is only its word. */
size_t resp_input_room(struct connection *connection)
{
    const struct resp_conn *conn = resp_conn_of(connection);
    size_t kept = buf_size(&connection->input);
    if (kept == 0) {
        return intake_limit_read(connection, RESP_READ_BYTES);
    }
    uint64_t least = connection->is_streaming ? RESP_READ_BYTES : RESP_READ_BYTES_MIN;
    uint64_t trusted = max_u64(kept, least);
    uint64_t wanted = max_u64(resp_parser_missing_bytes(conn->parser), least);
    return intake_limit_read(connection, min_u64(wanted, min_u64(trusted, RESP_READ_BYTES_MAX)));
}

/* Holds the input to its limits; answers whether the connection lives. */
static bool survives_limits(struct resp_conn *conn)
{
    uint64_t max = resp_guard_query_bytes_max(&conn->common->options, conn->is_stranger);
    if (conn->is_hostile) {
        return resp_conn_close_with(conn, "closed, it sent HTTP to the Redis port; this may be a "
                                          "cross-protocol attack from a web page");
    }
    if (conn->is_denied) {
        return resp_conn_close_with(conn, "refused by protected-mode");
    }
    if (max > 0 && buf_size(&conn->socket.input) > max) {
        conn->common->stats.query_limit_closes++;
        char text[128];
        (void)snprintf(text, sizeof(text),
                       "closed, its command is larger than client-query-buffer-limit (%llu bytes)",
                       (unsigned long long)max);
        return resp_conn_close_with(conn, text);
    }
    if (!session_input_fits(conn->session)) {
        return resp_conn_close_with(conn, "closed, its command does not fit in this node's memory");
    }
    return true;
}

/* The connection may be gone afterwards. */
static void begin_tls(struct resp_conn *conn)
{
    struct buf first = conn->socket.input;
    buf_init(&conn->socket.input);
    conn->may_be_tls = false;
    session_note_tls(conn->session);
    connection_secure(&conn->socket, conn->common->tls, buf_slice(&first));
    buf_deinit(&first);
}

void resp_input_on_read(struct connection *connection)
{
    struct resp_conn *conn = resp_conn_of(connection);
    if (conn->may_be_tls && buf_size(&connection->input) > 0) {
        begin_tls(conn);
        return;
    }
    resp_input_note_buffers(conn);
    if (connection->has_ended) {
        if (resp_conn_is_settled(conn)) {
            resp_conn_close(conn);
            return;
        }
        conn->ended_ms = resp_conn_now_ms(conn);
    }
    if (survives_limits(conn)) {
        resp_input_update(conn);
    }
}

/* ---- Behind a hold ---- */

void resp_input_end_stall(struct resp_conn *conn)
{
    enum hold hold = hold_now(conn);
    if (conn->hold == HOLD_STALLED && hold != HOLD_NONE) {
        conn->hold = hold;
    }
}

bool resp_input_may_go_on(const struct resp_conn *conn)
{
    return conn->hold != HOLD_NONE && !conn->is_finished && hold_now(conn) == HOLD_NONE;
}

bool resp_input_go_on(struct resp_conn *conn)
{
    size_t before = buf_size(&conn->socket.input);
    connection_take_kept(&conn->socket);
    size_t left = buf_size(&conn->socket.input);
    resp_input_note_buffers(conn);
    turn_share_use(&conn->common->loop->share, before - left); /* nothing was read in this turn */
    return survives_limits(conn);
}
