/* command_size.h -- whether what a write would make is too large, asked before it is proposed.
 *
 * The limit, proto-max-bulk-len, is each node's own, so it cannot be judged where the log is
 * applied: there only LIMIT_BULK_BYTES holds, which is the same for all.
 */
#ifndef QUORUM_COMMAND_COMMAND_SIZE_H
#define QUORUM_COMMAND_COMMAND_SIZE_H

#include "command/command.h"

/*
 * Why a write is refused for the size of what it would make, as the text of an error reply; NULL:
 * it is not too large.
 *
 * Of context: keyspace, command, database, arguments and bulk_bytes_max. Nothing is changed.
 * pending_bytes: what writes before it, not applied yet, may add to the same string.
 */
const char *command_find_size_refusal(const struct command_context *context,
                                      uint64_t pending_bytes);

/* Whether a command of this size needs memory without being flagged for it. Redis allows some
 * commands when memory is full, although they store their text. Small ones stay allowed where that
 * is safe: EVAL keeps only a few hundred scripts, and an operator must be able to disable a user.
 */
bool command_stores_text(const struct command *command, const struct slice *arguments,
                         uint64_t bytes);

#endif
