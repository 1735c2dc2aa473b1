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

/* The categories of ACLs that a command is in, flags considered, as bits; and the names of the
 * bits, of which there are COMMAND_CATEGORIES. */
enum { COMMAND_CATEGORIES = 28 };
uint32_t command_categories(const struct command *command);

/* The same bits for names of categories that are separated by commas. */
uint32_t command_category_bits(const char *names);
bool command_is_in_category(const struct command *command, const char *name);
const char *command_category_name(uint32_t category);

/* The next word of *text up to a separator, which is skipped; false at the end. */
bool command_next_word(const char **text, char separator, struct slice *out);

#endif
