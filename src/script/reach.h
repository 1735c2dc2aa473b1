/* reach.h -- what the text of a script has a way to get at. What it has none to is not made.
 *
 * A variable is reached by its name, which Lua has no escapes for; or through _G, or by a text that
 * is put together for load or loadstring. The text is searched, not parsed: a name counts in a
 * comment, too, so a script may get more than it needs, and never less.
 */
#ifndef QUORUM_SCRIPT_REACH_H
#define QUORUM_SCRIPT_REACH_H

#include <stdbool.h>

#include "base/slice.h"

struct reach {
    struct slice text;
    bool has_all_variables;
    bool has_all_of_redis;
    bool has_all_of_server;
};

#define REACH_ALL                                                                                  \
    ((struct reach){.has_all_variables = true, .has_all_of_redis = true, .has_all_of_server = true})

/* The text is borrowed. */
struct reach reach_of(struct slice text);

/* Whether a global variable may be read, or a field of the table "redis". */
bool reach_has_variable(const struct reach *reach, const char *name);
bool reach_has_of_redis(const struct reach *reach, const char *name);

#endif
