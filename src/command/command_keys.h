/* command_keys.h -- which arguments of a command are keys, and what is done with them. */
#ifndef QUORUM_COMMAND_COMMAND_KEYS_H
#define QUORUM_COMMAND_COMMAND_KEYS_H

#include "command/command_docs.h"

struct command_key {
    uint32_t argument;  /* its position, from 1 */
    struct slice flags; /* "RW/access/update", as COMMAND GETKEYSANDFLAGS shows them */
};

/* A walk over the keys of one command, whose arguments begin with its name. */
struct command_keys {
    const struct command *command;
    const struct slice *arguments;
    uint32_t count;
    bool is_broken; /* there are not as many keys as the arguments say, or they make no sense */
    bool is_exact;  /* see command_keys_begin_exact */
    const char *specs;
    struct slice flags; /* of the specification under way */
    int64_t next;
    int64_t last;
    int64_t step;
};

/* Whether a command can have keys. */
bool command_has_keys(const struct command *command);

/* Begins a walk. It borrows the arguments, of which some may be missing. */
void command_keys_begin(struct command_keys *keys, const struct command *command,
                        const struct slice *arguments, uint32_t count);

/* Begins a walk over the keys that the handler uses. COMMAND GETKEYS answers as Redis 7.0 does,
 * which misses a key if an option is repeated, or if an operand looks like an option. */
void command_keys_begin_exact(struct command_keys *keys, const struct command *command,
                              const struct slice *arguments, uint32_t count);

/* The next key; false: there is none, or is_broken. */
MUST_CHECK bool command_keys_next(struct command_keys *keys, struct command_key *out);

/* The database into which COPY or MOVE writes. For other commands, it is their own. */
uint32_t command_target_database(const struct command_context *given);

/* The pattern of KEYS or SCAN; "*" if the command has none. */
struct slice command_key_pattern(const struct command *command, const struct slice *arguments,
                                 uint32_t count);

#endif
