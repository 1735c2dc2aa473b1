/* acl_commands.c -- see acl_commands.h.
 *
 * There are at most a few hundred different rules about commands and categories, so they are
 * evaluated again for each new rule. Rules about first arguments are unlimited, and are never
 * scanned: such a rule is in effect if no later rule names its command.
 */
#include "command/acl/acl_commands.h"

#include <ctype.h>

#include "base/assert.h"
#include "base/hash.h"
#include "base/mem.h"
#include "command/acl/acl_names.h"
#include "command/acl/acl_user.h"
#include "command/command_docs.h"
#include "command/command_modules.h"
#include "command/command_support.h"

#define NONE ROW_INDEX_NONE

enum { SET_WORDS = (COMMAND_ID_COUNT + 63) / 64, HASHED_BYTES = 256 };

struct acl_rule {
    size_t offset; /* in texts: lower case, without the sign */
    uint32_t size;
    bool is_allowed;
    bool is_removed;
    /* Only for a first argument; otherwise argument_size is 0. */
    uint32_t argument_size;
    enum command_id id;
    uint32_t older; /* the previous rule about a first argument of this command */
};

struct acl_set_rule {
    uint32_t rule;
    bool is_reserved; /* acl_names.h has its name */
    struct acl_command_set members;
};

struct acl_firsts {
    enum command_id id;
    uint32_t newest; /* the newest rule that is not removed, or NONE */
};

struct acl_dialect acl_dialect_of(uint32_t level)
{
    return (struct acl_dialect){.lacks_modules = level < LEVEL_MODULE_TYPES,
                                .drops_rules = level < LEVEL_LASTING_DENIALS,
                                .lacks_newest = level < LEVEL_SMALL_COMMANDS};
}

/* ---- Sets of commands ---- */

static bool set_has(const struct acl_command_set *set, enum command_id id)
{
    return (set->words[id / 64] >> id % 64 & 1) != 0;
}

static void set_add(struct acl_command_set *set, uint32_t id)
{
    set->words[id / 64] |= UINT64_C(1) << id % 64;
}

static void set_change(struct acl_command_set *set, const struct acl_command_set *members,
                       bool adds)
{
    for (uint32_t i = 0; i < SET_WORDS; i++) {
        set->words[i] =
            adds ? set->words[i] | members->words[i] : set->words[i] & ~members->words[i];
    }
}

static bool set_equals(const struct acl_command_set *a, const struct acl_command_set *b)
{
    return memcmp(a->words, b->words, sizeof(a->words)) == 0;
}

static struct acl_command_set set_of_all_or_none(bool is_all)
{
    struct acl_command_set set = {0};
    for (uint32_t i = 0; i < SET_WORDS && is_all; i++) {
        uint32_t left = COMMAND_ID_COUNT - i * 64;
        set.words[i] = left >= 64 ? UINT64_MAX : (UINT64_C(1) << left) - 1;
    }
    return set;
}

static bool is_too_new(const struct command *command, struct acl_dialect dialect)
{
    return dialect.lacks_newest && command->level >= LEVEL_SMALL_COMMANDS;
}

/* Rules do not cover a module's command, or one of level 7, below its level. The dialect that drops
 * rules is that of the levels below LEVEL_LASTING_DENIALS. */
static const struct command *unless_lacking(const struct command *command,
                                            struct acl_dialect dialect)
{
    if (command != NULL && is_too_new(command, dialect)) {
        return NULL;
    }
    const bool is_lacking =
        command != NULL && command_module(command) != NULL &&
        (dialect.lacks_modules || (dialect.drops_rules && command->level >= LEVEL_LASTING_DENIALS));
    return is_lacking ? NULL : command;
}

/* Returns false if there is no such category. */
static bool set_add_category(struct acl_command_set *set, struct slice name,
                             struct acl_dialect dialect)
{
    uint32_t category = 0;
    while (category < COMMAND_CATEGORIES && !slice_is_word(name, command_category_name(category))) {
        category++;
    }
    for (enum command_id id = 0; id < COMMAND_ID_COUNT && category < COMMAND_CATEGORIES; id++) {
        const struct command *command = unless_lacking(command_by_id(id), dialect);
        if (command != NULL && (command_categories(command) >> category & 1) != 0) {
            set_add(set, id);
        }
    }
    return category < COMMAND_CATEGORIES;
}

