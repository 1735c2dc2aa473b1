/* resp_server.h -- Redis clients: listeners, connections, the bytes in and out.
 *
 * One connection is one session of the executor. What it sends is parsed and executed as it comes
 * in; the replies leave with transport_flush. A client that does not read its replies is not read
 * from either, and is closed at the output limit.
 */
#ifndef QUORUM_NET_RESP_RESP_SERVER_H
#define QUORUM_NET_RESP_RESP_SERVER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/result.h"
#include "client/session.h"
#include "net/listener.h"
#include "net/loop.h"
#include "tls/tls_context.h"

struct resp_server;

struct resp_server_options {
    enum session_kind kind;            /* of its clients: SESSION_RESP, or SESSION_SENTINEL */
    bool is_on_plain_port;             /* as in struct session_options */
    bool detects_tls;                  /* a client of the plain port may begin a TLS handshake */
    bool is_tls_alone;                 /* those who come by the plain port speak TLS, too */
    const char *const *bind_addresses; /* numeric or names; copied */
    uint32_t bind_addresses_count;
    uint16_t ports[DOORS_COUNT]; /* 0: any free one, see resp_server_port */
    bool is_running;             /* of a listener: as in struct listener_options */
    uint32_t backlog;
    uint32_t clients_max;            /* "ERR max number of clients reached" beyond it */
    uint64_t spare_descriptors;      /* left for clients beyond the configured limits */
    uint32_t bulk_bytes_max;         /* proto-max-bulk-len */
    uint64_t query_buffer_bytes_max; /* client-query-buffer-limit: closed beyond it */
    uint64_t output_bytes_hard;      /* closed beyond it; 0: no limit */
    uint64_t output_bytes_soft;      /* closed when over it for output_soft_seconds */
    uint32_t output_soft_seconds;
    /* The same for those who are subscribed to channels. */
    uint64_t subscriber_bytes_hard;
    uint64_t subscriber_bytes_soft;
    uint32_t subscriber_soft_seconds;
    /* And for those who replicate the data. */
    uint64_t replica_bytes_hard;
    uint64_t replica_bytes_soft;
    uint32_t replica_soft_seconds;
    uint32_t idle_timeout_seconds; /* timeout; 0: never */
    uint32_t keepalive_seconds;    /* tcp-keepalive; 0: off */
    bool is_protected;             /* protected-mode with no password: loopback only */
};

/* Nobody can connect before resp_server_listen. */
struct resp_server *resp_server_create(struct loop *loop,
                                       const struct resp_server_options *options);

/* Those who come by the port for TLS from now on speak it so; borrowed until there is another. */
void resp_server_set_tls(struct resp_server *server, const struct tls_context *tls);

/* Takes options changed by CONFIG SET; addresses and ports stay as they are. */
void resp_server_set_options(struct resp_server *server, const struct resp_server_options *options);

/* Listens at the addresses and one port of options as well, which may be those of before. Logs and
 * returns RESULT_IO when one cannot be bound (naming it). */
MUST_CHECK enum result resp_server_listen(struct resp_server *server, enum door door,
                                          const struct resp_server_options *options,
                                          struct listener **out);

/* Also listens on a Unix socket, until the server drains or closes. A failure is logged. */
MUST_CHECK enum result resp_server_listen_unix(struct resp_server *server, const char *path,
                                               uint32_t mode);

/* Listens there alone from now on; NULL: the door is closed. Clients stay connected. */
void resp_server_move(struct resp_server *server, enum door door, struct listener *listener);

/* 0: the door is closed. */
uint16_t resp_server_port(const struct resp_server *server, enum door door);

/* Whether the client of a descriptor speaks TLS. */
bool resp_server_has_tls(const struct resp_server *server, int descriptor);

/* A session of a RESP connection was touched: continue executing what it has sent, have sent what
 * it is owed, or close it. Called for every touched session at the end of a turn. */
void resp_server_serve(struct resp_server *server, struct session *session);

/* Housekeeping about once a second: idle clients, soft output limits, listeners after EMFILE. */
void resp_server_tick(struct resp_server *server);

/* No further connections; closes those that are idle and unanswered ones as they are answered. */
void resp_server_drain(struct resp_server *server);

struct resp_server_stats {
    uint64_t connections_received;
    uint64_t connections_rejected;
    uint64_t query_limit_closes;  /* clients closed by client-query-buffer-limit */
    uint64_t output_limit_closes; /* clients closed by client-output-buffer-limit */
    uint64_t input_bytes;
    uint64_t output_bytes;
};
void resp_server_get_stats(const struct resp_server *server, struct resp_server_stats *out);
void resp_server_reset_stats(struct resp_server *server);

/* Closes everything at once. */
void resp_server_close(struct resp_server *server);

#endif
