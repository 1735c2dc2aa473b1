/* json_support.c -- see json_support.h. */
#include "command/json/json_support.h"

#include "base/level.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "base/number.h"
#include "base/utf8.h"
#include "command/command_support.h"
#include "command/meter.h"
#include "kv/json/json_parse.h"
#include <string.h>

/* Of an argument, in an error. */
enum { SHOWN_BYTES_MAX = 128 };

const char *json_type_name(enum json_kind kind)
{
    static const char *const NAMES[] = {
        [JSON_KIND_NULL] = "null",       [JSON_KIND_BOOLEAN] = "boolean",
        [JSON_KIND_INTEGER] = "integer", [JSON_KIND_UNSIGNED] = "integer",
        [JSON_KIND_DOUBLE] = "number",   [JSON_KIND_STRING] = "string",
        [JSON_KIND_ARRAY] = "array",     [JSON_KIND_OBJECT] = "object"};
    return NAMES[kind];
}

/* A script can store an error, so its text is the same on all nodes of a level. */
static int error_size(const struct command_context *context, const char *error)
{
    const char *limit = strstr(error, JSON_LIMIT_IS);
    const bool is_cut = limit != NULL && keyspace_level(context->keyspace) < LEVEL_NAMED_LIMITS;
    return (int)(is_cut ? (size_t)(limit - error) : strlen(error));
}

bool json_refuse(const struct command_context *context, const char *error)
{
    reply_error_format(context->reply, "%.*s", error_size(context, error), error);
    return false;
}

bool json_find_document(struct command_context *context, uint32_t argument,
                        const struct container **out)
{
    const struct item *item = command_find(context, argument);
    if (item != NULL && keyspace_item_type(item) != VALUE_TYPE_JSON) {
        return json_refuse(context, "Existing key has wrong Redis type");
    }
    *out = item == NULL ? NULL : keyspace_item_container(context->keyspace, item);
    return true;
}

static int shown_size(size_t size)
{
    return (int)min_u64(size, SHOWN_BYTES_MAX);
}

/* Whether the parser has stopped at what looks like an arithmetic operator. */
static bool stops_at_arithmetic(const struct json_path *path)
{
    const uint8_t *text = path->text.bytes;
    const size_t at = path->position;
    return at > 0 && at < path->text.size && memchr("+-*/%", text[at], 5) != NULL &&
           (text[at - 1] == ' ' || memchr(text, '?', at) != NULL);
}

static void refuse_syntax(const struct command_context *context, const struct json_path *path)
{
    const char *at = (const char *)path->text.bytes + path->position;
    const int before = shown_size(path->position);
    const int after = shown_size(path->text.size - path->position);
    reply_error_format(context->reply, "Error occurred on position %zu, \"%.*s %s%.*s\", %.*s%s%s.",
                       path->position, before, at - before, after == 0 ? "<<<<----" : "---->>>> ",
                       after, at, error_size(context, path->problem), path->problem,
                       path->detail == NULL ? "" : ", because ",
                       path->detail == NULL ? "" : path->detail);
    if (keyspace_level(context->keyspace) >= LEVEL_VALKEY_SCRIPTS && stops_at_arithmetic(path)) {
        reply_extend_error(
            context->reply,
            "(Quorum lacks arithmetic in JSONPath; compute the value in the client)");
    }
}

bool json_read_path(struct command_context *context, struct slice text, struct json_path *out)
{
    if (!command_spend(context, text.size) || !command_may_allocate(context, text.size)) {
        return false;
    }
    const bool is_valid = json_path_compile(out, text, keyspace_level(context->keyspace));
    if (!is_valid) {
        refuse_syntax(context, out);
    }
    if (!command_spend(context, out->steps) || !is_valid) {
        json_path_deinit(out);
        return false;
    }
    return true;
}

bool json_run_search(const struct json_search *search, struct json_node root)
{
    const char *error = json_path_search(search, root);
    return error == NULL ? !command_is_stopped(search->context)
                         : json_refuse(search->context, error);
}

