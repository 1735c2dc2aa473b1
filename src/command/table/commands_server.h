/* commands_server.h -- the commands about the node and what it tells.
 * Rows of commands.h; no include guard on purpose. */
/* clang-format off */
COMMAND(ACL, "acl", NODE, NO_HANDLER, -2, 0, 0, 0, 0,
        .since = "6.0.0", .group = "server", .complexity = "Depends on the subcommand.",
        .summary = "Groups the commands that manage users and permissions.")
SUBCOMMAND(ACL_CAT, "acl", "cat", NODE, handle_acl_cat, -2, 0, 0, 0, NOSCRIPT | ANYTIME,
        .since = "6.0.0", .group = "server", .complexity = "O(N), N being all commands.",
        .syntax = "[category]",
        .summary = "Lists the command categories, or the commands in one category.")
SUBCOMMAND(ACL_DELUSER, "acl", "deluser", WRITE, handle_acl_deluser, -3, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .across = ACROSS_DEFINITION,
        .level = LEVEL_USERS, .since = "6.0.0", .group = "server",
        .complexity = "O(N), N being the users given.",
        .syntax = "username...",
        .summary = "Removes users and closes their connections.")
SUBCOMMAND(ACL_DRYRUN, "acl", "dryrun", READ, handle_acl_dryrun, -4, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .across = ACROSS_OWN_SHARD,
        .since = "7.0.0", .group = "server", .complexity = "O(N), N being the arguments.",
        .syntax = "username command [arg]...",
        .summary = "Checks whether a user may run a command, without running it.")
SUBCOMMAND(ACL_GENPASS, "acl", "genpass", NODE, ON_NODE(node_acl_genpass), -2, 0, 0, 0,
        NOSCRIPT | ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "6.0.0", .group = "server", .complexity = "O(1)",
        .syntax = "[bits:integer]",
        .summary = "Generates a secure random password.")
SUBCOMMAND(ACL_GETUSER, "acl", "getuser", READ, handle_acl_getuser, 3, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .across = ACROSS_OWN_SHARD,
        .since = "6.0.0", .group = "server", .complexity = "O(N), N being the user's rules.",
        .syntax = "username",
        .summary = "Returns the rules of a user.")
SUBCOMMAND(ACL_HELP, "acl", "help", NODE, handle_help, 2, 0, 0, 0, ANYTIME,
        .since = "6.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Lists the subcommands of ACL.")
SUBCOMMAND(ACL_LIST, "acl", "list", READ, handle_acl_list, 2, 0, 0, 0, ADMIN | NOSCRIPT | ANYTIME,
        .across = ACROSS_OWN_SHARD,
        .since = "6.0.0", .group = "server", .complexity = "O(N), N being all users.",
        .summary = "Lists all users as lines of a configuration file.")
SUBCOMMAND(ACL_LOAD, "acl", "load", NODE, ON_NODE(node_acl_load), 2, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .since = "6.0.0", .group = "server", .complexity = "O(N), N being the users in it.",
        .summary = "Replaces the cluster's users with those in this node's ACL file.")
SUBCOMMAND(ACL_LOG, "acl", "log", NODE, ON_NODE(node_acl_log), -2, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "6.0.0", .group = "server", .complexity = "O(N), N being the entries shown.",
        .syntax = "[operation=count:integer|RESET]",
        .summary = "Lists the recent ACL denials on this node.")
SUBCOMMAND(ACL_SAVE, "acl", "save", NODE, ON_NODE(node_acl_save), 2, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .since = "6.0.0", .group = "server", .complexity = "O(N), N being all users.",
        .summary = "Writes the users to this node's ACL file.")
SUBCOMMAND(ACL_SETUSER, "acl", "setuser", WRITE, handle_acl_setuser, -3, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .across = ACROSS_DEFINITION,
        .level = LEVEL_USERS, .since = "6.0.0", .group = "server",
        .complexity = "O(N), N being the user's rules.",
        .syntax = "username [rule]...",
        .summary = "Creates or changes a user, applying the rules in order.")
SUBCOMMAND(ACL_USERS, "acl", "users", READ, handle_acl_users, 2, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .across = ACROSS_OWN_SHARD,
        .since = "6.0.0", .group = "server", .complexity = "O(N), N being all users.",
        .summary = "Lists the names of all users.")
SUBCOMMAND(ACL_WHOAMI, "acl", "whoami", NODE, ON_NODE(node_acl_whoami), 2, 0, 0, 0,
        NOSCRIPT | ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "6.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Returns the user name of this connection.")
