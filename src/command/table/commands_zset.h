/* commands_zset.h -- the commands about sorted sets.
 * Rows of commands.h; no include guard on purpose. */
/* clang-format off */
COMMAND(BZMPOP, "bzmpop", WRITE, handle_bzmpop, -5, 0, 0, 0, WR | BLOCKING | MOVABLE,
        .across = ACROSS_POP,
        .since = "7.0.0", .group = "sorted-set",
        .complexity = "O(K)+O(M*log(N)), K being the keys, M the members popped out of N.",
        .categories = "sortedset", .key_specs = "RW/access/delete@2#",
        .syntax = "timeout:double numkeys:integer key@0... where=MIN|MAX [COUNT count:integer]",
        .summary = "Pops members from the first non-empty sorted set, blocking while all are "
                   "empty.")
COMMAND(BZPOPMAX, "bzpopmax", WRITE, handle_bzpopmax, -3, 1, -2, 1,
        WR | FAST | NOSCRIPT | BLOCKING,
        .across = ACROSS_POP,
        .since = "5.0.0", .group = "sorted-set",
        .complexity = "O(log(N)), N being the members.",
        .categories = "sortedset", .key_specs = "RW/access/delete@1:-2",
        .syntax = "key@0... timeout:double",
        .summary = "Pops the member with the highest score, blocking while there is none.")
COMMAND(BZPOPMIN, "bzpopmin", WRITE, handle_bzpopmin, -3, 1, -2, 1,
        WR | FAST | NOSCRIPT | BLOCKING,
        .across = ACROSS_POP,
        .since = "5.0.0", .group = "sorted-set",
        .complexity = "O(log(N)), N being the members.",
        .categories = "sortedset", .key_specs = "RW/access/delete@1:-2",
        .syntax = "key@0... timeout:double",
        .summary = "Pops the member with the lowest score, blocking while there is none.")
COMMAND(ZADD, "zadd", WRITE, handle_zadd, -4, 1, 1, 1, WR | OOM | FAST,
        .since = "1.2.0", .group = "sorted-set",
        .complexity = "O(log(N)) for each member, N being the members of the sorted set.",
        .categories = "sortedset", .key_specs = "RW/update@1",
        .syntax = "key@0 [condition=NX|XX] [comparison=GT|LT] [change=CH] [increment=INCR] "
                  "(score_member=score:double member)...",
        .summary = "Adds members to a sorted set, or updates their scores.")
COMMAND(ZCARD, "zcard", READ, handle_zcard, 2, 1, 1, 1, RD | FAST,
        .since = "1.2.0", .group = "sorted-set", .complexity = "O(1)",
        .categories = "sortedset", .key_specs = "RO@1",
        .syntax = "key@0",
        .summary = "Counts the members of a sorted set.")
COMMAND(ZCOUNT, "zcount", READ, handle_zcount, 4, 1, 1, 1, RD | FAST,
        .since = "2.0.0", .group = "sorted-set", .complexity = "O(log(N)), N being the members.",
        .categories = "sortedset", .key_specs = "RO/access@1",
        .syntax = "key@0 min:double max:double",
        .summary = "Counts the members in a range of scores.")
COMMAND(ZDIFF, "zdiff", READ, handle_zdiff, -3, 0, 0, 0, RD | MOVABLE,
        .across = ACROSS_LEND, .may_take_long = true, .extent = EXTENT_ALL,
        .since = "6.2.0", .group = "sorted-set",
        .complexity = "O(L*K), L being the members of the first of K sorted sets.",
        .categories = "sortedset", .key_specs = "RO/access@1#",
        .syntax = "numkeys:integer key@0... [withscores=WITHSCORES]",
        .summary = "Lists the first sorted set's members that are in none of the others.")
