/* json_path_matches.c -- decides which of a path's matches a command gets: each one once for a
 * write, and those that the source has changed for a command that an import replays. */
#include <stdio.h>

#include "base/hash.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/row_index.h"
#include "command/command_undo.h"
#include "command/json/json_path.h"
#include "command/json/json_support.h"
#include "command/meter.h"
#include "kv/json/json_digest.h"
#include "wire/reply_reader.h"

enum { MATCH_STEPS = 20, MEMBER_BYTES = 64 };

#define ERROR_DOUBT                                                                                \
    "ERR the result depends on the source's version of RedisJSON: name it with --json-version, "   \
    "or " JSON_REPLAY_REMEDY
#define ERROR_REPEAT                                                                               \
    "ERR the path matches a value twice, which RedisJSON mishandles: " JSON_REPLAY_REMEDY
#define ERROR_NESTED                                                                               \
    "ERR the path matches nested arrays, which RedisJSON may have changed in the wrong "           \
    "order: " JSON_REPLAY_REMEDY
#define ERROR_NUMBER "ERR RedisJSON computes with this integer in another way: " JSON_REPLAY_REMEDY

/* ---- Sets of numbers ---- */

struct number_set {
    struct row_index index;
    struct buf numbers;
};

static bool set_has(const struct number_set *set, uint64_t number)
{
    row_index_for_each (row, &set->index, hash_mix(number, 0)) {
        if (memcmp(buf_slice(&set->numbers).bytes + row * sizeof(number), &number,
                   sizeof(number)) == 0) {
            return true;
        }
    }
    return false;
}

/* False: the meter has stopped the command. It is asked whenever the set has doubled. */
static bool set_add(struct number_set *set, uint64_t number, const struct command_context *context)
{
    row_index_add(&set->index, hash_mix(number, 0));
    buf_append(&set->numbers, &number, sizeof(number));
    const uint64_t count = set->index.count;
    return (count & (count - 1)) != 0 || json_may_allocate(context, 2 * count * MEMBER_BYTES);
}

static void set_deinit(struct number_set *set)
{
    row_index_deinit(&set->index);
    buf_deinit(&set->numbers);
}

/* ---- The routes to matches ---- */

/* Appends the names and indexes, each after a separator. */
static void append_route(struct buf *out, const struct json_trail *match, uint8_t separator)
{
    if (match->parent == NULL) {
        return;
    }
    append_route(out, match->parent, separator);
    buf_append_byte(out, separator);
    if (json_kind_of(match->parent->child.value) == JSON_KIND_ARRAY) {
        char digits[NUMBER_INT64_BYTES];
        buf_append(out, digits, number_format_uint64(match->child.position, digits));
    } else {
        struct buf scratch = {0};
        buf_append_slice(out, json_get_string(match->child.name, &scratch));
        buf_deinit(&scratch);
    }
}

bool json_match_sum_add(void *argument, const struct json_trail *match)
{
    struct json_match_sum *const sum = argument;
    struct buf route = {0};
    append_route(&route, match, 0xff); /* no name has this byte */
    const size_t size = buf_size(&route);
    sum->hash += hash_bytes(0, buf_slice(&route));
    buf_deinit(&route);
    return command_spend(sum->context, MATCH_STEPS + size);
}

/* ---- One set of quirks ---- */

struct sieve {
    const struct json_search *search;
    uint32_t quirks;
    const char *error;
    /* The addresses of the matches so far. They differ between nodes, but their equality does not.
     */
    struct number_set values;
    struct number_set routes; /* the hashes of all routes, for QUIRK_SKIPS_PREFIXED */
    struct buf route;
    uint32_t root_children; /* that have matched */
};

static uint64_t identity_of(const struct json_trail *match)
{
    return (uintptr_t)match->child.value.bytes;
}

