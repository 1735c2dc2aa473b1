/* commands_transaction.h -- the commands about transactions.
 * Rows of commands.h; no include guard on purpose. */
/* clang-format off */
COMMAND(DISCARD, "discard", NODE, ON_NODE(node_discard), 1, 0, 0, 0,
        NOSCRIPT | ANYTIME | FAST | BUSY,
        .traits = TRAIT_NEVER_QUEUED,
        .pipeline = PIPELINE_AHEAD,
        .since = "2.0.0", .group = "transactions",
        .complexity = "O(N), N being the queued commands.",
        .categories = "transaction",
        .summary = "Cancels a transaction and drops its queued commands.")
COMMAND(EXEC, "exec", WRITE, NO_HANDLER, 1, 0, 0, 0, NOSCRIPT | ANYTIME | SKIP_SLOWLOG,
        .traits = TRAIT_NEVER_QUEUED,
        .across = ACROSS_TRANSACTION,
        .since = "1.2.0", .group = "transactions",
        .complexity = "Depends on the queued commands.",
        .categories = "transaction",
        .summary = "Runs the queued commands of a transaction atomically.")
COMMAND(MULTI, "multi", NODE, ON_NODE(node_multi), 1, 0, 0, 0, NOSCRIPT | ANYTIME | FAST | BUSY,
        .traits = TRAIT_NEVER_QUEUED,
        .pipeline = PIPELINE_AHEAD,
        .since = "1.2.0", .group = "transactions",
        .complexity = "O(1)",
        .categories = "transaction",
        .summary = "Begins a transaction.")
COMMAND(UNWATCH, "unwatch", NODE, ON_NODE(node_unwatch), 1, 0, 0, 0,
        NOSCRIPT | ANYTIME | FAST | BUSY,
        .traits = TRAIT_NO_EFFECT | TRAIT_ENDS_WITH_EXEC,
        .pipeline = PIPELINE_AHEAD,
        .since = "2.2.0", .group = "transactions",
        .complexity = "O(1)",
        .categories = "transaction",
        .summary = "Stops watching all keys.")
COMMAND(WATCH, "watch", READ, handle_watch, -2, 1, -1, 1, NOSCRIPT | ANYTIME | FAST | BUSY,
        .needs = NEEDS_FACTS, .traits = TRAIT_NEVER_QUEUED | TRAIT_ONLY_NOTES_KEYS |
                  TRAIT_UNSETTLES,
        .across = ACROSS_TRANSACTION,
        .since = "2.2.0", .group = "transactions",
        .complexity = "O(N), N being the keys.",
        .categories = "transaction", .key_specs = "RO@1:-1",
        .syntax = "key@0...",
        .summary = "Makes the next transaction fail if one of the given keys changes first.")
/* clang-format on */
