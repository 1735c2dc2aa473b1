/* commands_cluster.h -- the commands of Redis Cluster, and those of Quorum's own cluster.
 * Rows of commands.h; no include guard on purpose. */
/* clang-format off */
COMMAND(ASKING, "asking", NODE, ON_NODE_OR(node_cluster, handle_cluster), 1, 0, 0, 0, FAST,
        .pipeline = PIPELINE_AHEAD,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .categories = "connection",
        .summary = "Has no effect, because hash slots never move between nodes.")
COMMAND(CLUSTER, "cluster", NODE, NO_HANDLER, -2, 0, 0, 0, 0,
        .since = "3.0.0", .group = "cluster", .complexity = "Depends on the subcommand.",
        .summary = "Groups the commands for Redis Cluster clients.")
SUBCOMMAND(CLUSTER_ADDSLOTS, "cluster", "addslots", NODE, ON_NODE_OR(node_cluster, handle_cluster),
        -3, 0, 0, 0, ADMIN | STALE | NO_ASYNC,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .syntax = "slot:integer...",
        .summary = "Not supported. In Redis Cluster, it assigns hash slots to a node.")
SUBCOMMAND(CLUSTER_ADDSLOTSRANGE, "cluster", "addslotsrange", NODE, ON_NODE_OR(node_cluster,
        handle_cluster), -4, 0, 0, 0, ADMIN | STALE | NO_ASYNC,
        .since = "7.0.0", .group = "cluster", .complexity = "O(1)",
        .syntax = "(start-slot_end-slot=start-slot:integer end-slot:integer)...",
        .summary = "Not supported. In Redis Cluster, it assigns ranges of hash slots to a node.")
SUBCOMMAND(CLUSTER_BUMPEPOCH, "cluster", "bumpepoch", NODE, ON_NODE_OR(node_cluster,
        handle_cluster), 2, 0, 0, 0, ADMIN | STALE | NO_ASYNC,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .tips = "nondeterministic_output",
        .summary = "Not supported. In Redis Cluster, it advances the epoch.")
SUBCOMMAND(CLUSTER_COUNT_FAILURE_REPORTS, "cluster", "count-failure-reports", NODE,
        ON_NODE_OR(node_cluster, handle_cluster), 3, 0, 0, 0, ADMIN | STALE,
        .pipeline = PIPELINE_IN_TURN,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .tips = "nondeterministic_output",
        .syntax = "node-id",
        .summary = "Counts the failure reports about a node.")
SUBCOMMAND(CLUSTER_COUNTKEYSINSLOT, "cluster", "countkeysinslot", NODE, ON_NODE_OR(node_cluster,
        handle_cluster), 3, 0, 0, 0, STALE,
        .since = "3.0.0", .group = "cluster", .complexity = "O(N), N being all keys.",
        .syntax = "slot:integer",
        .summary = "Counts the keys in a hash slot.")
SUBCOMMAND(CLUSTER_DELSLOTS, "cluster", "delslots", NODE, ON_NODE_OR(node_cluster, handle_cluster),
        -3, 0, 0, 0, ADMIN | STALE | NO_ASYNC,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .syntax = "slot:integer...",
        .summary = "Not supported. In Redis Cluster, it unassigns hash slots.")
SUBCOMMAND(CLUSTER_DELSLOTSRANGE, "cluster", "delslotsrange", NODE, ON_NODE_OR(node_cluster,
        handle_cluster), -4, 0, 0, 0, ADMIN | STALE | NO_ASYNC,
        .since = "7.0.0", .group = "cluster", .complexity = "O(1)",
        .syntax = "(start-slot_end-slot=start-slot:integer end-slot:integer)...",
        .summary = "Not supported. In Redis Cluster, it unassigns ranges of hash slots.")
SUBCOMMAND(CLUSTER_FAILOVER, "cluster", "failover", NODE, ON_NODE_OR(node_cluster, handle_cluster),
        -2, 0, 0, 0, ADMIN | STALE | NO_ASYNC,
        .traits = TRAIT_REACHES_CLUSTER,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .syntax = "[options=FORCE|TAKEOVER]",
        .summary = "Not supported. In Redis Cluster, it promotes a replica.")
