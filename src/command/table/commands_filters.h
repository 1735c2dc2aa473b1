/* commands_filters.h -- the commands about Bloom and cuckoo filters.
 * Rows of commands.h; no include guard on purpose. */
/* clang-format off */
COMMAND(BF_ADD, "bf.add", WRITE, handle_bf_add, 3, 1, 1, 1, WR | OOM,
        .level = LEVEL_MODULE_TYPES,
        .since = "1.0.0", .group = "bf", .complexity = "O(K), K being the probes of all layers.",
        .categories = "bloom", .key_specs = "RW/insert@1",
        .syntax = "key@0 item",
        .summary = "Adds an item to a Bloom filter, creating the filter if needed.")
COMMAND(BF_CARD, "bf.card", READ, handle_bf_card, 2, 1, 1, 1, RD | FAST,
        .since = "2.4.4", .group = "bf", .complexity = "O(L), L being the layers.",
        .categories = "bloom", .key_specs = "RO@1",
        .syntax = "key@0",
        .summary = "Counts the items that were added to a Bloom filter.")
COMMAND(BF_DEBUG, "bf.debug", READ, handle_bf_debug, 2, 1, 1, 1, RD | FAST,
        .since = "1.0.0", .group = "bf", .complexity = "O(L), L being the layers.",
        .categories = "bloom", .key_specs = "RO@1",
        .syntax = "key@0",
        .summary = "Describes each layer of a Bloom filter.")
COMMAND(BF_EXISTS, "bf.exists", READ, handle_bf_exists, 3, 1, 1, 1, RD | FAST,
        .since = "1.0.0", .group = "bf", .complexity = "O(K), K being the probes of all layers.",
        .categories = "bloom", .key_specs = "RO/access@1",
        .syntax = "key@0 item",
        .summary = "Checks whether an item may be in a Bloom filter.")
COMMAND(BF_INFO, "bf.info", READ, handle_bf_info, -2, 1, 1, 1, RD | FAST,
        .since = "1.0.0", .group = "bf", .complexity = "O(L), L being the layers.",
        .categories = "bloom", .key_specs = "RO@1",
        .syntax = "key@0 [single_value=CAPACITY|SIZE|FILTERS|ITEMS|EXPANSION]",
        .summary = "Reports the size and the parameters of a Bloom filter.")
COMMAND(BF_INSERT, "bf.insert", WRITE, handle_bf_insert, -4, 1, 1, 1, WR | OOM,
        .level = LEVEL_MODULE_TYPES,
        .since = "1.0.0", .group = "bf",
        .complexity = "O(N*K), N being the items and K the probes of all layers.",
        .categories = "bloom", .key_specs = "RW/insert@1",
        .syntax = "key@0 [CAPACITY capacity:integer] [ERROR error:double] "
                  "[EXPANSION expansion:integer] [NOCREATE] [NONSCALING] ITEMS item...",
        .summary = "Adds items to a Bloom filter, with parameters for creating it.")
COMMAND(BF_LOADCHUNK, "bf.loadchunk", WRITE, handle_bf_loadchunk, 4, 1, 1, 1, WR | OOM,
        .level = LEVEL_MODULE_TYPES,
        .since = "1.0.0", .group = "bf", .complexity = "O(N), N being the bytes of the chunk.",
        .categories = "bloom", .key_specs = "RW/update@1",
        .syntax = "key@0 iterator:integer data",
        .summary = "Restores a chunk that BF.SCANDUMP returned.")
COMMAND(BF_MADD, "bf.madd", WRITE, handle_bf_add, -3, 1, 1, 1, WR | OOM,
        .level = LEVEL_MODULE_TYPES,
        .since = "1.0.0", .group = "bf",
        .complexity = "O(N*K), N being the items and K the probes of all layers.",
        .categories = "bloom", .key_specs = "RW/insert@1",
        .syntax = "key@0 item...",
        .summary = "Adds items to a Bloom filter, creating the filter if needed.")
