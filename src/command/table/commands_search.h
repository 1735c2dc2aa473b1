/* commands_search.h -- the commands about indexes. Their .since is a version of RediSearch.
 * Rows of commands.h; no include guard on purpose. */
/* clang-format off */
COMMAND(FT_LIST, "ft._list", READ, handle_ft_list, 1, 0, 0, 0, RD,
        .level = LEVEL_MODULE_TYPES, .across = ACROSS_ANY_SHARD,
        .since = "2.0.0", .group = "search", .complexity = "O(N), N being the indexes.",
        .categories = "search",
        .summary = "Lists the names of all indexes.")
COMMAND(FT_AGGREGATE, "ft.aggregate", READ, handle_ft_query, -3, 0, 0, 0, RD,
        .level = LEVEL_MODULE_TYPES, .across = ACROSS_ALL_SHARDS, .merge = MERGE_SEARCH,
        .may_take_long = true,
        .since = "1.1.0", .group = "search", .complexity = "O(N), N being the matches.",
        .categories = "search",
        .syntax = "index query [step...]",
        .summary = "Groups, transforms and sorts the documents that match a query.")
COMMAND(FT_ALIASADD, "ft.aliasadd", WRITE, handle_ft_aliasadd, 3, 0, 0, 0, WR | NOSCRIPT,
        .level = LEVEL_MODULE_TYPES, .across = ACROSS_DEFINITION,
        .since = "1.0.0", .group = "search", .complexity = "O(1)",
        .categories = "search",
        .syntax = "alias index",
        .summary = "Gives an index a further name.")
COMMAND(FT_ALIASDEL, "ft.aliasdel", WRITE, handle_ft_aliasdel, 2, 0, 0, 0, WR | NOSCRIPT,
        .level = LEVEL_MODULE_TYPES, .across = ACROSS_DEFINITION,
        .since = "1.0.0", .group = "search", .complexity = "O(1)",
        .categories = "search",
        .syntax = "alias",
        .summary = "Removes an alias of an index.")
COMMAND(FT_ALIASUPDATE, "ft.aliasupdate", WRITE, handle_ft_aliasupdate, 3, 0, 0, 0, WR | NOSCRIPT,
        .level = LEVEL_MODULE_TYPES, .across = ACROSS_DEFINITION,
        .since = "1.0.0", .group = "search", .complexity = "O(1)",
        .categories = "search",
        .syntax = "alias index",
        .summary = "Adds an alias, or moves it to another index.")
COMMAND(FT_ALTER, "ft.alter", WRITE, handle_ft_alter, -5, 0, 0, 0, WR | OOM | NOSCRIPT,
        .level = LEVEL_MODULE_TYPES, .across = ACROSS_DEFINITION,
        .since = "1.0.0", .group = "search",
        .complexity = "O(1). Each node then builds the index again in the background.",
        .categories = "search",
        .syntax = "index SCHEMA ADD field...",
        .summary = "Adds fields to an index.")
COMMAND(FT_CREATE, "ft.create", WRITE, handle_ft_create, -2, 0, 0, 0, WR | OOM | NOSCRIPT,
        .level = LEVEL_MODULE_TYPES, .across = ACROSS_DEFINITION,
        .since = "1.0.0", .group = "search",
        .complexity = "O(1). Each node then builds the index in the background.",
        .categories = "search",
        .syntax = "index [option...] SCHEMA field...",
        .summary = "Defines an index over hashes or JSON documents.")
COMMAND(FT_CURSOR, "ft.cursor", READ, NO_HANDLER, -2, 0, 0, 0, 0,
        .level = LEVEL_MODULE_TYPES,
        .since = "1.1.0", .group = "search", .complexity = "Depends on the subcommand.",
        .categories = "search",
        .summary = "Groups the commands about the cursors of FT.AGGREGATE.")
SUBCOMMAND(FT_CURSOR_DEL, "ft.cursor", "del", READ, handle_ft_cursor_del, 4, 0, 0, 0, RD,
        .level = LEVEL_MODULE_TYPES, .across = ACROSS_OWN_SHARD,
        .since = "1.1.0", .group = "search", .complexity = "O(1)",
        .categories = "search",
        .syntax = "index cursor:integer",
        .summary = "Discards the remaining rows of a cursor.")
SUBCOMMAND(FT_CURSOR_HELP, "ft.cursor", "help", NODE, handle_help, 2, 0, 0, 0, ANYTIME,
        .level = LEVEL_MODULE_TYPES,
        .since = "1.1.0", .group = "search", .complexity = "O(1)",
        .categories = "search",
        .summary = "Lists the subcommands of FT.CURSOR.")
SUBCOMMAND(FT_CURSOR_READ, "ft.cursor", "read", READ, handle_ft_cursor_read, -4, 0, 0, 0, RD,
        .level = LEVEL_MODULE_TYPES, .across = ACROSS_OWN_SHARD,
        .since = "1.1.0", .group = "search", .complexity = "O(N), N being the returned rows.",
        .categories = "search",
        .syntax = "index cursor:integer [COUNT count:integer]",
        .summary = "Returns the next rows of a cursor.")
COMMAND(FT_DROP, "ft.drop", WRITE, handle_ft_dropindex, -2, 0, 0, 0, WR | NOSCRIPT,
        .level = LEVEL_MODULE_TYPES, .across = ACROSS_DEFINITION,
        .since = "1.0.0", .group = "search",
        .complexity = "O(N), N being all keys of database 0. With KEEPDOCS it is O(1).",
        .categories = "search,dangerous",
        .syntax = "index [KEEPDOCS]",
        .summary = "Removes an index and the keys that it covers.",
        .doc_flags = "deprecated", .deprecated_since = "2.0.0", .replaced_by = "`FT.DROPINDEX`")
COMMAND(FT_DROPINDEX, "ft.dropindex", WRITE, handle_ft_dropindex, -2, 0, 0, 0, WR | NOSCRIPT,
        .level = LEVEL_MODULE_TYPES, .across = ACROSS_DEFINITION,
        .since = "2.0.0", .group = "search",
        .complexity = "O(1). With DD it is O(N), N being all keys of database 0.",
        .categories = "search,dangerous",
        .syntax = "index [DD]",
        .summary = "Removes an index, and with DD also the keys that it covers.")
COMMAND(FT_INFO, "ft.info", READ, handle_ft_query, 2, 0, 0, 0, RD,
        .level = LEVEL_MODULE_TYPES, .across = ACROSS_ALL_SHARDS, .merge = MERGE_SEARCH,
        .may_take_long = true,
        .since = "1.0.0", .group = "search", .complexity = "O(1)",
        .categories = "search",
        .syntax = "index",
        .summary = "Returns the definition, the size and the progress of an index.")
COMMAND(FT_SEARCH, "ft.search", READ, handle_ft_query, -3, 0, 0, 0, RD,
        .level = LEVEL_MODULE_TYPES, .across = ACROSS_ALL_SHARDS, .merge = MERGE_SEARCH,
        .may_take_long = true,
        .since = "1.0.0", .group = "search", .complexity = "O(N), N being the matches.",
        .categories = "search",
        .syntax = "index query [option...]",
        .summary = "Returns the documents that match a query.")
/* clang-format on */
