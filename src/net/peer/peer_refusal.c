/* peer_refusal.c -- says in the log why a peer is refused, and what to do about it: once for each
 * cause and peer.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/hash.h"
#include "base/logger.h"
#include "net/peer/peer_internal.h"

enum { REFUSAL_TEXT_BYTES = 768 };

static void format_identity(const struct peer_net *net, const struct peer_refusal *refusal,
                            char text[REFUSAL_TEXT_BYTES])
{
    const struct peer_hello *hello = refusal->hello;
    char name[LIMIT_NODE_NAME_BYTES];
    peer_hello_plain_name(hello, name);
    if (refusal->verdict == PEER_OTHER_NODE) {
        (void)snprintf(
            text, REFUSAL_TEXT_BYTES,
            "is node %s (id %" PRIu64 "), but the node with id %" PRIu64
            " was expected at that address. Check the addresses in --peers, and --id on that node",
            name, hello->from, refusal->expected_id);
    } else if (refusal->verdict == PEER_MISTAKES_US) {
        (void)snprintf(text, REFUSAL_TEXT_BYTES,
                       "(node %s, id %" PRIu64 ") expected id %" PRIu64
                       " at this address, but this node is %s (id %" PRIu64
                       "). Check the addresses in --peers on that node",
                       name, hello->from, hello->to, net->self.name, net->self_id);
    } else if (refusal->verdict == PEER_STRANGER) {
        (void)snprintf(text, REFUSAL_TEXT_BYTES,
                       "(node %s, id %" PRIu64 ") is not a member of this cluster. "
                       "Check --peers on both sides, or add it to the cluster first",
                       name, hello->from);
    } else if (refusal->verdict == PEER_OVERSTEPS) {
        (void)snprintf(text, REFUSAL_TEXT_BYTES,
                       "(node %s, id %" PRIu64
                       ") asked to join, but sent messages other than a join request",
                       name, hello->from);
    } else {
        (void)snprintf(
            text, REFUSAL_TEXT_BYTES,
            "(node %s, incarnation %" PRIu64 ") has the same id as this node, %" PRIu64
            ". Two nodes must not share an --id or a copy of a data directory: stop one of them",
            name, hello->incarnation, net->self_id);
    }
}

/* One of the two has no cluster id yet. That is how a cluster's first moments look, and a node's
 * that comes later; only if it lasts something is wrong. */
static void format_wait(const struct peer_refusal *refusal, char text[REFUSAL_TEXT_BYTES])
{
    char name[LIMIT_NODE_NAME_BYTES];
    char cluster[PEER_CLUSTER_TEXT_BYTES];
    peer_hello_plain_name(refusal->hello, name);
    if (refusal->verdict == PEER_UNNAMED && refusal->is_accepted) {
        (void)snprintf(text, REFUSAL_TEXT_BYTES,
                       "(node %s) has no cluster yet and is waiting for this node to connect to it",
                       name);
    } else if (refusal->verdict == PEER_UNNAMED) {
        (void)snprintf(text, REFUSAL_TEXT_BYTES,
                       "(node %s) has no cluster yet and does not list this node as a peer. If "
                       "this persists, check --peers on that node",
                       name);
    } else if (refusal->is_accepted) {
        (void)snprintf(text, REFUSAL_TEXT_BYTES,
                       "(node %s) belongs to cluster %s; this node is still looking for its peers",
                       name, peer_cluster_format(refusal->hello->cluster_id, cluster));
    } else {
        (void)snprintf(
            text, REFUSAL_TEXT_BYTES,
            "(node %s) belongs to cluster %s; this node has no cluster yet and is waiting for a "
            "member to connect to it. If this persists, check --peers on both sides. If this node "
            "has moved without its data, remove it with quorumctl remove",
            name, peer_cluster_format(refusal->hello->cluster_id, cluster));
    }
}

