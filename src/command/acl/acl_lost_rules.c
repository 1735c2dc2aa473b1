/* acl_lost_rules.c -- see acl_lost_rules.h. */
#include "command/acl/acl_lost_rules.h"

#include "base/level.h"
#include "command/command_docs.h"
#include "command/command_modules.h"

/* Whether the rules allow a command of the category, among the modules' or among the others. Only
 * commands below level 7 count, so that later versions find the same users. */
static bool allows_any(const struct acl_commands *commands, const char *category, bool of_modules)
{
    for (enum command_id id = 0; id < COMMAND_ID_COUNT; id++) {
        const struct command *command = command_by_id(id);
        if (command->level < LEVEL_TIME_SERIES && acl_commands_allow(commands, id, NULL) &&
            command_is_in_category(command, category) &&
            (command_module(command) != NULL) == of_modules) {
            return true;
        }
    }
    return false;
}

/* Whether the rules allow commands of the category that did not exist at the level. */
static bool allows_later(const struct acl_commands *commands, const char *category, uint32_t level)
{
    return level < LEVEL_MODULE_TYPES
               ? allows_any(commands, category, true)
               : acl_commands_have_rule(commands, SLICE_LITERAL("@timeseries"), true) ||
                     acl_commands_have_rule(commands, SLICE_LITERAL("@array"), true);
}

/* A level dropped the rule "-name" wherever it allowed none of its own commands of that category.
 * A stored rule about the category shows what its author meant. */
static bool may_have_lost(const struct acl_commands *commands, const char *name, uint32_t level)
{
    const char *category = name + 1;
    if (acl_commands_have_rule(commands, slice_of_string(name), true) ||
        acl_commands_have_rule(commands, slice_of_string(name), false) ||
        !allows_later(commands, category, level)) {
        return false;
    }
    struct buf text = {0};
    struct acl_commands so_far = {0};
    bool has_gap = false;
    acl_commands_describe(commands, &text);
    for (struct slice rest = buf_slice(&text), rule;
         !has_gap && (rule = slice_take_word(&rest)).size > 0;) {
        (void)acl_commands_apply(&so_far, slice_of(rule.bytes + 1, rule.size - 1),
                                 rule.bytes[0] == '+', (struct acl_dialect){0});
        has_gap = allows_later(&so_far, category, level) && !allows_any(&so_far, category, false);
    }
    acl_commands_deinit(&so_far);
    buf_deinit(&text);
    return has_gap;
}

bool acl_may_have_lost(const struct acl_user *user, const char *name, uint32_t level)
{
    for (uint32_t i = 0; i < user->selectors_count; i++) {
        if (may_have_lost(&user->selectors[i].commands, name, level)) {
            return true;
        }
    }
    return false;
}

static bool withhold_writes(struct acl_commands *commands)
{
    bool has_changed = false;
    if (!may_have_lost(commands, "@write", LEVEL_MODULE_TYPES)) {
        return false;
    }
    for (enum command_id id = 0; id < COMMAND_ID_COUNT; id++) {
        const struct command *command = command_by_id(id);
        if (command->level == LEVEL_TIME_SERIES && command_is_in_category(command, "timeseries") &&
            command_is_in_category(command, "write") && acl_commands_allow(commands, id, NULL) &&
            !acl_commands_have_rule(commands, slice_of_string(command->name), true)) {
            (void)acl_commands_apply(commands, slice_of_string(command->name), false,
                                     acl_dialect_of(LEVEL_TIME_SERIES));
            has_changed = true;
        }
    }
    return has_changed;
}

bool acl_withhold_series_writes(struct acl_users *users, struct keyspace *keyspace)
{
    const uint64_t generation = users->generation;
    for (uint32_t row = 0; row < users->count; row++) {
        if (!acl_may_have_lost(users->rows[row], "@write", LEVEL_MODULE_TYPES)) {
            continue;
        }
        struct acl_user *user = acl_user_copy(users->rows[row]);
        bool has_changed = false;
        for (uint32_t i = 0; i < user->selectors_count; i++) {
            has_changed |= withhold_writes(&user->selectors[i].commands);
        }
        if (has_changed) {
            acl_users_put(users, keyspace, user);
        } else {
            acl_user_destroy(user);
        }
    }
    return users->generation != generation;
}
