/* random_commands.h -- random commands of every kind that writes data, and some that read. */
#ifndef QUORUM_TESTS_COMMAND_UNDO_RANDOM_COMMANDS_H
#define QUORUM_TESTS_COMMAND_UNDO_RANDOM_COMMANDS_H

#include "base/buf.h"
#include "base/prng.h"
#include "kv/keyspace/keyspace.h"

/* Whatever it is given, it makes commands that mostly succeed in this database. */
struct command_source {
    struct prng *prng;
    struct keyspace *keyspace;
    uint32_t database;
};

/* Chooses a pattern. With a type's letter in focus, most are about that type; 0: none. */
const char *random_commands_choose(struct prng *prng, char focus, bool may_flush);

/* Patterns that make a large value of each type. The list ends with NULL. */
extern const char *const random_commands_fillers[];

/* Appends the words of a command, each as a slice (base/bytes.h). */
void random_commands_expand(const struct command_source *source, const char *pattern,
                            struct buf *out);

#endif
