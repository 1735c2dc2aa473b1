/* commands_pubsub.h -- the commands about messages.
 * Rows of commands.h; no include guard on purpose. */
/* clang-format off */
COMMAND(PSUBSCRIBE, "psubscribe", NODE, ON_NODE(node_psubscribe), -2, 0, 0, 0,
        PUBSUB | NOSCRIPT | ANYTIME,
        .traits = TRAIT_SUBSCRIBES | TRAIT_ON_SENTINEL | TRAIT_USES_DATA | TRAIT_MAY_WANT_EVENTS |
                  TRAIT_BROADCAST,
        .since = "2.0.0", .group = "pubsub",
        .complexity = "O(N), N being the patterns the client has.",
        .categories = "pubsub",
        .syntax = "(pattern=pattern:pattern)...",
        .summary = "Subscribes to all channels whose names match patterns.")
COMMAND(PUBLISH, "publish", WRITE, handle_publish, 3, 0, 0, 0,
        PUBSUB | ANYTIME | FAST | MAY_REPLICATE,
        .traits = TRAIT_REPLY_VARIES | TRAIT_PUBLISHES | TRAIT_BROADCAST,
        .across = ACROSS_ANY_SHARD,
        .since = "2.0.0", .group = "pubsub",
        .complexity = "O(N+M), N being the channel's subscribers on this node, M all patterns "
                      "there.",
        .categories = "pubsub",
        .syntax = "channel message",
        .summary = "Sends a message to a channel's subscribers on all nodes, and counts those on "
                   "this node.")
COMMAND(PUBSUB, "pubsub", NODE, NO_HANDLER, -2, 0, 0, 0, 0,
        .since = "2.8.0", .group = "pubsub", .complexity = "Depends on the subcommand.",
        .summary = "Groups the commands that inspect channels and subscriptions.")
SUBCOMMAND(PUBSUB_CHANNELS, "pubsub", "channels", NODE, ON_NODE(node_pubsub_channels), -2, 0, 0, 0,
        PUBSUB | ANYTIME,
        .traits = TRAIT_DESCRIBES_NODE,
        .pipeline = PIPELINE_IN_TURN,
        .since = "2.8.0", .group = "pubsub", .complexity = "O(N), N being the channels.",
        .categories = "pubsub",
        .syntax = "[pattern:pattern]",
        .summary = "Lists the channels that have subscribers on this node.")
SUBCOMMAND(PUBSUB_HELP, "pubsub", "help", NODE, handle_help, 2, 0, 0, 0, ANYTIME,
        .since = "6.2.0", .group = "pubsub", .complexity = "O(1)",
        .summary = "Lists the subcommands of PUBSUB.")
SUBCOMMAND(PUBSUB_NUMPAT, "pubsub", "numpat", NODE, ON_NODE(node_pubsub_numpat), 2, 0, 0, 0,
        PUBSUB | ANYTIME,
        .traits = TRAIT_DESCRIBES_NODE,
        .pipeline = PIPELINE_IN_TURN,
        .since = "2.8.0", .group = "pubsub", .complexity = "O(1)",
        .categories = "pubsub",
        .summary = "Counts the patterns that have subscribers on this node.")
SUBCOMMAND(PUBSUB_NUMSUB, "pubsub", "numsub", NODE, ON_NODE(node_pubsub_numsub), -2, 0, 0, 0,
        PUBSUB | ANYTIME,
        .traits = TRAIT_DESCRIBES_NODE | TRAIT_SHORT_REPLY,
        .pipeline = PIPELINE_IN_TURN,
        .since = "2.8.0", .group = "pubsub", .complexity = "O(N), N being the channels requested.",
        .categories = "pubsub",
        .syntax = "[channel]...",
        .summary = "Counts the subscribers of channels on this node.")
SUBCOMMAND(PUBSUB_SHARDCHANNELS, "pubsub", "shardchannels", NODE,
        ON_NODE(node_pubsub_shardchannels), -2, 0, 0, 0, PUBSUB | ANYTIME,
        .traits = TRAIT_DESCRIBES_NODE,
        .pipeline = PIPELINE_IN_TURN,
        .since = "7.0.0", .group = "pubsub", .complexity = "O(N), N being the shard channels.",
        .categories = "pubsub",
        .syntax = "[pattern:pattern]",
        .summary = "Lists the shard channels that have subscribers on this node.")
