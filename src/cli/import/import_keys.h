/* import_keys.h -- finds the keys of a command in a replication stream or an append-only file.
 *
 * A command that is not listed has one key, its first argument. If that is wrong, a shard refuses
 * the command, which ends the import.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_KEYS_H
#define QUORUM_CLI_IMPORT_IMPORT_KEYS_H

#include "wire/resp_parser.h"

/* Positions among the command's arguments. */
struct import_keys {
    uint32_t count;
    uint32_t first;
    uint32_t step;
    uint32_t destination; /* the last key, if it stands apart from the others; else 0 */
};

/* The command has at least one argument, and may be malformed. */
struct import_keys import_keys_find(const struct resp_command *command);

/* index is below keys->count. */
struct slice import_keys_at(const struct import_keys *keys, const struct resp_command *command,
                            uint32_t index);

/* Whether a SORT has a BY or GET pattern that can name keys outside the slot of its own key. */
bool import_keys_has_wide_pattern(const struct resp_command *command);

#endif
