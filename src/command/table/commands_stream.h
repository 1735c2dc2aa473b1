/* commands_stream.h -- the commands about streams.
 * Rows of commands.h; no include guard on purpose. */
/* clang-format off */
#define TRIMMING                                                                                   \
    "(strategy=MAXLEN|MINID) [operator=equal==|approximately=~] threshold [LIMIT count:integer]"
#define READ_LIMITS "[MAXCOUNT maxcount:integer] [MAXSIZE maxsize:integer]"
#define REFERENCES "[condition=KEEPREF|DELREF|ACKED]"
COMMAND(XACK, "xack", WRITE, handle_xack, -4, 1, 1, 1, WR | FAST,
        .traits = TRAIT_CHANGES_GROUPS,
        .since = "5.0.0", .group = "stream", .complexity = "O(N), N being the IDs.",
        .categories = "stream", .key_specs = "RW/update@1",
        .syntax = "key@0 group id...",
        .summary = "Acknowledges entries, which removes them from a consumer group's pending list.")
COMMAND(XACKDEL, "xackdel", WRITE, handle_xackdel, -6, 1, 1, 1, WR | FAST,
        .traits = TRAIT_CHANGES_GROUPS,
        .argument_steps = 150,
        .level = LEVEL_LATER_COMMANDS, .since = "8.2.0", .group = "stream",
        .complexity = "O(N*G), N being the IDs, G the consumer groups.",
        .categories = "stream", .key_specs = "RW/update/delete@1",
        .syntax = "key@0 group " REFERENCES " (ids=IDS numids:integer id...)",
        .summary = "Acknowledges stream entries and removes them.")
COMMAND(XADD, "xadd", WRITE, handle_xadd, -5, 1, 1, 1, WR | OOM | FAST,
        .since = "5.0.0", .group = "stream",
        .complexity = "O(1), and O(N) for trimming, N being the entries removed.",
        .categories = "stream", .tips = "nondeterministic_output", .key_specs = "RW/update@1",
        .key_notes = "UPDATE instead of INSERT because of the optional trimming feature",
        .syntax = "key@0 [NOMKSTREAM] " REFERENCES " [auto=IDMPAUTO pid] [idmp=IDMP pid iid]"
                  " [trim=" TRIMMING "] id_or_auto=auto_id=*|id "
                  "(field_value=field value)...",
        .summary = "Appends an entry to a stream, creating the stream if needed.")
COMMAND(XAUTOCLAIM, "xautoclaim", WRITE, handle_xautoclaim, -6, 1, 1, 1, WR | FAST,
        .traits = TRAIT_CHANGES_GROUPS | TRAIT_CLAIMS,
        .since = "6.2.0", .group = "stream", .complexity = "O(N), N being the entries examined.",
        .categories = "stream", .tips = "nondeterministic_output", .key_specs = "RW/delete@1",
        .syntax = "key@0 group consumer min-idle-time start [COUNT count:integer] [JUSTID]",
        .summary = "Transfers entries that have been pending for a minimum time to another "
                   "consumer.")
COMMAND(XCFGSET, "xcfgset", WRITE, handle_xcfgset, -2, 1, 1, 1, WR | FAST,
        .traits = TRAIT_CHANGES_GROUPS,
        .level = LEVEL_LATER_STREAMS, .since = "8.6.0", .group = "stream",
        .complexity = "O(N), N being the idempotent IDs that a change of the settings removes.",
        .categories = "stream", .key_specs = "RW/update@1",
        .syntax = "key@0 [IDMP-DURATION duration:integer] [IDMP-MAXSIZE maxsize:integer]",
        .summary = "Sets for how long a stream remembers idempotent IDs, and how many.")
COMMAND(XCLAIM, "xclaim", WRITE, handle_xclaim, -6, 1, 1, 1, WR | FAST,
        .traits = TRAIT_CHANGES_GROUPS | TRAIT_CLAIMS,
        .argument_steps = 150,
        .since = "5.0.0", .group = "stream",
        .complexity = "O(N*log(M)), N being the IDs, M the pending entries.",
        .categories = "stream", .tips = "nondeterministic_output", .key_specs = "RW/update@1",
        .syntax = "key@0 group consumer min-idle-time id... [IDLE ms:integer] "
                  "[TIME unix-time-milliseconds:unix-time] [RETRYCOUNT count:integer] [FORCE] "
                  "[JUSTID] [LASTID id]",
        .summary = "Transfers pending entries to another consumer.")
