/* definition_commands.h -- private: commands that change users, functions, scripts or options in a
 * sharded cluster go to shard 0 (replica/shard/definitions.h). Their client is stalled meanwhile.
 */
#ifndef QUORUM_CLIENT_SHARD_DEFINITION_COMMANDS_H
#define QUORUM_CLIENT_SHARD_DEFINITION_COMMANDS_H

#include "client/executor.h"
#include "command/command.h"

/* Whether a write goes to shard 0, and not to this shard's log. */
bool definition_commands_take(const struct session *session, const struct command *command,
                              const struct slice *arguments);

/* Sends it. The client's command is stalled. */
enum execute_result definition_commands_send(struct session *session, const struct slice *arguments,
                                             uint32_t arguments_count);

/* For a command that is offered again during WAIT_DEFINITIONS. Returns false if the wait has ended
 * and the command is to be handled as a new one. */
bool definition_commands_resume(struct session *session, const struct slice *arguments,
                                uint32_t arguments_count, enum execute_result *result);

#endif
