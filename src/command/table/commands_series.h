/* commands_series.h -- the commands about time series.
 * Rows of commands.h; no include guard on purpose. */
/* clang-format off */
COMMAND(TS_ADD, "ts.add", WRITE, handle_ts_add, -4, 1, 1, 1, WR | OOM,
        .traits = TRAIT_FOLLOWS_LINKS,
        .level = LEVEL_TIME_SERIES,
        .since = "1.0.0", .group = "timeseries", .categories = "timeseries",
        .complexity = "O(1), and O(N) for a late sample, N being the samples of its chunk and its "
                      "buckets.",
        .key_specs = "RW/access/update@1",
        .syntax = "key@0 timestamp value:double [RETENTION retentionPeriod:integer] "
                  "[encoding=ENCODING (UNCOMPRESSED|COMPRESSED)] [CHUNK_SIZE size:integer] "
                  "[policy=DUPLICATE_POLICY (BLOCK|FIRST|LAST|MIN|MAX|SUM)] "
                  "[override=ON_DUPLICATE (BLOCK|FIRST|LAST|MIN|MAX|SUM)] [ignore=IGNORE "
                  "ignoreMaxTimediff:integer ignoreMaxValDiff:double] [LABELS (labels=label "
                  "value)...]",
        .summary = "Adds a sample to a time series, which it creates if necessary.")
COMMAND(TS_ALTER, "ts.alter", WRITE, handle_ts_alter, -2, 1, 1, 1, WR | OOM,
        .level = LEVEL_TIME_SERIES,
        .since = "1.0.0", .group = "timeseries", .categories = "timeseries",
        .complexity = "O(N), N being the labels.",
        .key_specs = "RW/update@1",
        .syntax = "key@0 [RETENTION retentionPeriod:integer] [CHUNK_SIZE size:integer] "
                  "[policy=DUPLICATE_POLICY (BLOCK|FIRST|LAST|MIN|MAX|SUM)] [ignore=IGNORE "
                  "ignoreMaxTimediff:integer ignoreMaxValDiff:double] [LABELS (labels=label "
                  "value)...]",
        .summary = "Changes the options or labels of a time series.")
COMMAND(TS_CREATE, "ts.create", WRITE, handle_ts_create, -2, 1, 1, 1, WR | OOM,
        .level = LEVEL_TIME_SERIES,
        .since = "1.0.0", .group = "timeseries", .categories = "timeseries",
        .complexity = "O(N), N being the labels.",
        .key_specs = "RW/insert@1",
        .syntax = "key@0 [RETENTION retentionPeriod:integer] [encoding=ENCODING "
                  "(UNCOMPRESSED|COMPRESSED)] [CHUNK_SIZE size:integer] [policy=DUPLICATE_POLICY "
                  "(BLOCK|FIRST|LAST|MIN|MAX|SUM)] [ignore=IGNORE ignoreMaxTimediff:integer "
                  "ignoreMaxValDiff:double] [LABELS (labels=label value)...]",
        .summary = "Creates a time series.")
COMMAND(TS_CREATERULE, "ts.createrule", WRITE, handle_ts_createrule, -6, 1, 2, 1, WR | OOM,
        .traits = TRAIT_FOLLOWS_LINKS | TRAIT_MAKES_LINKS,
        .across = ACROSS_LEND, .level = LEVEL_TIME_SERIES,
        .since = "1.0.0", .group = "timeseries", .categories = "timeseries",
        .complexity = "O(N), N being the rules of both series.",
        .key_specs = "RW/access/update@1 RW/update@2",
        .syntax = "sourceKey@0 destKey@1 (aggregation=AGGREGATION aggregator "
                  "bucketDuration:integer) [alignTimestamp:integer]",
        .summary = "Creates a rule that compacts the new samples of one time series into another.")
COMMAND(TS_DECRBY, "ts.decrby", WRITE, handle_ts_incrby, -3, 1, 1, 1, WR | OOM,
        .traits = TRAIT_FOLLOWS_LINKS,
        .level = LEVEL_TIME_SERIES,
        .since = "1.0.0", .group = "timeseries", .categories = "timeseries",
        .complexity = "O(1)",
        .key_specs = "RW/access/update@1",
        .syntax = "key@0 subtrahend:double [TIMESTAMP timestamp] [RETENTION "
                  "retentionPeriod:integer] [encoding=ENCODING (UNCOMPRESSED|COMPRESSED)] "
                  "[CHUNK_SIZE size:integer] [policy=DUPLICATE_POLICY "
                  "(BLOCK|FIRST|LAST|MIN|MAX|SUM)] [ignore=IGNORE ignoreMaxTimediff:integer "
                  "ignoreMaxValDiff:double] [LABELS (labels=label value)...]",
        .summary = "Adds a sample that is lower than the newest one by an amount.")
