/* commands_string.h -- the commands about strings and counters.
 * Rows of commands.h; no include guard on purpose. */
/* clang-format off */
COMMAND(APPEND, "append", WRITE, handle_append, 3, 1, 1, 1, WR | OOM | FAST,
        .since = "2.0.0", .group = "string",
        .complexity = "O(1) amortized.",
        .categories = "string", .key_specs = "RW/insert@1",
        .syntax = "key@0 value",
        .summary = "Adds bytes to the end of a string, creating the key if needed.")
COMMAND(DECR, "decr", WRITE, handle_decr, 2, 1, 1, 1, WR | OOM | FAST,
        .since = "1.0.0", .group = "string", .complexity = "O(1)",
        .categories = "string", .key_specs = "RW/access/update@1",
        .syntax = "key@0",
        .summary = "Subtracts one from the number in a key.")
COMMAND(DECRBY, "decrby", WRITE, handle_decrby, 3, 1, 1, 1, WR | OOM | FAST,
        .since = "1.0.0", .group = "string", .complexity = "O(1)",
        .categories = "string", .key_specs = "RW/access/update@1",
        .syntax = "key@0 decrement:integer",
        .summary = "Subtracts an integer from the number in a key.")
COMMAND(DELEX, "delex", WRITE, handle_delex, -2, 1, 1, 1, WR | FAST,
        .extent = EXTENT_TEXTS,
        .level = LEVEL_LATER_COMMANDS, .since = "8.4.0", .group = "string",
        .complexity = "O(N), N being the size of the string, with a digest; else O(1).",
        .categories = "string", .key_specs = "RW/delete@1",
        .syntax = "key@0 [condition=IFEQ ifeq-value|IFNE ifne-value|IFDEQ ifdeq-digest|IFDNE "
                  "ifdne-digest]",
        .summary = "Deletes a key if its value or digest meets a condition.")
COMMAND(DELIFEQ, "delifeq", WRITE, handle_delifeq, 3, 1, 1, 1, WR | FAST,
        .level = LEVEL_REDIS_7_4, .since = "9.0.0", .group = "string", .complexity = "O(1)",
        .categories = "string", .key_specs = "RW/access/delete@1",
        .syntax = "key@0 value",
        .summary = "Deletes a key if it holds the given string.")
COMMAND(DIGEST, "digest", READ, handle_digest, 2, 1, 1, 1, RD | FAST,
        .extent = EXTENT_TEXTS,
        .since = "8.4.0", .group = "string",
        .complexity = "O(N), N being the size of the string.",
        .categories = "string", .key_specs = "RO/access@1",
        .syntax = "key@0",
        .summary = "Returns the XXH3 hash of a string, in hexadecimal.")
COMMAND(GET, "get", READ, handle_get, 2, 1, 1, 1, RD | FAST,
        .traits = TRAIT_RETURNS_STRINGS,
        .extent = EXTENT_TEXTS,
        .since = "1.0.0", .group = "string", .complexity = "O(1)",
        .categories = "string", .key_specs = "RO/access@1",
        .syntax = "key@0",
        .summary = "Reads a string.")
COMMAND(GETDEL, "getdel", WRITE, handle_getdel, 2, 1, 1, 1, WR | FAST,
        .traits = TRAIT_RETURNS_OLD_VALUE,
        .extent = EXTENT_TEXTS,
        .since = "6.2.0", .group = "string", .complexity = "O(1)",
        .categories = "string", .key_specs = "RW/access/delete@1",
        .syntax = "key@0",
        .summary = "Reads a string and removes the key.")
COMMAND(GETEX, "getex", WRITE, handle_getex, -2, 1, 1, 1, WR | FAST,
        .traits = TRAIT_RETURNS_OLD_VALUE,
        .extent = EXTENT_TEXTS,
        .since = "6.2.0", .group = "string", .complexity = "O(1)",
        .categories = "string", .key_specs = "RW/access/update@1",
        .syntax = "key@0 [expiration=EX seconds:integer|PX milliseconds:integer|EXAT "
                  "unix-time-seconds:unix-time|PXAT unix-time-milliseconds:unix-time|PERSIST]",
        .summary = "Reads a string and can change its expiry.",
        .key_notes = "An update, since the expiry may change.")
COMMAND(GETRANGE, "getrange", READ, handle_getrange, 4, 1, 1, 1, RD,
        .extent = EXTENT_TEXTS,
        .since = "2.4.0", .group = "string", .complexity = "O(N), N being the bytes returned.",
        .categories = "string", .key_specs = "RO/access@1",
        .syntax = "key@0 start:integer end:integer",
        .summary = "Reads part of a string.")
