/* resp_output.c -- what a Redis client is owed: sending it, and closing when it is sent. The design
 * is in resp_conn.c. */
#include "client/pubsub/change_feed.h"
#include "net/resp/resp_conn_internal.h"
#include "net/resp/resp_guard.h"

bool resp_output_survives_limits(struct resp_conn *conn)
{
    struct resp_unsent unsent = {
        .bytes = resp_conn_unsent_bytes(conn),
        .now_ms = resp_conn_now_ms(conn),
        .is_subscriber = session_is_subscriber(conn->session),
        .is_stranger = conn->is_stranger,
        .is_cut = session_is_cut(conn->session),
    };
    if (session_is_replica(conn->session)) {
        unsent.is_replica = true;
        unsent.bytes += session_owed_bytes(conn->session);
    }
    const char *excess =
        resp_guard_find_excess(&conn->common->options, &unsent, &conn->soft_over_since_ms);
    conn->common->stats.output_limit_closes += excess != NULL;
    return excess == NULL || resp_conn_close_with(conn, excess);
}

bool resp_output_is_over(const struct resp_conn *conn)
{
    return (conn->is_finished || conn->socket.has_ended || conn->common->is_draining) &&
           resp_conn_is_settled(conn);
}

void resp_output_close(struct resp_conn *conn)
{
    connection_drop_input(&conn->socket);
    resp_conn_close(conn);
}

/* What a send leaves to be done: executes what a hold kept back until there is something to send
 * again. */
static void go_on(struct resp_conn *conn)
{
    while (resp_output_survives_limits(conn)) {
        if (conn->hold == HOLD_STALLED || !resp_input_may_go_on(conn) ||
            resp_conn_unsent_bytes(conn) > 0) {
            resp_input_note_buffers(conn);
            resp_input_update(conn);
            if (resp_output_is_over(conn)) {
                resp_output_close(conn);
            }
            return;
        }
        if (!resp_input_go_on(conn)) {
            return;
        }
        if (resp_conn_unsent_bytes(conn) > 0 && !session_is_cut(conn->session)) {
            connection_send(&conn->socket);
            return;
        }
    }
}

void resp_output_on_sent(struct connection *connection)
{
    struct resp_conn *conn = resp_conn_of(connection);
    conn->is_read_ahead = false;
    if (resp_conn_unsent_bytes(conn) == 0) {
        session_note_taken(conn->session); /* what waited for room is answered when it is served */
    }
    go_on(conn);
}

/* Has the replies made that waited for the client to take the others. */
static void refill(struct resp_conn *conn)
{
    if (resp_conn_unsent_bytes(conn) == 0) {
        session_refill(conn->session);
        turn_share_use(&conn->common->loop->share, resp_conn_unsent_bytes(conn));
    }
}

/* Whether the client talks with another process from now on (SCRIPT DEBUG). The loop tells epoll in
 * its next turn that it does not watch the socket any more. Were it closed before, epoll would go
 * on to tell of it, for the other process has it open. */
static bool is_handed_over(struct resp_conn *conn)
{
    if (!conn->is_left && resp_conn_unsent_bytes(conn) == 0 && !conn->socket.is_full &&
        session_debug(conn->session)) {
        conn->is_left = true;
        connection_want_input(&conn->socket, false);
    }
    return conn->is_left;
}

void resp_conn_serve(struct resp_conn *conn)
{
    if (session_is_evicted(conn->session)) {
        (void)resp_conn_close_with(
            conn, "closed, it uses the most memory of all clients, and their total is over "
                  "maxmemory-clients or this node's available memory");
        return;
    }
    if (session_is_killed(conn->session)) {
        resp_conn_close(conn);
        return;
    }
    conn->is_finished = conn->is_finished || session_is_closing(conn->session);
    if (!conn->has_had_feed && change_feed_is_on(conn->session)) {
        conn->has_had_feed = true;
        connection_limit_unsent(&conn->socket);
    }
    refill(conn);
    if (is_handed_over(conn)) {
        return;
    }
    resp_input_end_stall(conn);
    if (resp_input_may_go_on(conn) && !resp_input_go_on(conn)) {
        return;
    }
    if (session_is_cut(conn->session)) {
        (void)resp_output_survives_limits(conn);
        return;
    }
    if (conn->socket.is_full) {
        /* The socket was full a moment ago and will tell when it is not. */
        if (resp_output_survives_limits(conn)) {
            resp_input_note_buffers(conn);
            resp_input_update(conn);
        }
    } else if (resp_conn_unsent_bytes(conn) == 0) {
        go_on(conn);
    } else {
        connection_send(&conn->socket);
    }
}
