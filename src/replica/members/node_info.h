/* node_info.h -- private: sends this node's struct peer_node_info now. announce.h keeps it current.
 */
#ifndef QUORUM_REPLICA_MEMBERS_NODE_INFO_H
#define QUORUM_REPLICA_MEMBERS_NODE_INFO_H

#include <stdint.h>

struct replica;

void announce_to(struct replica *replica, uint64_t peer);
void announce_to_all(struct replica *replica);

#endif
