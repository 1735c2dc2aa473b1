/* acl_anchors.c -- see acl_anchors.h. Invalid rules pass unchanged, and fail when applied. */
#include "command/acl/acl_anchors.h"

#include <stdio.h>
#include <string.h>

#include "base/bytes.h"
#include "base/level.h"
#include "command/acl/acl_names.h"
#include "command/acl/acl_user.h"
#include "command/command_docs.h"
#include "command/command_support.h"

enum { FIRST_RULE = 3, ANCHOR_BYTES = 64 };

/* The rules of one selector so far. */
struct selector_rules {
    struct acl_commands stored; /* as the level stores them */
    struct acl_commands meant;  /* as the latest level does */
    bool may_grant_future;      /* they may allow a command that this version lacks */
};

struct walk {
    uint32_t level;
    struct acl_dialect dialect;
    struct selector_rules first;
    struct selector_rules inner; /* those in parentheses */
    bool is_inside;
    struct acl_commands
        restated;              /* in restate(): the stored rules, as the latest level reads them */
    char anchor[ANCHOR_BYTES]; /* the words to insert before the latest word, or "" */
    bool has_anchors;
};

void acl_anchors_deinit(struct acl_anchors *anchors)
{
    buf_deinit(&anchors->texts);
    buf_deinit(&anchors->slices);
}

static void clear(struct selector_rules *rules)
{
    acl_commands_deinit(&rules->stored);
    acl_commands_deinit(&rules->meant);
    rules->may_grant_future = false;
}

static void apply(const struct walk *walk, struct selector_rules *rules, struct slice name,
                  bool is_allowed)
{
    (void)acl_commands_apply(&rules->stored, name, is_allowed, walk->dialect);
    (void)acl_commands_apply(&rules->meant, name, is_allowed, (struct acl_dialect){0});
}

/* The category that "@write" names, or NULL. */
static const char *find_category(struct slice name)
{
    for (uint32_t i = 0; i < COMMAND_CATEGORIES && name.size > 0 && name.bytes[0] == '@'; i++) {
        if (slice_is_word(slice_of(name.bytes + 1, name.size - 1), command_category_name(i))) {
            return command_category_name(i);
        }
    }
    return NULL;
}

static bool names(const struct acl_commands *commands, struct slice name)
{
    return acl_commands_have_rule(commands, name, true) ||
           acl_commands_have_rule(commands, name, false);
}

/* A command of the category that every version knows. No other rule may name it, because the later
 * of the two would replace the earlier. */
static const struct command *choose(const struct walk *walk, const struct acl_commands *stored,
                                    const char *category)
{
    for (enum command_id id = COMMAND_ID_COUNT; id > 0; id--) {
        const struct command *command = command_by_id(id - 1);
        const struct slice name = slice_of_string(command->name);
        if (command->container == NULL && command_subcommands_count(command) == 0 &&
            command_is_in_category(command, category) && !acl_names_have(name) &&
            !names(stored, name) && !names(&walk->restated, name)) {
            return command;
        }
    }
    return NULL;
}

/* Whether a rule's name, such as "@timeseries", stands for commands that this version lacks. */
static bool is_future(struct slice name)
{
    return find_category(name) == NULL && acl_names_have(name) && command_lookup_full(name) == NULL;
}

static void take_rule(struct walk *walk, struct selector_rules *rules, struct slice name,
                      bool is_allowed)
{
    const char *category = find_category(name);
    apply(walk, rules, name, is_allowed);
    rules->may_grant_future |= is_allowed && is_future(name);
    bool is_lost = category != NULL && !acl_commands_have_rule(&rules->stored, name, is_allowed) &&
                   ((!is_allowed && rules->may_grant_future) ||
                    !acl_commands_mean(&rules->stored, &rules->meant));
    const struct command *command = is_lost ? choose(walk, &rules->stored, category) : NULL;
    if (command != NULL) {
        apply(walk, rules, slice_of_string(command->name), !is_allowed);
        apply(walk, rules, name, is_allowed);
        /* The anchor would itself be dropped unless the rule is in effect before it. */
        (void)snprintf(walk->anchor, ANCHOR_BYTES, is_allowed ? "+@%s -%s" : "-@%s +%s", category,
                       command->name);
        walk->has_anchors = true;
    }
}

