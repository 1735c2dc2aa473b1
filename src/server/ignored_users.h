/* ignored_users.h -- logs a warning if the users of aclfile or of the 'user' lines differ from
 * those of the cluster, which are the ones in effect. */
#ifndef QUORUM_SERVER_IGNORED_USERS_H
#define QUORUM_SERVER_IGNORED_USERS_H

#include "base/buf.h"

struct replica;

/* Zeroed memory: there is nothing to compare. */
struct ignored_users {
    struct buf lines; /* as server_read_users returns them */
    uint64_t round;   /* the read round after which the node has the current users; 0: none yet */
};
void ignored_users_deinit(struct ignored_users *ignored);

/* Has these users compared as soon as the node has caught up. No lines: none are configured. */
void ignored_users_compare(struct ignored_users *ignored, struct slice lines);

/* Called once in each iteration of the event loop. file is the option aclfile. */
void ignored_users_turn(struct ignored_users *ignored, struct replica *replica, const char *file);

#endif
