/* commands_list.h -- the commands about lists.
 * Rows of commands.h; no include guard on purpose. */
/* clang-format off */
COMMAND(BLMOVE, "blmove", WRITE, handle_lmove, 6, 1, 2, 1, WR | OOM | NOSCRIPT | BLOCKING,
        .across = ACROSS_LIST_MOVE,
        .since = "6.2.0", .group = "list", .complexity = "O(1)",
        .categories = "list", .key_specs = "RW/access/delete@1 RW/insert@2",
        .syntax = "source@0 destination@1 wherefrom=LEFT|RIGHT whereto=LEFT|RIGHT timeout:double",
        .summary = "Moves an element from one list to another, blocking while the source is empty.")
COMMAND(BLMOVEM, "blmovem", WRITE, handle_lmove, -6, 1, 2, 1, WR | OOM | BLOCKING,
        .across = ACROSS_LIST_MOVE,
        .level = LEVEL_SMALL_COMMANDS, .since = "8.10.0", .group = "list",
        .complexity = "O(N), N being the elements moved.",
        .categories = "list", .key_specs = "RW/access/delete@1 RW/insert@2",
        .syntax = "source@0 destination@1 wherefrom=LEFT|RIGHT whereto=LEFT|RIGHT timeout:double "
                  "[how-many=((selector=COUNT count:integer|EXACTLY exactly:integer) "
                  "ordering=OBO|BULK)]",
        .summary = "Moves elements from one list to another, blocking while there are too few.")
COMMAND(BLMPOP, "blmpop", WRITE, handle_blmpop, -5, 0, 0, 0, WR | BLOCKING | MOVABLE,
        .across = ACROSS_POP,
        .since = "7.0.0", .group = "list",
        .complexity = "O(N+M), N being the keys and M the elements popped.",
        .categories = "list", .key_specs = "RW/access/delete@2#",
        .syntax = "timeout:double numkeys:integer key@0... where=LEFT|RIGHT [COUNT count:integer]",
        .summary = "Pops elements from the first non-empty list, blocking while all are empty.")
COMMAND(BLPOP, "blpop", WRITE, handle_blpop, -3, 1, -2, 1, WR | NOSCRIPT | BLOCKING,
        .traits = TRAIT_POPS | TRAIT_AT_HEAD,
        .across = ACROSS_POP,
        .since = "2.0.0", .group = "list", .complexity = "O(N), N being the keys.",
        .categories = "list", .key_specs = "RW/access/delete@1:-2",
        .syntax = "key@0... timeout:double",
        .summary = "Pops the head of the first non-empty list, blocking while all are empty.")
COMMAND(BRPOP, "brpop", WRITE, handle_brpop, -3, 1, -2, 1, WR | NOSCRIPT | BLOCKING,
        .traits = TRAIT_POPS,
        .across = ACROSS_POP,
        .since = "2.0.0", .group = "list", .complexity = "O(N), N being the keys.",
        .categories = "list", .key_specs = "RW/access/delete@1:-2",
        .syntax = "key@0... timeout:double",
        .summary = "Pops the tail of the first non-empty list, blocking while all are empty.")
COMMAND(BRPOPLPUSH, "brpoplpush", WRITE, handle_lmove, 4, 1, 2, 1,
        WR | OOM | NOSCRIPT | BLOCKING,
        .across = ACROSS_LIST_MOVE,
        .since = "2.2.0", .group = "list", .complexity = "O(1)",
        .categories = "list", .key_specs = "RW/access/delete@1 RW/insert@2",
        .doc_flags = "deprecated", .deprecated_since = "6.2.0",
        .replaced_by = "`BLMOVE` with RIGHT and LEFT",
        .syntax = "source@0 destination@1 timeout:double",
        .summary = "Moves the tail of one list to the head of another, blocking while the source "
                   "is empty.")
COMMAND(LINDEX, "lindex", READ, handle_lindex, 3, 1, 1, 1, RD,
        .since = "1.0.0", .group = "list",
        .complexity = "O(N), N being the elements on the way from the nearer end.",
        .categories = "list", .key_specs = "RO/access@1",
        .syntax = "key@0 index:integer",
        .summary = "Reads the list element at an index.")
