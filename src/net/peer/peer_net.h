/* peer_net.h -- the links to the other nodes: listener, dialler, hello, frames, queues.
 *
 * Every pair of nodes has one connection for each direction of dialling: each node sends only on
 * connections it dialled and receives only on connections it accepted, so there is nothing to
 * arbitrate when both dial at once. A dialled link that breaks is dialled again with back-off,
 * resolving the name anew (evdns), never blocking the loop.
 *
 * The hello carries cluster and node ids both ways; a wrong one is refused, logged once for each
 * cause and peer, and tried again later. Who is connected has proven these ids by a certificate, if
 * TLS is demanded, or that it belongs here, if a secret is; else nothing.
 *
 * A cluster has no id before its first entry is committed, and then the ids of its nodes, which
 * come from their names, are all that tells it from another cluster. So a node without a cluster id
 * is let in only where nobody has one, and a named node's Raft never hears it:
 *
 *   our name   the committed id; else a tentative one, adopted as below and kept in memory only;
 *              else none. Hellos carry it.
 *   acceptor   named: takes only callers of the same name; one without is refused until it has been
 *              dialled itself. Nameless: takes nameless callers. When a peer (by its id, in the set
 *              of peers) calls that has a name, that is adopted before it is answered: whoever of a
 *              named cluster dials us does so because its log says that we are its member. So
 *              does, for one that has had no leader for a while, whoever else calls it by its id.
 *   dialler    named: the answer has to carry the same name. Nameless: it has to carry none. What
 *              an answer carries is never adopted: our address for that node may be wrong.
 *
 * A node that joins (is_joining) has neither a name nor members. It dials an address by which a
 * member is found, says in its hello that it joins, and is let in there as a guest: it may ask to
 * be added, and nothing else of it is heard. Once the log lists it, members dial it: it adopts the
 * name of the first that calls it by its id. More general, who is not listed by its own log, which
 * is then behind, hears every node of its cluster that calls it by its id, and calls back at the
 * address that one tells of itself, so that its answers get there. So does one that has had no
 * leader out of its list for a while. Else the members that the log lists are the only ones.
 *
 * While the peers' ids are looked for (discovery) nothing is adopted. When our name changes, all
 * that was agreed under the former one is void: own links are dialled anew at once, and accepted
 * connections of another name are closed, for their peers to dial anew.
 *
 * Sending never blocks and never grows without bound: each link has an urgent queue (heartbeats,
 * votes, acknowledgements, read rounds, requests) and a bulk queue (entries, forwarded batches,
 * pieces of a snapshot) cut into fragments between which urgent frames pass. Pieces wait in line
 * with entries: neither starves the other, and there are few, because the receiver of a snapshot
 * asks for them one by one. At the bound a frame is dropped and the replica told that the peer is
 * unreachable; Raft sends again.
 */
#ifndef QUORUM_NET_PEER_PEER_NET_H
#define QUORUM_NET_PEER_PEER_NET_H

#include <stdbool.h>
#include <stdint.h>

#include "base/result.h"
#include "net/loop.h"
#include "tls/tls_context.h"
#include "wire/peer_message.h"

struct peer_net;

struct peer_net_options {
    const char *const *bind_addresses; /* copied */
    uint32_t bind_addresses_count;
    uint16_t port; /* 0: any free one, see peer_net_port */
    uint64_t self_id;
    uint64_t incarnation;
    uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES]; /* all zero: not known yet */
    struct peer_node_info self;                /* sent behind every hello */
    uint64_t queue_bytes_max;                  /* of each link; 0: 64 MiB plus one entry */
    uint32_t backoff_ms_min, backoff_ms_max;   /* 0: 50 and 2,000 */
    bool is_joining; /* asks to be made a member, until peer_net_set_peers lists self_id */
};

MUST_CHECK enum result peer_net_open(struct loop *loop, const struct peer_net_options *options,
                                     struct peer_net **out);
uint16_t peer_net_port(const struct peer_net *net);

/* Links with TLS. Both sides show a certificate, which has to be the node's: it names the node's
 * id, its host, or something that a pattern allows. */
struct peer_net_tls {
    const struct tls_context *accept; /* NULL, like dial: no link has TLS */
    const struct tls_context *dial;
    const char *names; /* patterns with blanks between; copied */
    /* Links without are refused. Else one that TLS fails on is made without, so that nodes can be
     * switched over one by one. */
    bool is_demanded;
};

/* Goes for links that are made from now on; those that lack what is wanted now are made anew. The
 * contexts are borrowed until the next call. */
void peer_net_set_tls(struct peer_net *net, const struct peer_net_tls *tls);

/* Whether a link would accept the certificate of a TLS connection as that of the node. */
struct connection;
bool peer_net_accepts_certificate(const struct peer_net *net, const struct connection *socket,
                                  uint64_t node, const char *address);

/* Links between nodes that share a secret, with TLS or without: see peer_proving.h. */
struct peer_net_secret {
    const char *texts; /* one, or two with a blank between, each as good; "": none. Copied */
    /* Links without are refused. Else who has none, or another one, is let in, so that nodes can be
     * switched over one by one. */
    bool is_demanded;
};

/* Goes for links that are made from now on; those that lack what is wanted now are made anew. */
void peer_net_set_secret(struct peer_net *net, const struct peer_net_secret *secret);

/* Sets whom to be linked with: dials who is new or has another address, and closes who is gone, but
 * for a moment in which it still gets what is sent to it, its removal above all. The members of a
 * configuration include this node, if it is one: that is how it knows that it is. Before the
 * members' ids are known (peer.id RAFT_ID_NONE), links by address only learn who is there, see
 * peer_net_discovered. */
