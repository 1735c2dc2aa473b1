/* import_keys.h -- finds the keys of a command in a replication stream or an append-only file.
 *
 * The server's command table has their positions. A command that is not in it has one key, its
 * first argument. If that is wrong, a shard refuses the command, which ends the import.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_KEYS_H
#define QUORUM_CLI_IMPORT_IMPORT_KEYS_H

#include "command/command_keys.h"
#include "wire/resp_parser.h"

/* Begins a walk for import_keys_next. The command has at least one argument, and may be malformed.
 * The channel of SPUBLISH counts as a key, because it belongs to a slot. */
struct command_keys import_keys_begin(const struct resp_command *command);

MUST_CHECK bool import_keys_next(struct command_keys *keys, struct slice *key);

uint32_t import_keys_count(const struct resp_command *command);

/* Whether a SORT has a BY or GET pattern that can name keys outside the slot of its own key. */
bool import_keys_has_wide_pattern(const struct resp_command *command);

#endif