COMMAND(XDEL, "xdel", WRITE, handle_xdel, -3, 1, 1, 1, WR | FAST,
        .argument_steps = 150,
        .since = "5.0.0", .group = "stream", .complexity = "O(N), N being the IDs.",
        .categories = "stream", .key_specs = "RW/delete@1",
        .syntax = "key@0 id...",
        .summary = "Removes entries from a stream.")
COMMAND(XDELEX, "xdelex", WRITE, handle_xdelex, -5, 1, 1, 1, WR | FAST,
        .traits = TRAIT_CHANGES_GROUPS,
        .argument_steps = 150,
        .level = LEVEL_LATER_COMMANDS, .since = "8.2.0", .group = "stream",
        .complexity = "O(N*G), N being the IDs, G the consumer groups.",
        .categories = "stream", .key_specs = "RW/delete@1",
        .syntax = "key@0 " REFERENCES " (ids=IDS numids:integer id...)",
        .summary = "Removes stream entries, with a choice of how to treat consumer group "
                   "references.")
COMMAND(XGROUP, "xgroup", READ, NO_HANDLER, -2, 0, 0, 0, 0,
        .since = "5.0.0", .group = "stream", .complexity = "Depends on the subcommand.",
        .summary = "Groups the commands that manage consumer groups.")
SUBCOMMAND(XGROUP_CREATE, "xgroup", "create", WRITE, handle_xgroup_create, -5, 2, 2, 1, WR | OOM,
        .traits = TRAIT_CHANGES_GROUPS,
        .steps = 150,
        .since = "5.0.0", .group = "stream", .complexity = "O(1)",
        .categories = "stream", .key_specs = "RW/insert@2",
        .syntax = "key@0 groupname id=id|new_id=$ [MKSTREAM] "
                  "[entries_read=ENTRIESREAD entries_read:integer]",
        .summary = "Creates a consumer group that reads the entries after an ID.")
SUBCOMMAND(XGROUP_CREATECONSUMER, "xgroup", "createconsumer", WRITE, handle_xgroup_createconsumer,
        5, 2, 2, 1, WR | OOM,
        .traits = TRAIT_CHANGES_GROUPS,
        .since = "6.2.0", .group = "stream", .complexity = "O(1)",
        .categories = "stream", .key_specs = "RW/insert@2",
        .syntax = "key@0 groupname consumername",
        .summary = "Adds a consumer to a consumer group.")
SUBCOMMAND(XGROUP_DELCONSUMER, "xgroup", "delconsumer", WRITE, handle_xgroup_delconsumer, 5, 2, 2,
        1, WR,
        .traits = TRAIT_CHANGES_GROUPS,
        .since = "5.0.0", .group = "stream", .complexity = "O(N), N being its pending entries.",
        .categories = "stream", .key_specs = "RW/delete@2",
        .syntax = "key@0 groupname consumername",
        .summary = "Removes a consumer and its pending entries from a consumer group.")
SUBCOMMAND(XGROUP_DESTROY, "xgroup", "destroy", WRITE, handle_xgroup_destroy, 4, 2, 2, 1, WR,
        .traits = TRAIT_CHANGES_GROUPS,
        .since = "5.0.0", .group = "stream", .complexity = "O(N), N being its pending entries.",
        .categories = "stream", .key_specs = "RW/delete@2",
        .syntax = "key@0 groupname",
        .summary = "Removes a consumer group.")
SUBCOMMAND(XGROUP_HELP, "xgroup", "help", NODE, handle_help, 2, 0, 0, 0, ANYTIME,
        .since = "5.0.0", .group = "stream", .complexity = "O(1)",
        .categories = "stream",
        .summary = "Lists the subcommands of XGROUP.")
