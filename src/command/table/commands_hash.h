/* commands_hash.h -- the commands about hashes.
 * Rows of commands.h; no include guard on purpose. */
/* clang-format off */
COMMAND(HDEL, "hdel", WRITE, handle_hdel, -3, 1, 1, 1, WR | FAST,
        .since = "2.0.0", .group = "hash", .complexity = "O(N), N being the fields.",
        .categories = "hash", .key_specs = "RW/delete@1",
        .syntax = "key@0 field...",
        .summary = "Removes fields from a hash. An empty hash is deleted.")
COMMAND(HEXISTS, "hexists", READ, handle_hexists, 3, 1, 1, 1, RD | FAST,
        .since = "2.0.0", .group = "hash", .complexity = "O(1)",
        .categories = "hash", .key_specs = "RO@1",
        .syntax = "key@0 field",
        .summary = "Checks whether a hash has a field.")
COMMAND(HEXPIRE, "hexpire", WRITE, handle_hexpire, -6, 1, 1, 1, WR | OOM | FAST,
        .level = LEVEL_LATER_COMMANDS, .since = "7.4.0", .group = "hash",
        .complexity = "O(N), N being the fields named.",
        .categories = "hash", .key_specs = "RW/update@1",
        .syntax = "key@0 seconds:integer [condition=NX|XX|GT|LT] "
                  "(fields=FIELDS numfields:integer field...)",
        .summary = "Makes hash fields expire after a number of seconds.")
COMMAND(HEXPIREAT, "hexpireat", WRITE, handle_hexpireat, -6, 1, 1, 1, WR | OOM | FAST,
        .level = LEVEL_LATER_COMMANDS, .since = "7.4.0", .group = "hash",
        .complexity = "O(N), N being the fields named.",
        .categories = "hash", .key_specs = "RW/update@1",
        .syntax = "key@0 unix-time-seconds:unix-time [condition=NX|XX|GT|LT] "
                  "(fields=FIELDS numfields:integer field...)",
        .summary = "Makes hash fields expire at a Unix time in seconds.")
COMMAND(HEXPIRETIME, "hexpiretime", READ, handle_hexpiretime, -5, 1, 1, 1, RD | FAST,
        .since = "7.4.0", .group = "hash", .complexity = "O(N), N being the fields named.",
        .categories = "hash", .key_specs = "RO/access@1",
        .syntax = "key@0 (fields=FIELDS numfields:integer field...)",
        .summary = "Returns when hash fields expire, as a Unix time in seconds.")
COMMAND(HGET, "hget", READ, handle_hget, 3, 1, 1, 1, RD | FAST,
        .since = "2.0.0", .group = "hash", .complexity = "O(1)",
        .categories = "hash", .key_specs = "RO/access@1",
        .syntax = "key@0 field",
        .summary = "Reads one field of a hash.")
COMMAND(HGETALL, "hgetall", READ, handle_hgetall, 2, 1, 1, 1, RD,
        .extent = EXTENT_ALL,
        .since = "2.0.0", .group = "hash", .complexity = "O(N), N being the fields.",
        .categories = "hash", .key_specs = "RO/access@1",
        .tips = "nondeterministic_output_order",
        .syntax = "key@0",
        .summary = "Reads all fields of a hash with their values.")
COMMAND(HGETDEL, "hgetdel", WRITE, handle_hgetdel, -5, 1, 1, 1, WR | FAST,
        .level = LEVEL_LATER_COMMANDS, .since = "8.0.0", .group = "hash",
        .complexity = "O(N), N being the fields named.",
        .categories = "hash", .key_specs = "RW/access/delete@1",
        .syntax = "key@0 (fields=FIELDS numfields:integer field...)",
        .summary = "Reads hash fields and removes them.")
COMMAND(HGETEX, "hgetex", WRITE, handle_hgetex, -5, 1, 1, 1, WR | FAST,
        .level = LEVEL_LATER_COMMANDS, .since = "8.0.0", .group = "hash",
        .complexity = "O(N), N being the fields named.",
        .categories = "hash", .key_specs = "RW/access/update@1",
        .syntax = "key@0 [expiration=EX seconds:integer|PX milliseconds:integer|EXAT "
                  "unix-time-seconds:unix-time|PXAT unix-time-milliseconds:unix-time|PERSIST] "
                  "(fields=FIELDS numfields:integer field...)",
        .summary = "Reads hash fields and can change their expiry.",
        .key_notes = "An update, since times may change.")
