/* level_wait.h -- holds a command that needs a feature level which is about to take effect.
 *
 * A new cluster raises its level just after its first election, and a node that starts late learns
 * the level from the log. A command that arrives in that interval waits for up to request-timeout,
 * as a write waits for a leader. replica/command_level.h refuses it if the level is still too low.
 */
#ifndef QUORUM_CLIENT_LEVEL_WAIT_H
#define QUORUM_CLIENT_LEVEL_WAIT_H

#include "command/command.h"

struct session;

/* Whether the command has to stall. It is then offered again until this returns false. */
bool level_wait_holds(struct session *session, const struct command *command,
                      const struct slice *arguments, uint32_t arguments_count);

#endif