/* ---- The list of rules ---- */

void acl_commands_deinit(struct acl_commands *commands)
{
    mem_free(commands->rules);
    mem_free(commands->sets);
    mem_free(commands->firsts);
    row_index_deinit(&commands->rules_index);
    buf_deinit(&commands->texts);
    *commands = (struct acl_commands){0};
}

static struct slice text_of(const struct acl_commands *commands, uint32_t rule)
{
    return slice_of(buf_slice(&commands->texts).bytes + commands->rules[rule].offset,
                    commands->rules[rule].size);
}

static uint32_t append_rule(struct acl_commands *commands, struct slice text, bool is_allowed,
                            uint64_t hash)
{
    uint32_t rule = commands->rules_index.count;
    commands->rules =
        mem_grow(commands->rules, rule, &commands->rules_capacity, sizeof(*commands->rules));
    commands->rules[rule] = (struct acl_rule){.offset = buf_size(&commands->texts),
                                              .size = (uint32_t)text.size,
                                              .is_allowed = is_allowed};
    for (size_t i = 0; i < text.size; i++) {
        buf_append_byte(&commands->texts, (uint8_t)tolower(text.bytes[i]));
    }
    row_index_add(&commands->rules_index, hash);
    return rule;
}

static bool has_repeated(const struct acl_commands *commands)
{
    return !set_equals(&commands->repeated, &(struct acl_command_set){0});
}

/* ---- First arguments ---- */

static uint64_t hash_first(enum command_id id, struct slice argument)
{
    uint64_t hash = id;
    for (size_t at = 0; at < argument.size;) {
        uint8_t lower[HASHED_BYTES];
        size_t size = 0;
        while (size < sizeof(lower) && at < argument.size) {
            lower[size++] = (uint8_t)tolower(argument.bytes[at++]);
        }
        hash = hash_bytes(hash, slice_of(lower, size));
    }
    return hash;
}

/* The rule of the description that names this first argument, or NONE. */
static uint32_t find_first(const struct acl_commands *commands, enum command_id id,
                           struct slice argument)
{
    if ((commands->firsts_count == 0 && !commands->has_unknown_firsts) || argument.size == 0 ||
        argument.size > buf_size(&commands->texts)) {
        return NONE;
    }
    row_index_for_each (i, &commands->rules_index, hash_first(id, argument)) {
        const struct acl_rule *rule = &commands->rules[i];
        struct slice text = text_of(commands, i);
        if (rule->id == id && rule->argument_size == argument.size &&
            slice_is_same_word(slice_of(text.bytes + text.size - argument.size, argument.size),
                               argument)) {
            return rule->is_removed ? NONE : i;
        }
    }
    return NONE;
}

/* Whether no later rule names the command of a rule about a first argument. */
static bool is_in_effect(const struct acl_commands *commands, uint32_t rule)
{
    for (uint32_t i = commands->sets_count; i > 0 && commands->sets[i - 1].rule > rule; i--) {
        if (set_has(&commands->sets[i - 1].members, commands->rules[rule].id)) {
            return false;
        }
    }
    return true;
}

static struct acl_firsts *firsts_of(struct acl_commands *commands, enum command_id id)
{
    for (uint32_t i = 0; i < commands->firsts_count; i++) {
        if (commands->firsts[i].id == id) {
            return &commands->firsts[i];
        }
    }
    commands->firsts = mem_grow(commands->firsts, commands->firsts_count,
                                &commands->firsts_capacity, sizeof(*commands->firsts));
    commands->firsts[commands->firsts_count] = (struct acl_firsts){id, NONE};
    return &commands->firsts[commands->firsts_count++];
}

static void remove_first(struct acl_commands *commands, struct acl_firsts *firsts, uint32_t rule)
{
    commands->rules[rule].is_removed = true;
    while (firsts->newest != NONE && commands->rules[firsts->newest].is_removed) {
        firsts->newest = commands->rules[firsts->newest].older;
    }
}