COMMAND(HINCRBY, "hincrby", WRITE, handle_hincrby, 4, 1, 1, 1, WR | OOM | FAST,
        .since = "2.0.0", .group = "hash", .complexity = "O(1)",
        .categories = "hash", .key_specs = "RW/access/update@1",
        .syntax = "key@0 field increment:integer",
        .summary = "Adds an integer to the number in a hash field.")
COMMAND(HINCRBYFLOAT, "hincrbyfloat", WRITE, handle_hincrbyfloat, 4, 1, 1, 1, WR | OOM | FAST,
        .steps = 300,
        .since = "2.6.0", .group = "hash", .complexity = "O(1)",
        .categories = "hash", .key_specs = "RW/access/update@1",
        .syntax = "key@0 field increment:double",
        .summary = "Adds a floating-point number to the number in a hash field.")
COMMAND(HKEYS, "hkeys", READ, handle_hkeys, 2, 1, 1, 1, RD,
        .extent = EXTENT_ALL,
        .since = "2.0.0", .group = "hash", .complexity = "O(N), N being the fields.",
        .categories = "hash", .key_specs = "RO/access@1",
        .tips = "nondeterministic_output_order",
        .syntax = "key@0",
        .summary = "Lists the field names of a hash.")
COMMAND(HLEN, "hlen", READ, handle_hlen, 2, 1, 1, 1, RD | FAST,
        .needs = NEEDS_SIZE,
        .since = "2.0.0", .group = "hash", .complexity = "O(1)",
        .categories = "hash", .key_specs = "RO@1",
        .syntax = "key@0",
        .summary = "Counts the fields of a hash.")
COMMAND(HMGET, "hmget", READ, handle_hmget, -3, 1, 1, 1, RD | FAST,
        .since = "2.0.0", .group = "hash", .complexity = "O(N), N being the fields requested.",
        .categories = "hash", .key_specs = "RO/access@1",
        .syntax = "key@0 field...",
        .summary = "Reads several fields of a hash.")
COMMAND(HMSET, "hmset", WRITE, handle_hmset, -4, 1, 1, 1, WR | OOM | FAST,
        .since = "2.0.0", .group = "hash", .complexity = "O(N), N being the fields.",
        .categories = "hash", .key_specs = "RW/update@1",
        .doc_flags = "deprecated", .deprecated_since = "4.0.0",
        .replaced_by = "`HSET`, which takes several fields",
        .syntax = "key@0 (field_value=field value)...",
        .summary = "Sets several fields of a hash.")
COMMAND(HPERSIST, "hpersist", WRITE, handle_hpersist, -5, 1, 1, 1, WR | FAST,
        .level = LEVEL_LATER_COMMANDS, .since = "7.4.0", .group = "hash",
        .complexity = "O(N), N being the fields named.",
        .categories = "hash", .key_specs = "RW/update@1",
        .syntax = "key@0 (fields=FIELDS numfields:integer field...)",
        .summary = "Removes the expiry from hash fields.")
COMMAND(HPEXPIRE, "hpexpire", WRITE, handle_hpexpire, -6, 1, 1, 1, WR | OOM | FAST,
        .level = LEVEL_LATER_COMMANDS, .since = "7.4.0", .group = "hash",
        .complexity = "O(N), N being the fields named.",
        .categories = "hash", .key_specs = "RW/update@1",
        .syntax = "key@0 milliseconds:integer [condition=NX|XX|GT|LT] "
                  "(fields=FIELDS numfields:integer field...)",
        .summary = "Makes hash fields expire after a number of milliseconds.")
COMMAND(HPEXPIREAT, "hpexpireat", WRITE, handle_hpexpireat, -6, 1, 1, 1, WR | OOM | FAST,
        .level = LEVEL_LATER_COMMANDS, .since = "7.4.0", .group = "hash",
        .complexity = "O(N), N being the fields named.",
        .categories = "hash", .key_specs = "RW/update@1",
        .syntax = "key@0 unix-time-milliseconds:unix-time [condition=NX|XX|GT|LT] "
                  "(fields=FIELDS numfields:integer field...)",
        .summary = "Makes hash fields expire at a Unix time in milliseconds.")
COMMAND(HPEXPIRETIME, "hpexpiretime", READ, handle_hpexpiretime, -5, 1, 1, 1, RD | FAST,
        .since = "7.4.0", .group = "hash", .complexity = "O(N), N being the fields named.",
        .categories = "hash", .key_specs = "RO/access@1",
        .syntax = "key@0 (fields=FIELDS numfields:integer field...)",
        .summary = "Returns when hash fields expire, as a Unix time in milliseconds.")