/* It answered, but to nobody. */
static void format_refused(const struct peer_net *net, const struct peer_refusal *refusal,
                           char text[REFUSAL_TEXT_BYTES])
{
    const struct peer_hello *hello = refusal->hello;
    char name[LIMIT_NODE_NAME_BYTES];
    peer_hello_plain_name(hello, name);
    if (refusal->is_shard) {
        (void)snprintf(
            text, REFUSAL_TEXT_BYTES,
            "(node %s) refuses this node; see that node's log for the reason. Check that "
            "tls-replication is the same on both, and that tls-peer-names there allows "
            "this node's certificate",
            name);
    } else if (refusal->verdict == PEER_DISOWNS_US) {
        (void)snprintf(text, REFUSAL_TEXT_BYTES,
                       "(node %s, id %" PRIu64
                       ") reports that this node is not a member of its cluster. If this node was "
                       "removed, stop it. Otherwise add it (start it with --join, or run QUORUM "
                       "ADD), or check --peers on both sides",
                       name, hello->from);
    } else if (net->is_joining) {
        (void)snprintf(text, REFUSAL_TEXT_BYTES,
                       "(node %s, id %" PRIu64
                       ") does not accept this node's request to join yet: it has no cluster "
                       "itself, or too many nodes are joining at once",
                       name, hello->from);
    } else {
        (void)snprintf(text, REFUSAL_TEXT_BYTES,
                       "(node %s, id %" PRIu64
                       ") refuses this node; see that node's log for the reason",
                       name, hello->from);
    }
}

static enum logger_level level_of(const struct peer_net *net, const struct peer_refusal *refusal)
{
    bool is_seeking = refusal->verdict == PEER_REFUSES_US && net->is_joining &&
                      !refusal->is_shard && !peer_cluster_is_named(refusal->hello->cluster_id);
    bool is_wait = refusal->verdict == PEER_UNNAMED || refusal->verdict == PEER_NAMED || is_seeking;
    enum logger_level wait_level = refusal->is_accepted ? LOGGER_VERBOSE : LOGGER_NOTICE;
    return is_wait ? wait_level : LOGGER_WARNING;
}

/* People mix up a node's three ports. */
static void format_stranger(const struct peer_net *net, const struct peer_refusal *refusal,
                            char text[REFUSAL_TEXT_BYTES])
{
    const char *answer = refusal->bytes == NULL ? "" : (const char *)refusal->bytes;
    const char *who = "";
    if (answer[0] != '\0' && strchr("-+:$*", answer[0]) != NULL) {
        who = ": it responds like a Redis port";
    } else if (strncmp(answer, "HTTP/", 5) == 0) {
        who = ": it responds like an HTTP server";
    }
    (void)snprintf(text, REFUSAL_TEXT_BYTES,
                   "does not speak the peer protocol%s. Check that --%s lists Raft ports (--port, "
                   "9001 by default), not Redis or HTTP ports",
                   who,
                   refusal->is_shard ? "shard-of"
                   : net->is_joining ? "join"
                                     : "peers");
}

static void format_tls(const struct peer_refusal *refusal, char text[REFUSAL_TEXT_BYTES])
{
    char name[LIMIT_NODE_NAME_BYTES];
    peer_hello_plain_name(refusal->hello, name);
    if (refusal->verdict == PEER_PLAIN) {
        (void)snprintf(text, REFUSAL_TEXT_BYTES,
                       "(node %s) does not use TLS, which tls-replication requires on this node. "
                       "Set tls-replication to yes or required on that node too",
                       name);
    } else if (refusal->verdict == PEER_NO_TLS) {
        (void)snprintf(text, REFUSAL_TEXT_BYTES, "cannot be connected over TLS: %s",
                       refusal->detail);
    } else {
        (void)snprintf(text, REFUSAL_TEXT_BYTES,
                       "(node %s) has a certificate for '%s'. The certificate must name the node's "
                       "id or host, or a name that tls-peer-names allows",
                       name, refusal->detail);
    }
}

