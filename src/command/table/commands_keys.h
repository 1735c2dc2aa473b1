/* commands_keys.h -- the commands about keys of any type.
 * Rows of commands.h; no include guard on purpose. */
/* clang-format off */
COMMAND(COPY, "copy", WRITE, handle_copy, -3, 1, 2, 1, WR | OOM,
        .across = ACROSS_LEND, .extent = EXTENT_ALL,
        .since = "6.2.0", .group = "generic",
        .complexity = "O(1) for strings, O(N) for values of N elements.",
        .categories = "keyspace", .key_specs = "RO/access@1 OW/update@2",
        .syntax = "source@0 destination@1 [DB destination-db:integer] [REPLACE]",
        .summary = "Copies a value to another key.")
COMMAND(DEL, "del", WRITE, handle_del, -2, 1, -1, 1, WR,
        .across = ACROSS_SPLIT, .merge = MERGE_SUM,
        .since = "1.0.0", .group = "generic",
        .complexity = "O(N), N being the keys; large values are freed later.",
        .categories = "keyspace", .key_specs = "RM/delete@1:-1",
        .tips = "request_policy:multi_shard,response_policy:agg_sum",
        .syntax = "key@0...",
        .summary = "Removes keys.")
COMMAND(DUMP, "dump", READ, handle_dump, 2, 1, 1, 1, RD,
        .extent = EXTENT_ALL, .may_take_long = true,
        .since = "2.6.0", .group = "generic",
        .complexity = "O(N), N being the elements of the value and their bytes.",
        .categories = "keyspace", .key_specs = "RO/access@1",
        .tips = "nondeterministic_output",
        .syntax = "key@0",
        .summary = "Serializes a value in a format that RESTORE accepts, in Quorum and in Redis.")
COMMAND(EXISTS, "exists", READ, handle_exists, -2, 1, -1, 1, RD | FAST,
        .across = ACROSS_SPLIT, .merge = MERGE_SUM,
        .since = "1.0.0", .group = "generic", .complexity = "O(N), N being the keys.",
        .categories = "keyspace", .key_specs = "RO@1:-1",
        .tips = "request_policy:multi_shard,response_policy:agg_sum",
        .syntax = "key@0...",
        .summary = "Counts how many of the given keys exist.")
COMMAND(EXPIRE, "expire", WRITE, handle_expire, -3, 1, 1, 1, WR | FAST,
        .since = "1.0.0", .group = "generic", .complexity = "O(1)",
        .categories = "keyspace", .key_specs = "RW/update@1",
        .syntax = "key@0 seconds:integer [condition=NX|XX|GT|LT]",
        .summary = "Makes a key expire after a number of seconds.")
COMMAND(EXPIREAT, "expireat", WRITE, handle_expireat, -3, 1, 1, 1, WR | FAST,
        .since = "1.2.0", .group = "generic", .complexity = "O(1)",
        .categories = "keyspace", .key_specs = "RW/update@1",
        .syntax = "key@0 unix-time-seconds:unix-time [condition=NX|XX|GT|LT]",
        .summary = "Makes a key expire at a Unix time in seconds.")
COMMAND(EXPIRETIME, "expiretime", READ, handle_expiretime, 2, 1, 1, 1, RD | FAST,
        .since = "7.0.0", .group = "generic", .complexity = "O(1)",
        .categories = "keyspace", .key_specs = "RO/access@1",
        .syntax = "key@0",
        .summary = "Returns when a key expires, as a Unix time in seconds.")
COMMAND(KEYS, "keys", READ, handle_keys, 2, 0, 0, 0, RD,
        .across = ACROSS_ALL_SHARDS, .merge = MERGE_ARRAYS, .may_take_long = true,
        .extent = EXTENT_DATABASE,
        .since = "1.0.0", .group = "generic",
        .complexity = "O(N), N being all keys of the database.",
        .categories = "keyspace,dangerous",
        .tips = "request_policy:all_shards,nondeterministic_output_order",
        .syntax = "pattern:pattern",
        .summary = "Lists all keys that match a pattern.")
