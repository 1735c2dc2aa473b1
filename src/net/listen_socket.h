/* listen_socket.h -- opens one listening TCP or Unix socket; what listener.h accepts on. */
#ifndef QUORUM_NET_LISTEN_SOCKET_H
#define QUORUM_NET_LISTEN_SOCKET_H

#include <stdbool.h>
#include <stdint.h>

#include "base/result.h"

struct listen_socket {
    int descriptor; /* non-blocking, close-on-exec; the caller closes it */
    uint16_t port;  /* the one in use */
};

struct listen_socket_options {
    uint16_t port;    /* 0: any free one */
    uint32_t backlog; /* 0: the system's limit */
    /* The event loop turns: names other than localhost are not looked up, for that may take long.
     */
    bool is_running;
    /* Sockets that listen_socket_share has been called for may have the same address and port. */
    bool is_shared;
};

/*
 * Resolves, binds and listens.
 *
 * address: numeric, a name (its first IPv4 address, else IPv6), "*" (every IPv4 address) or "::*"
 * (every IPv6 address); a '-' before it, as in redis.conf, means: only if this machine has it.
 * Every failure is logged, naming the address: RESULT_NOT_FOUND when the machine lacks an address
 * that it may lack, RESULT_IO else.
 */
MUST_CHECK enum result listen_socket_open(const char *address,
                                          const struct listen_socket_options *options,
                                          struct listen_socket *out);

/* Listens at a path, which gets this mode unless it is 0. Replaces a socket on which nobody
 * listens. RESULT_IO is logged with its remedy. */
MUST_CHECK enum result listen_socket_open_unix(const char *path, uint32_t mode, uint32_t backlog,
                                               struct listen_socket *out);

/* Whether other sockets of this user may listen at the same address and port. */
void listen_socket_share(int descriptor, bool is_shared);

#endif
