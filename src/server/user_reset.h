/* user_reset.h -- the way back in after a lockout, for whoever can write to a node's data
 * directory.
 *
 * At its start and on SIGHUP, a node looks for the file USER_RESET_FILE in its data directory. The
 * file holds one line "user NAME RULE...". The node deletes the file, and then replaces that user
 * through the Raft log. A file is used, and not an option, because no client can create it, and
 * because nothing is left that could repeat the reset at a later start.
 */
#ifndef QUORUM_SERVER_USER_RESET_H
#define QUORUM_SERVER_USER_RESET_H

#include "base/buf.h"

#define USER_RESET_FILE "reset-user.acl"

struct audit_file;
struct config;
struct definition_request;
struct replica;

/* Zeroed memory: the node has not looked for the file yet. */
struct user_reset {
    bool has_looked;
    struct buf name;                    /* empty: no reset is pending */
    struct buf rules;                   /* without passwords in the clear */
    uint32_t level;                     /* the feature level that the rules need */
    uint64_t batch;                     /* in which the reset was proposed; 0: none yet */
    struct definition_request *request; /* instead of the batch, in a sharded cluster */
};
void user_reset_deinit(struct user_reset *reset);

/* Has the node look for the file again, as soon as no reset is pending. */
void user_reset_look_again(struct user_reset *reset);

/* Called once in each iteration of the event loop. */
void user_reset_turn(struct user_reset *reset, struct replica *replica, const struct config *config,
                     struct audit_file *audit);

#endif