static void allow_first(struct acl_commands *commands, struct slice text, enum command_id id,
                        struct slice argument, struct acl_dialect dialect)
{
    bool is_needed = !set_has(&commands->allowed, id);
    struct acl_firsts *firsts = firsts_of(commands, id);
    uint32_t earlier = find_first(commands, id, argument);
    if (earlier != NONE) {
        if (is_needed && is_in_effect(commands, earlier)) {
            set_add(&commands->repeated, id);
        }
        remove_first(commands, firsts, earlier);
    }
    if (dialect.drops_rules ? is_needed || has_repeated(commands)
                            : !commands->begins_with_all || commands->sets_count > 0) {
        uint32_t rule = append_rule(commands, text, true, hash_first(id, argument));
        commands->rules[rule].argument_size = (uint32_t)argument.size;
        commands->rules[rule].id = id;
        commands->rules[rule].older = firsts->newest;
        firsts->newest = rule;
    }
}

/* Keeps a rule such as "+failover|abort", which allows nothing until its command exists. */
static void allow_unknown_first(struct acl_commands *commands, struct slice text)
{
    commands->has_unknown_firsts = true;
    uint32_t earlier = find_first(commands, COMMAND_ID_COUNT, text);
    if (earlier != NONE) {
        commands->rules[earlier].is_removed = true;
    }
    uint32_t rule = append_rule(commands, text, true, hash_first(COMMAND_ID_COUNT, text));
    commands->rules[rule].argument_size = (uint32_t)text.size;
    commands->rules[rule].id = COMMAND_ID_COUNT;
}

/* A rule that names neither a command nor a category. */
static const char *apply_first(struct acl_commands *commands, struct slice rule, bool is_allowed,
                               struct acl_dialect dialect)
{
    const uint8_t *bar = rule.size == 0 ? NULL : memchr(rule.bytes, '|', rule.size);
    size_t size = bar == NULL ? rule.size : (size_t)(bar - rule.bytes);
    const struct command *command =
        unless_lacking(command_lookup(slice_of(rule.bytes, size)), dialect);
    if (bar == NULL) {
        return ACL_UNKNOWN_NAME;
    }
    struct slice first = slice_of(bar + 1, rule.size - size - 1);
    bar = first.size == 0 ? NULL : memchr(first.bytes, '|', first.size);
    /* A stored rule may name any subcommand of a container that was added after its name. */
    if (command == NULL ||
        (command->level >= LEVEL_LASTING_DENIALS && command_subcommands_count(command) > 0)) {
        if (!is_allowed || acl_names_level(rule) == 0) {
            return ACL_UNKNOWN_NAME;
        }
        if (!dialect.drops_rules && bar == NULL && first.size > 0 && acl_is_one_word(first)) {
            allow_unknown_first(commands, rule);
        }
        return NULL;
    }
    if (command_subcommands_count(command) > 0) {
        const struct command *subcommand =
            bar == NULL ? NULL
                        : command_lookup_subcommand(
                              command, slice_of(first.bytes, (size_t)(bar - first.bytes)));
        const bool is_known = subcommand != NULL && !is_too_new(subcommand, dialect);
        return is_known && is_allowed ? "Allowing first-arg of a subcommand is not supported"
                                      : ACL_UNKNOWN_NAME;
    }
    if (!is_allowed || bar != NULL) {
        return ACL_UNKNOWN_NAME;
    }
    if (first.size == 0 || !acl_is_one_word(first)) {
        return "Syntax error";
    }
    allow_first(commands, rule, command->id, first, dialect);
    return NULL;
}

/* ---- Commands and categories ---- */

/* Whether an earlier rule has no effect any more: it is the same, or of a part of that command. */
static bool covers(struct slice rule, struct slice earlier)
{
    return (earlier.size == rule.size ||
            (earlier.size > rule.size && earlier.bytes[rule.size] == '|')) &&
           slice_is_same_word(slice_of(earlier.bytes, rule.size), rule);
}

