/* role.h -- private: what a replica does when its role, its term or its leader changes. */
#ifndef QUORUM_REPLICA_MEMBERS_ROLE_H
#define QUORUM_REPLICA_MEMBERS_ROLE_H

struct raft_status;
struct replica;

/* replica->status is the new status, and before the one that preceded this step of raft. */
void role_changed(struct replica *replica, const struct raft_status *before);

#endif