/* Sets *hash to that of the match's route, and returns whether a shorter prefix is in routes. */
static bool has_prefix(struct sieve *sieve, const struct json_trail *match, uint64_t *hash)
{
    buf_clear(&sieve->route);
    append_route(&sieve->route, match, ',');
    const struct slice route = buf_slice(&sieve->route);
    bool is_found = false;
    *hash = 0;
    for (size_t i = 0; i < route.size && command_spend(sieve->search->context, MATCH_STEPS); i++) {
        is_found = is_found || set_has(&sieve->routes, *hash);
        *hash = hash_mix(*hash, route.bytes[i] + 1U);
    }
    return is_found;
}

static bool note_route(void *argument, const struct json_trail *match)
{
    struct sieve *sieve = argument;
    uint64_t hash;
    (void)has_prefix(sieve, match, &hash);
    return set_has(&sieve->routes, hash) || set_add(&sieve->routes, hash, sieve->search->context);
}

static bool is_array(const struct json_trail *trail)
{
    return trail != NULL && json_kind_of(trail->child.value) == JSON_KIND_ARRAY;
}

/* Whether JSON.ARRINSERT, ARRPOP or ARRTRIM of an array may move this element of it. */
static bool may_move(const struct json_search *search, const struct json_trail *element)
{
    const struct command_context *context = search->context;
    const uint32_t argument =
        context->command->id == COMMAND_JSON_ARRPOP ? context->arguments_count - 1 : 3;
    int64_t index;
    if (context->command->id == COMMAND_JSON_ARRTRIM || argument >= context->arguments_count ||
        !number_parse_int64(context->arguments[argument], &index) ||
        (index < 0 && search->path->may_repeat)) {
        return true;
    }
    return element->child.position >=
           (index < 0 ? json_count(element->parent->child.value) + index : index);
}

/* NULL: the source's result for this match can be reproduced. */
static const char *find_obstacle(const struct sieve *sieve, const struct json_trail *match,
                                 bool is_repeat)
{
    const uint32_t quirks = sieve->quirks;
    const enum json_kind kind = json_kind_of(match->child.value);
    if ((kind == JSON_KIND_UNSIGNED && (quirks & QUIRK_NO_UNSIGNED) != 0) ||
        (kind == JSON_KIND_INTEGER && (quirks & QUIRK_NO_INTEGERS) != 0)) {
        return ERROR_NUMBER;
    }
    /* The versions that skip prefixed matches keep or drop a repeat as a binary search finds it. */
    if (is_repeat && ((quirks & QUIRK_SKIPS_PREFIXED) != 0 ||
                      ((quirks & QUIRK_NO_REPEATED_ELEMENTS) != 0 && is_array(match->parent)))) {
        return ERROR_REPEAT;
    }
    if (kind == JSON_KIND_ARRAY && (quirks & QUIRK_NO_NESTED_ARRAYS) != 0) {
        command_charge(sieve->search->context, match->child.value.depth * (uint64_t)MATCH_STEPS);
        for (const struct json_trail *step = match; step->parent != NULL; step = step->parent) {
            if (is_array(step->parent) && set_has(&sieve->values, identity_of(step->parent)) &&
                may_move(sieve->search, step)) {
                return ERROR_NESTED;
            }
        }
    }
    return NULL;
}

static bool sift_match(void *argument, const struct json_trail *match)
{
    struct sieve *sieve = argument;
    const struct json_search *search = sieve->search;
    uint64_t hash;
    if ((search->context->command->id == COMMAND_JSON_CLEAR &&
         !json_is(match->child.value, json_cleared_kinds(sieve->quirks))) ||
        ((sieve->quirks & QUIRK_SKIPS_PREFIXED) != 0 && has_prefix(sieve, match, &hash))) {
        return true;
    }
    const bool is_repeat = set_has(&sieve->values, identity_of(match));
    sieve->error = find_obstacle(sieve, match, is_repeat);
    if (sieve->error != NULL || !command_spend(search->context, MATCH_STEPS) ||
        (!is_repeat && !set_add(&sieve->values, identity_of(match), search->context))) {
        return false;
    }
    sieve->root_children += !is_repeat && match->child.value.depth == 1;
    return (is_repeat && (sieve->quirks & QUIRK_REPEATS) == 0) ||
           search->visit(search->argument, match);
}