COMMAND(ZDIFFSTORE, "zdiffstore", WRITE, handle_zdiffstore, -4, 1, 1, 1, WR | OOM | MOVABLE,
        .across = ACROSS_LEND, .extent = EXTENT_ALL,
        .since = "6.2.0", .group = "sorted-set",
        .complexity = "O(L*K), L being the members of the first of K sorted sets.",
        .categories = "sortedset", .key_specs = "OW/update@1 RO/access@2#",
        .syntax = "destination@0 numkeys:integer key@1...",
        .summary = "Stores the difference of sorted sets in a key.")
COMMAND(ZINCRBY, "zincrby", WRITE, handle_zincrby, 4, 1, 1, 1, WR | OOM | FAST,
        .since = "1.2.0", .group = "sorted-set", .complexity = "O(log(N)), N being the members.",
        .categories = "sortedset", .key_specs = "RW/access/update@1",
        .syntax = "key@0 increment:integer member",
        .summary = "Adds a number to a member's score.")
COMMAND(ZINTER, "zinter", READ, handle_zinter, -3, 0, 0, 0, RD | MOVABLE,
        .across = ACROSS_LEND, .may_take_long = true, .extent = EXTENT_SMALLEST,
        .since = "6.2.0", .group = "sorted-set",
        .complexity = "O(N*K)+O(M*log(M)), N being the members of the smallest of K, M those of "
            "the result.",
        .categories = "sortedset", .key_specs = "RO/access@1#",
        .syntax = "numkeys:integer key@0... [WEIGHTS weight:integer...] [aggregate=AGGREGATE "
                  "(SUM|MIN|MAX)] [withscores=WITHSCORES]",
        .summary = "Lists the members that all the given sorted sets have in common.")
COMMAND(ZINTERCARD, "zintercard", READ, handle_zintercard, -3, 0, 0, 0, RD | MOVABLE,
        .across = ACROSS_LEND, .may_take_long = true, .extent = EXTENT_SMALLEST,
        .since = "7.0.0", .group = "sorted-set",
        .complexity = "O(N*K), N being the members of the smallest of K sorted sets.",
        .categories = "sortedset", .key_specs = "RO/access@1#",
        .syntax = "numkeys:integer key@0... [LIMIT limit:integer]",
        .summary = "Counts the members that all the given sorted sets have in common.")
COMMAND(ZINTERSTORE, "zinterstore", WRITE, handle_zinterstore, -4, 1, 1, 1, WR | OOM | MOVABLE,
        .across = ACROSS_LEND, .extent = EXTENT_SMALLEST,
        .since = "2.0.0", .group = "sorted-set",
        .complexity = "O(N*K)+O(M*log(M)), N being the members of the smallest of K, M those of "
            "the result.",
        .categories = "sortedset", .key_specs = "OW/update@1 RO/access@2#",
        .syntax = "destination@0 numkeys:integer key@1... [WEIGHTS weight:integer...] "
                  "[aggregate=AGGREGATE (SUM|MIN|MAX)]",
        .summary = "Stores the intersection of sorted sets in a key.")
COMMAND(ZLEXCOUNT, "zlexcount", READ, handle_zlexcount, 4, 1, 1, 1, RD | FAST,
        .since = "2.8.9", .group = "sorted-set", .complexity = "O(log(N)), N being the members.",
        .categories = "sortedset", .key_specs = "RO/access@1",
        .syntax = "key@0 min max",
        .summary = "Counts the members in a lexicographic range.")
COMMAND(ZMPOP, "zmpop", WRITE, handle_zmpop, -4, 0, 0, 0, WR | MOVABLE,
        .across = ACROSS_POP,
        .since = "7.0.0", .group = "sorted-set",
        .complexity = "O(K)+O(M*log(N)), K being the keys, M the members popped out of N.",
        .categories = "sortedset", .key_specs = "RW/access/delete@1#",
        .syntax = "numkeys:integer key@0... where=MIN|MAX [COUNT count:integer]",
        .summary = "Pops members from either end of the first non-empty sorted set.")
