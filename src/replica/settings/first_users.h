/* first_users.h -- private: the users that a node's configuration names become those of a cluster
 * that has none of its own; and a node that starts empty learns the cluster's users. */
#ifndef QUORUM_REPLICA_SETTINGS_FIRST_USERS_H
#define QUORUM_REPLICA_SETTINGS_FIRST_USERS_H

#include "base/buf.h"

struct replica;

/* Zeroed memory: there are none to propose. */
struct first_users {
    bool are_known;   /* see replica_knows_users */
    struct buf lines; /* "user NAME RULE...", as QUORUM USERS takes them */
    uint64_t batch;   /* in which the log was asked to take them; 0: in none yet */
    uint32_t level;   /* the feature level that their rules need */
    bool has_warned;  /* that the cluster is below that level */
};

/* Once a turn: asks the log to take them, until the cluster has users of its own. */
void first_users_turn(struct replica *replica);

#endif
