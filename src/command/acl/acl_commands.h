/* acl_commands.h -- the commands that one ACL selector allows, and the rules that describe them.
 *
 * The description is part of the replicated state, so which rules it keeps must never change within
 * a feature level. A new rule replaces an equal rule and the rules about parts of the same command.
 * A rule with a name of acl_names.h is always kept: it takes effect when a later version has that
 * command, and the description stays the same.
 *
 * Any other rule is dropped only if it repeats the initial "+@all" or "-@all" before any contrary
 * rule. That does not depend on the command table, so the description means the same as the rules
 * whatever commands and categories a later version has.
 */
#ifndef QUORUM_COMMAND_ACL_ACL_COMMANDS_H
#define QUORUM_COMMAND_ACL_ACL_COMMANDS_H

#include "base/buf.h"
#include "base/row_index.h"
#include "command/command.h"

/* One bit for each command and subcommand. */
struct acl_command_set {
    uint64_t words[(COMMAND_ID_COUNT + 63) / 64];
};

/* How a feature level differs from the latest one. Zeroed memory is the latest. */
struct acl_dialect {
    /* Below LEVEL_MODULE_TYPES, rules do not cover the modules' commands. */
    bool lacks_modules;
    /* Below LEVEL_LASTING_DENIALS, a rule is kept only if it changes the permissions now. */
    bool drops_rules;
    /* Below LEVEL_SMALL_COMMANDS, rules do not cover the commands that came with that level. */
    bool lacks_newest;
};

struct acl_dialect acl_dialect_of(uint32_t level);

/* Private. Zeroed memory is "-@all". */
struct acl_commands {
    struct acl_command_set allowed;
    bool begins_with_all;   /* the description begins with "+@all", otherwise with "-@all" */
    struct acl_rule *rules; /* those after it, removed ones included */
    uint32_t rules_capacity;
    struct row_index rules_index; /* by command and first argument */
    struct buf texts;
    struct acl_set_rule *sets; /* the current rules about commands and categories */
    uint32_t sets_count;
    uint32_t sets_capacity;
    struct acl_firsts *firsts; /* one for each command that had a rule such as "+select|0" */
    uint32_t firsts_count;
    uint32_t firsts_capacity;
    /* Commands for which the same first argument was allowed twice. Until a rule resets them, every
     * new rule counts as a change, as it does in version 0.2.0. */
    struct acl_command_set repeated;
    bool has_unknown_firsts; /* it has a rule such as "+failover|abort" */
};

/* Frees the memory; afterwards nothing is allowed. */
void acl_commands_deinit(struct acl_commands *commands);

#define ACL_NO_ROLES "(Quorum lacks ACL roles; give each user the role's rules as a selector)"
#define ACL_UNKNOWN_NAME "Unknown command or category name in ACL"

/* Applies "get", "config|get", "select|0" or "@read". Returns the error, or NULL. */
const char *acl_commands_apply(struct acl_commands *commands, struct slice rule, bool is_allowed,
                               struct acl_dialect dialect);

/* Applies the description of `commands` to an empty set, which may drop redundant rules. */
void acl_commands_copy(struct acl_commands *out, const struct acl_commands *commands,
                       struct acl_dialect dialect);

/* first_argument: NULL if the command has none. */
bool acl_commands_allow(const struct acl_commands *commands, enum command_id id,
                        const struct slice *first_argument);

/* Whether a rule that names the command or its container allows it, and not only a category. */
bool acl_commands_allow_by_name(const struct acl_commands *commands, enum command_id id);

/* Whether the description has the rule "+name" or "-name" about a command or a category. */
bool acl_commands_have_rule(const struct acl_commands *commands, struct slice name,
                            bool is_allowed);

/* Whether the description, read at the latest level, allows the same commands as `meant`. */
bool acl_commands_mean(const struct acl_commands *commands, const struct acl_commands *meant);

/* Whether the description is exactly "+@all". */
bool acl_commands_are_all(const struct acl_commands *commands);

/* Appends the description, for example "-@all +@read -get". */
void acl_commands_describe(const struct acl_commands *commands, struct buf *out);

#endif