COMMAND(LINSERT, "linsert", WRITE, handle_linsert, 5, 1, 1, 1, WR | OOM,
        .since = "2.2.0", .group = "list",
        .complexity = "O(N), N being the elements before the pivot.",
        .categories = "list", .key_specs = "RW/insert@1",
        .syntax = "key@0 where=BEFORE|AFTER pivot element",
        .summary = "Inserts a list element before or after a given one.")
COMMAND(LLEN, "llen", READ, handle_llen, 2, 1, 1, 1, RD | FAST,
        .needs = NEEDS_SIZE,
        .since = "1.0.0", .group = "list", .complexity = "O(1)",
        .categories = "list", .key_specs = "RO@1",
        .syntax = "key@0",
        .summary = "Counts the elements of a list.")
COMMAND(LMOVE, "lmove", WRITE, handle_lmove, 5, 1, 2, 1, WR | OOM,
        .across = ACROSS_LIST_MOVE,
        .since = "6.2.0", .group = "list", .complexity = "O(1)",
        .categories = "list", .key_specs = "RW/access/delete@1 RW/insert@2",
        .syntax = "source@0 destination@1 wherefrom=LEFT|RIGHT whereto=LEFT|RIGHT",
        .summary = "Moves an element from either end of one list to either end of another.")
COMMAND(LMOVEM, "lmovem", WRITE, handle_lmove, -5, 1, 2, 1, WR | OOM,
        .across = ACROSS_LIST_MOVE,
        .level = LEVEL_SMALL_COMMANDS, .since = "8.10.0", .group = "list",
        .complexity = "O(N), N being the elements moved.",
        .categories = "list", .key_specs = "RW/access/delete@1 RW/insert@2",
        .syntax = "source@0 destination@1 wherefrom=LEFT|RIGHT whereto=LEFT|RIGHT "
                  "[how-many=((selector=COUNT count:integer|EXACTLY exactly:integer) "
                  "ordering=OBO|BULK)]",
        .summary = "Moves several elements from one list to another.")
COMMAND(LMPOP, "lmpop", WRITE, handle_lmpop, -4, 0, 0, 0, WR | MOVABLE,
        .across = ACROSS_POP,
        .since = "7.0.0", .group = "list",
        .complexity = "O(N+M), N being the keys and M the elements popped.",
        .categories = "list", .key_specs = "RW/access/delete@1#",
        .syntax = "numkeys:integer key@0... where=LEFT|RIGHT [COUNT count:integer]",
        .summary = "Pops elements from either end of the first non-empty list.")
COMMAND(LPOP, "lpop", WRITE, handle_lpop, -2, 1, 1, 1, WR | FAST,
        .traits = TRAIT_POPS | TRAIT_AT_HEAD,
        .extent = EXTENT_NUMBER,
        .since = "1.0.0", .group = "list", .complexity = "O(N), N being the elements popped.",
        .categories = "list", .key_specs = "RW/access/delete@1",
        .syntax = "key@0 [count:integer]",
        .summary = "Pops elements from the head of a list.")
COMMAND(LPOS, "lpos", READ, handle_lpos, -3, 1, 1, 1, RD,
        .may_take_long = true,
        .since = "6.0.6", .group = "list", .complexity = "O(N), N being the elements examined.",
        .categories = "list", .key_specs = "RO/access@1",
        .syntax = "key@0 element [RANK rank:integer] [COUNT num-matches:integer] [MAXLEN "
                  "len:integer]",
        .summary = "Finds the positions of a value in a list.")
COMMAND(LPUSH, "lpush", WRITE, handle_lpush, -3, 1, 1, 1, WR | OOM | FAST,
        .traits = TRAIT_PUSHES | TRAIT_AT_HEAD,
        .since = "1.0.0", .group = "list", .complexity = "O(N), N being the elements added.",
        .categories = "list", .key_specs = "RW/insert@1",
        .syntax = "key@0 element...",
        .summary = "Adds elements at the head of a list, creating the list if needed.")
