/* command_level.h -- commands that wait until all nodes know them: see base/level.h. */
#ifndef QUORUM_REPLICA_SETTINGS_COMMAND_LEVEL_H
#define QUORUM_REPLICA_SETTINGS_COMMAND_LEVEL_H

#include "command/command.h"

struct replica;

enum { COMMAND_LEVEL_REFUSAL_BYTES = 256 };

/* Whether a level has not taken effect on this node, but may at any moment: no connected member
 * runs a version that lacks it. */
bool command_level_is_expected(const struct replica *replica, uint32_t level);

/* Whether a command cannot go into the log yet, with the error. */
bool command_level_refuses(const struct replica *replica, const struct command *command,
                           char refusal[COMMAND_LEVEL_REFUSAL_BYTES]);

/* Whether a command defines an index or a library that another shard could not use yet, with the
 * error. */
bool command_level_refuses_definition(const struct replica *replica, const struct command *command,
                                      const struct slice *arguments, uint32_t count,
                                      char refusal[COMMAND_LEVEL_REFUSAL_BYTES]);

/* Whether a cluster option cannot be set before the feature level rises, with the error. */
bool command_level_refuses_option(const struct replica *replica, struct slice name,
                                  struct slice value, char refusal[COMMAND_LEVEL_REFUSAL_BYTES]);

/* The feature level that governs users and cluster-wide options: that of shard 0, as far as this
 * shard supports it and has received a copy of that level. */
uint32_t command_level_of_definitions(const struct replica *replica);

/* The lowest feature level at which stored ACL rules may have been set. Ask a node of shard 0. */
uint32_t command_level_of_oldest_users(const struct replica *replica);

#endif
