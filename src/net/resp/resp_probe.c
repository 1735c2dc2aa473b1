/* resp_probe.c -- finds out whether the client of a slow query is gone.
 *
 * A client that has closed its socket looks like one that has closed only its sending side, and
 * waits for replies. Only sending tells them apart: a closed socket answers with a reset. So the
 * first byte of the reply is sent ahead. If the query fails afterwards, its error becomes the only
 * element of the aggregate that this byte has begun.
 */
#include <poll.h>

#include "net/resp/resp_conn_internal.h"

enum { PROBE_AFTER_MS = 1000 };

bool resp_probe_tick(struct resp_conn *conn)
{
    if (conn->early_type != 0) {
        struct pollfd reset = {.fd = conn->socket.descriptor};
        return poll(&reset, 1, 0) <= 0;
    }
    if (resp_conn_now_ms(conn) - conn->ended_ms >= PROBE_AFTER_MS &&
        resp_conn_unsent_bytes(conn) == 0) {
        conn->early_type = session_expected_type(conn->session);
        conn->early_at = conn->socket.sent_bytes;
    }
    if (conn->early_type != 0) {
        buf_append_byte(session_output(conn->session), (uint8_t)conn->early_type);
        connection_send(&conn->socket);
    }
    return true;
}

void resp_probe_refill(struct connection *connection)
{
    struct resp_conn *conn = resp_conn_of(connection);
    if (conn->early_type == 0) {
        return;
    }
    struct buf *output = session_output(conn->session);
    const size_t at = connection->sent_bytes == conn->early_at; /* the byte may still be there */
    if (buf_size(output) <= at) {
        return;
    }
    if (buf_slice(output).bytes[at] == (uint8_t)conn->early_type) {
        buf_consume(output, 1);
    } else {
        const struct slice head =
            conn->early_type == '%' ? SLICE_LITERAL("1\r\n+error\r\n") : SLICE_LITERAL("1\r\n");
        buf_insert(output, at, head.bytes, head.size);
    }
    conn->early_type = 0;
}
