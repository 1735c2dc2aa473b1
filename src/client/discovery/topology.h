/* topology.h -- private: the shards and their nodes, as Redis Cluster clients see them.
 *
 * The master of a shard is its leader. A cluster that is not sharded has one shard with all slots.
 */
#ifndef QUORUM_CLIENT_DISCOVERY_TOPOLOGY_H
#define QUORUM_CLIENT_DISCOVERY_TOPOLOGY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slot_set.h"
#include "replica/members/roster.h"

struct topology_node {
    uint64_t member; /* its ID within its shard */
    char id[ROSTER_ID_BYTES];
    struct address redis;
    uint16_t raft_port;
    const char *zone;
    bool is_self;
    bool serves;    /* clients may be sent there */
    bool is_online; /* it serves, or nothing is known yet, or it stands in and responds */
    uint64_t match_index;
};

struct topology_shard {
    char id[ROSTER_ID_BYTES];
    uint64_t epoch; /* grows with each election, and differs from that of any other shard */
    bool has_leader;
    struct slot_set slots;
    struct topology_node nodes[LIMIT_MEMBERS];
    uint32_t count;
    const struct topology_node *master; /* NULL: no node can be named */
};

struct topology {
    struct topology_shard *shards; /* by number */
    uint32_t count;
    const struct topology_shard *own;
    uint64_t epoch; /* grows with each election and move, and no shard's is higher */
};

/* As of now; valid until the next turn. has_tls: the client that asks uses TLS. */
void topology_look(const struct replica *replica, bool has_tls, struct topology *out);
void topology_deinit(struct topology *topology);

#endif