COMMAND(GETSET, "getset", WRITE, handle_getset, 3, 1, 1, 1, WR | OOM | FAST,
        .traits = TRAIT_RETURNS_OLD_VALUE,
        .extent = EXTENT_TEXTS,
        .since = "1.0.0", .group = "string", .complexity = "O(1)",
        .categories = "string", .key_specs = "RW/access/update@1",
        .syntax = "key@0 value",
        .summary = "Sets a string and returns the old one.",
        .doc_flags = "deprecated", .deprecated_since = "6.2.0", .replaced_by = "`SET` with `GET`")
COMMAND(INCR, "incr", WRITE, handle_incr, 2, 1, 1, 1, WR | OOM | FAST,
        .since = "1.0.0", .group = "string", .complexity = "O(1)",
        .categories = "string", .key_specs = "RW/access/update@1",
        .syntax = "key@0",
        .summary = "Adds one to the number in a key.")
COMMAND(INCRBY, "incrby", WRITE, handle_incrby, 3, 1, 1, 1, WR | OOM | FAST,
        .since = "1.0.0", .group = "string", .complexity = "O(1)",
        .categories = "string", .key_specs = "RW/access/update@1",
        .syntax = "key@0 increment:integer",
        .summary = "Adds an integer to the number in a key.")
COMMAND(INCRBYFLOAT, "incrbyfloat", WRITE, handle_incrbyfloat, 3, 1, 1, 1, WR | OOM | FAST,
        .steps = 300,
        .since = "2.6.0", .group = "string", .complexity = "O(1)",
        .categories = "string", .key_specs = "RW/access/update@1",
        .syntax = "key@0 increment:double",
        .summary = "Adds a floating-point number to the number in a key.")
COMMAND(INCREX, "increx", WRITE, handle_increx, -2, 1, 1, 1, WR | OOM | FAST,
        .level = LEVEL_SMALL_COMMANDS, .since = "8.8.0", .group = "string", .complexity = "O(1)",
        .categories = "string", .key_specs = "RW/access/update@1",
        .syntax = "key@0 [condition=NX|XX] [increment=BYFLOAT float:double|BYINT integer:integer] "
                  "[LBOUND lowerbound] [UBOUND upperbound] [SATURATE] "
                  "[expiration=EX seconds:integer|PX milliseconds:integer|EXAT "
                  "unix-time-seconds:unix-time|PXAT unix-time-milliseconds:unix-time|PERSIST] "
                  "[ENX]",
        .summary = "Adds to the number in a key within bounds, and sets its expiry.")
COMMAND(LCS, "lcs", READ, handle_lcs, -3, 1, 2, 1, RD,
        .across = ACROSS_LEND, .may_take_long = true, .extent = EXTENT_PAIRS,
        .since = "7.0.0", .group = "string",
        .complexity = "O(N*M), N and M being the sizes of the strings.",
        .categories = "string", .key_specs = "RO/access@1:1",
        .syntax = "key1@0 key2@0 [LEN] [IDX] [MINMATCHLEN len:integer] [WITHMATCHLEN]",
        .summary = "Finds the longest common subsequence of two strings.")
COMMAND(MGET, "mget", READ, handle_mget, -2, 1, -1, 1, RD | FAST,
        .traits = TRAIT_RETURNS_STRINGS,
        .across = ACROSS_SPLIT, .merge = MERGE_ARRAYS, .extent = EXTENT_TEXTS,
        .since = "1.0.0", .group = "string", .complexity = "O(N), N being the keys.",
        .categories = "string", .key_specs = "RO/access@1:-1",
        .tips = "request_policy:multi_shard",
        .syntax = "key@0...",
        .summary = "Reads several strings.")
COMMAND(MSET, "mset", WRITE, handle_mset, -3, 1, -1, 2, WR | OOM,
        .across = ACROSS_SPLIT, .merge = MERGE_FIRST,
        .since = "1.0.1", .group = "string", .complexity = "O(N), N being the keys.",
        .categories = "string", .key_specs = "OW/update@1:-1:2",
        .tips = "request_policy:multi_shard,response_policy:all_succeeded",
        .syntax = "(key_value=key@0 value)...",
        .summary = "Sets several strings atomically.")