COMMAND(BF_MEXISTS, "bf.mexists", READ, handle_bf_exists, -3, 1, 1, 1, RD | FAST,
        .may_take_long = true,
        .since = "1.0.0", .group = "bf",
        .complexity = "O(N*K), N being the items and K the probes of all layers.",
        .categories = "bloom", .key_specs = "RO/access@1",
        .syntax = "key@0 item...",
        .summary = "Checks which items may be in a Bloom filter.")
COMMAND(BF_RESERVE, "bf.reserve", WRITE, handle_bf_reserve, -4, 1, 1, 1, WR | OOM,
        .level = LEVEL_MODULE_TYPES,
        .since = "1.0.0", .group = "bf", .complexity = "O(N), N being the bytes of the filter.",
        .categories = "bloom", .key_specs = "RW/insert@1",
        .syntax = "key@0 error_rate:double capacity:integer [EXPANSION expansion:integer] "
                  "[NONSCALING]",
        .summary = "Creates an empty Bloom filter.")
COMMAND(BF_SCANDUMP, "bf.scandump", READ, handle_bf_scandump, 3, 1, 1, 1, RD | FAST,
        .extent = EXTENT_ALL,
        .since = "1.0.0", .group = "bf", .complexity = "O(N), N being the bytes of the chunk.",
        .categories = "bloom", .key_specs = "RO/access@1",
        .syntax = "key@0 iterator:integer",
        .summary = "Returns the next chunk of a Bloom filter.")
COMMAND(CF_ADD, "cf.add", WRITE, handle_cf_add, 3, 1, 1, 1, WR | OOM,
        .level = LEVEL_MODULE_TYPES,
        .since = "1.0.0", .group = "cf",
        .complexity = "O(L+I), L being the layers and I the evictions.",
        .categories = "cuckoo", .key_specs = "RW/insert@1",
        .syntax = "key@0 item",
        .summary = "Adds an item to a cuckoo filter, creating the filter if needed.")
COMMAND(CF_ADDNX, "cf.addnx", WRITE, handle_cf_add, 3, 1, 1, 1, WR | OOM,
        .level = LEVEL_MODULE_TYPES,
        .since = "1.0.0", .group = "cf",
        .complexity = "O(L+I), L being the layers and I the evictions.",
        .categories = "cuckoo", .key_specs = "RW/insert@1",
        .syntax = "key@0 item",
        .summary = "Adds an item to a cuckoo filter unless it may be there already.")
COMMAND(CF_COMPACT, "cf.compact", WRITE, handle_cf_compact, 2, 1, 1, 1, WR,
        .level = LEVEL_MODULE_TYPES, .extent = EXTENT_ALL,
        .since = "1.0.0", .group = "cf",
        .complexity = "O(N*L), N being the slots and L the layers.",
        .categories = "cuckoo", .key_specs = "RW/update@1",
        .syntax = "key@0",
        .summary = "Moves a cuckoo filter's items into older layers, and frees empty ones.")
COMMAND(CF_COUNT, "cf.count", READ, handle_cf_exists, 3, 1, 1, 1, RD | FAST,
        .since = "1.0.0", .group = "cf", .complexity = "O(L), L being the layers.",
        .categories = "cuckoo", .key_specs = "RO/access@1",
        .syntax = "key@0 item",
        .summary = "Estimates how many times an item is in a cuckoo filter.")
COMMAND(CF_DEBUG, "cf.debug", READ, handle_cf_debug, 2, 1, 1, 1, RD | FAST,
        .steps = 100,
        .since = "1.0.0", .group = "cf", .complexity = "O(L), L being the layers.",
        .categories = "cuckoo", .key_specs = "RO@1",
        .syntax = "key@0",
        .summary = "Describes a cuckoo filter in one line.")
COMMAND(CF_DEL, "cf.del", WRITE, handle_cf_del, 3, 1, 1, 1, WR | FAST,
        .level = LEVEL_MODULE_TYPES,
        .since = "1.0.0", .group = "cf",
        .complexity = "O(L), L being the layers, unless the filter is due for compaction.",
        .categories = "cuckoo", .key_specs = "RW/delete@1",
        .syntax = "key@0 item",
        .summary = "Removes one occurrence of an item from a cuckoo filter.")
