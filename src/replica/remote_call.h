/* remote_call.h -- a request to another server that speaks Redis's protocol: what is asked of the
 * program (host.h), which has the sockets.
 */
#ifndef QUORUM_REPLICA_REMOTE_CALL_H
#define QUORUM_REPLICA_REMOTE_CALL_H

#include <stdint.h>

#include "base/buf.h"

struct remote_call;

struct remote_request {
    const char *address;    /* host:port or [v6]:port; borrowed for the call */
    struct buf commands;    /* taken over */
    uint32_t replies_count; /* that they will have */
    uint64_t timeout_ms;    /* without a byte that moves */
};

enum remote_call_state {
    REMOTE_CALL_WAITS,
    REMOTE_CALL_ANSWERED,
    REMOTE_CALL_REFUSED, /* none of the server's addresses accepted the connection */
    /* It ended, or was silent for too long, before */
    REMOTE_CALL_NOT_CONNECTED, /* it was reached */
    REMOTE_CALL_NOT_SENT,      /* it had taken all commands */
    REMOTE_CALL_NOT_ANSWERED,  /* it had sent all replies */
};

#endif
