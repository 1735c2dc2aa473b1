/* transport.h -- what the connections of a loop share: one system call that reads for all who have
 * sent something in a turn, one that writes to all who are owed something. A single connection is
 * in connection.h.
 */
#ifndef QUORUM_NET_TRANSPORT_H
#define QUORUM_NET_TRANSPORT_H

#include <stdbool.h>

struct loop;
struct transport;

/* Whose bytes leave together. */
enum transport_lane {
    TRANSPORT_PEERS,   /* as soon as the turn knows what they are to be told */
    TRANSPORT_CLIENTS, /* at its very end */
    TRANSPORT_LANES_COUNT,
};

/* loop->base is there, and is freed after the transport. */
struct transport *transport_create(struct loop *loop);

/* All connections have been closed. NULL is allowed. */
void transport_destroy(struct transport *transport);

/* Sends all that connections of the lane have asked to have sent (connection_send). */
void transport_flush(struct transport *transport, enum transport_lane lane);

/* At the end of each turn: whether clients wait for what a peer is going to say. If so, and one
 * says something in the next turn, the small requests of that turn are read in the one after it:
 * the answers leave sooner, and fewer calls read more. */
void transport_await_peers(struct transport *transport, bool is_awaiting);

/* Whether several connections share a system call (socket_batch.h). */
bool transport_has_io_uring(const struct transport *transport);

#endif
