/* commands_search_results.h -- further queries of indexes. Their .since is a version of RediSearch.
 * Rows of commands.h; no include guard on purpose. */
/* clang-format off */
COMMAND(FT_HYBRID, "ft.hybrid", READ, handle_ft_query, -7, 0, 0, 0, RD,
        .level = LEVEL_SEARCH_ROUNDS, .across = ACROSS_ALL_SHARDS, .merge = MERGE_SEARCH,
        .may_take_long = true,
        .since = "8.4.0", .group = "search",
        .complexity = "O(N), N being the matches of both searches.",
        .categories = "search",
        .syntax = "index SEARCH query [option...]",
        .summary = "Ranks documents by a text search and a vector search together.")
COMMAND(FT_PROFILE, "ft.profile", READ, handle_ft_query, -5, 0, 0, 0, RD,
        .level = LEVEL_SEARCH_ROUNDS, .across = ACROSS_ALL_SHARDS, .merge = MERGE_SEARCH,
        .may_take_long = true,
        .since = "2.2.0", .group = "search", .complexity = "O(N), N being the matches.",
        .categories = "search",
        .syntax = "index SEARCH|AGGREGATE [LIMITED] QUERY query [option...]",
        .summary = "Runs a query, and reports the work and the time of its parts.")
/* clang-format on */