bool json_read_value(struct command_context *context, uint32_t argument, struct json_values *values)
{
    enum { VALUE_STEPS = 10 };
    const struct slice text = context->arguments[argument];
    if (!command_spend(context, VALUE_STEPS + text.size / JSON_BYTES_A_STEP) ||
        !command_may_allocate(context, buf_size(&values->packed) + 2 * text.size + text.size / 4)) {
        return false;
    }
    struct json_parsed parsed;
    if (!json_parse(text, &values->packed, &parsed)) {
        if (!utf8_is_valid(text)) {
            return json_refuse(context, "Couldn't parse as UTF-8 string");
        }
        reply_error_format(context->reply, "%s at line %zu column %zu", parsed.problem, parsed.line,
                           parsed.column);
        return false;
    }
    values->depth = max_u32(values->depth, parsed.depth);
    return true;
}

bool json_read_integer(struct command_context *context, uint32_t argument, int64_t *out)
{
    return number_parse_int64(context->arguments[argument], out) ||
           json_refuse(context, JSON_ERROR_INTEGER);
}

void json_refuse_path(const struct command_context *context, struct slice path, bool is_as_given,
                      const char *alternative)
{
    const char *prefix = "";
    if (!is_as_given && json_is_legacy(context, path)) {
        prefix = path.size > 0 && path.bytes[0] == '.' ? "$" : "$.";
        path.size = json_path_is_root(path) ? 0 : path.size;
    }
    reply_error_format(context->reply, "ERR Path '%s%.*s' does not exist%s%s", prefix,
                       shown_size(path.size), path.size == 0 ? "" : (const char *)path.bytes,
                       alternative == NULL ? "" : " or ", alternative == NULL ? "" : alternative);
}

void json_refuse_kind(const struct command_context *context, enum json_kind expected,
                      struct slice found)
{
    reply_error_format(context->reply,
                       "WRONGTYPE wrong type of path value - expected %s but found %.*s",
                       json_type_name(expected), shown_size(found.size), (const char *)found.bytes);
}

bool json_is_sure_deletion(const struct command_context *context)
{
    const enum command_id id = context->command->id;
    if (id == COMMAND_JSON_MERGE) {
        return !command_needs_memory(context->keyspace, context->command, context->arguments);
    }
    return (id == COMMAND_JSON_DEL || id == COMMAND_JSON_FORGET || id == COMMAND_JSON_CLEAR ||
            id == COMMAND_JSON_ARRPOP || id == COMMAND_JSON_ARRTRIM) &&
           keyspace_level(context->keyspace) >= LEVEL_SURE_DELETIONS;
}

bool json_may_allocate(const struct command_context *context, uint64_t bytes)
{
    return json_is_sure_deletion(context) || command_may_allocate(context, bytes);
}

int json_compare_deletions(struct slice a, struct slice b)
{
    uint64_t x = 0;
    uint64_t y = 0;
    const bool is_number_a = number_parse_uint64(a, &x);
    const bool is_number_b = number_parse_uint64(b, &y);
    if (is_number_a != is_number_b) {
        return is_number_a ? 1 : -1;
    }
    return is_number_a ? (x < y) - (x > y) : slice_compare(a, b);
}

static bool merge_sort(const struct json_sort *sort, uint64_t *items, uint32_t count,
                       uint64_t *spare)
{
    enum { COMPARISON_STEPS = 4 };
    const uint32_t half = count / 2;
    if (count < 2) {
        return true;
    }
    if (!merge_sort(sort, items, half, spare) ||
        !merge_sort(sort, items + half, count - half, spare)) {
        return false;
    }
    memcpy(spare, items, half * sizeof(*items));
    for (uint32_t left = 0, right = half, to = 0; left < half; to++) {
        if (!command_spend(sort->context, COMPARISON_STEPS)) {
            return false;
        }
        items[to] = right < count && sort->precedes(sort->argument, items[right], spare[left])
                        ? items[right++]
                        : spare[left++];
    }
    return true;
}

bool json_sort(const struct json_sort *sort, uint64_t *items, uint32_t count)
{
    uint64_t *spare = count < 2 ? NULL : mem_alloc(count / 2 * sizeof(*spare));
    const bool is_done = merge_sort(sort, items, count, spare);
    mem_free(spare);
    return is_done;
}
