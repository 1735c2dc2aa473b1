/* command_modules.h -- the Redis modules that Quorum imitates, and whether a cluster offers them.
 *
 * A command belongs to a module by its ACL category. Below LEVEL_MODULE_TYPES no module's commands
 * exist. From that level on, the cluster option json-and-search decides about JSON and search.
 */
#ifndef QUORUM_COMMAND_COMMAND_MODULES_H
#define QUORUM_COMMAND_COMMAND_MODULES_H

#include "base/level.h"
#include "command/command.h"
#include "command/module_types.h"

/* The modules one by one; NULL after the last. */
const struct module *module_at(uint32_t position);

/* Whether clients that detect modules see it. They see none while json-and-search is unset. */
bool module_is_listed(const struct keyspace *keyspace, const struct module *module);

/* The reply of MODULE LIST, which is also a field of HELLO's. */
void modules_reply(struct reply *reply, const struct keyspace *keyspace);

const struct module *command_find_module(const struct command *command);

/* NULL for a command of Redis itself or of Quorum. */
static inline const struct module *command_module(const struct command *command)
{
    return command->level < LEVEL_MODULE_TYPES ? NULL : command_find_module(command);
}

/* Whether json-and-search is yes. */
bool modules_are_all_on(const struct keyspace *keyspace);

/* False for a module's command, or one of level 7, that some member of the shard may not know. */
static inline bool command_is_known(const struct keyspace *keyspace, const struct command *command)
{
    return (command->level < LEVEL_SMALL_COMMANDS && command_module(command) == NULL) ||
           keyspace_level(keyspace) >= command->level;
}

/* False for a module's command that clients must take for unknown, and for NULL. */
static inline bool command_is_offered(const struct keyspace *keyspace,
                                      const struct command *command)
{
    if (command == NULL) {
        return false;
    }
    const struct module *module = command_module(command);
    return module == NULL || (module->is_optional ? modules_are_all_on(keyspace)
                                                  : keyspace_level(keyspace) >= command->level);
}

/* Replies "ERR unknown command ..." as command_resolve does. */
void command_refuse_unknown(const struct slice *arguments, uint32_t arguments_count,
                            struct reply *reply);

/* As command_resolve, but a command that is not offered is unknown, whatever its arguments. */
const struct command *command_resolve_offered(const struct keyspace *keyspace,
                                              const struct slice *arguments,
                                              uint32_t arguments_count, struct reply *reply);

/* As command_resolve, but a command that not all members know is unknown. */
const struct command *command_resolve_known(const struct keyspace *keyspace,
                                            const struct slice *arguments, uint32_t arguments_count,
                                            struct reply *reply);

#endif