SUBCOMMAND(XGROUP_SETID, "xgroup", "setid", WRITE, handle_xgroup_setid, -5, 2, 2, 1, WR,
        .traits = TRAIT_CHANGES_GROUPS,
        .steps = 150,
        .since = "5.0.0", .group = "stream", .complexity = "O(1)",
        .categories = "stream", .key_specs = "RW/update@2",
        .syntax = "key@0 groupname id=id|new_id=$ [entries_read=ENTRIESREAD entries_read:integer]",
        .summary = "Sets the ID after which a consumer group continues to read.")
COMMAND(XIDMPRECORD, "xidmprecord", WRITE, handle_xidmprecord, 5, 1, 1, 1, WR | OOM | FAST,
        .steps = 150,
        .level = LEVEL_LATER_STREAMS, .since = "8.6.2", .group = "stream", .complexity = "O(1)",
        .categories = "stream", .key_specs = "RW/update@1",
        .syntax = "key@0 pid iid stream-id",
        .summary = "Records a producer's idempotent ID for an existing stream entry.")
COMMAND(XINFO, "xinfo", READ, NO_HANDLER, -2, 0, 0, 0, 0,
        .since = "5.0.0", .group = "stream", .complexity = "Depends on the subcommand.",
        .summary = "Groups the commands that inspect streams and consumer groups.")
SUBCOMMAND(XINFO_CONSUMERS, "xinfo", "consumers", READ, handle_xinfo_consumers, 4, 2, 2, 1, RD,
        .traits = TRAIT_REPLY_VARIES,
        .since = "5.0.0", .group = "stream", .complexity = "O(N), N being the consumers.",
        .categories = "stream", .tips = "nondeterministic_output", .key_specs = "RO/access@2",
        .syntax = "key@0 groupname",
        .summary = "Lists the consumers of a group.")
SUBCOMMAND(XINFO_GROUPS, "xinfo", "groups", READ, handle_xinfo_groups, 3, 2, 2, 1, RD,
        .traits = TRAIT_REPLY_VARIES,
        .since = "5.0.0", .group = "stream", .complexity = "O(N), N being the groups.",
        .categories = "stream", .key_specs = "RO/access@2",
        .syntax = "key@0",
        .summary = "Lists the consumer groups of a stream.")
SUBCOMMAND(XINFO_HELP, "xinfo", "help", NODE, handle_help, 2, 0, 0, 0, ANYTIME,
        .since = "5.0.0", .group = "stream", .complexity = "O(1)",
        .categories = "stream",
        .summary = "Lists the subcommands of XINFO.")
SUBCOMMAND(XINFO_STREAM, "xinfo", "stream", READ, handle_xinfo_stream, -3, 2, 2, 1, RD,
        .traits = TRAIT_REPLY_VARIES,
        .steps = 300,
        .since = "5.0.0", .group = "stream", .complexity = "O(N), N being the items listed.",
        .categories = "stream", .key_specs = "RO/access@2",
        .syntax = "key@0 [full=FULL [COUNT count:integer]]",
        .summary = "Describes a stream. FULL adds its entries, groups and consumers.")
COMMAND(XLEN, "xlen", READ, handle_xlen, 2, 1, 1, 1, RD | FAST,
        .since = "5.0.0", .group = "stream", .complexity = "O(1)",
        .categories = "stream", .key_specs = "RO@1",
        .syntax = "key@0",
        .summary = "Counts the entries of a stream.")
COMMAND(XNACK, "xnack", WRITE, handle_xnack, -7, 1, 1, 1, WR | FAST,
        .traits = TRAIT_CHANGES_GROUPS,
        .argument_steps = 150,
        .level = LEVEL_LATER_STREAMS, .since = "8.8.0", .group = "stream",
        .complexity = "O(N*log(M)), N being the IDs, M the pending entries.",
        .categories = "stream", .key_specs = "RW/update@1",
        .syntax = "key@0 group (mode=SILENT|FAIL|FATAL) (ids=IDS numids:integer id...) "
                  "[RETRYCOUNT count:integer] [FORCE]",
        .summary = "Releases pending entries, so that any consumer can claim them at once.")