COMMAND(BGREWRITEAOF, "bgrewriteaof", NODE, ON_NODE(node_bgrewriteaof), 1, 0, 0, 0,
        ADMIN | NOSCRIPT | NO_ASYNC,
        .since = "1.0.0", .group = "server",
        .complexity = "O(1); the snapshot is incremental and written in the background.",
        .summary = "Starts a snapshot, after which the Raft log is compacted.")
COMMAND(BGSAVE, "bgsave", NODE, ON_NODE(node_bgsave), -1, 0, 0, 0, ADMIN | NOSCRIPT | NO_ASYNC,
        .since = "1.0.0", .group = "server",
        .complexity = "O(1); the snapshot is incremental and written in the background.",
        .syntax = "[SCHEDULE]",
        .summary = "Starts a snapshot in the background.")
COMMAND(COMMAND, "command", NODE, handle_command, -1, 0, 0, 0, ANYTIME,
        .since = "2.8.13", .group = "server", .complexity = "O(N), N being all commands.",
        .categories = "connection",
        .tips = "nondeterministic_output_order",
        .summary = "Describes all commands in machine-readable form.")
SUBCOMMAND(COMMAND_COUNT, "command", "count", NODE, handle_command_count, 2, 0, 0, 0, ANYTIME,
        .since = "2.8.13", .group = "server", .complexity = "O(1)",
        .categories = "connection",
        .summary = "Counts the commands.")
SUBCOMMAND(COMMAND_DOCS, "command", "docs", NODE, handle_command_docs, -2, 0, 0, 0, ANYTIME,
        .since = "7.0.0", .group = "server", .complexity = "O(N), N being the commands requested.",
        .categories = "connection",
        .tips = "nondeterministic_output_order",
        .syntax = "[command-name]...",
        .summary = "Returns the summaries, arguments and other documentation of commands.")
SUBCOMMAND(COMMAND_GETKEYS, "command", "getkeys", NODE, handle_command_getkeys, -4, 0, 0, 0,
        ANYTIME,
        .since = "2.8.13", .group = "server", .complexity = "O(N), N being the arguments.",
        .categories = "connection",
        .syntax = "command [arg]...",
        .summary = "Finds the keys among the arguments of a command.")
SUBCOMMAND(COMMAND_GETKEYSANDFLAGS, "command", "getkeysandflags", NODE,
        handle_command_getkeysandflags, -4, 0, 0, 0, ANYTIME,
        .since = "7.0.0", .group = "server", .complexity = "O(N), N being the arguments.",
        .categories = "connection",
        .syntax = "command [arg]...",
        .summary = "Finds the keys among the arguments of a command, with how each is accessed.")
SUBCOMMAND(COMMAND_HELP, "command", "help", NODE, handle_help, 2, 0, 0, 0, ANYTIME,
        .since = "5.0.0", .group = "server", .complexity = "O(1)",
        .categories = "connection",
        .summary = "Lists the subcommands of COMMAND.")
SUBCOMMAND(COMMAND_INFO, "command", "info", NODE, handle_command_info, -2, 0, 0, 0, ANYTIME,
        .since = "2.8.13", .group = "server", .complexity = "O(N), N being the commands requested.",
        .categories = "connection",
        .tips = "nondeterministic_output_order",
        .syntax = "[command-name]...",
        .summary = "Describes some or all commands in machine-readable form.")
SUBCOMMAND(COMMAND_LIST, "command", "list", NODE, handle_command_list, -2, 0, 0, 0, ANYTIME,
        .steps = 2000,
        .since = "7.0.0", .group = "server", .complexity = "O(N), N being all commands.",
        .categories = "connection",
        .tips = "nondeterministic_output_order",
        .syntax = "[filterby=FILTERBY (MODULE module-name|ACLCAT category|"
                  "PATTERN pattern:pattern)]",
        .summary = "Lists the names of commands.")
COMMAND(CONFIG, "config", NODE, NO_HANDLER, -2, 0, 0, 0, 0,
        .since = "2.0.0", .group = "server", .complexity = "Depends on the subcommand.",
        .summary = "Groups the commands that read and change the configuration.")
SUBCOMMAND(CONFIG_GET, "config", "get", NODE, ON_NODE(node_config_get), -3, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "2.0.0", .group = "server", .complexity = "O(N), N being the patterns given.",
        .syntax = "parameter...",
        .summary = "Returns the options whose names match patterns.")