COMMAND(MIGRATE, "migrate", NODE, ON_NODE(node_migrate), -6, 3, 3, 1, WR | MOVABLE,
        .across = ACROSS_TRANSACTION,
        .since = "2.6.0", .group = "generic",
        .complexity = "O(N), N being the elements of the values and their bytes, on both servers.",
        .categories = "keyspace,dangerous",
        .key_specs = "RW/access/delete@3 RW/access/delete/incomplete@KEYS+-2:-1",
        .tips = "nondeterministic_output",
        .syntax = "host port:integer key_or_empty_string=key@0|\"\" destination-db:integer "
                  "timeout:integer [COPY] [REPLACE] [authentication=AUTH password|AUTH2 "
                  "(username password)] [KEYS key@1...]",
        .summary = "Sends keys to another server and deletes them from this one.")
COMMAND(MOVE, "move", WRITE, handle_move, 3, 1, 1, 1, WR | FAST,
        .since = "1.0.0", .group = "generic", .complexity = "O(1)",
        .categories = "keyspace", .key_specs = "RW/access/update@1",
        .syntax = "key@0 db:integer",
        .summary = "Moves a key to another database.")
COMMAND(OBJECT, "object", READ, NO_HANDLER, -2, 0, 0, 0, 0,
        .since = "2.2.3", .group = "generic", .complexity = "Depends on the subcommand.",
        .summary = "Groups the commands that inspect how a value is stored.")
SUBCOMMAND(OBJECT_ENCODING, "object", "encoding", READ, handle_object_encoding, 3, 2, 2, 1, RD,
        .since = "2.2.3", .group = "generic", .complexity = "O(1)",
        .categories = "keyspace", .key_specs = "RO@2",
        .tips = "nondeterministic_output",
        .syntax = "key@0",
        .summary = "Returns the encoding of a value.")
SUBCOMMAND(OBJECT_FREQ, "object", "freq", READ, handle_object_freq, 3, 2, 2, 1, RD,
        .since = "4.0.0", .group = "generic", .complexity = "O(1)",
        .categories = "keyspace", .key_specs = "RO@2",
        .tips = "nondeterministic_output",
        .syntax = "key@0",
        .summary = "Returns a key's LFU access counter on this node.")
SUBCOMMAND(OBJECT_HELP, "object", "help", NODE, handle_help, 2, 0, 0, 0, ANYTIME,
        .since = "6.2.0", .group = "generic", .complexity = "O(1)",
        .categories = "keyspace",
        .summary = "Lists the subcommands of OBJECT.")
SUBCOMMAND(OBJECT_IDLETIME, "object", "idletime", READ, handle_object_idletime, 3, 2, 2, 1, RD,
        .since = "2.2.3", .group = "generic", .complexity = "O(1)",
        .categories = "keyspace", .key_specs = "RO@2",
        .tips = "nondeterministic_output",
        .syntax = "key@0",
        .summary = "Returns the seconds since the last access to a key that this node knows of.")
SUBCOMMAND(OBJECT_REFCOUNT, "object", "refcount", READ, handle_object_refcount, 3, 2, 2, 1, RD,
        .since = "2.2.3", .group = "generic", .complexity = "O(1)",
        .categories = "keyspace", .key_specs = "RO@2",
        .tips = "nondeterministic_output",
        .syntax = "key@0",
        .summary = "Returns the reference count that Redis would report for a value.")
COMMAND(PERSIST, "persist", WRITE, handle_persist, 2, 1, 1, 1, WR | FAST,
        .since = "2.2.0", .group = "generic", .complexity = "O(1)",
        .categories = "keyspace", .key_specs = "RW/update@1",
        .syntax = "key@0",
        .summary = "Removes the expiry from a key.")
COMMAND(PEXPIRE, "pexpire", WRITE, handle_pexpire, -3, 1, 1, 1, WR | FAST,
        .since = "2.6.0", .group = "generic", .complexity = "O(1)",
        .categories = "keyspace", .key_specs = "RW/update@1",
        .syntax = "key@0 milliseconds:integer [condition=NX|XX|GT|LT]",
        .summary = "Makes a key expire after a number of milliseconds.")