SUBCOMMAND(CLUSTER_FLUSHSLOTS, "cluster", "flushslots", NODE, ON_NODE_OR(node_cluster,
        handle_cluster), 2, 0, 0, 0, ADMIN | STALE | NO_ASYNC,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .summary = "Not supported. In Redis Cluster, it unassigns all of a node's hash slots.")
SUBCOMMAND(CLUSTER_FORGET, "cluster", "forget", NODE, ON_NODE_OR(node_cluster, handle_cluster), 3,
        0, 0, 0, ADMIN | STALE | NO_ASYNC,
        .traits = TRAIT_REACHES_CLUSTER,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .syntax = "node-id",
        .summary = "Not supported. In Redis Cluster, it removes a node.")
SUBCOMMAND(CLUSTER_GETKEYSINSLOT, "cluster", "getkeysinslot", NODE, ON_NODE_OR(node_cluster,
        handle_cluster), 4, 0, 0, 0, STALE,
        .since = "3.0.0", .group = "cluster", .complexity = "O(N), N being all keys.",
        .tips = "nondeterministic_output",
        .syntax = "slot:integer count:integer",
        .summary = "Lists keys in a hash slot.")
SUBCOMMAND(CLUSTER_HELP, "cluster", "help", NODE, ON_NODE_OR(node_cluster, handle_cluster), 2, 0, 0,
        0, ANYTIME,
        .pipeline = PIPELINE_IN_TURN,
        .since = "5.0.0", .group = "cluster", .complexity = "O(1)",
        .summary = "Lists the subcommands of CLUSTER.")
SUBCOMMAND(CLUSTER_INFO, "cluster", "info", NODE, ON_NODE_OR(node_cluster, handle_cluster), 2, 0, 0,
        0, STALE,
        .pipeline = PIPELINE_IN_TURN,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .tips = "nondeterministic_output",
        .summary = "Reports the state of the cluster in the format of Redis Cluster.")
SUBCOMMAND(CLUSTER_KEYSLOT, "cluster", "keyslot", NODE, ON_NODE_OR(node_cluster, handle_cluster), 3,
        0, 0, 0, STALE,
        .traits = TRAIT_SHORT_REPLY,
        .pipeline = PIPELINE_IN_TURN,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .syntax = "key",
        .summary = "Computes the hash slot of a key.")
SUBCOMMAND(CLUSTER_LINKS, "cluster", "links", NODE, ON_NODE_OR(node_cluster, handle_cluster), 2, 0,
        0, 0, STALE,
        .pipeline = PIPELINE_IN_TURN,
        .since = "7.0.0", .group = "cluster", .complexity = "O(1)",
        .tips = "nondeterministic_output",
        .summary = "Lists the links between nodes.")
SUBCOMMAND(CLUSTER_MEET, "cluster", "meet", NODE, ON_NODE_OR(node_cluster, handle_cluster), -4, 0,
        0, 0, ADMIN | STALE | NO_ASYNC,
        .traits = TRAIT_REACHES_CLUSTER,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .syntax = "ip port:integer [cluster_bus_port:integer]",
        .summary = "Not supported. In Redis Cluster, it connects two nodes.")
SUBCOMMAND(CLUSTER_MYID, "cluster", "myid", NODE, ON_NODE_OR(node_cluster, handle_cluster), 2, 0, 0,
        0, STALE,
        .pipeline = PIPELINE_IN_TURN,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .summary = "Returns this node's Redis Cluster ID.")
SUBCOMMAND(CLUSTER_MYSHARDID, "cluster", "myshardid", NODE, ON_NODE_OR(node_cluster,
        handle_cluster), 2, 0, 0, 0, STALE,
        .pipeline = PIPELINE_IN_TURN,
        .since = "7.2.0", .group = "cluster", .complexity = "O(1)",
        .tips = "nondeterministic_output",
        .summary = "Returns the ID of this node's shard.")