static void format_secret(const struct peer_refusal *refusal, char text[REFUSAL_TEXT_BYTES])
{
    char name[LIMIT_NODE_NAME_BYTES];
    peer_hello_plain_name(refusal->hello, name);
    if (refusal->verdict == PEER_NO_SECRET) {
        (void)snprintf(
            text, REFUSAL_TEXT_BYTES,
            "(node %s) has no cluster-secret, which cluster-auth requires on this node. Give it "
            "this node's cluster-secret; version 0.1.0 does not support one and must be upgraded",
            name);
    } else if (refusal->verdict == PEER_OTHER_SECRET) {
        (void)snprintf(
            text, REFUSAL_TEXT_BYTES,
            "(node %s) has a different cluster-secret than this node. Set the same secret on both",
            name);
    } else {
        (void)snprintf(text, REFUSAL_TEXT_BYTES,
                       "(node %s) requires a cluster-secret, but this node has none. Give this "
                       "node the same cluster-secret as the other nodes",
                       name);
    }
}

static void format_duplicate(const struct peer_hello *hello, const char *name,
                             char text[REFUSAL_TEXT_BYTES])
{
    (void)snprintf(
        text, REFUSAL_TEXT_BYTES,
        "(node %s, id %" PRIu64 ", incarnation %" PRIu64
        ") connected while another process with that id is connected. Two nodes are running "
        "with the same id: stop one, and never start a copy of a data directory",
        name, hello->from, hello->incarnation);
}

static void format_version(const struct peer_hello *hello, char text[REFUSAL_TEXT_BYTES])
{
    (void)snprintf(text, REFUSAL_TEXT_BYTES,
                   "speaks version %" PRIu32
                   " of the peer protocol, but this node speaks version %d. Run compatible "
                   "releases on both nodes",
                   hello->version, PEER_PROTOCOL_VERSION);
}

static void format_shard(const struct peer_refusal *refusal, const char *name,
                         char text[REFUSAL_TEXT_BYTES])
{
    (void)snprintf(text, REFUSAL_TEXT_BYTES, "(node %s) %s", name,
                   refusal->verdict == PEER_NO_SHARDS
                       ? "runs an older version of Quorum. Upgrade every node of its cluster "
                         "before that cluster can be sharded"
                       : "cannot connect, because this process has too many open files. Raise "
                         "ulimit -n, or lower maxclients");
}

static void format_refusal(const struct peer_net *net, const struct peer_refusal *refusal,
                           char text[REFUSAL_TEXT_BYTES])
{
    char theirs[PEER_CLUSTER_TEXT_BYTES], ours[PEER_CLUSTER_TEXT_BYTES];
    char name[LIMIT_NODE_NAME_BYTES];
    const struct peer_hello *hello = refusal->hello;
    peer_hello_plain_name(hello, name);
    switch (refusal->verdict) {
    case PEER_NOT_A_PEER:
        format_stranger(net, refusal, text);
        break;
    case PEER_OTHER_VERSION:
        format_version(hello, text);
        break;
    case PEER_OTHER_CLUSTER:
        (void)snprintf(text, REFUSAL_TEXT_BYTES,
                       "(node %s) belongs to another cluster, %s; this node belongs to %s. "
                       "Check --peers on both sides, or the data directory of the node that "
                       "should not be there",
                       name, peer_cluster_format(hello->cluster_id, theirs),
                       peer_cluster_format(peer_cluster_own(net), ours));
        break;
    case PEER_OUTDATED:
        (void)snprintf(
            text, REFUSAL_TEXT_BYTES,
            "(node %s) runs an older version of Quorum that supports feature level %" PRIu32
            ", but this cluster is at level %" PRIu32 ". Upgrade that node",
            name, peer_hello_level(hello), net->level);
        break;
    case PEER_OTHER_NODE:
    case PEER_MISTAKES_US:
    case PEER_STRANGER:
    case PEER_SAME_ID:
    case PEER_OVERSTEPS:
        format_identity(net, refusal, text);
        break;
    case PEER_TOO_MANY:
        (void)snprintf(text, REFUSAL_TEXT_BYTES, "exceeds the limit on peers: there are already %d",
                       PEER_IDENTIFIED_MAX);
        break;
    case PEER_REFUSES_US:
    case PEER_DISOWNS_US:
        format_refused(net, refusal, text);
        break;
    case PEER_PLAIN:
    case PEER_NO_TLS:
    case PEER_MISNAMED:
        format_tls(refusal, text);
        break;
    case PEER_NO_SECRET:
    case PEER_OTHER_SECRET:
    case PEER_WANTS_SECRET:
        format_secret(refusal, text);
        break;
    case PEER_UNNAMED:
    case PEER_NAMED:
        format_wait(refusal, text);
        break;
    case PEER_NO_SHARDS:
    case PEER_NO_DESCRIPTOR:
        format_shard(refusal, name, text);
        break;
    case PEER_NEWCOMER_OF_LIVE:
    case PEER_DUPLICATE_OF_LIVE:
        format_duplicate(hello, name, text);
        break;
    case PEER_ACCEPTED:
        ASSERT(refusal->verdict != PEER_ACCEPTED);
        break;
    }
}