SUBCOMMAND(CONFIG_HELP, "config", "help", NODE, ON_NODE_OR(node_config_help, handle_help), 2, 0, 0,
        0, ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "5.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Lists the subcommands of CONFIG.")
SUBCOMMAND(CONFIG_RESETSTAT, "config", "resetstat", NODE, ON_NODE(node_config_resetstat), 2, 0, 0,
        0, ADMIN | NOSCRIPT | ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "2.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Resets the counters of INFO to zero.")
SUBCOMMAND(CONFIG_REWRITE, "config", "rewrite", NODE, ON_NODE(node_config_rewrite), 2, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .since = "2.8.0", .group = "server", .complexity = "O(1)",
        .summary = "Saves the changes made by CONFIG SET to this node's configuration file.")
SUBCOMMAND(CONFIG_SET, "config", "set", NODE, ON_NODE(node_config_set), -4, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .since = "2.0.0", .group = "server", .complexity = "O(N), N being the parameters given.",
        .tips = "request_policy:all_nodes,response_policy:all_succeeded",
        .syntax = "(parameter_value=parameter value)...",
        .summary = "Changes options without a restart. A cluster-wide option changes on all nodes.")
COMMAND(DBSIZE, "dbsize", READ, handle_dbsize, 1, 0, 0, 0, RD | FAST,
        .across = ACROSS_ALL_SHARDS, .merge = MERGE_SUM,
        .since = "1.0.0", .group = "server", .complexity = "O(1)",
        .categories = "keyspace",
        .tips = "request_policy:all_shards,response_policy:agg_sum",
        .summary = "Counts the keys in the selected database.")
COMMAND(DEBUG, "debug", NODE, ON_NODE(node_debug), -2, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME | PROTECTED,
        .since = "1.0.0", .group = "server", .complexity = "Depends on the subcommand.",
        .summary = "Provides tools for testing the server.",
        .doc_flags = "syscmd")
COMMAND(FLUSHALL, "flushall", WRITE, handle_flushall, -1, 0, 0, 0, WR,
        .across = ACROSS_ALL_SHARDS, .merge = MERGE_FIRST, .steps = 500,
        .since = "1.0.0", .group = "server",
        .complexity = "O(1); the memory is freed incrementally.",
        .categories = "keyspace,dangerous",
        .tips = "request_policy:all_shards,response_policy:all_succeeded",
        .syntax = "[async=ASYNC|SYNC]",
        .summary = "Empties all databases.")
COMMAND(FLUSHDB, "flushdb", WRITE, handle_flushdb, -1, 0, 0, 0, WR,
        .across = ACROSS_ALL_SHARDS, .merge = MERGE_FIRST, .steps = 50,
        .since = "1.0.0", .group = "server",
        .complexity = "O(1); the memory is freed incrementally.",
        .categories = "keyspace,dangerous",
        .tips = "request_policy:all_shards,response_policy:all_succeeded",
        .syntax = "[async=ASYNC|SYNC]",
        .summary = "Empties the selected database.")
COMMAND(INFO, "info", NODE, ON_NODE(node_info), -1, 0, 0, 0, ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "1.0.0", .group = "server", .complexity = "O(1)",
        .categories = "dangerous",
        .tips = "nondeterministic_output,request_policy:all_shards,response_policy:special",
        .syntax = "[section]...",
        .summary = "Reports this node's status and statistics, by section.")
COMMAND(LASTSAVE, "lastsave", NODE, ON_NODE(node_lastsave), 1, 0, 0, 0, ANYTIME | FAST,
        .pipeline = PIPELINE_IN_TURN,
        .since = "1.0.0", .group = "server", .complexity = "O(1)",
        .categories = "admin,dangerous",
        .tips = "nondeterministic_output",
        .summary = "Returns when the last snapshot finished, as a Unix time in seconds.")
COMMAND(LATENCY, "latency", NODE, NO_HANDLER, -2, 0, 0, 0, 0,
        .since = "2.8.13", .group = "server", .complexity = "Depends on the subcommand.",
        .summary = "Groups the commands of the latency monitor.")
SUBCOMMAND(LATENCY_DOCTOR, "latency", "doctor", NODE, ON_NODE(node_latency_doctor), 2, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "2.8.13", .group = "server", .complexity = "O(1)",
        .categories = "",
        .tips = "nondeterministic_output,request_policy:all_nodes,response_policy:special",
        .summary = "Describes this node's latency spikes in plain text.")
