/* startup_wait.h -- holds a command until a node that has just started can decide about it.
 *
 * A new cluster chooses its feature level just after its first election. A node that starts empty
 * learns the level and the users from the log. A command that depends on either waits for up to
 * request-timeout, as a write waits for a leader, and is refused if the wait was in vain. A local
 * read waits briefly on a node that has restarted with its data (replica/read/currency.h). One that
 * names an index waits on any node that is loading.
 */
#ifndef QUORUM_CLIENT_REQUEST_STARTUP_WAIT_H
#define QUORUM_CLIENT_REQUEST_STARTUP_WAIT_H

#include "command/command.h"

struct session;

/* Whether the command has to stall. It is then offered again until this returns false. */
bool startup_wait_holds(struct session *session, const struct command *command,
                        const struct slice *arguments, uint32_t arguments_count);

/* Whether the session's command is stalled by this module, and so has not begun. */
bool startup_wait_is_on(const struct session *session);

/* Whether the command would reach the cluster's data or members, and the client's login is still
 * provisional (login.h). */
bool startup_wait_lacks_login(const struct session *session, const struct command *command,
                              const struct slice *arguments, uint32_t arguments_count);

/* Whether the command reads data, on a connection that has asked for local reads. */
bool startup_wait_is_local_read(const struct session *session, const struct command *command,
                                const struct slice *arguments, uint32_t arguments_count);

#endif