/* What makes two refusals the same. A node that said who it is is that node on either direction's
 * connections; of one that did not, there is the address, but for the port of an accepted
 * connection, which is new each time. IDs repeat across shards, so shard links go by address. */
static uint64_t refusal_key(const struct peer_refusal *refusal)
{
    const struct peer_hello *hello = refusal->hello;
    if (hello->from != RAFT_ID_NONE && !refusal->is_shard) {
        uint64_t to = refusal->verdict == PEER_MISTAKES_US ? hello->to : RAFT_ID_NONE;
        uint64_t key = hash_bytes(to, slice_of(hello->cluster_id, RAFT_CLUSTER_ID_BYTES));
        return hash_mix(hash_mix(key, hello->from), refusal->verdict);
    }
    const char *colon = strrchr(refusal->address, ':');
    size_t bytes = refusal->is_accepted && colon != NULL ? (size_t)(colon - refusal->address)
                                                         : strlen(refusal->address);
    return hash_bytes(refusal->verdict, slice_of(refusal->address, bytes));
}

/* Whether this refusal is news; then remembers it. */
static bool is_news(struct peer_net *net, const struct peer_refusal *refusal)
{
    struct peer_refusals *refusals = refusal->is_shard ? &net->shard_refusals : &net->refusals;
    uint64_t key = refusal_key(refusal);
    uint64_t now_ms = net->loop->now_ms;
    if (refusals->count == 0 || now_ms - refusals->since_ms > PEER_REFUSALS_KEPT_MS) {
        refusals->count = 0;
        refusals->since_ms = now_ms;
    }
    for (uint32_t i = 0; i < refusals->count; i++) {
        if (refusals->keys[i] == key) {
            return false;
        }
    }
    if (refusals->count == PEER_REFUSALS_MAX) {
        return false;
    }
    refusals->keys[refusals->count] = key;
    refusals->count++;
    return true;
}

void peer_refusal_log(struct peer_net *net, const struct peer_refusal *refusal)
{
    bool is_refused = refusal->verdict != PEER_DUPLICATE_OF_LIVE;
    net->stats.links_refused += is_refused ? 1 : 0;
    if (!is_news(net, refusal)) {
        return;
    }
    char text[REFUSAL_TEXT_BYTES];
    format_refusal(net, refusal, text);
    logger_log(level_of(net, refusal), "%s %s %s%s", refusal->is_shard ? "shard node" : "peer",
               refusal->address, text, is_refused ? " (refused; retries are not logged)" : "");
}
