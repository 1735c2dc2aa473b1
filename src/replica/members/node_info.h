/* node_info.h -- private: sends this node's struct peer_node_info now, and sums up those of the
 * members. announce.h keeps it current. */
#ifndef QUORUM_REPLICA_MEMBERS_NODE_INFO_H
#define QUORUM_REPLICA_MEMBERS_NODE_INFO_H

#include <stdbool.h>
#include <stdint.h>

struct replica;

void announce_to(struct replica *replica, uint64_t peer);
void announce_to_all(struct replica *replica);

/* Whether the voters with free disk space are no majority. */
bool node_info_most_disks_are_low(const struct replica *replica);

#endif
