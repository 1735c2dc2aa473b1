/* acl_reduce.c -- see acl_reduce.h. */
#include "command/acl/acl_reduce.h"

#include <string.h>

#include "base/assert.h"
#include "command/acl/acl_equivalents.h"
#include "command/acl/acl_names.h"
#include "command/command_modules.h"
#include "command/command_support.h"

/* Of one selector. */
struct reduction {
    const struct acl_user *user;
    const struct acl_commands *original;
    struct acl_commands *reduced;
    uint32_t level;
};

/* "get" of the rule "+get". */
static struct slice name_of(struct slice rule)
{
    return slice_of(rule.bytes + 1, rule.size - 1);
}

static bool is_too_new(struct slice word, uint32_t level)
{
    if (word.bytes[0] != '+' && word.bytes[0] != '-') {
        return false;
    }
    /* Version 0.3.0 reserves the names of the modules' commands, but not of their subcommands. */
    const struct command *command = command_lookup_full(name_of(word));
    return acl_names_level(name_of(word)) > level ||
           (command != NULL && level < command->level && command->container != NULL &&
            command_module(command) != NULL);
}

bool acl_rules_exceed(struct slice rules, uint32_t level)
{
    for (struct slice word; (word = slice_take_word(&rules)).size > 0;) {
        word.size -= word.size > 1 && word.bytes[word.size - 1] == ')'; /* a selector ends */
        if (is_too_new(word, level)) {
            return true;
        }
    }
    return false;
}

static void apply(const struct reduction *reduction, struct slice name, bool is_allowed)
{
    const char *error =
        acl_commands_apply(reduction->reduced, name, is_allowed, (struct acl_dialect){0});
    ASSERT(error == NULL);
}

/* Whether the level has names for a command and all its subcommands. */
static bool is_known(const struct command *command, uint32_t level)
{
    for (uint32_t i = 0; i <= command_subcommands_count(command); i++) {
        if (acl_names_level(slice_of_string(command_by_id(command->id + i)->name)) > level) {
            return false;
        }
    }
    return true;
}

/* Restores what the original rules allow for the count commands whose IDs begin at first. A
 * container has a lower ID than its subcommands. */
static void allow_again(const struct reduction *reduction, enum command_id first, uint32_t count)
{
    for (enum command_id id = first; id < first + count; id++) {
        const struct command *command = command_by_id(id);
        if (reduction->level < command->level && command_module(command) != NULL) {
            continue; /* it does not exist there */
        }
        /* A rule that names a command waives its equivalents, so they are checked here. */
        bool is_allowed = acl_commands_allow(reduction->original, id, NULL) &&
                          is_known(command, reduction->level) &&
                          acl_equivalents_find_denied(reduction->user, command) == NULL;
        if (is_allowed != acl_commands_allow(reduction->reduced, id, NULL)) {
            apply(reduction, slice_of_string(command->name), is_allowed);
        }
    }
}

/* Splits "config|get" or "select|0". NULL: the name has one part, or the level lacks the first. */
static const struct command *split(struct slice name, uint32_t level, struct slice *rest)
{
    const uint8_t *bar = memchr(name.bytes, '|', name.size);
    if (bar == NULL) {
        return NULL;
    }
    const struct slice first = slice_of(name.bytes, (size_t)(bar - name.bytes));
    *rest = slice_of(bar + 1, name.size - first.size - 1);
    return acl_names_level(first) > level ? NULL : command_lookup(first);
}

static void rebuild_all(const struct reduction *reduction, struct slice rules)
{
    apply(reduction, SLICE_LITERAL("@all"), false);
    allow_again(reduction, 0, COMMAND_ID_COUNT);
    for (struct slice rule, argument; (rule = slice_take_word(&rules)).size > 0;) {
        const struct command *command = split(name_of(rule), reduction->level, &argument);
        if (command != NULL && command_subcommands_count(command) == 0 &&
            acl_commands_allow(reduction->original, command->id, &argument)) {
            apply(reduction, name_of(rule), true);
        }
    }
}

static void reduce_commands(const struct reduction *reduction, struct slice rules)
{
    struct slice left = rules;
    for (struct slice rule; (rule = slice_take_word(&left)).size > 0;) {
        if (!is_too_new(rule, reduction->level)) {
            apply(reduction, name_of(rule), rule.bytes[0] == '+');
        }
    }
    left = rules;
    for (struct slice rule, rest; (rule = slice_take_word(&left)).size > 0;) {
        if (!is_too_new(rule, reduction->level)) {
            continue;
        }
        const struct command *container = split(name_of(rule), reduction->level, &rest);
        if (container == NULL || command_subcommands_count(container) == 0) {
            rebuild_all(reduction, rules);
            return;
        }
        apply(reduction, slice_of_string(container->name), false);
        allow_again(reduction, container->id, 1 + command_subcommands_count(container));
    }
}

void acl_rules_reduce(struct slice rules, uint32_t level, struct buf *out)
{
    struct acl_user *user = acl_user_create(SLICE_LITERAL("original"));
    struct buf text = {0};
    bool is_read = acl_user_apply_line(user, rules, &text);
    ASSERT(is_read);
    struct acl_user *copy = acl_user_copy(user);
    for (uint32_t i = 0; i < user->selectors_count; i++) {
        const struct reduction reduction = {user, &user->selectors[i].commands,
                                            &copy->selectors[i].commands, level};
        buf_clear(&text);
        acl_commands_describe(reduction.original, &text); /* its first rule resets the copy */
        reduce_commands(&reduction, buf_slice(&text));
    }
    buf_clear(&text);
    acl_user_describe(copy, &text);
    buf_append_slice(out, buf_slice(&text));
    buf_deinit(&text);
    acl_user_destroy(copy);
    acl_user_destroy(user);
}