COMMAND(MSETEX, "msetex", WRITE, handle_msetex, -4, 0, 0, 0, WR | OOM | MOVABLE,
        .across = ACROSS_LEND,
        .level = LEVEL_LATER_COMMANDS, .since = "8.4.0", .group = "string",
        .complexity = "O(N), N being the keys.",
        .categories = "string", .key_specs = "OW/update@1:0:2#",
        .tips = "request_policy:multi_shard,response_policy:all_succeeded",
        .syntax = "numkeys:integer (data=key@0 value)... [condition=NX|XX] "
                  "[expiration=EX seconds:integer|PX milliseconds:integer|EXAT "
                  "unix-time-seconds:unix-time|PXAT unix-time-milliseconds:unix-time|KEEPTTL]",
        .summary = "Sets several strings atomically, with a shared expiry.")
COMMAND(MSETNX, "msetnx", WRITE, handle_msetnx, -3, 1, -1, 2, WR | OOM,
        .across = ACROSS_IF_ABSENT,
        .since = "1.0.1", .group = "string", .complexity = "O(N), N being the keys.",
        .categories = "string", .key_specs = "OW/insert@1:-1:2",
        .tips = "request_policy:multi_shard,response_policy:agg_min",
        .syntax = "(key_value=key@0 value)...",
        .summary = "Sets several strings atomically, unless one of the keys exists.")
COMMAND(PSETEX, "psetex", WRITE, handle_psetex, 4, 1, 1, 1, WR | OOM,
        .since = "2.6.0", .group = "string", .complexity = "O(1)",
        .categories = "string", .key_specs = "OW/update@1",
        .syntax = "key@0 milliseconds:integer value",
        .summary = "Sets a string that expires after a number of milliseconds.")
COMMAND(SET, "set", WRITE, handle_set, -3, 1, 1, 1, WR | OOM,
        .since = "1.0.0", .group = "string", .complexity = "O(1)",
        .categories = "string", .key_specs = "RW/access/update/variable_flags@1",
        .syntax = "key@0 value [condition=NX|XX|IFEQ ifeq-value|IFNE ifne-value|IFDEQ "
                  "ifdeq-digest|IFDNE ifdne-digest] [GET] [expiration=EX seconds:integer|PX "
                  "milliseconds:integer|EXAT unix-time-seconds:unix-time|PXAT "
                  "unix-time-milliseconds:unix-time|KEEPTTL]",
        .summary = "Stores a string in a key, replacing a value of any type.",
        .key_notes = "With GET, the old value is read too.")
COMMAND(SETEX, "setex", WRITE, handle_setex, 4, 1, 1, 1, WR | OOM,
        .since = "2.0.0", .group = "string", .complexity = "O(1)",
        .categories = "string", .key_specs = "OW/update@1",
        .syntax = "key@0 seconds:integer value",
        .summary = "Sets a string that expires after a number of seconds.")
COMMAND(SETNX, "setnx", WRITE, handle_setnx, 3, 1, 1, 1, WR | OOM | FAST,
        .since = "1.0.0", .group = "string", .complexity = "O(1)",
        .categories = "string", .key_specs = "OW/insert@1",
        .syntax = "key@0 value",
        .summary = "Sets a string unless the key exists.")
COMMAND(SETRANGE, "setrange", WRITE, handle_setrange, 4, 1, 1, 1, WR | OOM,
        .extent = EXTENT_REACH,
        .may_amplify = true,
        .since = "2.2.0", .group = "string",
        .complexity = "O(N), N being the bytes written and the zeros before them.",
        .categories = "string", .key_specs = "RW/update@1",
        .syntax = "key@0 offset:integer value",
        .summary = "Overwrites part of a string.")
COMMAND(STRLEN, "strlen", READ, handle_strlen, 2, 1, 1, 1, RD | FAST,
        .needs = NEEDS_SIZE,
        .since = "2.2.0", .group = "string", .complexity = "O(1)",
        .categories = "string", .key_specs = "RO@1",
        .syntax = "key@0",
        .summary = "Returns the size of a string in bytes.")
COMMAND(SUBSTR, "substr", READ, handle_getrange, 4, 1, 1, 1, RD,
        .extent = EXTENT_TEXTS,
        .since = "1.0.0", .group = "string", .complexity = "O(N), N being the bytes returned.",
        .categories = "string", .key_specs = "RO/access@1",
        .syntax = "key@0 start:integer end:integer",
        .summary = "Reads part of a string.",
        .doc_flags = "deprecated", .deprecated_since = "2.0.0", .replaced_by = "`GETRANGE`")
/* clang-format on */