COMMAND(HPTTL, "hpttl", READ, handle_hpttl, -5, 1, 1, 1, RD | FAST,
        .since = "7.4.0", .group = "hash", .complexity = "O(N), N being the fields named.",
        .categories = "hash", .key_specs = "RO/access@1",
        .tips = "nondeterministic_output",
        .syntax = "key@0 (fields=FIELDS numfields:integer field...)",
        .summary = "Returns the milliseconds until hash fields expire.")
COMMAND(HRANDFIELD, "hrandfield", READ, handle_hrandfield, -2, 1, 1, 1, RD,
        .traits = TRAIT_PICKS_AT_RANDOM,
        .extent = EXTENT_NUMBER,
        .since = "6.2.0", .group = "hash",
        .complexity = "O(N), N being the fields of the hash; O(1) without a count.",
        .categories = "hash", .key_specs = "RO/access@1",
        .tips = "nondeterministic_output",
        .syntax = "key@0 [options=count:integer [withvalues=WITHVALUES]]",
        .summary = "Picks random fields from a hash.")
COMMAND(HSCAN, "hscan", READ, handle_hscan, -3, 1, 1, 1, RD,
        .traits = TRAIT_REPLY_VARIES,
        .may_take_long = true,
        .since = "2.8.0", .group = "hash",
        .complexity = "O(1) per call, O(N) for a full scan of N fields.",
        .categories = "hash", .key_specs = "RO/access@1",
        .tips = "nondeterministic_output",
        .syntax = "key@0 cursor:integer [MATCH pattern:pattern] [COUNT count:integer] "
                  "[NOVALUES]",
        .summary = "Lists the fields and values of a hash in batches, with a cursor.")
COMMAND(HSET, "hset", WRITE, handle_hset, -4, 1, 1, 1, WR | OOM | FAST,
        .since = "2.0.0", .group = "hash", .complexity = "O(N), N being the fields.",
        .categories = "hash", .key_specs = "RW/update@1",
        .syntax = "key@0 (field_value=field value)...",
        .summary = "Sets hash fields, creating the hash if needed.")
COMMAND(HSETEX, "hsetex", WRITE, handle_hsetex, -6, 1, 1, 1, WR | OOM | FAST,
        .level = LEVEL_LATER_COMMANDS, .since = "8.0.0", .group = "hash",
        .complexity = "O(N), N being the fields set.",
        .categories = "hash", .key_specs = "RW/update@1",
        .syntax = "key@0 [key_condition=NX|XX] [condition=FNX|FXX] "
                  "[expiration=EX seconds:integer|PX "
                  "milliseconds:integer|EXAT unix-time-seconds:unix-time|PXAT "
                  "unix-time-milliseconds:unix-time|KEEPTTL] "
                  "(fields=FIELDS numfields:integer (data=field value)...)",
        .summary = "Sets hash fields together with their expiry.")
COMMAND(HSETNX, "hsetnx", WRITE, handle_hsetnx, 4, 1, 1, 1, WR | OOM | FAST,
        .since = "2.0.0", .group = "hash", .complexity = "O(1)",
        .categories = "hash", .key_specs = "RW/insert@1",
        .syntax = "key@0 field value",
        .summary = "Sets a hash field unless it exists.")
COMMAND(HSTRLEN, "hstrlen", READ, handle_hstrlen, 3, 1, 1, 1, RD | FAST,
        .since = "3.2.0", .group = "hash", .complexity = "O(1)",
        .categories = "hash", .key_specs = "RO@1",
        .syntax = "key@0 field",
        .summary = "Returns the size of a hash field's value in bytes.")
COMMAND(HTTL, "httl", READ, handle_httl, -5, 1, 1, 1, RD | FAST,
        .since = "7.4.0", .group = "hash", .complexity = "O(N), N being the fields named.",
        .categories = "hash", .key_specs = "RO/access@1",
        .tips = "nondeterministic_output",
        .syntax = "key@0 (fields=FIELDS numfields:integer field...)",
        .summary = "Returns the seconds until hash fields expire.")
COMMAND(HVALS, "hvals", READ, handle_hvals, 2, 1, 1, 1, RD,
        .extent = EXTENT_ALL,
        .since = "2.0.0", .group = "hash", .complexity = "O(N), N being the fields.",
        .categories = "hash", .key_specs = "RO/access@1",
        .tips = "nondeterministic_output_order",
        .syntax = "key@0",
        .summary = "Lists the values of a hash.")
/* clang-format on */