COMMAND(ZMSCORE, "zmscore", READ, handle_zmscore, -3, 1, 1, 1, RD | FAST,
        .since = "6.2.0", .group = "sorted-set",
        .complexity = "O(N), N being the members requested.",
        .categories = "sortedset", .key_specs = "RO/access@1",
        .syntax = "key@0 member...",
        .summary = "Reads the scores of several members.")
COMMAND(ZPOPMAX, "zpopmax", WRITE, handle_zpopmax, -2, 1, 1, 1, WR | FAST,
        .extent = EXTENT_NUMBER,
        .since = "5.0.0", .group = "sorted-set",
        .complexity = "O(M*log(N)), M being the members popped out of N.",
        .categories = "sortedset", .key_specs = "RW/access/delete@1",
        .syntax = "key@0 [count:integer]",
        .summary = "Pops the members with the highest scores.")
COMMAND(ZPOPMIN, "zpopmin", WRITE, handle_zpopmin, -2, 1, 1, 1, WR | FAST,
        .extent = EXTENT_NUMBER,
        .since = "5.0.0", .group = "sorted-set",
        .complexity = "O(M*log(N)), M being the members popped out of N.",
        .categories = "sortedset", .key_specs = "RW/access/delete@1",
        .syntax = "key@0 [count:integer]",
        .summary = "Pops the members with the lowest scores.")
COMMAND(ZRANDMEMBER, "zrandmember", READ, handle_zrandmember, -2, 1, 1, 1, RD,
        .extent = EXTENT_NUMBER,
        .since = "6.2.0", .group = "sorted-set",
        .complexity = "O(N), N being the members of the sorted set; O(1) without a count.",
        .categories = "sortedset", .key_specs = "RO/access@1",
        .tips = "nondeterministic_output",
        .syntax = "key@0 [options=count:integer [withscores=WITHSCORES]]",
        .summary = "Picks random members from a sorted set.")
COMMAND(ZRANGE, "zrange", READ, handle_zrange, -4, 1, 1, 1, RD,
        .extent = EXTENT_RANGE,
        .since = "1.2.0", .group = "sorted-set",
        .complexity = "O(log(N)+M), M being the members listed out of N.",
        .categories = "sortedset", .key_specs = "RO/access@1",
        .syntax = "key@0 start stop [sortby=BYSCORE|BYLEX] [rev=REV] [LIMIT "
                  "(offset_count=offset:integer count:integer)] [withscores=WITHSCORES]",
        .summary = "Lists a range of a sorted set by rank, by score or lexicographically.")
COMMAND(ZRANGEBYLEX, "zrangebylex", READ, handle_zrangebylex, -4, 1, 1, 1, RD,
        .extent = EXTENT_RANGE,
        .since = "2.8.9", .group = "sorted-set",
        .complexity = "O(log(N)+M), M being the members listed out of N.",
        .categories = "sortedset", .key_specs = "RO/access@1",
        .doc_flags = "deprecated", .deprecated_since = "6.2.0",
        .replaced_by = "`ZRANGE` with BYLEX",
        .syntax = "key@0 min max [LIMIT (offset_count=offset:integer count:integer)]",
        .summary = "Lists the members in a lexicographic range.")
COMMAND(ZRANGEBYSCORE, "zrangebyscore", READ, handle_zrangebyscore, -4, 1, 1, 1, RD,
        .extent = EXTENT_RANGE,
        .since = "1.0.5", .group = "sorted-set",
        .complexity = "O(log(N)+M), M being the members listed out of N.",
        .categories = "sortedset", .key_specs = "RO/access@1",
        .doc_flags = "deprecated", .deprecated_since = "6.2.0",
        .replaced_by = "`ZRANGE` with BYSCORE",
        .syntax = "key@0 min:double max:double [withscores=WITHSCORES] [LIMIT "
                  "(offset_count=offset:integer count:integer)]",
        .summary = "Lists the members in a range of scores.")
