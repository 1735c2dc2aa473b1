/* requirepass.h -- private: commands that set requirepass, or would seem to remove it.
 *
 * requirepass is an option of each node, so an entry of the log cannot remove it. An operator who
 * replaces a leaked password must not get OK while that password stays valid.
 */
#ifndef QUORUM_CLIENT_AUTH_REQUIREPASS_H
#define QUORUM_CLIENT_AUTH_REQUIREPASS_H

#include "command/command.h"

struct replica;
struct session;

/* Returns the error, or NULL if the command may proceed. */
const char *requirepass_find_refusal(const struct replica *replica, const struct command *command,
                                     const struct slice *arguments, uint32_t arguments_count);

/* On a node that inherits the cluster's password, setting requirepass to that password is a login.
 * Operators can therefore set it on one node after the other, and nobody can choose another one to
 * get in. Returns false while the command has to stall. */
bool requirepass_try_login(struct session *session, struct slice password);

#endif