SUBCOMMAND(LATENCY_GRAPH, "latency", "graph", NODE, ON_NODE(node_latency_graph), 3, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "2.8.13", .group = "server", .complexity = "O(1)",
        .categories = "",
        .tips = "nondeterministic_output,request_policy:all_nodes,response_policy:special",
        .syntax = "event",
        .summary = "Draws the latency samples of an event.")
SUBCOMMAND(LATENCY_HELP, "latency", "help", NODE, handle_help, 2, 0, 0, 0, ANYTIME,
        .since = "2.8.13", .group = "server", .complexity = "O(1)",
        .summary = "Lists the subcommands of LATENCY.")
SUBCOMMAND(LATENCY_HISTOGRAM, "latency", "histogram", NODE, ON_NODE(node_latency_histogram), -2, 0,
        0, 0, ADMIN | NOSCRIPT | ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "7.0.0", .group = "server", .complexity = "O(N), N being the commands requested.",
        .categories = "",
        .tips = "nondeterministic_output,request_policy:all_nodes,response_policy:special",
        .syntax = "[command]...",
        .summary = "Returns the latency distribution of commands.")
SUBCOMMAND(LATENCY_HISTORY, "latency", "history", NODE, ON_NODE(node_latency_history), 3, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "2.8.13", .group = "server", .complexity = "O(1)",
        .categories = "",
        .tips = "nondeterministic_output,request_policy:all_nodes,response_policy:special",
        .syntax = "event",
        .summary = "Returns the latency samples of an event.")
SUBCOMMAND(LATENCY_LATEST, "latency", "latest", NODE, ON_NODE(node_latency_latest), 2, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "2.8.13", .group = "server", .complexity = "O(1)",
        .categories = "",
        .tips = "nondeterministic_output,request_policy:all_nodes,response_policy:special",
        .summary = "Returns the latest and the highest latency of every event.")
SUBCOMMAND(LATENCY_RESET, "latency", "reset", NODE, ON_NODE(node_latency_reset), -2, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "2.8.13", .group = "server", .complexity = "O(1)",
        .categories = "",
        .tips = "request_policy:all_nodes,response_policy:agg_sum",
        .syntax = "[event]...",
        .summary = "Deletes the latency samples of events.")
COMMAND(LOLWUT, "lolwut", NODE, ON_NODE(node_lolwut), -1, 0, 0, 0, RD | FAST,
        .level = LEVEL_REDIS_7_4, .since = "5.0.0", .group = "server", .complexity = "O(1)",
        .syntax = "[VERSION version:integer]",
        .summary = "Draws the members of the cluster, and shows the version.")
COMMAND(MEMORY, "memory", READ, NO_HANDLER, -2, 0, 0, 0, 0,
        .since = "4.0.0", .group = "server", .complexity = "Depends on the subcommand.",
        .summary = "Groups the commands that inspect memory usage.")
SUBCOMMAND(MEMORY_DOCTOR, "memory", "doctor", NODE, ON_NODE(node_memory_doctor), 2, 0, 0, 0, 0,
        .pipeline = PIPELINE_IN_TURN,
        .since = "4.0.0", .group = "server", .complexity = "O(1)",
        .tips = "nondeterministic_output,request_policy:all_shards,response_policy:special",
        .summary = "Describes this node's memory problems in plain text.")
SUBCOMMAND(MEMORY_HELP, "memory", "help", NODE, handle_help, 2, 0, 0, 0, ANYTIME,
        .since = "4.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Lists the subcommands of MEMORY.")
SUBCOMMAND(MEMORY_PURGE, "memory", "purge", NODE, ON_NODE(node_memory_purge), 2, 0, 0, 0, 0,
        .level = LEVEL_REDIS_7_4, .since = "4.0.0", .group = "server",
        .complexity = "O(N), N being the number of keys and elements.",
        .tips = "request_policy:all_shards,response_policy:all_succeeded",
        .summary = "Returns this node's unused memory to the operating system.")
SUBCOMMAND(MEMORY_STATS, "memory", "stats", NODE, ON_NODE(node_memory_stats), 2, 0, 0, 0, 0,
        .pipeline = PIPELINE_IN_TURN,
        .since = "4.0.0", .group = "server", .complexity = "O(1)",
        .tips = "nondeterministic_output,request_policy:all_shards,response_policy:special",
        .summary = "Reports this node's memory usage by category.")
