/* recency.h -- private: under an LRU or LFU policy, nodes report the keys that their clients read.
 *
 * The leader chooses the keys to evict, but a read runs on one node only. Every node sends its
 * records (keyspace_uses.h) to all other members, so the next leader has them too. They are hints:
 * they bypass the log, and a lost message is not repeated.
 *
 * Snapshots lack this data. A node that has loaded one and caught up asks the other members, and
 * each of them walks its keys and sends their records to that node.
 *
 * A record takes 10 bytes. Under LRU a key is reported once a second, and under LFU when its
 * counter changes. Idle times that a node gets from the others are rounded up by at most an eighth.
 * A key keeps its record when its slot moves.
 */
#ifndef QUORUM_REPLICA_RESOURCES_RECENCY_H
#define QUORUM_REPLICA_RESOURCES_RECENCY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "kv/keyspace/keyspace_uses.h"
#include "wire/peer_message.h"

struct replica;

struct recency {
    struct buf records; /* not sent yet */
    struct buf sent;    /* the messages of this turn borrow from it */
    uint64_t send_at_ms;
    bool has_asked; /* since this node loaded its state */
    /* The members that have asked this node, and the walk for them. */
    uint64_t askers[LIMIT_MEMBERS];
    uint32_t askers_count;
    struct keyspace_uses_walk walk;
    struct buf walked; /* the messages of this turn borrow from it */
};

void recency_deinit(struct recency *recency);

/* Whether the eviction policy is LRU or LFU. */
bool recency_is_shared(const struct replica *replica);

/* Starts or stops recording, as the eviction policy requires. */
void recency_options_changed(struct replica *replica);

void recency_receive(struct replica *replica, uint64_t from, const struct peer_keys_used *used);

void recency_turn(struct replica *replica);
uint64_t recency_deadline_ms(const struct replica *replica);

#endif