COMMAND(PEXPIREAT, "pexpireat", WRITE, handle_pexpireat, -3, 1, 1, 1, WR | FAST,
        .since = "2.6.0", .group = "generic", .complexity = "O(1)",
        .categories = "keyspace", .key_specs = "RW/update@1",
        .syntax = "key@0 unix-time-milliseconds:unix-time [condition=NX|XX|GT|LT]",
        .summary = "Makes a key expire at a Unix time in milliseconds.")
COMMAND(PEXPIRETIME, "pexpiretime", READ, handle_pexpiretime, 2, 1, 1, 1, RD | FAST,
        .since = "7.0.0", .group = "generic", .complexity = "O(1)",
        .categories = "keyspace", .key_specs = "RO/access@1",
        .syntax = "key@0",
        .summary = "Returns when a key expires, as a Unix time in milliseconds.")
COMMAND(PTTL, "pttl", READ, handle_pttl, 2, 1, 1, 1, RD | FAST,
        .since = "2.6.0", .group = "generic", .complexity = "O(1)",
        .categories = "keyspace", .key_specs = "RO/access@1",
        .tips = "nondeterministic_output",
        .syntax = "key@0",
        .summary = "Returns the milliseconds until a key expires.")
COMMAND(RANDOMKEY, "randomkey", READ, handle_randomkey, 1, 0, 0, 0, RD,
        .across = ACROSS_ALL_SHARDS, .merge = MERGE_RANDOM, .steps = 150,
        .since = "1.0.0", .group = "generic", .complexity = "O(1)",
        .categories = "keyspace",
        .tips = "request_policy:all_shards,nondeterministic_output",
        .summary = "Picks a random key.")
COMMAND(RENAME, "rename", WRITE, handle_rename, 3, 1, 2, 1, WR,
        .across = ACROSS_LEND,
        .since = "1.0.0", .group = "generic", .complexity = "O(1)",
        .categories = "keyspace", .key_specs = "RW/access/delete@1 OW/update@2",
        .syntax = "key@0 newkey@1",
        .summary = "Renames a key, replacing any key that has the new name.")
COMMAND(RENAMENX, "renamenx", WRITE, handle_renamenx, 3, 1, 2, 1, WR | FAST,
        .across = ACROSS_LEND,
        .since = "1.0.0", .group = "generic", .complexity = "O(1)",
        .categories = "keyspace", .key_specs = "RW/access/delete@1 OW/insert@2",
        .syntax = "key@0 newkey@1",
        .summary = "Renames a key unless the new name exists.")
COMMAND(RESTORE, "restore", WRITE, handle_restore, -4, 1, 1, 1, WR | OOM,
        .extent = EXTENT_PACKED,
        .may_amplify = true,
        .since = "2.6.0", .group = "generic",
        .complexity = "O(N), N being the elements of the value and their bytes; O(N*log(N)) for "
                      "sorted sets.",
        .categories = "keyspace,dangerous", .key_specs = "OW/update@1",
        .syntax = "key@0 ttl:integer serialized-value [REPLACE] [ABSTTL] "
                  "[IDLETIME seconds:integer] [FREQ frequency:integer]",
        .summary = "Creates a key from the output of DUMP.")
COMMAND(SCAN, "scan", READ, handle_scan, -2, 0, 0, 0, RD,
        .across = ACROSS_ALL_SHARDS, .merge = MERGE_SCAN, .may_take_long = true,
        .since = "2.8.0", .group = "generic",
        .complexity = "O(1) per call, O(N) for a full scan of N keys.",
        .categories = "keyspace",
        .tips = "nondeterministic_output,request_policy:special",
        .syntax = "cursor:integer [MATCH pattern:pattern] [COUNT count:integer] [TYPE type]",
        .summary = "Lists the keys of the database in batches, with a cursor.")
