/* command_search.h -- which commands use the indexes or the cursors of the node that runs them. */
#ifndef QUORUM_COMMAND_COMMAND_SEARCH_H
#define QUORUM_COMMAND_COMMAND_SEARCH_H

#include "command/command.h"

/* FT.SEARCH, FT.AGGREGATE, FT.INFO and related commands. They need all shards, and may leave a job.
 */
static inline bool command_is_query(const struct command *command)
{
    return command->merge == MERGE_SEARCH;
}

/* TS.MRANGE and related commands. They use no index, but need all shards too. */
static inline bool command_is_label_query(const struct command *command)
{
    return command->merge == MERGE_LABELS;
}

/* Whether all shards answer a command for a cluster client too. */
static inline bool command_queries_all_shards(const struct command *command)
{
    return command_is_query(command) || command_is_label_query(command);
}

/* Only the client's node has the cursor. FT.CURSOR READ may leave a job too. */
static inline bool command_uses_cursor(const struct command *command)
{
    return command->id == COMMAND_FT_CURSOR_READ || command->id == COMMAND_FT_CURSOR_DEL ||
           command->id == COMMAND_FT_CURSOR_GC;
}

/* FT.ADD and related commands, which have keys and need the definition in their first argument. */
static inline bool command_names_index_and_keys(const struct command *command)
{
    return command->id == COMMAND_FT_ADD || command->id == COMMAND_FT_DEL ||
           command->id == COMMAND_FT_GET || command->id == COMMAND_FT_MGET;
}

static inline bool command_searches(const struct command *command)
{
    return command_is_query(command) || command_uses_cursor(command);
}

/* The first byte of the reply that a query gets if it succeeds. */
static inline char command_query_reply_type(enum reply_protocol protocol,
                                            const struct command_context *query)
{
    if (protocol == REPLY_RESP2 || query->command->id == COMMAND_FT_CURSOR_READ) {
        return '*';
    }
    for (uint32_t i = 3; query->command->id == COMMAND_FT_AGGREGATE && i < query->arguments_count;
         i++) {
        if (slice_is_word(query->arguments[i], "withcursor")) {
            return '*';
        }
    }
    return query->command->id == COMMAND_FT_TAGVALS ? '~' : '%';
}

#endif