/* Removes the rules that a new rule covers, and returns the commands that the others allow. */
static struct acl_command_set remove_covered(struct acl_commands *commands, struct slice text)
{
    struct acl_command_set allowed = set_of_all_or_none(commands->begins_with_all);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < commands->sets_count; i++) {
        const struct acl_set_rule *set = &commands->sets[i];
        struct acl_rule *rule = &commands->rules[set->rule];
        rule->is_removed = covers(text, text_of(commands, set->rule));
        if (!rule->is_removed) {
            set_change(&allowed, &set->members, rule->is_allowed);
            commands->sets[kept++] = *set;
        }
    }
    commands->sets_count = kept;
    for (uint32_t i = 0; i < commands->firsts_count; i++) {
        struct acl_firsts *firsts = &commands->firsts[i];
        while (firsts->newest != NONE && covers(text, text_of(commands, firsts->newest))) {
            remove_first(commands, firsts, firsts->newest);
        }
    }
    return allowed;
}

/* Whether the description allows one of these commands only with certain first arguments. */
static bool has_firsts(const struct acl_commands *commands, const struct acl_command_set *members)
{
    for (uint32_t i = 0; i < commands->firsts_count; i++) {
        const struct acl_firsts *firsts = &commands->firsts[i];
        if (firsts->newest != NONE && set_has(members, firsts->id) &&
            !set_has(&commands->allowed, firsts->id) && is_in_effect(commands, firsts->newest)) {
            return true;
        }
    }
    return false;
}

/* Removes the rules that repeat the initial "+@all" or "-@all" before any contrary rule. */
static void remove_leading(struct acl_commands *commands)
{
    bool is_opposed = commands->has_unknown_firsts;
    for (uint32_t i = 0; i < commands->firsts_count; i++) {
        is_opposed |= commands->firsts[i].newest != NONE;
    }
    uint32_t kept = 0;
    for (uint32_t i = 0; i < commands->sets_count; i++) {
        struct acl_rule *rule = &commands->rules[commands->sets[i].rule];
        is_opposed |= rule->is_allowed != commands->begins_with_all;
        rule->is_removed = !is_opposed && !commands->sets[i].is_reserved;
        if (!rule->is_removed) {
            commands->sets[kept++] = commands->sets[i];
        }
    }
    commands->sets_count = kept;
}

static void apply_set(struct acl_commands *commands, struct slice text,
                      const struct acl_command_set *members, bool is_allowed,
                      struct acl_dialect dialect)
{
    const bool is_reserved = acl_names_have(text);
    set_change(&commands->allowed, members, is_allowed);
    set_change(&commands->repeated, members, false);
    struct acl_command_set without = remove_covered(commands, text);
    if (dialect.drops_rules && set_equals(&without, &commands->allowed) &&
        !has_repeated(commands) && !has_firsts(commands, members) && !is_reserved) {
        return;
    }
    /* These rules are never looked up, so any hash will do that spreads them. */
    uint32_t rule = append_rule(commands, text, is_allowed, commands->rules_index.count);
    commands->sets = mem_grow(commands->sets, commands->sets_count, &commands->sets_capacity,
                              sizeof(*commands->sets));
    commands->sets[commands->sets_count++] = (struct acl_set_rule){rule, is_reserved, *members};
    if (!dialect.drops_rules) {
        remove_leading(commands);
    }
}

static void reset(struct acl_commands *commands, bool is_all)
{
    acl_commands_deinit(commands);
    commands->begins_with_all = is_all;
    commands->allowed = set_of_all_or_none(is_all);
}

/* Adds the commands of a category, or a command and its subcommands. False: there is none such. */
static bool set_add_named(struct acl_command_set *set, struct slice name,
                          struct acl_dialect dialect)
{
    if (name.size > 0 && name.bytes[0] == '@') {
        return set_add_category(set, slice_of(name.bytes + 1, name.size - 1), dialect);
    }
    const struct command *command = unless_lacking(command_lookup_full(name), dialect);
    for (uint32_t i = 0; command != NULL && i <= command_subcommands_count(command); i++) {
        if (!is_too_new(command_by_id(command->id + i), dialect)) {
            set_add(set, command->id + i);
        }
    }
    return command != NULL;
}