SUBCOMMAND(PUBSUB_SHARDNUMSUB, "pubsub", "shardnumsub", NODE, ON_NODE(node_pubsub_shardnumsub), -2,
        0, 0, 0, PUBSUB | ANYTIME,
        .traits = TRAIT_DESCRIBES_NODE,
        .pipeline = PIPELINE_IN_TURN,
        .since = "7.0.0", .group = "pubsub", .complexity = "O(N), N being the channels requested.",
        .categories = "pubsub",
        .syntax = "[shardchannel]...",
        .summary = "Counts the subscribers of shard channels on this node.")
COMMAND(PUNSUBSCRIBE, "punsubscribe", NODE, ON_NODE(node_punsubscribe), -1, 0, 0, 0,
        PUBSUB | NOSCRIPT | ANYTIME,
        .traits = TRAIT_UNSUBSCRIBES | TRAIT_ON_SENTINEL,
        .since = "2.0.0", .group = "pubsub",
        .complexity = "O(N), N being the patterns the client has.",
        .categories = "pubsub",
        .syntax = "[pattern:pattern]...",
        .summary = "Unsubscribes from the given patterns, or from all patterns.")
COMMAND(SPUBLISH, "spublish", WRITE, handle_spublish, 3, 1, 1, 1,
        PUBSUB | ANYTIME | FAST | MAY_REPLICATE,
        .traits = TRAIT_REPLY_VARIES | TRAIT_PUBLISHES | TRAIT_SHARD_CHANNEL,
        .since = "7.0.0", .group = "pubsub",
        .complexity = "O(N), N being the channel's subscribers on this node.",
        .categories = "pubsub", .key_specs = "not_key@1",
        .syntax = "shardchannel message",
        .summary = "Sends a message to a shard channel's subscribers on all nodes.")
COMMAND(SSUBSCRIBE, "ssubscribe", NODE, ON_NODE(node_ssubscribe), -2, 1, -1, 1,
        PUBSUB | NOSCRIPT | ANYTIME,
        .traits = TRAIT_SUBSCRIBES | TRAIT_SHARD_CHANNEL | TRAIT_USES_DATA | TRAIT_MAY_WANT_EVENTS,
        .across = ACROSS_OWN_SHARD,
        .since = "7.0.0", .group = "pubsub", .complexity = "O(N), N being the channels named.",
        .categories = "pubsub", .key_specs = "not_key@1:-1",
        .syntax = "shardchannel...",
        .summary = "Subscribes to shard channels.")
COMMAND(SUBSCRIBE, "subscribe", NODE, ON_NODE(node_subscribe), -2, 0, 0, 0,
        PUBSUB | NOSCRIPT | ANYTIME,
        .traits = TRAIT_SUBSCRIBES | TRAIT_ON_SENTINEL | TRAIT_USES_DATA | TRAIT_MAY_WANT_EVENTS |
                  TRAIT_BROADCAST,
        .since = "2.0.0", .group = "pubsub", .complexity = "O(N), N being the channels named.",
        .categories = "pubsub",
        .syntax = "channel...",
        .summary = "Subscribes to channels.")
COMMAND(SUNSUBSCRIBE, "sunsubscribe", NODE, ON_NODE(node_sunsubscribe), -1, 1, -1, 1,
        PUBSUB | NOSCRIPT | ANYTIME,
        .traits = TRAIT_UNSUBSCRIBES | TRAIT_SHARD_CHANNEL,
        .across = ACROSS_OWN_SHARD,
        .since = "7.0.0", .group = "pubsub",
        .complexity = "O(N), N being the channels the client has.",
        .categories = "pubsub", .key_specs = "not_key@1:-1",
        .syntax = "[shardchannel]...",
        .summary = "Unsubscribes from the given shard channels, or from all shard channels.")
COMMAND(UNSUBSCRIBE, "unsubscribe", NODE, ON_NODE(node_unsubscribe), -1, 0, 0, 0,
        PUBSUB | NOSCRIPT | ANYTIME,
        .traits = TRAIT_UNSUBSCRIBES | TRAIT_ON_SENTINEL,
        .since = "2.0.0", .group = "pubsub",
        .complexity = "O(N), N being the channels the client has.",
        .categories = "pubsub",
        .syntax = "[channel]...",
        .summary = "Unsubscribes from the given channels, or from all channels.")
/* clang-format on */
