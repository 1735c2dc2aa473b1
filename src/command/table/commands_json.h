/* commands_json.h -- the commands about JSON documents.
 * Rows of commands.h; no include guard on purpose. */
/* clang-format off */
/* clang-format on */
