/* peer_shard.h -- shard links: connections to the nodes of any shard, by their Raft address.
 *
 * A shard link is a struct peer_link at the caller and a struct peer_conn at the acceptor, with the
 * same dialling, TLS, secret, frames and fragments as a link between members. It differs in this:
 *
 *   - Its hello has PEER_CAPABILITY_SHARD, no cluster ID and no node IDs (wire/peer_frame.h).
 *     Membership is not checked, and no cluster ID is adopted from it.
 *   - It carries only SHARD frames, and no other link carries them.
 *   - It is dialled only when there is a message, and closed when it has been idle for a minute.
 *   - It is in its own lists, with its own limits, and uses the clients' range of descriptors. The
 *     links between members therefore never compete with it.
 *
 * Only the files of this directory include this header.
 */
#ifndef QUORUM_NET_PEER_PEER_SHARD_H
#define QUORUM_NET_PEER_PEER_SHARD_H

#include <event2/event_struct.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/list.h"

struct peer_net;
struct peer_link;
struct peer_conn;

enum {
    PEER_SHARD_BACKOFF_MS_MAX = 500,
    PEER_SHARD_IDLE_MS = 60 * 1000,
    PEER_SHARD_BUCKETS = 256,
};

/* What a struct peer_link has in addition if it is a shard link. */
struct peer_shard_link {
    struct list in_bucket;
    struct buf waiting; /* messages as slices, until the link is up */
    uint64_t used_ms;   /* when it was last given a message */
    uint64_t retry_ms;  /* it is not dialled before this time */
    bool is_unreachable_logged;
};

/* All shard links of a node. */
struct peer_shards {
    struct list links;                       /* struct peer_link; least recently used first */
    struct list buckets[PEER_SHARD_BUCKETS]; /* the same links, by the hash of their address */
    struct list conns;                       /* struct peer_conn, after the hello */
    uint32_t links_count, conns_count;
    uint32_t count_max;       /* of each list; one more closes the one that was idle longest */
    uint64_t queue_bytes_max; /* for one address; see peer_net_send_to_shard */
    struct event sweep;       /* closes idle links; pending only while there are links */
    struct buf own;           /* messages to this node itself, each after its 32-bit size */
    struct event own_event;
};

void peer_shards_init(struct peer_net *net);
void peer_shards_deinit(struct peer_net *net);

/* At the end of a turn: schedules the delivery of the messages that this node sent to itself. */
void peer_shards_flush(struct peer_net *net);

/* The handshake has succeeded: sends the messages that have waited for it. */
void peer_shard_on_up(struct peer_link *link);

/* The link is about to be disconnected: logs the reason if it is new, drops the waiting messages,
 * and sets the earliest time of the next dial. */
void peer_shard_on_failure(struct peer_link *link, const char *reason);

/* Moves an accepted connection, whose hello is set, to the shard links. It may close others. */
void peer_shard_admit(struct peer_conn *conn);

/* After each read: reports a message that has partly arrived. rest follows the last whole frame. */
void peer_shard_note_input(struct peer_conn *conn, struct slice rest);

#endif