static const char *sift(const struct json_search *search, struct json_node root, uint32_t quirks)
{
    struct sieve sieve = {.search = search, .quirks = quirks};
    struct json_search all = {search->path, search->left_out, search->context, note_route, &sieve};
    const char *error =
        (quirks & QUIRK_SKIPS_PREFIXED) != 0 ? json_path_walk(&all, root, quirks) : NULL;
    all.visit = sift_match;
    error = error != NULL ? error : json_path_walk(&all, root, quirks);
    error = error != NULL ? error : sieve.error;
    if (error == NULL && (quirks & QUIRK_TAKES_ROOT) != 0 && sieve.root_children > 0 &&
        sieve.root_children == json_count(root)) {
        (void)search->visit(search->argument, &(struct json_trail){.child.value = root});
    }
    set_deinit(&sieve.values);
    set_deinit(&sieve.routes);
    buf_deinit(&sieve.route);
    return error;
}

/* ---- Paths that the source may have created ---- */

struct creation {
    const struct json_search *search;
    uint32_t names;             /* at the end of the path */
    bool adds_last;             /* the command adds the last name even without the option */
    struct number_set replaced; /* nothing is created within these values */
    bool is_found;
};

static bool note_replaced(void *argument, const struct json_trail *match)
{
    struct creation *creation = argument;
    return set_has(&creation->replaced, identity_of(match)) ||
           set_add(&creation->replaced, identity_of(match), creation->search->context);
}

/* Follows the last names from a match of the rest of the path. */
static bool follow_names(void *argument, const struct json_trail *match)
{
    struct creation *creation = argument;
    const struct json_path *path = creation->search->path;
    struct json_trail at = *match;
    bool is_open = true;
    for (const struct json_trail *step = match; step != NULL && is_open; step = step->parent) {
        is_open = !set_has(&creation->replaced, identity_of(step));
    }
    uint64_t steps = MATCH_STEPS * (uint64_t)at.child.value.depth;
    for (uint32_t i = path->count - creation->names;
         is_open && i + creation->adds_last < path->count && json_is(at.child.value, JSON_OBJECTS);
         i++) {
        steps += json_lookup_steps(at.child.value) + path->nodes[i].name.size / METER_BYTES_A_STEP;
        creation->is_found = !json_find(at.child.value, path->nodes[i].name, &at.child);
        is_open = !creation->is_found && !set_has(&creation->replaced, identity_of(&at));
    }
    return command_spend(creation->search->context, steps) && !creation->is_found;
}

static const char *find_creation(const struct json_search *search, struct json_node root)
{
    const struct command_context *context = search->context;
    const struct json_path *path = search->path;
    const bool sets =
        context->command->id == COMMAND_JSON_SET || context->command->id == COMMAND_JSON_MSET;
    const bool merges = context->command->id == COMMAND_JSON_MERGE;
    const bool replaces = sets || (merges && context->arguments[3].bytes[0] > ' ' &&
                                   context->arguments[3].bytes[0] != '{');
    struct creation creation = {search, json_path_count_last_names(path),
                                .adds_last = (sets || merges) && path->is_static};
    struct json_search walk = {path, 0, context, note_replaced, &creation};
    const char *error =
        replaces && !path->is_static ? json_path_walk(&walk, root, path->quirks) : NULL;
    walk = (struct json_search){path, creation.names, context, follow_names, &creation};
    error = error != NULL ? error : json_path_walk(&walk, root, path->quirks);
    set_deinit(&creation.replaced);
    return creation.is_found ? "ERR " JSON_REPLAY_CREATION : error;
}

/* ---- Doubts ---- */

/* Returns 0 after the last one. */
static uint32_t next_subset(uint32_t subset, uint32_t set)
{
    return (subset - set) & set;
}