COMMAND(TS_DEL, "ts.del", WRITE, handle_ts_del, 4, 1, 1, 1, WR,
        .traits = TRAIT_FOLLOWS_LINKS,
        .level = LEVEL_TIME_SERIES,
        .since = "1.6.0", .group = "timeseries", .categories = "timeseries",
        .complexity = "O(N), N being the deleted chunks.",
        .key_specs = "RW/delete@1",
        .syntax = "key@0 fromTimestamp toTimestamp",
        .summary = "Deletes the samples between two times.")
COMMAND(TS_DELETERULE, "ts.deleterule", WRITE, handle_ts_deleterule, 3, 1, 2, 1, WR,
        .traits = TRAIT_FOLLOWS_LINKS,
        .across = ACROSS_LEND, .level = LEVEL_TIME_SERIES,
        .since = "1.0.0", .group = "timeseries", .categories = "timeseries",
        .complexity = "O(N), N being the rules of both series.",
        .key_specs = "RW/update@1 RW/update@2",
        .syntax = "sourceKey@0 destKey@1",
        .summary = "Deletes a compaction rule.")
COMMAND(TS_GET, "ts.get", READ, handle_ts_get, -2, 1, 1, 1, RD,
        .traits = TRAIT_FOLLOWS_LINKS,
        .level = LEVEL_TIME_SERIES,
        .since = "1.0.0", .group = "timeseries", .categories = "timeseries",
        .complexity = "O(1)",
        .key_specs = "RO/access@1",
        .syntax = "key@0 [LATEST]",
        .summary = "Returns the newest sample of a time series.")
COMMAND(TS_INCRBY, "ts.incrby", WRITE, handle_ts_incrby, -3, 1, 1, 1, WR | OOM,
        .traits = TRAIT_FOLLOWS_LINKS,
        .level = LEVEL_TIME_SERIES,
        .since = "1.0.0", .group = "timeseries", .categories = "timeseries",
        .complexity = "O(1)",
        .key_specs = "RW/access/update@1",
        .syntax = "key@0 addend:double [TIMESTAMP timestamp] [RETENTION retentionPeriod:integer] "
                  "[encoding=ENCODING (UNCOMPRESSED|COMPRESSED)] [CHUNK_SIZE size:integer] "
                  "[policy=DUPLICATE_POLICY (BLOCK|FIRST|LAST|MIN|MAX|SUM)] [ignore=IGNORE "
                  "ignoreMaxTimediff:integer ignoreMaxValDiff:double] [LABELS (labels=label "
                  "value)...]",
        .summary = "Adds a sample that is higher than the newest one by an amount.")
COMMAND(TS_INFO, "ts.info", READ, handle_ts_info, -2, 1, 1, 1, RD,
        .traits = TRAIT_FOLLOWS_LINKS,
        .may_take_long = true, .level = LEVEL_TIME_SERIES,
        .since = "1.0.0", .group = "timeseries", .categories = "timeseries",
        .complexity = "O(1), and O(N) with DEBUG, N being the chunks.",
        .key_specs = "RO/access@1",
        .syntax = "key@0 [DEBUG]",
        .summary = "Returns the options, rules and size of a time series.")
COMMAND(TS_MADD, "ts.madd", WRITE, handle_ts_madd, -4, 1, -1, 3, WR | OOM,
        .traits = TRAIT_FOLLOWS_LINKS,
        .across = ACROSS_SPLIT, .merge = MERGE_ARRAYS, .level = LEVEL_TIME_SERIES,
        .since = "1.0.0", .group = "timeseries", .categories = "timeseries",
        .complexity = "O(N), N being the samples.",
        .key_specs = "RW/access/update@1:-1:3",
        .syntax = "(samples=key@0 timestamp value:double)...",
        .summary = "Adds samples to existing time series.")
COMMAND(TS_MGET, "ts.mget", READ, handle_ts_mget, -3, 0, 0, 0, RD,
        .across = ACROSS_ALL_SHARDS, .merge = MERGE_LABELS, .may_take_long = true,
        .level = LEVEL_TIME_SERIES,
        .since = "1.0.0", .group = "timeseries", .categories = "timeseries",
        .complexity = "O(S), S being all time series of the database.",
        .tips = "dont_cache",
        .syntax = "[LATEST] [WITHLABELS] [SELECTED_LABELS selected...] FILTER filterExpr...",
        .summary = "Returns the newest sample of each time series whose labels match.")