COMMAND(CF_EXISTS, "cf.exists", READ, handle_cf_exists, 3, 1, 1, 1, RD | FAST,
        .since = "1.0.0", .group = "cf", .complexity = "O(L), L being the layers.",
        .categories = "cuckoo", .key_specs = "RO/access@1",
        .syntax = "key@0 item",
        .summary = "Checks whether an item may be in a cuckoo filter.")
COMMAND(CF_INFO, "cf.info", READ, handle_cf_info, 2, 1, 1, 1, RD | FAST,
        .since = "1.0.0", .group = "cf", .complexity = "O(L), L being the layers.",
        .categories = "cuckoo", .key_specs = "RO@1",
        .syntax = "key@0",
        .summary = "Reports the size and the parameters of a cuckoo filter.")
COMMAND(CF_INSERT, "cf.insert", WRITE, handle_cf_insert, -4, 1, 1, 1, WR | OOM,
        .level = LEVEL_MODULE_TYPES,
        .since = "1.0.0", .group = "cf",
        .complexity = "O(N*(L+I)), N being the items, L the layers and I the evictions.",
        .categories = "cuckoo", .key_specs = "RW/insert@1",
        .syntax = "key@0 [CAPACITY capacity:integer] [NOCREATE] ITEMS item...",
        .summary = "Adds items to a cuckoo filter, with a capacity for creating it.")
COMMAND(CF_INSERTNX, "cf.insertnx", WRITE, handle_cf_insert, -4, 1, 1, 1, WR | OOM,
        .level = LEVEL_MODULE_TYPES,
        .since = "1.0.0", .group = "cf",
        .complexity = "O(N*(L+I)), N being the items, L the layers and I the evictions.",
        .categories = "cuckoo", .key_specs = "RW/insert@1",
        .syntax = "key@0 [CAPACITY capacity:integer] [NOCREATE] ITEMS item...",
        .summary = "Adds the items that are not in a cuckoo filter yet.")
COMMAND(CF_LOADCHUNK, "cf.loadchunk", WRITE, handle_cf_loadchunk, 4, 1, 1, 1, WR | OOM,
        .level = LEVEL_MODULE_TYPES,
        .since = "1.0.0", .group = "cf", .complexity = "O(N), N being the bytes of the chunk.",
        .categories = "cuckoo", .key_specs = "RW/update@1",
        .syntax = "key@0 iterator:integer data",
        .summary = "Restores a chunk that CF.SCANDUMP returned.")
COMMAND(CF_MEXISTS, "cf.mexists", READ, handle_cf_exists, -3, 1, 1, 1, RD | FAST,
        .may_take_long = true,
        .since = "1.0.0", .group = "cf",
        .complexity = "O(N*L), N being the items and L the layers.",
        .categories = "cuckoo", .key_specs = "RO/access@1",
        .syntax = "key@0 item...",
        .summary = "Checks which items may be in a cuckoo filter.")
COMMAND(CF_RESERVE, "cf.reserve", WRITE, handle_cf_reserve, -3, 1, 1, 1, WR | OOM,
        .level = LEVEL_MODULE_TYPES,
        .since = "1.0.0", .group = "cf", .complexity = "O(N), N being the bytes of the filter.",
        .categories = "cuckoo", .key_specs = "RW/insert@1",
        .syntax = "key@0 capacity:integer [BUCKETSIZE bucketsize:integer] "
                  "[MAXITERATIONS maxiterations:integer] [EXPANSION expansion:integer]",
        .summary = "Creates an empty cuckoo filter.")
COMMAND(CF_SCANDUMP, "cf.scandump", READ, handle_cf_scandump, 3, 1, 1, 1, RD | FAST,
        .extent = EXTENT_ALL,
        .since = "1.0.0", .group = "cf", .complexity = "O(N), N being the bytes of the chunk.",
        .categories = "cuckoo", .key_specs = "RO/access@1",
        .syntax = "key@0 iterator:integer",
        .summary = "Returns the next chunk of a cuckoo filter.")
/* clang-format on */