const char *json_path_compare_matches(const struct json_search *search, struct json_node root)
{
    const struct json_path *path = search->path;
    /* This quirk needs another compilation. */
    const char *error = (path->doubts & QUIRK_RAW_LITERALS) != 0 ? ERROR_DOUBT : NULL;
    uint64_t first = 0;
    for (uint32_t subset = 0, is_last = path->doubts == 0; error == NULL && !is_last;) {
        struct json_match_sum sum = {search->context, 0};
        const struct json_search trial = {path, search->left_out, search->context,
                                          json_match_sum_add, &sum};
        error = sift(&trial, root, path->quirks | subset);
        if (command_is_stopped(search->context)) {
            return NULL;
        }
        first = subset == 0 ? sum.hash : first;
        /* An early version has not recorded a command for which it found nothing to change. */
        const bool is_excluded =
            (subset & (QUIRK_KEEPS_NUMBERS | QUIRK_EARLY_FILTERS)) != 0 && sum.hash == 0;
        error = subset != 0 && (error != NULL || (sum.hash != first && !is_excluded)) ? ERROR_DOUBT
                                                                                      : error;
        subset = next_subset(subset, path->doubts);
        is_last = subset == 0;
    }
    return error;
}

/* Runs the command with these quirks, hashes its document, and takes it back. False: it failed. */
static bool try_quirks(const struct command_context *context, const struct json_path *path,
                       uint32_t quirks, uint64_t *out)
{
    char suffix[JSON_PATH_REPLAY_BYTES];
    (void)snprintf(suffix, sizeof(suffix), JSON_PATH_REPLAY "%u,0",
                   quirks & (QUIRKS_ALL - QUIRK_NO_MISSING_NAMES));
    struct buf text = {0};
    buf_append_slice(&text, path->text);
    buf_append_slice(&text, slice_of_string(suffix));
    struct slice *words = mem_alloc(context->arguments_count * sizeof(*words));
    memcpy(words, context->arguments, context->arguments_count * sizeof(*words));
    const bool has_format =
        context->command->id == COMMAND_JSON_ARRPOP && slice_is_word(words[2], "format");
    words[has_format ? 4 : 2] = buf_slice(&text);

    struct buf replies = {0};
    struct command_context trial = *context;
    trial.arguments = words;
    trial.reply = &(struct reply){.out = &replies, .protocol = REPLY_RESP2};
    struct undo_section undo;
    const struct container *document = NULL;
    command_undo_begin(&undo, context->keyspace, context->events);
    trial.command->handler(&trial);
    const bool is_done =
        !command_is_stopped(context) && !reply_is_error(buf_slice(&replies), "") &&
        json_find_document(&trial, 1, &document) &&
        (document == NULL || (command_spend(context, container_text_bytes(document)) &&
                              command_may_allocate(context, 2 * container_text_bytes(document))));
    *out = is_done && document != NULL ? json_digest(document) : 0;
    command_undo_revert(&undo);
    buf_deinit(&replies);
    buf_deinit(&text);
    mem_free(words);
    return is_done;
}

bool json_path_compare_results(const struct command_context *context, const struct json_path *path)
{
    uint64_t first;
    uint64_t other;
    bool is_same = try_quirks(context, path, path->quirks, &first);
    for (uint32_t subset = 0; is_same && (subset = next_subset(subset, path->doubts)) != 0;) {
        is_same = try_quirks(context, path, path->quirks | subset, &other) && other == first;
    }
    return is_same;
}

/* These commands change only the outermost matches, each once, and need no memory for a set. */
static bool is_deletion(const struct command *command)
{
    return command->id == COMMAND_JSON_DEL || command->id == COMMAND_JSON_FORGET ||
           command->id == COMMAND_JSON_CLEAR;
}

const char *json_path_search(const struct json_search *search, struct json_node root)
{
    const struct json_path *path = search->path;
    const struct command *command = search->context->command;
    const bool needs_sieve =
        command != NULL && command->class == COMMAND_CLASS_WRITE &&
        (path->is_replayed ||
         (path->may_repeat && (path->quirks & QUIRK_REPEATS) == 0 && !is_deletion(command)));
    const char *error = needs_sieve && (path->quirks & QUIRK_NO_MISSING_NAMES) != 0
                            ? find_creation(search, root)
                            : NULL;
    return error != NULL ? error
                         : (needs_sieve ? sift : json_path_walk)(search, root, path->quirks);
}
