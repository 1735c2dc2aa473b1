/* commands_sketches.h -- the commands about count-min sketches, top-k lists and t-digests.
 * Rows of commands.h; no include guard on purpose. */
/* clang-format off */
/* clang-format on */
