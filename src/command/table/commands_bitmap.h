/* commands_bitmap.h -- the commands about bitmaps.
 * Rows of commands.h; no include guard on purpose. */
/* clang-format off */
COMMAND(BITCOUNT, "bitcount", READ, handle_bitcount, -2, 1, 1, 1, RD,
        .extent = EXTENT_ALL,
        .since = "2.6.0", .group = "bitmap", .complexity = "O(N), N being the bytes examined.",
        .categories = "bitmap", .key_specs = "RO/access@1",
        .syntax = "key@0 [index=(start:integer end:integer [index_unit=BYTE|BIT])]",
        .summary = "Counts the 1 bits in a string. The end of a range may be left out.")
COMMAND(BITFIELD, "bitfield", WRITE, handle_bitfield, -2, 1, 1, 1, WR | OOM,
        .argument_steps = 15,
        .may_amplify = true,
        .since = "3.2.0", .group = "bitmap", .complexity = "O(1) for each operation.",
        .categories = "bitmap", .key_specs = "RW/access/update/variable_flags@1",
        .syntax = "key@0 [GET (encoding_offset=encoding offset:integer)] [OVERFLOW "
                  "(WRAP|SAT|FAIL)] [SET (encoding_offset_value=encoding offset:integer "
            "value:integer)] [INCRBY (encoding_offset_increment=encoding offset:integer "
                  "increment:integer)]",
        .summary = "Reads, writes and increments integer bit fields in a string.")
COMMAND(BITFIELD_RO, "bitfield_ro", READ, handle_bitfield_ro, -2, 1, 1, 1, RD | FAST,
        .argument_steps = 10,
        .since = "6.0.0", .group = "bitmap", .complexity = "O(1) for each operation.",
        .categories = "bitmap", .key_specs = "RO/access@1",
        .syntax = "key@0 [GET (encoding_offset=encoding offset:integer)...]",
        .summary = "Reads integer bit fields from a string.")
COMMAND(BITOP, "bitop", WRITE, handle_bitop, -4, 2, -1, 1, WR | OOM,
        .across = ACROSS_LEND, .extent = EXTENT_ALL,
        .since = "2.6.0", .group = "bitmap",
        .complexity = "O(N), N being the bytes of the longest string.",
        .categories = "bitmap", .key_specs = "OW/update@2 RO/access@3:-1",
        .syntax = "operation destkey@0 key@1...",
        .summary = "Combines strings with a bitwise operation and stores the result.")
COMMAND(BITPOS, "bitpos", READ, handle_bitpos, -3, 1, 1, 1, RD,
        .extent = EXTENT_ALL,
        .since = "2.8.7", .group = "bitmap", .complexity = "O(N), N being the bytes examined.",
        .categories = "bitmap", .key_specs = "RO/access@1",
        .syntax = "key@0 bit:integer [index=(start:integer [end_index=(end:integer "
                  "[index_unit=BYTE|BIT])])]",
        .summary = "Finds the position of the first 0 or 1 bit in a string.")
COMMAND(GETBIT, "getbit", READ, handle_getbit, 3, 1, 1, 1, RD | FAST,
        .since = "2.2.0", .group = "bitmap", .complexity = "O(1)",
        .categories = "bitmap", .key_specs = "RO/access@1",
        .syntax = "key@0 offset:integer",
        .summary = "Reads one bit of a string.")
COMMAND(SETBIT, "setbit", WRITE, handle_setbit, 4, 1, 1, 1, WR | OOM,
        .extent = EXTENT_REACH,
        .may_amplify = true,
        .since = "2.2.0", .group = "bitmap",
        .complexity = "O(1), plus the bytes that the string grows by.",
        .categories = "bitmap", .key_specs = "RW/access/update@1",
        .syntax = "key@0 offset:integer value:integer",
        .summary = "Sets or clears one bit of a string.")
/* clang-format on */