SUBCOMMAND(CLUSTER_NODES, "cluster", "nodes", NODE, ON_NODE_OR(node_cluster, handle_cluster), 2, 0,
        0, 0, STALE,
        .pipeline = PIPELINE_IN_TURN,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .tips = "nondeterministic_output",
        .summary = "Describes the nodes, one per line.")
SUBCOMMAND(CLUSTER_REPLICAS, "cluster", "replicas", NODE, ON_NODE_OR(node_cluster, handle_cluster),
        3, 0, 0, 0, ADMIN | STALE,
        .pipeline = PIPELINE_IN_TURN,
        .since = "5.0.0", .group = "cluster", .complexity = "O(1)",
        .tips = "nondeterministic_output",
        .syntax = "node-id",
        .summary = "Lists the replicas of a node.")
SUBCOMMAND(CLUSTER_REPLICATE, "cluster", "replicate", NODE, ON_NODE_OR(node_cluster,
        handle_cluster), 3, 0, 0, 0, ADMIN | STALE | NO_ASYNC,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .syntax = "node-id",
        .summary = "Not supported. In Redis Cluster, it makes a node a replica.")
SUBCOMMAND(CLUSTER_RESET, "cluster", "reset", NODE, ON_NODE_OR(node_cluster, handle_cluster), -2, 0,
        0, 0, ADMIN | NOSCRIPT | STALE,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .syntax = "[hard_soft=HARD|SOFT]",
        .summary = "Not supported. In Redis Cluster, it makes a node leave its cluster.")
SUBCOMMAND(CLUSTER_SAVECONFIG, "cluster", "saveconfig", NODE, ON_NODE_OR(node_cluster,
        handle_cluster), 2, 0, 0, 0, ADMIN | STALE | NO_ASYNC,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .summary = "Does nothing, because the cluster's configuration is always on disk.")
SUBCOMMAND(CLUSTER_SET_CONFIG_EPOCH, "cluster", "set-config-epoch", NODE, ON_NODE_OR(node_cluster,
        handle_cluster), 3, 0, 0, 0, ADMIN | STALE | NO_ASYNC,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .syntax = "config-epoch:integer",
        .summary = "Not supported. In Redis Cluster, it sets the epoch of a new node.")
SUBCOMMAND(CLUSTER_SETSLOT, "cluster", "setslot", NODE, ON_NODE_OR(node_cluster, handle_cluster),
        -4, 0, 0, 0, ADMIN | STALE | NO_ASYNC,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .syntax = "slot:integer (subcommand=IMPORTING node-id|MIGRATING node-id|NODE "
                  "node-id|STABLE)",
        .summary = "Not supported. In Redis Cluster, it assigns or migrates a hash slot.")
SUBCOMMAND(CLUSTER_SHARDS, "cluster", "shards", NODE, ON_NODE_OR(node_cluster, handle_cluster), 2,
        0, 0, 0, STALE,
        .pipeline = PIPELINE_IN_TURN,
        .since = "7.0.0", .group = "cluster", .complexity = "O(1)",
        .tips = "nondeterministic_output",
        .summary = "Lists the shards with their hash slots and nodes.")
SUBCOMMAND(CLUSTER_SLAVES, "cluster", "slaves", NODE, ON_NODE_OR(node_cluster, handle_cluster), 3,
        0, 0, 0, ADMIN | STALE,
        .pipeline = PIPELINE_IN_TURN,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .tips = "nondeterministic_output",
        .syntax = "node-id",
        .summary = "Lists the replicas of a node.",
        .doc_flags = "deprecated", .deprecated_since = "5.0.0",
        .replaced_by = "`CLUSTER REPLICAS`")
