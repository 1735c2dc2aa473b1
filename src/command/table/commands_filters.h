/* commands_filters.h -- the commands about Bloom and cuckoo filters.
 * Rows of commands.h; no include guard on purpose. */
/* clang-format off */
/* clang-format on */
