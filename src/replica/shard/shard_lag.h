/* shard_lag.h -- measures how long messages queue on the links to the nodes of other shards.
 *
 * Calls, moves, events and questions share one link in each direction, so each can delay the
 * others. A sender adds the lag to its timeouts, and a busy link then causes waiting, not resends.
 *
 * Each message has the time at which it was sent. The lag grows when bytes arrive further apart
 * than they were sent, so the two clocks need not agree. The receiver reports it to the sender in
 * SHARD_MESSAGE_LAG. A silent node has no lag, so a dead one is noticed as soon as on an idle link.
 */
#ifndef QUORUM_REPLICA_SHARD_SHARD_LAG_H
#define QUORUM_REPLICA_SHARD_SHARD_LAG_H

#include <stdbool.h>
#include <stdint.h>

struct replica;
struct shard_message;

/* A node from which no byte has arrived for this long is silent. */
enum { SHARD_LINK_SILENT_MS = 400 };

struct node_lag {
    uint64_t node;         /* a hash of its address */
    uint64_t arrived_ms;   /* of its last bytes */
    uint64_t sent_ms;      /* of those bytes, on its clock */
    bool is_incomplete;    /* their message is still arriving */
    uint64_t recent_bytes; /* shrinks with time */
    uint64_t inbound_ms;
    uint64_t lagging_ms;       /* since when inbound_ms is not negligible; 0: it is */
    uint64_t reported_ms;      /* when this node last reported inbound_ms */
    uint64_t outbound_ms;      /* as the other node has reported it */
    uint64_t outbound_sent_ms; /* of that report, on its clock */
};

/* The lag of both directions together. It is 0 if it is negligible, or if the node is silent.
 * Without an address, the result is the highest lag of the shard's nodes. */
uint64_t shard_lag_ms(const struct replica *replica, uint32_t shard, const char *address);

/* A message from a node of this cluster has arrived, or a further part of it. */
void shard_lag_note_arrival(struct replica *replica, const struct shard_message *message,
                            bool is_whole);

#endif