COMMAND(ZRANGESTORE, "zrangestore", WRITE, handle_zrangestore, -5, 1, 2, 1, WR | OOM,
        .across = ACROSS_LEND, .extent = EXTENT_RANGE,
        .since = "6.2.0", .group = "sorted-set",
        .complexity = "O(log(N)+M), M being the members stored out of N.",
        .categories = "sortedset", .key_specs = "OW/update@1 RO/access@2",
        .syntax = "dst@0 src@1 min max [sortby=BYSCORE|BYLEX] [rev=REV] [LIMIT "
                  "(offset_count=offset:integer count:integer)]",
        .summary = "Stores a range of a sorted set in a key.")
COMMAND(ZRANK, "zrank", READ, handle_zrank, -3, 1, 1, 1, RD | FAST,
        .since = "2.0.0", .group = "sorted-set", .complexity = "O(log(N)), N being the members.",
        .categories = "sortedset", .key_specs = "RO/access@1",
        .syntax = "key@0 member [WITHSCORE]",
        .summary = "Returns a member's rank, counted from the lowest score.")
COMMAND(ZREM, "zrem", WRITE, handle_zrem, -3, 1, 1, 1, WR | FAST,
        .since = "1.2.0", .group = "sorted-set",
        .complexity = "O(M*log(N)), M being the members removed out of N.",
        .categories = "sortedset", .key_specs = "RW/delete@1",
        .syntax = "key@0 member...",
        .summary = "Removes members from a sorted set. An empty sorted set is deleted.")
COMMAND(ZREMRANGEBYLEX, "zremrangebylex", WRITE, handle_zremrangebylex, 4, 1, 1, 1, WR,
        .extent = EXTENT_RANGE,
        .since = "2.8.9", .group = "sorted-set",
        .complexity = "O(M*log(N)), M being the members removed out of N.",
        .categories = "sortedset", .key_specs = "RW/delete@1",
        .syntax = "key@0 min max",
        .summary = "Removes the members in a lexicographic range.")
COMMAND(ZREMRANGEBYRANK, "zremrangebyrank", WRITE, handle_zremrangebyrank, 4, 1, 1, 1, WR,
        .extent = EXTENT_RANGE,
        .since = "2.0.0", .group = "sorted-set",
        .complexity = "O(M*log(N)), M being the members removed out of N.",
        .categories = "sortedset", .key_specs = "RW/delete@1",
        .syntax = "key@0 start:integer stop:integer",
        .summary = "Removes the members in a range of ranks.")
COMMAND(ZREMRANGEBYSCORE, "zremrangebyscore", WRITE, handle_zremrangebyscore, 4, 1, 1, 1, WR,
        .extent = EXTENT_RANGE,
        .since = "1.2.0", .group = "sorted-set",
        .complexity = "O(M*log(N)), M being the members removed out of N.",
        .categories = "sortedset", .key_specs = "RW/delete@1",
        .syntax = "key@0 min:double max:double",
        .summary = "Removes the members in a range of scores.")
COMMAND(ZREVRANGE, "zrevrange", READ, handle_zrevrange, -4, 1, 1, 1, RD,
        .extent = EXTENT_RANGE,
        .since = "1.2.0", .group = "sorted-set",
        .complexity = "O(log(N)+M), M being the members listed out of N.",
        .categories = "sortedset", .key_specs = "RO/access@1",
        .doc_flags = "deprecated", .deprecated_since = "6.2.0", .replaced_by = "`ZRANGE` with REV",
        .syntax = "key@0 start:integer stop:integer [withscores=WITHSCORES]",
        .summary = "Lists the members in a range of ranks, highest score first.")