const char *acl_commands_apply(struct acl_commands *commands, struct slice rule, bool is_allowed,
                               struct acl_dialect dialect)
{
    struct acl_command_set members = {0};
    if (slice_is_word(rule, "@all")) {
        reset(commands, is_allowed);
        return NULL;
    }
    if (!set_add_named(&members, rule, dialect) && !acl_names_have(rule)) {
        return rule.size > 0 && rule.bytes[0] == '@'
                   ? ACL_UNKNOWN_NAME
                   : apply_first(commands, rule, is_allowed, dialect);
    }
    apply_set(commands, rule, &members, is_allowed, dialect);
    return NULL;
}

void acl_commands_copy(struct acl_commands *out, const struct acl_commands *commands,
                       struct acl_dialect dialect)
{
    *out = (struct acl_commands){0};
    reset(out, commands->begins_with_all);
    for (uint32_t i = 0; i < commands->rules_index.count; i++) {
        if (!commands->rules[i].is_removed) {
            const char *error = acl_commands_apply(out, text_of(commands, i),
                                                   commands->rules[i].is_allowed, dialect);
            ASSERT(error == NULL);
        }
    }
}

/* ---- Reading ---- */

bool acl_commands_allow(const struct acl_commands *commands, enum command_id id,
                        const struct slice *first_argument)
{
    if (set_has(&commands->allowed, id)) {
        return true;
    }
    uint32_t rule = first_argument == NULL ? NONE : find_first(commands, id, *first_argument);
    return rule != NONE && is_in_effect(commands, rule);
}

/* Redundant rules must not count: a node that loads the description drops them. */
bool acl_commands_allow_by_name(const struct acl_commands *commands, enum command_id id)
{
    struct acl_command_set allowed = set_of_all_or_none(commands->begins_with_all);
    bool is_named = false;
    for (uint32_t i = 0; i < commands->sets_count; i++) {
        const struct acl_set_rule *set = &commands->sets[i];
        const struct acl_command_set before = allowed;
        set_change(&allowed, &set->members, commands->rules[set->rule].is_allowed);
        if (set_has(&set->members, id) && text_of(commands, set->rule).bytes[0] != '@' &&
            !set_equals(&before, &allowed)) {
            is_named = true;
        }
        is_named = is_named && set_has(&allowed, id);
    }
    return is_named;
}

bool acl_commands_have_rule(const struct acl_commands *commands, struct slice name, bool is_allowed)
{
    for (uint32_t i = 0; i < commands->sets_count; i++) {
        uint32_t rule = commands->sets[i].rule;
        if (slice_is_same_word(text_of(commands, rule), name)) {
            return commands->rules[rule].is_allowed == is_allowed;
        }
    }
    return false;
}

bool acl_commands_mean(const struct acl_commands *commands, const struct acl_commands *meant)
{
    struct acl_command_set allowed = set_of_all_or_none(commands->begins_with_all);
    for (uint32_t i = 0; i < commands->sets_count; i++) {
        struct acl_command_set members = {0};
        const uint32_t rule = commands->sets[i].rule;
        (void)set_add_named(&members, text_of(commands, rule), (struct acl_dialect){0});
        set_change(&allowed, &members, commands->rules[rule].is_allowed);
    }
    return set_equals(&allowed, &meant->allowed);
}

bool acl_commands_are_all(const struct acl_commands *commands)
{
    bool are_all = commands->begins_with_all;
    for (uint32_t i = 0; i < commands->rules_index.count && are_all; i++) {
        are_all = commands->rules[i].is_removed;
    }
    return are_all;
}

void acl_commands_describe(const struct acl_commands *commands, struct buf *out)
{
    buf_append_slice(out, slice_of_string(commands->begins_with_all ? "+@all" : "-@all"));
    for (uint32_t i = 0; i < commands->rules_index.count; i++) {
        if (!commands->rules[i].is_removed) {
            buf_append(out, commands->rules[i].is_allowed ? " +" : " -", 2);
            buf_append_slice(out, text_of(commands, i));
        }
    }
}
