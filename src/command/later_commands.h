/* later_commands.h -- what came after Redis 7.0: writes, and options of writes, that change the
 * state wait until all nodes know them (base/level.h). Private to this directory.
 */
#ifndef QUORUM_COMMAND_LATER_COMMANDS_H
#define QUORUM_COMMAND_LATER_COMMANDS_H

#include "base/level.h"
#include "command/command.h"

/* Whether the later options of a command are in force; until then they are syntax errors, as on
 * nodes that do not know them. */
static inline bool command_knows_later(const struct command_context *context)
{
    return keyspace_level(context->keyspace) >= LEVEL_LATER_COMMANDS;
}

/* Whether the options that came with LEVEL_SMALL_COMMANDS are known. */
static inline bool command_knows_small_options(const struct command_context *context)
{
    return keyspace_level(context->keyspace) >= LEVEL_SMALL_COMMANDS;
}

/* Whether the stream options of Redis 8.6 and later are in effect. */
static inline bool command_knows_later_streams(const struct command_context *context)
{
    return keyspace_level(context->keyspace) >= LEVEL_LATER_STREAMS;
}

/* Whether a command follows Redis 7.4 where that differs from 7.0. */
static inline bool command_follows_7_4(const struct command_context *context)
{
    return !context->is_redis_7_0 && keyspace_level(context->keyspace) >= LEVEL_REDIS_7_4;
}

/* Whether a command has the corrections of Redis 7.2 and 7.4 that need LEVEL_REDIS_FIXES. */
static inline bool command_has_redis_fixes(const struct command_context *context)
{
    return !context->is_redis_7_0 && keyspace_level(context->keyspace) >= LEVEL_REDIS_FIXES;
}

#endif