SUBCOMMAND(MEMORY_USAGE, "memory", "usage", READ, handle_memory_usage, -3, 2, 2, 1, RD,
        .since = "4.0.0", .group = "server", .complexity = "O(1)",
        .key_specs = "RO@2",
        .syntax = "key@0 [SAMPLES count:integer]",
        .summary = "Estimates the memory that a key and its value use.")
COMMAND(MODULE, "module", NODE, NO_HANDLER, -2, 0, 0, 0, 0,
        .level = LEVEL_REDIS_7_4, .since = "4.0.0", .group = "server",
        .complexity = "Depends on the subcommand.",
        .summary = "Groups the commands for modules. Quorum cannot load any.")
SUBCOMMAND(MODULE_HELP, "module", "help", NODE, handle_help, 2, 0, 0, 0, ANYTIME,
        .level = LEVEL_REDIS_7_4, .since = "5.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Lists the subcommands of MODULE.")
SUBCOMMAND(MODULE_LIST, "module", "list", NODE, ON_NODE(node_module_list), 2, 0, 0, 0,
        ADMIN | NOSCRIPT,
        .pipeline = PIPELINE_IN_TURN,
        .level = LEVEL_REDIS_7_4, .since = "4.0.0", .group = "server", .complexity = "O(1)",
        .tips = "nondeterministic_output_order",
        .summary = "Lists the Redis modules whose commands Quorum has built in.")
SUBCOMMAND(MODULE_LOAD, "module", "load", NODE, ON_NODE(node_module_refuse), -3, 0, 0, 0,
        ADMIN | NOSCRIPT | NO_ASYNC,
        .level = LEVEL_REDIS_7_4, .since = "4.0.0", .group = "server", .complexity = "O(1)",
        .syntax = "path [arg]...",
        .summary = "Fails, because Quorum does not support modules.")
SUBCOMMAND(MODULE_LOADEX, "module", "loadex", NODE, ON_NODE(node_module_refuse), -3, 0, 0, 0,
        ADMIN | NOSCRIPT | NO_ASYNC,
        .level = LEVEL_REDIS_7_4, .since = "7.0.0", .group = "server", .complexity = "O(1)",
        .syntax = "path [arg]...",
        .summary = "Fails, because Quorum does not support modules.")
SUBCOMMAND(MODULE_UNLOAD, "module", "unload", NODE, ON_NODE(node_module_refuse), 3, 0, 0, 0,
        ADMIN | NOSCRIPT | NO_ASYNC,
        .level = LEVEL_REDIS_7_4, .since = "4.0.0", .group = "server", .complexity = "O(1)",
        .syntax = "name",
        .summary = "Fails, because Quorum does not support modules.")
COMMAND(MONITOR, "monitor", NODE, ON_NODE(node_monitor), 1, 0, 0, 0, ADMIN | NOSCRIPT | ANYTIME,
        .since = "1.0.0", .group = "server",
        .complexity = "O(N) for each command that is shown, N being its bytes.",
        .categories = "admin,dangerous",
        .summary = "Streams every command that this node runs for its clients.")
COMMAND(PSYNC, "psync", NODE, ON_NODE(node_psync), -3, 0, 0, 0,
        ADMIN | NOSCRIPT | NO_ASYNC | NO_MULTI,
        .since = "2.8.0", .group = "server", .complexity = "O(N), N being the keys.",
        .syntax = "replicationid offset:integer",
        .summary = "Starts or resumes replication from this node to a Redis replica.")
COMMAND(REPLCONF, "replconf", NODE, ON_NODE(node_replconf), -1, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME | BUSY,
        .since = "3.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Reports a Redis replica's settings and replication offset to this node.")
COMMAND(REPLICAOF, "replicaof", NODE, ON_NODE(node_replicaof), 3, 0, 0, 0,
        ADMIN | NOSCRIPT | COMMAND_FLAG_STALE | NO_ASYNC,
        .level = LEVEL_REDIS_7_4, .since = "5.0.0", .group = "server", .complexity = "O(1)",
        .syntax = "(args=(host_port=host port:integer)|(no_one=NO ONE))",
        .summary = "Accepts only NO ONE, which has no effect. A node cannot replicate a Redis "
                   "server.")
COMMAND(ROLE, "role", NODE, ON_NODE(node_role), 1, 0, 0, 0, NOSCRIPT | ANYTIME | FAST,
        .pipeline = PIPELINE_IN_TURN,
        .since = "2.8.12", .group = "server", .complexity = "O(1)",
        .categories = "admin,dangerous",
        .summary = "Returns this node's role and its position in the log.")
