/* commands_hyperloglog.h -- the commands about HyperLogLogs.
 * Rows of commands.h; no include guard on purpose. */
/* clang-format off */
COMMAND(PFADD, "pfadd", WRITE, handle_pfadd, -2, 1, 1, 1, WR | OOM | FAST,
        .since = "2.8.9", .group = "hyperloglog", .complexity = "O(1) for each element.",
        .categories = "hyperloglog", .key_specs = "RW/insert@1",
        .syntax = "key@0 [element]...",
        .summary = "Adds elements to a HyperLogLog.")
COMMAND(PFCOUNT, "pfcount", WRITE, handle_pfcount, -2, 1, -1, 1, RD | MAY_REPLICATE,
        .across = ACROSS_LEND, .extent = EXTENT_ALL,
        .since = "2.8.9", .group = "hyperloglog", .complexity = "O(N), N being the keys.",
        .categories = "hyperloglog", .key_specs = "RW/access@1:-1",
        .key_notes = "Written too, since a result is noted in the value.",
        .syntax = "key@0...",
        .summary = "Estimates the number of distinct elements in one or more HyperLogLogs.")
COMMAND(PFDEBUG, "pfdebug", WRITE, handle_pfdebug, 3, 2, 2, 1, WR | OOM | ADMIN,
        .steps = 40000,
        .since = "2.8.9", .group = "hyperloglog", .complexity = "N/A",
        .categories = "hyperloglog", .key_specs = "RW/access@2",
        .syntax = "subcommand key@0",
        .summary = "Inspects the internals of a HyperLogLog.",
        .doc_flags = "syscmd")
COMMAND(PFMERGE, "pfmerge", WRITE, handle_pfmerge, -2, 1, -1, 1, WR | OOM,
        .across = ACROSS_LEND, .extent = EXTENT_ALL,
        .since = "2.8.9", .group = "hyperloglog", .complexity = "O(N), N being the keys.",
        .categories = "hyperloglog", .key_specs = "RW/access/insert@1 RO/access@2:-1",
        .syntax = "destkey@0 sourcekey@1...",
        .summary = "Combines HyperLogLogs and stores their union.")
COMMAND(PFSELFTEST, "pfselftest", NODE, handle_pfselftest, 1, 0, 0, 0, ADMIN,
        .steps = 5000000,
        .since = "2.8.9", .group = "hyperloglog", .complexity = "N/A",
        .categories = "hyperloglog",
        .summary = "Tests the accuracy of the HyperLogLog implementation.",
        .doc_flags = "syscmd")
/* clang-format on */
