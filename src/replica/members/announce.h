/* announce.h -- private: what this node tells the others of itself (struct peer_node_info).
 *
 * The network says it with every greeting. The replica says it again whenever something of it
 * changed, and every few seconds: were it lost once, others would go by what is out of date.
 */
#ifndef QUORUM_REPLICA_MEMBERS_ANNOUNCE_H
#define QUORUM_REPLICA_MEMBERS_ANNOUNCE_H

#include <stdint.h>

struct peer_node_info;
struct replica;

/* Keeps what a peer has reported about itself. */
void announce_received(struct replica *replica, uint64_t id, const struct peer_node_info *info);

/* Once a turn. */
void announce_turn(struct replica *replica);
uint64_t announce_deadline_ms(const struct replica *replica);

#endif