COMMAND(XPENDING, "xpending", READ, handle_xpending, -3, 1, 1, 1, RD,
        .may_take_long = true,
        .since = "5.0.0", .group = "stream",
        .complexity = "O(N), N being the consumers, or the pending entries examined.",
        .categories = "stream", .tips = "nondeterministic_output", .key_specs = "RO/access@1",
        .syntax = "key@0 group [filters=[IDLE min-idle-time:integer] start end count:integer "
                  "[consumer]]",
        .summary = "Reports the entries that were delivered but not acknowledged.")
COMMAND(XRANGE, "xrange", READ, handle_xrange, -4, 1, 1, 1, RD,
        .steps = 150, .extent = EXTENT_ENTRIES,
        .since = "5.0.0", .group = "stream", .complexity = "O(N), N being the entries read.",
        .categories = "stream", .key_specs = "RO/access@1",
        .syntax = "key@0 start end [COUNT count:integer]",
        .summary = "Reads the stream entries between two IDs.")
COMMAND(XREAD, "xread", READ, handle_xread, -4, 0, 0, 0, RD | BLOCKING | MOVABLE,
        .across = ACROSS_SPLIT, .merge = MERGE_STREAMS, .argument_steps = 80,
        .extent = EXTENT_ENTRIES,
        .since = "5.0.0", .group = "stream", .complexity = "O(N), N being the entries read.",
        .categories = "stream", .key_specs = "RO/access@STREAMS+1:-1:1:2",
        .syntax = "[COUNT count:integer] " READ_LIMITS " [BLOCK milliseconds:integer] "
                  "(streams=STREAMS key@0... id...)",
        .summary = "Reads the entries after an ID from one or more streams, and can block for "
                   "them.")
COMMAND(XREADGROUP, "xreadgroup", WRITE, handle_xreadgroup, -7, 0, 0, 0, WR | BLOCKING | MOVABLE,
        .traits = TRAIT_CHANGES_GROUPS,
        .across = ACROSS_GROUP_READ, .argument_steps = 80, .extent = EXTENT_ENTRIES,
        .may_amplify = true,
        .since = "5.0.0", .group = "stream", .complexity = "O(N), N being the entries read.",
        .categories = "stream", .key_specs = "RO/access@STREAMS+4:-1:1:2",
        .syntax = "(group_consumer=GROUP group consumer) [COUNT count:integer] " READ_LIMITS
                  " [BLOCK milliseconds:integer] [CLAIM min-idle-time:integer] [NOACK] "
                  "(streams=STREAMS key@0... id...)",
        .summary = "Delivers each stream entry to one consumer of a group, and can block for "
                   "entries.")
COMMAND(XREVRANGE, "xrevrange", READ, handle_xrevrange, -4, 1, 1, 1, RD,
        .steps = 250, .extent = EXTENT_ENTRIES,
        .since = "5.0.0", .group = "stream", .complexity = "O(N), N being the entries read.",
        .categories = "stream", .key_specs = "RO/access@1",
        .syntax = "key@0 end start [COUNT count:integer]",
        .summary = "Reads the stream entries between two IDs, newest first.")
COMMAND(XSETID, "xsetid", WRITE, handle_xsetid, -3, 1, 1, 1, WR | OOM | FAST,
        .traits = TRAIT_CHANGES_GROUPS,
        .steps = 250,
        .since = "5.0.0", .group = "stream", .complexity = "O(1)",
        .categories = "stream", .key_specs = "RW/update@1",
        .syntax = "key@0 last-id [entries_added=ENTRIESADDED entries_added:integer] "
                  "[max_deleted_entry_id=MAXDELETEDID max_deleted_entry_id]",
        .summary = "Sets a stream's last ID, after which new entries are added.")
COMMAND(XTRIM, "xtrim", WRITE, handle_xtrim, -4, 1, 1, 1, WR,
        .since = "5.0.0", .group = "stream", .complexity = "O(N), N being the entries removed.",
        .categories = "stream", .tips = "nondeterministic_output", .key_specs = "RW/delete@1",
        .syntax = "key@0 (trim=" TRIMMING ") " REFERENCES,
        .summary = "Removes the oldest entries of a stream.")
/* clang-format on */