SUBCOMMAND(CLUSTER_SLOT_STATS, "cluster", "slot-stats", NODE, ON_NODE_OR(node_cluster,
        handle_cluster), -4, 0, 0, 0, STALE,
        .level = LEVEL_SHARDS, .since = "8.2.0", .group = "cluster",
        .complexity = "O(N), N being the slots, or the keys for MEMORY-BYTES.",
        .tips = "nondeterministic_output request_policy:all_shards",
        .syntax = "(filter=SLOTSRANGE (slotsrange=start-slot:integer end-slot:integer)|ORDERBY "
                  "(orderby=metric [LIMIT limit:integer] [order=ASC|DESC]))",
        .summary = "Lists the keys, memory or operations of each hash slot of this shard.")
SUBCOMMAND(CLUSTER_SLOTS, "cluster", "slots", NODE, ON_NODE_OR(node_cluster, handle_cluster), 2, 0,
        0, 0, STALE,
        .pipeline = PIPELINE_IN_TURN,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .tips = "nondeterministic_output",
        .summary = "Lists the hash slots and their nodes.",
        .doc_flags = "deprecated", .deprecated_since = "7.0.0",
        .replaced_by = "`CLUSTER SHARDS`")
COMMAND(QUORUM, "quorum", NODE, NO_HANDLER, -2, 0, 0, 0, 0,
        .since = "7.0.15", .group = "cluster", .complexity = "Depends on the subcommand.",
        .summary = "Groups Quorum's own commands for membership, backup and maintenance.")
SUBCOMMAND(QUORUM_ADD, "quorum", "add", NODE, ON_NODE(node_quorum_add), -4, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .traits = TRAIT_REACHES_CLUSTER,
        .since = "7.0.15", .group = "cluster", .complexity = "O(1)",
        .tips = "nondeterministic_output",
        .syntax = "id raft-address [http-address=HTTP address] [redis-address=REDIS address] "
                  "[LEARNER] [FORCE]",
        .summary = "Adds a member, which becomes a voter once it has caught up.")
SUBCOMMAND(QUORUM_ADDRESSES, "quorum", "addresses", NODE, ON_NODE(node_quorum_addresses), -5, 0, 0,
        0, ADMIN | NOSCRIPT | ANYTIME,
        .traits = TRAIT_REACHES_CLUSTER,
        .since = "7.0.15", .group = "cluster", .complexity = "O(1)",
        .tips = "nondeterministic_output",
        .syntax = "id [raft-address=RAFT address] [http-address=HTTP address] "
                  "[redis-address=REDIS address] [FORCE]",
        .summary = "Changes the addresses of a member.")
SUBCOMMAND(QUORUM_ADMIT_SHARD, "quorum", "admit-shard", NODE, ON_NODE(node_quorum_admit_shard), -2,
        0, 0, 0, ADMIN | NOSCRIPT | STALE,
        .traits = TRAIT_REACHES_CLUSTER,
        .since = "7.0.15", .group = "cluster", .complexity = "O(1)",
        .syntax = "[FORCE]",
        .summary = "Makes these rejected nodes the next generation of their shard.")
SUBCOMMAND(QUORUM_BACKUP, "quorum", "backup", NODE, ON_NODE(node_quorum_backup), -3, 0, 0, 0,
        ADMIN | NOSCRIPT | NO_ASYNC,
        .traits = TRAIT_NEEDS_STATE | TRAIT_USES_DATA | TRAIT_REACHES_CLUSTER,
        .since = "7.0.15", .group = "cluster",
        .complexity = "BEGIN: O(N), N being the data changed since the last snapshot. FILES: O(N), "
                      "N being the data. READ and LOG: O(N), N being the bytes read.",
        .tips = "nondeterministic_output",
        .syntax = "(step=BEGIN|(read=READ offset:integer count:integer)|END|PREPARE|SETTLE|HOLD|"
                  "RESUME|PIN|FILES|MERGED-FILES|"
                  "(log=LOG index:integer [offset:integer])|(archived=ARCHIVED "
                  "archive:integer archiver:integer index:integer point:integer "
                  "point-ms:integer)|(release=RELEASE archive:integer archiver:integer)|MARK|"
                  "MARK-SET|FORGET|UNMERGED|SAVED-FILES)",
        .summary = "Reads a snapshot or the Raft log of this node, for a backup or an archive.")