COMMAND(LPUSHX, "lpushx", WRITE, handle_lpushx, -3, 1, 1, 1, WR | OOM | FAST,
        .traits = TRAIT_PUSHES | TRAIT_AT_HEAD,
        .since = "2.2.0", .group = "list", .complexity = "O(N), N being the elements added.",
        .categories = "list", .key_specs = "RW/insert@1",
        .syntax = "key@0 element...",
        .summary = "Adds elements at the head of an existing list.")
COMMAND(LRANGE, "lrange", READ, handle_lrange, 4, 1, 1, 1, RD,
        .extent = EXTENT_RANGE,
        .since = "1.0.0", .group = "list",
        .complexity = "O(S+N), S being the elements on the way from the nearer end, N those in "
            "the range.",
        .categories = "list", .key_specs = "RO/access@1",
        .syntax = "key@0 start:integer stop:integer",
        .summary = "Reads a range of list elements.")
COMMAND(LREM, "lrem", WRITE, handle_lrem, 4, 1, 1, 1, WR,
        .extent = EXTENT_ALL,
        .since = "1.0.0", .group = "list", .complexity = "O(N), N being the elements of the list.",
        .categories = "list", .key_specs = "RW/delete@1",
        .syntax = "key@0 count:integer element",
        .summary = "Removes occurrences of a value from a list.")
COMMAND(LSET, "lset", WRITE, handle_lset, 4, 1, 1, 1, WR | OOM,
        .since = "1.0.0", .group = "list",
        .complexity = "O(N), N being the elements on the way from the nearer end.",
        .categories = "list", .key_specs = "RW/update@1",
        .syntax = "key@0 index:integer element",
        .summary = "Replaces the list element at an index.")
COMMAND(LTRIM, "ltrim", WRITE, handle_ltrim, 4, 1, 1, 1, WR,
        .since = "1.0.0", .group = "list", .complexity = "O(N), N being the elements removed.",
        .categories = "list", .key_specs = "RW/delete@1",
        .syntax = "key@0 start:integer stop:integer",
        .summary = "Removes all list elements outside a range.")
COMMAND(RPOP, "rpop", WRITE, handle_rpop, -2, 1, 1, 1, WR | FAST,
        .traits = TRAIT_POPS,
        .extent = EXTENT_NUMBER,
        .since = "1.0.0", .group = "list", .complexity = "O(N), N being the elements popped.",
        .categories = "list", .key_specs = "RW/access/delete@1",
        .syntax = "key@0 [count:integer]",
        .summary = "Pops elements from the tail of a list.")
COMMAND(RPOPLPUSH, "rpoplpush", WRITE, handle_lmove, 3, 1, 2, 1, WR | OOM,
        .across = ACROSS_LIST_MOVE,
        .since = "1.2.0", .group = "list", .complexity = "O(1)",
        .categories = "list", .key_specs = "RW/access/delete@1 RW/insert@2",
        .doc_flags = "deprecated", .deprecated_since = "6.2.0",
        .replaced_by = "`LMOVE` with RIGHT and LEFT",
        .syntax = "source@0 destination@1",
        .summary = "Moves the last element of one list to the head of another.")
COMMAND(RPUSH, "rpush", WRITE, handle_rpush, -3, 1, 1, 1, WR | OOM | FAST,
        .traits = TRAIT_PUSHES,
        .since = "1.0.0", .group = "list", .complexity = "O(N), N being the elements added.",
        .categories = "list", .key_specs = "RW/insert@1",
        .syntax = "key@0 element...",
        .summary = "Adds elements at the tail of a list, creating the list if needed.")
COMMAND(RPUSHX, "rpushx", WRITE, handle_rpushx, -3, 1, 1, 1, WR | OOM | FAST,
        .traits = TRAIT_PUSHES,
        .since = "2.2.0", .group = "list", .complexity = "O(N), N being the elements added.",
        .categories = "list", .key_specs = "RW/insert@1",
        .syntax = "key@0 element...",
        .summary = "Adds elements at the tail of an existing list.")
/* clang-format on */
