/* command_docs.h -- what COMMAND INFO, DOCS, LIST, GETKEYS and the HELP subcommands tell about a
 * command, beside its row in the table. Private to this directory.
 */
#ifndef QUORUM_COMMAND_COMMAND_DOCS_H
#define QUORUM_COMMAND_COMMAND_DOCS_H

#include "command/command.h"

/* One specification of keys, read from key_specs. */
struct key_spec {
    struct slice flags; /* separated by slashes */
    int64_t first;
    int64_t last; /* relative to first, or negative: from the end */
    int64_t step;
    int64_t limit;   /* 2: only the first half of them; 0: all */
    bool is_counted; /* first is where their number stands, which they follow */
    bool is_unknown;
    struct slice keyword; /* behind which they come, at first or later; empty: none */
};

/* Reads the specification at *text, a rest of key_specs, and moves *text behind it; false at the
 * end. */
bool command_next_key_spec(const char **text, struct key_spec *out);

/* Replies with the set of a specification's flags. */
void command_reply_key_flags(struct reply *reply, struct slice flags);

/* The ACL categories are those of Redis itself, and then one for each type of a module. */
enum {
    COMMAND_CATEGORIES_OF_REDIS = 21,
    COMMAND_CATEGORIES =
        COMMAND_CATEGORIES_OF_REDIS + VALUE_TYPE_COUNT - VALUE_TYPE_FIRST_OF_MODULES,
};
_Static_assert(COMMAND_CATEGORIES <= 32, "a set of categories has 32 bits");

/* A bit for each category that a command is in, including those that its flags imply. */
uint32_t command_categories(const struct command *command);
bool command_is_in_category(const struct command *command, const char *name);
const char *command_category_name(uint32_t category);

/* The next word of *text up to a separator, which is skipped; false at the end. */
bool command_next_word(const char **text, char separator, struct slice *out);

#endif
