/* import_json_guard.c -- see import_json_guard.h. */
#include "cli/import/import_json_guard.h"

#include <string.h>

#include "base/level.h"

/* ---- The form of a path ---- */

static bool is_single(const struct path_node *selector)
{
    return selector->kind <= PATH_INDEX && selector->sibling == 0;
}

static bool is_member(const struct path_node *operand)
{
    return operand->kind == PATH_CURRENT && operand->next != 0;
}

/* Whether a condition is false for every scalar. Its operands have only single selectors. */
static bool needs_member(const struct path_node *nodes, uint32_t condition)
{
    const struct path_node *node = &nodes[condition];
    if (node->kind == PATH_NOT ||
        (node->kind == PATH_COMPARE && (node->outcomes & PATH_UNORDERED) != 0)) {
        return false;
    }
    const bool needs_all = node->kind == PATH_OR;
    for (uint32_t i = node->child; i != 0; i = nodes[i].sibling) {
        if ((node->kind <= PATH_AND ? needs_member(nodes, i) : is_member(&nodes[i])) != needs_all) {
            return !needs_all;
        }
    }
    return needs_all;
}

bool import_json_filters_differ(const struct json_path *path, bool ignores_repeats)
{
    const struct path_node *nodes = path->nodes;
    for (uint32_t operand = 1; operand < path->count; operand++) {
        const bool is_path =
            nodes[operand].kind == PATH_ROOT || nodes[operand].kind == PATH_CURRENT;
        for (uint32_t i = is_path ? nodes[operand].next : 0; i != 0; i = nodes[i].next) {
            if (!is_single(&nodes[i])) {
                return true;
            }
        }
    }
    /* If a filter's only input is a scalar, a newer source has changed and recorded nothing. After
     * "..", every other scalar is tested as a child too. */
    bool is_safe = true;
    for (uint32_t i = nodes[0].next; i != 0; i = nodes[i].next) {
        const struct path_node *next = &nodes[nodes[i].next];
        const bool keeps_scalars =
            next == nodes || next->kind >= PATH_DESCEND || next->sibling != 0;
        for (uint32_t j = i; j != 0 && !is_safe && keeps_scalars; j = nodes[j].sibling) {
            if (nodes[j].kind == PATH_FILTER && !needs_member(nodes, nodes[j].child)) {
                return true;
            }
        }
        is_safe =
            is_safe && (is_single(&nodes[i]) || (nodes[i].kind == PATH_DESCEND && ignores_repeats &&
                                                 next->kind == PATH_FILTER && next->sibling == 0));
    }
    return false;
}

bool import_json_indexes_differ(const struct json_path *path, bool is_deletion)
{
    for (const struct path_node *a = path->nodes; a < path->nodes + path->count; a++) {
        if (a->kind == PATH_INDEX && a->index < -1) {
            return true;
        }
        const bool has_union = is_deletion && (a->kind == PATH_INDEX || a->kind == PATH_SLICE);
        for (uint32_t i = has_union ? a->sibling : 0; i != 0; i = path->nodes[i].sibling) {
            const struct path_node *b = &path->nodes[i];
            if (a->kind != PATH_INDEX || b->kind != PATH_INDEX || a->index == b->index ||
                a->index < 0 || b->index < 0) {
                return true;
            }
        }
    }
    return false;
}

/* Whether the route of one match can begin with that of another one which does not contain it. */
static bool may_be_prefixed(const struct json_path *path)
{
    const struct path_node *last = path->nodes;
    while (last->next != 0 && last->kind != PATH_DESCEND) {
        last = &path->nodes[last->next];
    }
    return !is_single(last);
}

/* ---- Scripts. Each gets the key, a path and one more argument. ---- */

/* Fails if an object that matches the second path has no match of the first one. */
static const char CREATION_SCRIPT[] =
    "local function types(p) return redis.call('JSON.TYPE', KEYS[1], p) or {} end "
    "local left = #types(ARGV[1]) "
    "local function count(p) for _, t in ipairs(types(p)) do "
    "if t == 'object' then left = left - 1 end end end "
    "count(ARGV[2]) "
    "if ARGV[1]:sub(#ARGV[2] + 1, #ARGV[2] + 2) == '..' then count(ARGV[2] .. '..*') end "
    "if left < 0 then return {err = 'ERR " JSON_REPLAY_CREATION "'} end";