COMMAND(SORT, "sort", WRITE, handle_sort, -2, 1, 1, 1, WR | OOM | MOVABLE,
        .across = ACROSS_LEND, .extent = EXTENT_ALL,
        .since = "1.0.0", .group = "generic",
        .complexity = "O(N+M*log(M)), N being the elements, M those sorted.",
        .categories = "set,sortedset,list,dangerous",
        .key_specs = "RO/access@1 RO/access@? OW/update@?",
        .key_notes = "|Of BY and GET: their names come from the elements.|Of STORE, which may "
                     "stand anywhere.",
        .syntax = "key@0 [BY pattern:pattern@1] [offset_count=LIMIT (offset:integer "
                  "count:integer)] [GET pattern:pattern@1]... [order=ASC|DESC] [sorting=ALPHA] "
                  "[STORE destination@2]",
        .summary = "Returns or stores the elements of a list, set or sorted set in order.")
COMMAND(SORT_RO, "sort_ro", READ, handle_sort, -2, 1, 1, 1, RD | MOVABLE,
        .across = ACROSS_LEND, .may_take_long = true, .extent = EXTENT_ALL,
        .since = "7.0.0", .group = "generic",
        .complexity = "O(N+M*log(M)), N being the elements, M those sorted.",
        .categories = "set,sortedset,list,dangerous",
        .key_specs = "RO/access@1 RO/access@?",
        .key_notes = "|Of BY and GET: their names come from the elements.",
        .syntax = "key@0 [BY pattern:pattern@1] [offset_count=LIMIT (offset:integer "
                  "count:integer)] [GET pattern:pattern@1]... [order=ASC|DESC] [sorting=ALPHA]",
        .summary = "Returns the elements of a list, set or sorted set in order.")
COMMAND(TOUCH, "touch", READ, handle_touch, -2, 1, -1, 1, RD | FAST,
        .across = ACROSS_SPLIT, .merge = MERGE_SUM,
        .since = "3.2.1", .group = "generic", .complexity = "O(N), N being the keys.",
        .categories = "keyspace", .key_specs = "RO@1:-1",
        .tips = "request_policy:multi_shard,response_policy:agg_sum",
        .syntax = "key@0...",
        .summary = "Marks keys as recently used, and counts those that exist.")
COMMAND(TTL, "ttl", READ, handle_ttl, 2, 1, 1, 1, RD | FAST,
        .since = "1.0.0", .group = "generic", .complexity = "O(1)",
        .categories = "keyspace", .key_specs = "RO/access@1",
        .tips = "nondeterministic_output",
        .syntax = "key@0",
        .summary = "Returns the seconds until a key expires.")
COMMAND(TYPE, "type", READ, handle_type, 2, 1, 1, 1, RD | FAST,
        .since = "1.0.0", .group = "generic", .complexity = "O(1)",
        .categories = "keyspace", .key_specs = "RO@1",
        .syntax = "key@0",
        .summary = "Returns the data type of a key.")
COMMAND(UNLINK, "unlink", WRITE, handle_del, -2, 1, -1, 1, WR | FAST,
        .across = ACROSS_SPLIT, .merge = MERGE_SUM,
        .since = "4.0.0", .group = "generic",
        .complexity = "O(N), N being the keys; large values are freed later.",
        .categories = "keyspace", .key_specs = "RM/delete@1:-1",
        .tips = "request_policy:multi_shard,response_policy:agg_sum",
        .syntax = "key@0...",
        .summary = "Removes keys, as DEL does.")
COMMAND(WAIT, "wait", NODE, ON_NODE(node_wait), 3, 0, 0, 0, NOSCRIPT,
        .since = "3.0.0", .group = "generic", .complexity = "O(1)",
        .categories = "connection",
        .tips = "request_policy:all_shards,response_policy:agg_min",
        .syntax = "numreplicas:integer timeout:integer",
        .summary = "Waits until a number of other nodes have this connection's writes.")
COMMAND(WAITAOF, "waitaof", NODE, ON_NODE(node_waitaof), 4, 0, 0, 0, NOSCRIPT,
        .since = "7.2.0", .group = "generic", .complexity = "O(1)",
        .categories = "connection",
        .tips = "request_policy:all_shards,response_policy:agg_min",
        .syntax = "numlocal:integer numreplicas:integer timeout:integer",
        .summary = "Waits until this connection's writes are on disk on this node and on others.")
/* clang-format on */
