/* differences.h -- private: options that the nodes of a cluster should have in common, and have
 * not.
 *
 * A node with weaker access options refuses clients that its own options would admit (access.h).
 * The leader decides how much memory all may use, until that is an option of the cluster
 * (shared_options.h). The members report their options in struct peer_node_info.
 */
#ifndef QUORUM_REPLICA_SETTINGS_DIFFERENCES_H
#define QUORUM_REPLICA_SETTINGS_DIFFERENCES_H

struct replica;

/* Says in the log what is new. Every few seconds: what lasts for less is none of anybody's
 * business, as while nodes are started again with new options one by one. */
void differences_review(struct replica *replica);

#endif