SUBCOMMAND(QUORUM_CANCEL_MOVE, "quorum", "cancel-move", NODE, ON_NODE(node_quorum_cancel_move), 3,
        0, 0, 0, ADMIN | NOSCRIPT | STALE,
        .traits = TRAIT_REACHES_CLUSTER,
        .since = "7.0.15", .group = "cluster", .complexity = "O(1)",
        .syntax = "move:integer",
        .summary = "Asks for a running move of slots to be rolled back.")
SUBCOMMAND(QUORUM_CHANGES, "quorum", "changes", NODE, ON_NODE(node_quorum_changes), -2, 0, 0, 0,
        PUBSUB | NOSCRIPT | STALE,
        .traits = TRAIT_NEEDS_STATE | TRAIT_USES_DATA | TRAIT_REACHES_CLUSTER | TRAIT_SPANS_SHARDS,
        .since = "7.0.15", .group = "cluster",
        .complexity = "O(N), N being the changes since the given position.",
        .categories = "pubsub",
        .tips = "nondeterministic_output",
        .syntax = "[start=FROM place|AFTER place] [MATCH pattern:pattern] [DB index:integer] "
                  "[VALUES]",
        .summary = "Streams every change to a key, from now or from a position in the Raft log.")
SUBCOMMAND(QUORUM_DEMOTE, "quorum", "demote", NODE, ON_NODE(node_quorum_demote), -3, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .traits = TRAIT_REACHES_CLUSTER,
        .level = LEVEL_DEMOTE, .since = "7.0.15", .group = "cluster", .complexity = "O(1)",
        .tips = "nondeterministic_output",
        .syntax = "id [FORCE]",
        .summary = "Demotes a voter to a learner.")
SUBCOMMAND(QUORUM_FORGET_SESSIONS, "quorum", "forget-sessions", WRITE,
           handle_quorum_forget_sessions, 2, 0, 0, 0, ADMIN | NOSCRIPT | STALE,
        .traits = TRAIT_SPANS_SHARDS,
        .across = ACROSS_ALL_SHARDS, .merge = MERGE_SUM,
        .level = LEVEL_RETRY_BUDGET, .since = "7.0.15", .group = "cluster",
        .complexity = "O(N log N), N being the sessions and idempotency keys.",
        .summary = "Frees the stored replies of CLIENT SESSION and Idempotency-Key.")
SUBCOMMAND(QUORUM_HELP, "quorum", "help", NODE, handle_help, 2, 0, 0, 0, ANYTIME,
        .since = "7.0.15", .group = "cluster", .complexity = "O(1)",
        .summary = "Lists the subcommands of QUORUM.")
SUBCOMMAND(QUORUM_LOCKS, "quorum", "locks", NODE, ON_NODE(node_quorum_locks), 2, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .since = "7.0.15", .group = "cluster", .complexity = "O(N log N), N being the locked keys.",
        .tips = "nondeterministic_output",
        .summary = "Lists the keys that stay locked in this shard, and the shards they wait for.")
SUBCOMMAND(QUORUM_MARK_DRAINED, "quorum", "mark-drained", NODE, ON_NODE(node_quorum_mark_drained),
        3, 0, 0, 0, ADMIN | NOSCRIPT | STALE,
        .traits = TRAIT_REACHES_CLUSTER,
        .since = "7.0.15", .group = "cluster", .complexity = "O(1)",
        .syntax = "shard:integer",
        .summary = "Records that a shard is being drained, so that other drains give it no slots.")
SUBCOMMAND(QUORUM_MEMBERS, "quorum", "members", NODE, ON_NODE(node_quorum_members), 2, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .traits = TRAIT_ONLY_REPORTS,
        .since = "7.0.15", .group = "cluster", .complexity = "O(N), N being the members.",
        .tips = "nondeterministic_output",
        .summary = "Lists the members with their addresses, roles and replication progress.")