COMMAND(SAVE, "save", NODE, ON_NODE(node_save), 1, 0, 0, 0, ADMIN | NOSCRIPT | NO_ASYNC | NO_MULTI,
        .since = "1.0.0", .group = "server",
        .complexity = "O(N), N being the data changed since the last snapshot.",
        .summary = "Takes a snapshot, and replies when it is on disk.")
COMMAND(SHUTDOWN, "shutdown", NODE, ON_NODE(node_shutdown), -1, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME | NO_MULTI | BUSY,
        .since = "1.0.0", .group = "server", .complexity = "O(1)",
        .syntax = "[nosave_save=NOSAVE|SAVE] [NOW] [FORCE] [ABORT]",
        .summary = "Stops this node.")
COMMAND(SLAVEOF, "slaveof", NODE, ON_NODE(node_replicaof), 3, 0, 0, 0,
        ADMIN | NOSCRIPT | COMMAND_FLAG_STALE | NO_ASYNC,
        .level = LEVEL_REDIS_7_4, .since = "1.0.0", .group = "server", .complexity = "O(1)",
        .syntax = "(args=(host_port=host port:integer)|(no_one=NO ONE))",
        .summary = "Accepts only NO ONE, which has no effect. A node cannot replicate a Redis "
                   "server.",
        .doc_flags = "deprecated", .deprecated_since = "5.0.0", .replaced_by = "`REPLICAOF`")
COMMAND(SLOWLOG, "slowlog", NODE, NO_HANDLER, -2, 0, 0, 0, 0,
        .since = "2.2.12", .group = "server", .complexity = "Depends on the subcommand.",
        .summary = "Groups the commands of the slow log.")
SUBCOMMAND(SLOWLOG_GET, "slowlog", "get", NODE, ON_NODE(node_slowlog_get), -2, 0, 0, 0,
        ADMIN | ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "2.2.12", .group = "server", .complexity = "O(N), N being the entries returned.",
        .categories = "", .tips = "request_policy:all_nodes,nondeterministic_output",
        .syntax = "[count:integer]",
        .summary = "Returns the newest entries of this node's slow log.")
SUBCOMMAND(SLOWLOG_HELP, "slowlog", "help", NODE, handle_help, 2, 0, 0, 0, ANYTIME,
        .since = "6.2.0", .group = "server", .complexity = "O(1)",
        .summary = "Lists the subcommands of SLOWLOG.")
SUBCOMMAND(SLOWLOG_LEN, "slowlog", "len", NODE, ON_NODE(node_slowlog_len), 2, 0, 0, 0,
        ADMIN | ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "2.2.12", .group = "server", .complexity = "O(1)",
        .categories = "",
        .tips = "request_policy:all_nodes,response_policy:agg_sum,nondeterministic_output",
        .summary = "Counts the entries in this node's slow log.")
SUBCOMMAND(SLOWLOG_RESET, "slowlog", "reset", NODE, ON_NODE(node_slowlog_reset), 2, 0, 0, 0,
        ADMIN | ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "2.2.12", .group = "server", .complexity = "O(N), N being the entries.",
        .categories = "", .tips = "request_policy:all_nodes,response_policy:all_succeeded",
        .summary = "Empties this node's slow log.")
COMMAND(SWAPDB, "swapdb", WRITE, handle_swapdb, 3, 0, 0, 0, WR | FAST,
        .across = ACROSS_ALL_SHARDS, .merge = MERGE_FIRST,
        .since = "4.0.0", .group = "server", .complexity = "O(1)",
        .categories = "keyspace,dangerous",
        .syntax = "index1:integer index2:integer",
        .summary = "Exchanges the contents of two databases.")
COMMAND(SYNC, "sync", NODE, ON_NODE(node_sync), 1, 0, 0, 0, ADMIN | NOSCRIPT | NO_ASYNC | NO_MULTI,
        .since = "1.0.0", .group = "server", .complexity = "O(N), N being the keys.",
        .summary = "Starts replication to a Redis replica with the protocol that preceded PSYNC.")
COMMAND(TIME, "time", NODE, ON_NODE(node_time), 1, 0, 0, 0, ANYTIME | FAST,
        .pipeline = PIPELINE_IN_TURN,
        .since = "2.6.0", .group = "server", .complexity = "O(1)",
        .tips = "nondeterministic_output",
        .summary = "Returns this node's current time.")
/* clang-format on */
