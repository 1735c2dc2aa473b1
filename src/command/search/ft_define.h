/* ft_define.h -- what the commands that change the catalog share with each other, and with the code
 * that runs them on several shards.
 *
 * On several shards, a drop that deletes documents locks all keys. Each shard then runs the command
 * with the encoded schema as a fourth argument, because its copy of the definition may be gone by
 * then. Only shard 0 removes the definition.
 */
#ifndef QUORUM_COMMAND_SEARCH_FT_DEFINE_H
#define QUORUM_COMMAND_SEARCH_FT_DEFINE_H

#include "command/command.h"
#include "search/schema.h"

enum { FT_DROP_PIECE_ARGUMENTS = 4 };

/* Whether a command changes indexes or aliases, other than by a flush. */
bool ft_changes_catalog(const struct command *command);

/* Whether it changes them, or only reads them. Shard 0 has the answer to such a command. */
static inline bool ft_uses_catalog(const struct command *command)
{
    return ft_changes_catalog(command) || command->across == ACROSS_FIRST_SHARD;
}

static inline bool ft_is_drop(const struct command *command)
{
    return command->id == COMMAND_FT_DROP || command->id == COMMAND_FT_DROPINDEX;
}

/* Whether a command may be FT.CREATE with SKIPINITIALSCAN. */
bool ft_may_skip_scan(const struct command *command, const struct slice *arguments, uint32_t count);

struct ft_feature {
    const char *name; /* NULL: there is none */
    uint32_t level;
};

/* The latest option of FT.CREATE, FT.ALTER or FT.CONFIG SET that needs a higher feature level than
 * its command. */
struct ft_feature ft_find_feature(const struct command *command, const struct slice *arguments,
                                  uint32_t count);

/* Whether a command is FT.DROPINDEX with DD, or FT.DROP without KEEPDOCS. */
bool ft_drop_deletes(const struct command *command, const struct slice *arguments, uint32_t count);

/* Whether the context has one shard's piece of such a command. */
static inline bool ft_drop_is_piece(const struct command_context *context)
{
    return ft_is_drop(context->command) && context->locks_all_shards &&
           context->arguments_count == FT_DROP_PIECE_ARGUMENTS;
}

/* Replies to a query whose index does not exist. */
void ft_refuse_unknown_index(const struct command_context *query);

/* Pays for decoding a stored schema. The caller destroys it. NULL: the command has its error. */
struct schema *ft_decode_schema(struct command_context *context, struct slice bytes);

/* As ft_decode_schema, and checks the user's access to its keys. */
struct schema *ft_open_schema(struct command_context *context, struct slice bytes, bool writes);

#endif