SUBCOMMAND(QUORUM_MOVE_SLOTS, "quorum", "move-slots", NODE, ON_NODE(node_quorum_move_slots), 4, 0,
        0, 0, ADMIN | NOSCRIPT | STALE,
        .traits = TRAIT_REACHES_CLUSTER,
        .since = "7.0.15", .group = "cluster", .complexity = "O(N), N being the source's keys.",
        .syntax = "slots shard:integer",
        .summary = "Starts to move slots, such as 0-99,105, to a shard. Returns the move's number.")
SUBCOMMAND(QUORUM_PAUSE_EXPIRY, "quorum", "pause-expiry", WRITE, handle_quorum_pause_expiry,
           3, 0, 0, 0, ADMIN | NOSCRIPT | STALE,
        .traits = TRAIT_SPANS_SHARDS,
        .across = ACROSS_ALL_SHARDS, .merge = MERGE_FIRST,
        .level = LEVEL_EXPIRY_PAUSE, .since = "7.0.15", .group = "cluster", .complexity = "O(1)",
        .syntax = "milliseconds:integer",
        .summary = "Pauses key expiry for the given time, as during an import; 0 resumes it.")
SUBCOMMAND(QUORUM_PROMOTE, "quorum", "promote", NODE, ON_NODE(node_quorum_promote), -3, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .traits = TRAIT_REACHES_CLUSTER,
        .since = "7.0.15", .group = "cluster", .complexity = "O(1)",
        .tips = "nondeterministic_output",
        .syntax = "id [FORCE]",
        .summary = "Promotes a learner to a voter.")
SUBCOMMAND(QUORUM_REBALANCE_LOCK, "quorum", "rebalance-lock", NODE,
        ON_NODE(node_quorum_rebalance_lock), 4, 0, 0, 0, ADMIN | NOSCRIPT | STALE,
        .traits = TRAIT_REACHES_CLUSTER,
        .since = "7.0.15", .group = "cluster", .complexity = "O(1)",
        .syntax = "holder milliseconds:integer",
        .summary = "Takes or renews the lock that keeps a second rebalance out. 0 releases it.")
SUBCOMMAND(QUORUM_REMOVE, "quorum", "remove", NODE, ON_NODE(node_quorum_remove), -3, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .traits = TRAIT_REACHES_CLUSTER,
        .since = "7.0.15", .group = "cluster", .complexity = "O(1)",
        .tips = "nondeterministic_output",
        .syntax = "id [FORCE]",
        .summary = "Removes a member from the cluster.")
SUBCOMMAND(QUORUM_REMOVE_SHARD, "quorum", "remove-shard", NODE, ON_NODE(node_quorum_remove_shard),
        3, 0, 0, 0, ADMIN | NOSCRIPT | STALE,
        .traits = TRAIT_REACHES_CLUSTER,
        .since = "7.0.15", .group = "cluster", .complexity = "O(1)",
        .syntax = "shard:integer",
        .summary = "Removes a shard that owns no slots.")
SUBCOMMAND(QUORUM_RENEW_SCRIPTS, "quorum", "renew-scripts", WRITE, handle_quorum_renew_scripts,
           -3, 0, 0, 0, ADMIN | NOSCRIPT | STALE,
        .across = ACROSS_OWN_SHARD,
        .level = LEVEL_SCRIPT_RENEWAL, .since = "7.0.15", .group = "cluster",
        .complexity = "O(N), N being the scripts.",
        .syntax = "sha1...",
        .summary = "Marks cached scripts as used. Nodes send it for scripts that ran as reads.")
SUBCOMMAND(QUORUM_REPLACE_SHARD, "quorum", "replace-shard", NODE,
        ON_NODE(node_quorum_replace_shard), 5, 0, 0, 0, ADMIN | NOSCRIPT | NO_ASYNC | STALE,
        .traits = TRAIT_REACHES_CLUSTER,
        .since = "7.0.15", .group = "cluster",
        .complexity = "O(N), N being the size of the data.",
        .tips = "nondeterministic_output",
        .syntax = "(request=REPORT|GREET|DEFINITIONS|STEP) shard:integer data",
        .summary = "Takes one step of replacing a lost shard.")