struct peer_net_peer {
    uint64_t id;
    const char *address; /* host:port; copied */
};
void peer_net_set_peers(struct peer_net *net, const struct peer_net_peer *peers, uint32_t count);

/* Who leads as far as this node knows, itself included; RAFT_ID_NONE: nobody. One that is led by
 * nobody of its list for a while hears whoever calls it a member: its log may be behind. */
void peer_net_set_leader(struct peer_net *net, uint64_t leader);

/* The committed cluster id, all zero while there is none: sent and required in hellos from now on.
 * Links are dialled anew if that changes our name, and not when a tentative one is confirmed. */
void peer_net_set_cluster_id(struct peer_net *net, const uint8_t *cluster_id);

/* The cluster's level (base/level.h): who does not know it is refused, and named in the log. Its
 * program could not apply the entries that it would get. */
void peer_net_set_level(struct peer_net *net, uint32_t level);

/* Sets max-feature-level; 0: no cap. Members reconnect if that changes this node's hello. */
void peer_net_set_level_max(struct peer_net *net, uint32_t level_max);

/* The log has an entry: it is some cluster's, whether its name is known to be committed or not. So
 * only members that it lists may tell the name. */
void peer_net_set_has_log(struct peer_net *net, bool has_log);

/* Somebody says that the peer is there: tried by turns with the address of the list while it is not
 * reached, and has not told where it is itself. */
void peer_net_hint(struct peer_net *net, uint64_t peer, const char *address);

/* Whether another process with this node's ID and cluster listens at a Raft address. The first call
 * dials it; repeat the call every turn until the result is known. */
enum peer_twin { PEER_TWIN_UNKNOWN, PEER_TWIN_NONE, PEER_TWIN_FOUND };
enum peer_twin peer_net_find_twin(struct peer_net *net, const char *address,
                                  const uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES]);

/* Who answered at an address given without an id: RAFT_ID_NONE until known. self_id: it is us. On
 * an answer, name receives its name (LIMIT_NODE_NAME_BYTES). */
uint64_t peer_net_discovered(const struct peer_net *net, const char *address, char *name);

/* What a peer's own words, the last time that it answered this node, say of its cluster. */
enum peer_standing {
    PEER_UNHEARD, /* nothing: it was not reached, or another node is there */
    PEER_SILENT,  /* nothing yet: something took the connection, as a node does that starts */
    PEER_BLANK,   /* it belongs to no cluster */
    PEER_SEEKS,   /* it belongs to one whose name it does not know yet, or looks for it */
    PEER_OWNS_US, /* it belongs to one, whose members list this node */
    PEER_DISOWNS, /* it belongs to one, whose members do not */
};
struct peer_answer {
    enum peer_standing standing;
    uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES];
};
/* Whether this node itself belongs to a cluster, or was called a member by one. */
bool peer_net_has_cluster(const struct peer_net *net);
struct peer_answer peer_net_get_answer(const struct peer_net *net, uint64_t peer);

/* This node looks for a cluster at these addresses, as one that was opened with is_joining, and
 * all that it had agreed with others who have none is void. */
void peer_net_join(struct peer_net *net, const struct peer_net_peer *peers, uint32_t count);

/* What this node tells of itself has changed, but for its name: told to all who are connected, and
 * to those who will be. */
void peer_net_set_self(struct peer_net *net, const struct peer_node_info *self);

/* Queues one message, also to a node that is known by its address alone and has answered there.
 * Frames to one peer keep their order within their queue. */
void peer_net_send(struct peer_net *net, const struct peer_message *message);

/* Shard links (peer_shard.h) that a node dials, and as many that it accepts: one for each node of
 * each shard, and some for nodes that are known under a second address. */
enum { PEER_SHARD_LINKS_MAX = LIMIT_SHARDS * (LIMIT_MEMBERS + 1) };

/* Queues a copy of a message for the node of any shard that has this Raft address, and dials it if
 * necessary. The node may be this one, which then gets the message in a later turn. It arrives as
 * PEER_MESSAGE_SHARD. Messages to one address stay in order. They are dropped when a dial fails
 * or the connection breaks. A full queue drops published messages, and takes others up to four
 * times its limit. */
void peer_net_send_to_shard(struct peer_net *net, const char *address, struct slice message);

/* Writes out what was queued during the turn: one system call a link where the socket takes it. */
void peer_net_flush(struct peer_net *net);

struct peer_net_stats {
    uint64_t input_bytes;
    uint64_t output_bytes;
    uint64_t frames_dropped;
    uint64_t links_refused;
    /* Those that are up now, of both directions, shard links included. */
    uint32_t links_count;
    uint32_t links_without_tls;
    uint32_t links_without_secret;
};
void peer_net_get_stats(const struct peer_net *net, struct peer_net_stats *out);

struct host_link;

struct peer_link_stats {
    uint64_t sent_bytes;
    uint64_t frames_dropped;
};
/* NULL: there is no link to the peer. Borrowed until the next turn. */
const struct peer_link_stats *peer_net_link_stats(const struct peer_net *net, uint64_t peer);

/* Both connections between this node and a peer, as they are now. */
void peer_net_get_links(const struct peer_net *net, uint64_t peer, struct host_link *to,
                        struct host_link *from);

/* Whether a working dialled link to the peer is up. */
bool peer_net_is_connected(const struct peer_net *net, uint64_t peer);

void peer_net_close(struct peer_net *net);

#endif
