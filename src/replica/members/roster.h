/* roster.h -- the nodes as clients look for them: where each one is, whether it serves,
 * and which one leads.
 *
 * What the Sentinel port and CLUSTER tell comes from here. Clients go where they are told, so a
 * node is only said to serve if this one is connected with it, has heard from it lately, and was
 * not told by it that clients should go elsewhere.
 */
#ifndef QUORUM_REPLICA_MEMBERS_ROSTER_H
#define QUORUM_REPLICA_MEMBERS_ROSTER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/address.h"
#include "base/limits.h"
#include "replica/replica.h"
#include "wire/reply.h"

enum { ROSTER_ID_BYTES = 41 };

#define ROSTER_ERROR_NO_MEMBER "ERR This node is not a member of a cluster"

struct roster_node {
    const struct raft_member *member;
    char id[ROSTER_ID_BYTES]; /* 40 hexadecimal digits, which stay the node's */
    struct address redis;     /* port 0: not known, or it takes no such clients */
    struct address sentinel;  /* likewise */
    bool is_self;
    bool is_in_service;   /* perhaps only over HTTP or a Unix socket */
    bool serves;          /* at its Redis address */
    uint64_t silent_ms;   /* since it was heard last; UINT64_MAX: never */
    uint64_t match_index; /* as the leader knows it; 0: not known */
};

struct roster {
    struct roster_node nodes[LIMIT_MEMBERS]; /* in the order of their names */
    uint32_t count;
    /* It has committed an entry of its term, and clients can reach it. NULL: there is none. */
    const struct roster_node *leader;
    uint64_t term;
};

/* As of now. has_tls: who asks speaks TLS, and is told where others do. Borrows the replica's
 * members until the next turn. */
void roster_look(const struct replica *replica, bool has_tls, struct roster *out);

/* A node's number is made of its name, and so never changes. The other digits come from the ID of
 * its cluster or shard. */
void roster_write_id(uint64_t id, const uint8_t *cluster_id, char out[ROSTER_ID_BYTES]);

/* Where a Redis client reaches a node. A client that uses TLS gets the node's announced TLS port.
 */
void roster_redis_address(const struct replica *replica, uint64_t id, bool has_tls,
                          struct address *out);

/* The member, other than this node, that has a Redis address; NULL if there is none. */
const struct raft_member *roster_find_other_at(const struct replica *replica, const char *address);

/* On a leader: whether clients may read from a follower. It responds, and has the data. */
bool roster_is_online(const struct replica *replica, const struct raft_progress *progress);

/* This node; NULL: it is no member. */
const struct roster_node *roster_self(const struct roster *roster);

/* Its ID, or that it is no member. */
void roster_reply_own_id(const struct roster *roster, struct reply *reply);

#endif