SUBCOMMAND(QUORUM_RETRY, "quorum", "retry", NODE, ON_NODE(node_quorum_retry), -3, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .since = "7.0.15", .group = "cluster", .complexity = "O(1)",
        .syntax = "index:integer [FETCH]",
        .summary = "Reruns this node's quarantined command, or fetches a snapshot that covers it.")
SUBCOMMAND(QUORUM_SET, "quorum", "set", WRITE, handle_quorum_set, -4, 0, 0, 0,
           ADMIN | NOSCRIPT | STALE,
        .traits = TRAIT_ONLY_ADDS,
        .across = ACROSS_DEFINITION,
        .level = LEVEL_CLUSTER_OPTIONS, .since = "7.0.15", .group = "cluster",
        .complexity = "O(N), N being the options given.",
        .syntax = "[NX] (option_value=option value)...",
        .summary = "Changes cluster-wide options. Nodes send it for CONFIG SET.")
SUBCOMMAND(QUORUM_SHARDS, "quorum", "shards", NODE, ON_NODE(node_quorum_shards), 2, 0, 0, 0,
        NOSCRIPT | ANYTIME,
        .since = "7.0.15", .group = "cluster", .complexity = "O(N), N being all nodes.",
        .tips = "nondeterministic_output",
        .summary = "Lists the shards with their slots, nodes and figures, and the recent moves.")
SUBCOMMAND(QUORUM_SKIP, "quorum", "skip", NODE, ON_NODE(node_quorum_skip), -3, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .since = "7.0.15", .group = "cluster", .complexity = "O(N), N being the members.",
        .syntax = "index:integer [FORCE]",
        .summary = "Makes the quarantined command of a log entry fail on every node.")
SUBCOMMAND(QUORUM_SPANNING_SCRIPTS, "quorum", "spanning-scripts", NODE,
        ON_NODE(node_quorum_spanning_scripts), 2, 0, 0, 0, ADMIN | NOSCRIPT | ANYTIME,
        .since = "7.0.15", .group = "cluster", .complexity = "O(1)",
        .tips = "nondeterministic_output",
        .summary = "Lists the scripts and functions of this node's clients whose keys span slots.")
SUBCOMMAND(QUORUM_TRANSFER, "quorum", "transfer", NODE, ON_NODE(node_quorum_transfer), -2, 0, 0, 0,
        ADMIN | NOSCRIPT | ANYTIME,
        .traits = TRAIT_REACHES_CLUSTER,
        .since = "7.0.15", .group = "cluster", .complexity = "O(1)",
        .syntax = "[id]",
        .summary = "Transfers leadership to the given voter, or to the best candidate.")
SUBCOMMAND(QUORUM_USERS, "quorum", "users", WRITE, handle_quorum_users, -3, 0, 0, 0,
           ADMIN | NOSCRIPT | STALE,
        .traits = TRAIT_CHANGES_USERS,
        .across = ACROSS_DEFINITION,
        .level = LEVEL_USERS, .since = "7.0.15", .group = "cluster",
        .complexity = "O(N), N being all users.",
        .syntax = "[NX] users",
        .summary = "Replaces all ACL users. Nodes send it for ACL LOAD.")
COMMAND(READONLY, "readonly", NODE, ON_NODE(node_readonly), 1, 0, 0, 0, ANYTIME | FAST,
        .pipeline = PIPELINE_AHEAD,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .categories = "connection",
        .summary = "Lets this connection read the node's local data, which may be stale.")
COMMAND(READWRITE, "readwrite", NODE, ON_NODE(node_readwrite), 1, 0, 0, 0, ANYTIME | FAST,
        .pipeline = PIPELINE_AHEAD,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .categories = "connection",
        .summary = "Cancels READONLY, so that reads are linearizable again.")
/* clang-format on */