/* Sets walk->anchor. */
static void take_bare_word(struct walk *walk, struct selector_rules *rules, struct slice word)
{
    walk->anchor[0] = '\0';
    bool is_all = slice_is_word(word, "allcommands") || slice_is_word(word, "+@all");
    if (is_all || slice_is_word(word, "nocommands") || slice_is_word(word, "-@all") ||
        slice_is_word(word, "reset")) {
        clear(rules);
        apply(walk, rules, SLICE_LITERAL("@all"), is_all);
    } else if (word.size > 0 && (word.bytes[0] == '+' || word.bytes[0] == '-')) {
        take_rule(walk, rules, slice_of(word.bytes + 1, word.size - 1), word.bytes[0] == '+');
    }
}

/* The first word of a selector needs no anchor, because no rule precedes it. */
static void take_word(struct walk *walk, struct slice word)
{
    if (!walk->is_inside && word.size > 0 && word.bytes[0] == '(') {
        walk->is_inside = true;
        clear(&walk->inner);
        word = slice_of(word.bytes + 1, word.size - 1);
    }
    struct selector_rules *rules = walk->is_inside ? &walk->inner : &walk->first;
    if (walk->is_inside && word.size > 0 && word.bytes[word.size - 1] == ')') {
        walk->is_inside = false;
        word.size--;
    }
    take_bare_word(walk, rules, word);
}

/* Whether the user's next change, which drops the rules without effect, would lose one that matters
 * at a later level. */
static bool is_fragile(const struct walk *walk, const struct selector_rules *rules)
{
    struct acl_commands next;
    struct buf text = {0};
    acl_commands_copy(&next, &rules->stored, walk->dialect);
    acl_commands_describe(&rules->stored, &text);
    bool follows_future = false;
    bool loses = !acl_commands_mean(&next, &walk->restated);
    for (struct slice rest = buf_slice(&text), rule; (rule = slice_take_word(&rest)).size > 0;) {
        const struct slice name = slice_of(rule.bytes + 1, rule.size - 1);
        follows_future |= rule.bytes[0] == '+' && is_future(name);
        loses |= follows_future && rule.bytes[0] == '-' && find_category(name) != NULL &&
                 !acl_commands_have_rule(&next, name, false);
    }
    buf_deinit(&text);
    acl_commands_deinit(&next);
    return loses;
}

/* "-get" after "+get +@json -@read" replaces the rule for whose sake "-@read" is stored. No anchor
 * fits there, so this appends all rules again, each after a space. They begin with "-@all" or
 * "+@all", and none of them replaces another. */
static void restate(struct walk *walk, struct selector_rules *rules, struct buf *out)
{
    struct buf text = {0};
    acl_commands_copy(&walk->restated, &rules->stored, (struct acl_dialect){0});
    if (is_fragile(walk, rules)) {
        acl_commands_describe(&walk->restated, &text);
        walk->has_anchors = true;
    }
    for (struct slice rest = buf_slice(&text), rule; (rule = slice_take_word(&rest)).size > 0;) {
        take_bare_word(walk, rules, rule);
        buf_append_format(out, "%s%s %.*s", walk->anchor[0] == '\0' ? "" : " ", walk->anchor,
                          (int)rule.size, (const char *)rule.bytes);
    }
    acl_commands_deinit(&walk->restated);
    buf_deinit(&text);
}

static void put_words(struct buf *texts, struct slice words)
{
    for (struct slice word; (word = slice_take_word(&words)).size > 0;) {
        bytes_put_slice(texts, word);
    }
}

/* Appends the words of a text, with their anchors. */
static void take_text(struct walk *walk, struct slice text, struct buf *out)
{
    const uint8_t *copied = text.bytes;
    for (struct slice rest = text, word; (word = slice_take_word(&rest)).size > 0;) {
        const bool is_in_selector = walk->is_inside || word.bytes[0] == '(';
        take_word(walk, word);
        if (walk->anchor[0] != '\0') {
            buf_append(out, copied, (size_t)(word.bytes - copied));
            buf_append_format(out, "%s ", walk->anchor);
            copied = word.bytes;
        }
        if (is_in_selector && !walk->is_inside) {
            const uint8_t *parenthesis = word.bytes + word.size - 1;
            buf_append(out, copied, (size_t)(parenthesis - copied));
            restate(walk, &walk->inner, out);
            copied = parenthesis;
        }
    }
    buf_append(out, copied, text.size - (size_t)(copied - text.bytes));
}