COMMAND(ZREVRANGEBYLEX, "zrevrangebylex", READ, handle_zrevrangebylex, -4, 1, 1, 1, RD,
        .extent = EXTENT_RANGE,
        .since = "2.8.9", .group = "sorted-set",
        .complexity = "O(log(N)+M), M being the members listed out of N.",
        .categories = "sortedset", .key_specs = "RO/access@1",
        .doc_flags = "deprecated", .deprecated_since = "6.2.0",
        .replaced_by = "`ZRANGE` with REV and BYLEX",
        .syntax = "key@0 max min [LIMIT (offset_count=offset:integer count:integer)]",
        .summary = "Lists the members in a lexicographic range, in reverse order.")
COMMAND(ZREVRANGEBYSCORE, "zrevrangebyscore", READ, handle_zrevrangebyscore, -4, 1, 1, 1, RD,
        .extent = EXTENT_RANGE,
        .since = "2.2.0", .group = "sorted-set",
        .complexity = "O(log(N)+M), M being the members listed out of N.",
        .categories = "sortedset", .key_specs = "RO/access@1",
        .doc_flags = "deprecated", .deprecated_since = "6.2.0",
        .replaced_by = "`ZRANGE` with REV and BYSCORE",
        .syntax = "key@0 max:double min:double [withscores=WITHSCORES] [LIMIT "
                  "(offset_count=offset:integer count:integer)]",
        .summary = "Lists the members in a range of scores, highest score first.")
COMMAND(ZREVRANK, "zrevrank", READ, handle_zrevrank, -3, 1, 1, 1, RD | FAST,
        .since = "2.0.0", .group = "sorted-set", .complexity = "O(log(N)), N being the members.",
        .categories = "sortedset", .key_specs = "RO/access@1",
        .syntax = "key@0 member [WITHSCORE]",
        .summary = "Returns a member's rank, counted from the highest score.")
COMMAND(ZSCAN, "zscan", READ, handle_zscan, -3, 1, 1, 1, RD,
        .may_take_long = true,
        .since = "2.8.0", .group = "sorted-set",
        .complexity = "O(1) per call, O(N) for a full scan of N members.",
        .categories = "sortedset", .key_specs = "RO/access@1",
        .tips = "nondeterministic_output",
        .syntax = "key@0 cursor:integer [MATCH pattern:pattern] [COUNT count:integer]",
        .summary = "Lists the members and scores of a sorted set in batches, with a cursor.")
COMMAND(ZSCORE, "zscore", READ, handle_zscore, 3, 1, 1, 1, RD | FAST,
        .since = "1.2.0", .group = "sorted-set", .complexity = "O(1)",
        .categories = "sortedset", .key_specs = "RO/access@1",
        .syntax = "key@0 member",
        .summary = "Reads a member's score.")
COMMAND(ZUNION, "zunion", READ, handle_zunion, -3, 0, 0, 0, RD | MOVABLE,
        .across = ACROSS_LEND, .may_take_long = true, .extent = EXTENT_ALL,
        .since = "6.2.0", .group = "sorted-set",
        .complexity = "O(N)+O(M*log(M)), N being the members of all, M those of the result.",
        .categories = "sortedset", .key_specs = "RO/access@1#",
        .syntax = "numkeys:integer key@0... [WEIGHTS weight:integer...] [aggregate=AGGREGATE "
                  "(SUM|MIN|MAX)] [withscores=WITHSCORES]",
        .summary = "Lists the members that are in any of the given sorted sets.")
COMMAND(ZUNIONSTORE, "zunionstore", WRITE, handle_zunionstore, -4, 1, 1, 1, WR | OOM | MOVABLE,
        .across = ACROSS_LEND, .extent = EXTENT_ALL,
        .since = "2.0.0", .group = "sorted-set",
        .complexity = "O(N)+O(M*log(M)), N being the members of all, M those of the result.",
        .categories = "sortedset", .key_specs = "OW/update@1 RO/access@2#",
        .syntax = "destination@0 numkeys:integer key@1... [WEIGHTS weight:integer...] "
                  "[aggregate=AGGREGATE (SUM|MIN|MAX)]",
        .summary = "Stores the union of sorted sets in a key.")
/* clang-format on */
