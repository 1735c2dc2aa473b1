/* peer_socket.c -- options and questions of the peer links' sockets.
 *
 * A peer whose machine lost power says nothing: the connection is half open. The dialled side
 * always has something to say, heartbeats or their answers, so unacknowledged data is the signal
 * there: TCP_USER_TIMEOUT. The accepted side may rightly hear nothing for hours (two followers), so
 * only keep-alive probes tell; nothing waits for them, a dead connection there only holds memory
 * and is replaced as soon as its peer dials anew. An option that a system lacks costs detection
 * time and nothing else, so failures to set one are passed over.
 */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>

#include "net/peer/peer_internal.h"

enum {
    KEEPALIVE_IDLE_SECONDS = 5,
    KEEPALIVE_INTERVAL_SECONDS = 2,
    USER_TIMEOUT_MS = 2000,
    /* Bytes the kernel may hold that TCP has not sent yet: without it a heartbeat would wait behind
     * megabytes of entries in the send buffer of a slow link. Bytes in flight are not counted. */
    NOT_SENT_BYTES = 256 * 1024,
};

static void set_option(int descriptor, int level, int option, int value)
{
    (void)setsockopt(descriptor, level, option, &value, sizeof(value));
}

void peer_socket_tune_dialled(const struct connection *socket)
{
    connection_keep_alive(socket, KEEPALIVE_IDLE_SECONDS, KEEPALIVE_INTERVAL_SECONDS);
    set_option(socket->descriptor, IPPROTO_TCP, TCP_USER_TIMEOUT, USER_TIMEOUT_MS);
    set_option(socket->descriptor, IPPROTO_TCP, TCP_NOTSENT_LOWAT, NOT_SENT_BYTES);
}

void peer_socket_tune_accepted(const struct connection *socket)
{
    connection_keep_alive(socket, KEEPALIVE_IDLE_SECONDS, KEEPALIVE_INTERVAL_SECONDS);
}

void peer_socket_delay_acks(int descriptor)
{
    set_option(descriptor, IPPROTO_TCP, TCP_QUICKACK, 0);
}

bool peer_socket_is_own_echo(int descriptor)
{
    struct sockaddr_storage here, there;
    memset(&here, 0, sizeof(here));
    memset(&there, 0, sizeof(there));
    socklen_t here_bytes = sizeof(here), there_bytes = sizeof(there);
    return getsockname(descriptor, (struct sockaddr *)&here, &here_bytes) == 0 &&
           getpeername(descriptor, (struct sockaddr *)&there, &there_bytes) == 0 &&
           here_bytes == there_bytes && memcmp(&here, &there, here_bytes) == 0;
}
