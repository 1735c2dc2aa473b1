/* command_slots.h -- the arguments by which a command is routed to a shard: its keys, and
 * the channels of SPUBLISH and SSUBSCRIBE.
 */
#ifndef QUORUM_COMMAND_COMMAND_SLOTS_H
#define QUORUM_COMMAND_COMMAND_SLOTS_H

#include "command/command_keys.h"

struct command_slots {
    struct command_keys keys;
    bool is_searched; /* the positions depend on the arguments, and keys finds them */
};

/* Begins a walk, which borrows the arguments. The argument count was checked. */
void command_slots_begin(struct command_slots *walk, const struct command *command,
                         const struct slice *arguments, uint32_t count);
MUST_CHECK bool command_slots_next(struct command_slots *walk, struct slice *key);

/* Whether a command may use keys that it does not name. */
bool command_uses_other_keys(const struct command *command);

/* FLUSHALL, FLUSHDB and SWAPDB. */
bool command_replaces_database(const struct command *command);
/* Those, and the commands that list or count all keys. */
bool command_concerns_all_keys(const struct command *command);

/* Whether a command names a key that the keyspace does not serve, and in which slot. */
bool command_slots_find_unserved(const struct command_context *context, uint32_t *slot);

#endif