/* Takes the rules that the user has already. */
static void begin_with(struct walk *walk, const struct acl_user *user)
{
    struct buf rules = {0};
    struct buf unused = {0};
    acl_commands_describe(&user->selectors[0].commands, &rules);
    take_text(walk, buf_slice(&rules), &unused);
    walk->has_anchors = false;
    buf_deinit(&unused);
    buf_deinit(&rules);
}

/* Returns the arguments in anchors->texts, or the original ones if no anchor was needed. */
static const struct slice *finish(struct acl_anchors *anchors, struct walk *walk,
                                  const struct slice *arguments, uint32_t *count)
{
    clear(&walk->first);
    clear(&walk->inner);
    if (!walk->has_anchors) {
        acl_anchors_deinit(anchors);
        return arguments;
    }
    struct bytes_reader reader = bytes_reader_of(buf_slice(&anchors->texts));
    for (*count = 0; bytes_left(&reader) > 0; *count += 1) {
        const struct slice argument = bytes_get_slice(&reader);
        buf_append(&anchors->slices, &argument, sizeof(argument));
    }
    return (const struct slice *)(const void *)anchors->slices.bytes;
}

const struct slice *acl_anchors_add_to_rules(struct acl_anchors *anchors, uint32_t level,
                                             const struct acl_user *user,
                                             const struct slice *arguments, uint32_t *count)
{
    acl_anchors_deinit(anchors);
    if (level >= LEVEL_LASTING_DENIALS) {
        return arguments;
    }
    struct walk walk = {.level = level, .dialect = acl_dialect_of(level)};
    if (user != NULL) {
        begin_with(&walk, user);
    }
    struct buf text = {0};
    for (uint32_t i = 0; i < *count; i++) {
        struct slice word = arguments[i];
        if (i >= FIRST_RULE && (walk.is_inside || (word.size > 0 && word.bytes[0] == '('))) {
            buf_clear(&text);
            take_text(&walk, word, &text);
            word = buf_slice(&text);
        } else if (i >= FIRST_RULE) {
            take_word(&walk, word);
            put_words(&anchors->texts, slice_of_string(walk.anchor));
        }
        bytes_put_slice(&anchors->texts, word);
    }
    if (!walk.is_inside) {
        buf_clear(&text);
        restate(&walk, &walk.first, &text);
        put_words(&anchors->texts, buf_slice(&text));
    }
    buf_deinit(&text);
    return finish(anchors, &walk, arguments, count);
}

const struct slice *acl_anchors_add_to_lines(struct acl_anchors *anchors, uint32_t level,
                                             const struct slice *arguments, uint32_t count)
{
    acl_anchors_deinit(anchors);
    if (level >= LEVEL_LASTING_DENIALS) {
        return arguments;
    }
    struct walk walk = {.level = level, .dialect = acl_dialect_of(level)};
    struct buf text = {0};
    for (struct slice left = arguments[count - 1]; left.size > 0;) {
        const uint8_t *end = memchr(left.bytes, '\n', left.size);
        const size_t size = end == NULL ? left.size : (size_t)(end - left.bytes);
        struct slice rules = slice_of(left.bytes, size);
        (void)slice_take_word(&rules); /* "user" */
        (void)slice_take_word(&rules); /* its name */
        buf_append(&text, left.bytes, size - rules.size);
        clear(&walk.first);
        take_text(&walk, rules, &text);
        buf_append_byte(&text, '\n');
        left = end == NULL ? slice_of(NULL, 0) : slice_of(end + 1, left.size - size - 1);
    }
    for (uint32_t i = 0; i < count; i++) {
        bytes_put_slice(&anchors->texts, i + 1 < count ? arguments[i] : buf_slice(&text));
    }
    buf_deinit(&text);
    return finish(anchors, &walk, arguments, &count);
}