COMMAND(TS_MRANGE, "ts.mrange", READ, handle_ts_mrange, -4, 0, 0, 0, RD,
        .across = ACROSS_ALL_SHARDS, .merge = MERGE_LABELS, .may_take_long = true,
        .level = LEVEL_TIME_SERIES,
        .since = "1.0.0", .group = "timeseries", .categories = "timeseries",
        .complexity = "O(S+N), S being all time series of the database and N the samples read.",
        .tips = "dont_cache",
        .syntax = "fromTimestamp toTimestamp [LATEST] [FILTER_BY_TS timestamp:integer...] "
                  "[values=FILTER_BY_VALUE min:double max:double] [WITHLABELS] [SELECTED_LABELS "
                  "selected...] [COUNT count:integer] [ALIGN align] [aggregation=AGGREGATION "
                  "aggregators bucketDuration:integer [BUCKETTIMESTAMP bt] [EMPTY]] [EXCLUDEEMPTY] "
                  "FILTER filterExpr... [groupby=GROUPBY label REDUCE reducer]",
        .summary = "Returns a range of each time series whose labels match, the oldest first.")
COMMAND(TS_MREVRANGE, "ts.mrevrange", READ, handle_ts_mrange, -4, 0, 0, 0, RD,
        .across = ACROSS_ALL_SHARDS, .merge = MERGE_LABELS, .may_take_long = true,
        .level = LEVEL_TIME_SERIES,
        .since = "1.4.0", .group = "timeseries", .categories = "timeseries",
        .complexity = "O(S+N), S being all time series of the database and N the samples read.",
        .tips = "dont_cache",
        .syntax = "fromTimestamp toTimestamp [LATEST] [FILTER_BY_TS timestamp:integer...] "
                  "[values=FILTER_BY_VALUE min:double max:double] [WITHLABELS] [SELECTED_LABELS "
                  "selected...] [COUNT count:integer] [ALIGN align] [aggregation=AGGREGATION "
                  "aggregators bucketDuration:integer [BUCKETTIMESTAMP bt] [EMPTY]] [EXCLUDEEMPTY] "
                  "FILTER filterExpr... [groupby=GROUPBY label REDUCE reducer]",
        .summary = "Returns a range of each time series whose labels match, the newest first.")
COMMAND(TS_QUERYINDEX, "ts.queryindex", READ, handle_ts_queryindex, -2, 0, 0, 0, RD,
        .across = ACROSS_ALL_SHARDS, .merge = MERGE_LABELS, .may_take_long = true,
        .level = LEVEL_TIME_SERIES,
        .since = "1.0.0", .group = "timeseries", .categories = "timeseries",
        .complexity = "O(S), S being all time series of the database.",
        .tips = "dont_cache",
        .syntax = "filterExpr...",
        .summary = "Lists the time series whose labels match.")
COMMAND(TS_QUERYLABELS, "ts.querylabels", READ, handle_ts_querylabels, -2, 0, 0, 0, RD,
        .across = ACROSS_ALL_SHARDS, .merge = MERGE_LABELS, .may_take_long = true,
        .level = LEVEL_TIME_SERIES,
        .since = "8.10.0", .group = "timeseries", .categories = "timeseries",
        .complexity = "O(S), S being all time series of the database.",
        .tips = "dont_cache",
        .syntax = "(subtype=LABELS|VALUES label) [FILTER filterExpr...]",
        .summary = "Lists the labels of time series, or the values of one label.")
COMMAND(TS_RANGE, "ts.range", READ, handle_ts_range, -4, 1, 1, 1, RD,
        .traits = TRAIT_FOLLOWS_LINKS,
        .may_take_long = true, .level = LEVEL_TIME_SERIES,
        .since = "1.0.0", .group = "timeseries", .categories = "timeseries",
        .complexity = "O(log(C)+N), C being the chunks and N the samples in the range.",
        .key_specs = "RO/access@1",
        .syntax = "key@0 fromTimestamp toTimestamp [LATEST] [FILTER_BY_TS timestamp:integer...] "
                  "[values=FILTER_BY_VALUE min:double max:double] [COUNT count:integer] [ALIGN "
                  "align] [aggregation=AGGREGATION aggregators bucketDuration:integer "
                  "[BUCKETTIMESTAMP bt] [EMPTY]]",
        .summary = "Returns or aggregates the samples between two times, the oldest first.")
COMMAND(TS_REVRANGE, "ts.revrange", READ, handle_ts_range, -4, 1, 1, 1, RD,
        .traits = TRAIT_FOLLOWS_LINKS,
        .may_take_long = true, .level = LEVEL_TIME_SERIES,
        .since = "1.4.0", .group = "timeseries", .categories = "timeseries",
        .complexity = "O(log(C)+N), C being the chunks and N the samples in the range.",
        .key_specs = "RO/access@1",
        .syntax = "key@0 fromTimestamp toTimestamp [LATEST] [FILTER_BY_TS timestamp:integer...] "
                  "[values=FILTER_BY_VALUE min:double max:double] [COUNT count:integer] [ALIGN "
                  "align] [aggregation=AGGREGATION aggregators bucketDuration:integer "
                  "[BUCKETTIMESTAMP bt] [EMPTY]]",
        .summary = "Returns or aggregates the samples between two times, the newest first.")
/* clang-format on */
