/* resp_conn.h -- one Redis client's connection; private to resp_server.c and resp_conn.c.
 *
 * What all connections have in common is in struct resp_common, which the server owns and which
 * outlives them.
 */
#ifndef QUORUM_NET_RESP_RESP_CONN_H
#define QUORUM_NET_RESP_RESP_CONN_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "net/client_warning.h"
#include "net/connection.h"
#include "net/resp/resp_server.h"

struct executor;
struct resp_conn;

struct resp_common {
    struct loop *loop;
    struct resp_server_options options; /* its addresses are not to be looked at */
    struct resp_server_stats stats;
    struct connection_traffic traffic;
    struct list conns;
    uint32_t leaving_count; /* see resp_conn_check_leaving */
    bool is_draining;
    const struct tls_context *tls; /* of those who come by the port for TLS */
    struct client_warnings warnings;
};

/* Logs a warning about a client, at most one a second for all of them together. */
void resp_warn(struct resp_common *common, const char *what, const char *address);

/* Records in the audit log that protected mode has refused a client. */
void resp_audit_protected(struct executor *executor, const char *address);

/* Where a connection comes from. Addresses are "host:port" texts. */
struct resp_origin {
    const char *address;
    const char *local_address;
    bool is_unix;
    /* Protected mode applies to the client, but the node still waits for its first users. */
    bool is_unchecked;
};

/* Takes ownership of a connected socket and opens its session. tls: NULL for a plain socket. */
void resp_conn_open(struct resp_common *common, int descriptor, const struct tls_context *tls,
                    const struct resp_origin *origin);

/* As resp_server_serve; the connection may be gone afterwards. */
void resp_conn_serve(struct resp_conn *conn);

/* Counts the connection as leaving if its client has hung up while a write waits for its turn. It
 * is still served, because the client may have closed only its sending side. */
void resp_conn_check_leaving(struct resp_conn *conn);

/* If a leaving connection has waited for request-timeout, replies with an error instead of running
 * its remaining commands. The connection closes after that reply. */
void resp_conn_dismiss_if_overdue(struct resp_conn *conn);

/* Once a second: time limits, memory to give back. The connection may be gone afterwards. */
void resp_conn_tick(struct resp_conn *conn);

/* Closes a connection of which nothing is owed any more; others close as they are answered. */
void resp_conn_drain(struct resp_conn *conn);

/* Closes at once. */
void resp_conn_close(struct resp_conn *conn);

/* Whether it is the connection of that descriptor, and speaks TLS. */
bool resp_conn_has_tls(const struct resp_conn *conn, int descriptor);

/* The connection whose link in resp_common's list this is. */
struct resp_conn *resp_conn_at(struct list *link);

#endif