/* Fails if there are several matches, and a name or index in the document begins with another. */
static const char PREFIX_SCRIPT[] =
    "local function ask(verb, p) return redis.call(verb, KEYS[1], p) or {} end "
    "local refusal = {err = 'ERR " IMPORT_JSON_UPGRADE "'} "
    "if #ask('JSON.TYPE', ARGV[1]) < 2 then return end "
    "for _, p in ipairs{'$', '$..*'} do "
    "for _, n in ipairs(ask('JSON.ARRLEN', p)) do if n and n > 10 then return refusal end end "
    "for _, names in ipairs(ask('JSON.OBJKEYS', p)) do names = names or {} table.sort(names) "
    "for i = 2, #names do if names[i]:sub(1, #names[i - 1]) == names[i - 1] then "
    "return refusal end end end end";

/* Deletes the matches. If that empties the root, it removes the key or fails. */
static const char ROOT_SCRIPT[] =
    "local function is_empty(verb) return redis.pcall(verb, KEYS[1], '.') == 0 end "
    "if redis.call('JSON.DEL', KEYS[1], ARGV[1]) > 0 and "
    "(is_empty('JSON.OBJLEN') or is_empty('JSON.ARRLEN')) then "
    "return ARGV[2] == '1' and redis.call('DEL', KEYS[1]) or {err = 'ERR " IMPORT_JSON_UPGRADE
    "'} end";

struct destination {
    struct import_target *shard;
    uint64_t database;
    struct slice key;
};

static void add_script(const struct destination *to, const char *script, struct slice path,
                       struct slice argument)
{
    uint64_t *taken = script == ROOT_SCRIPT ? &to->shard->report->commands : NULL;
    struct reply writer = {.out = import_target_add(to->shard, to->database, taken),
                           .protocol = REPLY_RESP2};
    const struct slice words[] = {SLICE_LITERAL("EVAL"),
                                  slice_of_string(script),
                                  SLICE_LITERAL("1"),
                                  to->key,
                                  path,
                                  argument};
    reply_array(&writer, sizeof(words) / sizeof(words[0]));
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        reply_bulk(&writer, words[i]);
    }
}

/* Returns a JSONPath without its last name, and without a ".." before that. */
static struct slice cut_name(struct slice text)
{
    bool is_valid = false;
    while (!is_valid && --text.size > 1) {
        if (text.bytes[text.size] == '.' || text.bytes[text.size] == '[') {
            struct json_path path;
            is_valid = json_path_compile(&path, text, LEVEL_MODULE_TYPES);
            json_path_deinit(&path);
        }
    }
    return text;
}

/* Adds the scripts that only read. */
static void add_checks(const struct destination *to, const struct import_json_guard *guard)
{
    const struct slice given = guard->path;
    struct buf storage = {0};
    buf_append(&storage, "$.", !json_path_is_legacy(given) ? 0 : given.bytes[0] == '.' ? 1 : 2);
    buf_append_slice(&storage, given);
    struct slice text = buf_slice(&storage);
    struct json_path path;
    if (json_path_compile(&path, text, LEVEL_MODULE_TYPES) &&
        (guard->quirks & QUIRK_SKIPS_PREFIXED) != 0 && may_be_prefixed(&path)) {
        add_script(to, PREFIX_SCRIPT, text, SLICE_LITERAL(""));
    }
    const uint32_t names =
        (guard->quirks & QUIRK_NO_MISSING_NAMES) != 0 ? json_path_count_last_names(&path) : 0;
    for (uint32_t i = 0; i < names; i++) {
        const struct slice parent = cut_name(text);
        if (i > 0 || !guard->adds_last) {
            add_script(to, CREATION_SCRIPT, text, parent);
        }
        text = parent;
    }
    json_path_deinit(&path);
    buf_deinit(&storage);
}

bool import_json_guard_add(struct import_target *target, uint64_t database, struct slice guards)
{
    struct import_json_guard guard;
    for (size_t at = 0; at < guards.size; at += sizeof(guard)) {
        memcpy(&guard, guards.bytes + at, sizeof(guard));
        const struct destination to = {import_target_for(target, guard.key), database, guard.key};
        add_checks(&to, &guard);
        if ((guard.quirks & QUIRK_TAKES_ROOT) != 0) {
            add_script(&to, ROOT_SCRIPT, guard.path, slice_of_string(guard.takes_root ? "1" : "0"));
            return true;
        }
    }
    return false;
}
