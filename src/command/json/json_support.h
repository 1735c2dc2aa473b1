/* json_support.h -- what the JSON.* handlers share: keys, paths, values and RedisJSON's errors.
 *
 * A function that returns false has replied with the error, or the meter has stopped the command.
 */
#ifndef QUORUM_COMMAND_JSON_JSON_SUPPORT_H
#define QUORUM_COMMAND_JSON_JSON_SUPPORT_H

#include "command/json/json_path.h"

/* Sets of kinds. */
enum {
    JSON_BOOLEANS = 1 << JSON_KIND_BOOLEAN,
    JSON_NUMBERS = 1 << JSON_KIND_INTEGER | 1 << JSON_KIND_UNSIGNED | 1 << JSON_KIND_DOUBLE,
    JSON_STRINGS = 1 << JSON_KIND_STRING,
    JSON_ARRAYS = 1 << JSON_KIND_ARRAY,
    JSON_OBJECTS = 1 << JSON_KIND_OBJECT,
    JSON_ANY = 2 * JSON_OBJECTS - 1,
};

static inline bool json_is(struct json_node node, uint32_t kinds)
{
    return (kinds >> json_kind_of(node) & 1) != 0;
}

/* The kinds that JSON.CLEAR changes with these quirks of its path. */
static inline uint32_t json_cleared_kinds(uint32_t quirks)
{
    return JSON_ARRAYS | JSON_OBJECTS | ((quirks & QUIRK_KEEPS_NUMBERS) != 0 ? 0 : JSON_NUMBERS) |
           ((quirks & QUIRK_CLEARS_SCALARS) != 0 ? JSON_STRINGS | JSON_BOOLEANS : 0);
}

/* As JSON.TYPE names it. */
const char *json_type_name(enum json_kind kind);

static inline bool json_is_legacy(const struct command_context *context, struct slice path)
{
    return json_path_is_legacy(path, keyspace_level(context->keyspace));
}

/* An optional path argument, which is the legacy root by default. */
static inline struct slice json_path_argument(const struct command_context *context,
                                              uint32_t argument)
{
    return argument < context->arguments_count ? context->arguments[argument] : SLICE_LITERAL(".");
}

/* *out is NULL if the key does not exist. */
MUST_CHECK bool json_find_document(struct command_context *context, uint32_t argument,
                                   const struct container **out);

/* After a success, the caller calls json_path_deinit. */
MUST_CHECK bool json_read_path(struct command_context *context, struct slice text,
                               struct json_path *out);

/* Runs json_path_search. */
MUST_CHECK bool json_run_search(const struct json_search *search, struct json_node root);

/* Of one path in one document. */
enum { JSON_MATCHES_MAX = 16 * 1024 * 1024 };
#define JSON_ERROR_MATCHES                                                                         \
    "ERR the path has too many matches: use a narrower path" JSON_LIMIT_IS "16777216)"

/* A run of packed values. Zeroed memory is empty; free it with buf_deinit. */
struct json_values {
    struct buf packed;
    uint32_t depth; /* of the deepest */
};

/* Parses an argument, and appends its value. */
MUST_CHECK bool json_read_value(struct command_context *context, uint32_t argument,
                                struct json_values *values);

#define JSON_ERROR_INTEGER "Couldn't parse as integer"
MUST_CHECK bool json_read_integer(struct command_context *context, uint32_t argument, int64_t *out);

/* Replies with an error, and returns false. */
bool json_refuse(const struct command_context *context, const char *error);

#define JSON_ERROR_NO_KEY "ERR could not perform this operation on a key that doesn't exist"

/* Replies "ERR Path '...' does not exist", with " or " and the alternative if that is not NULL.
 * Most commands show a legacy path as a JSONPath, and a few as it was given. */
void json_refuse_path(const struct command_context *context, struct slice path, bool is_as_given,
                      const char *alternative);

void json_refuse_kind(const struct command_context *context, enum json_kind expected,
                      struct slice found);

/* Whether the command only deletes, and the level promises that it needs no free memory. A patch
 * of nulls counts, although it adds the objects that are missing: json_edit_may_grow checks those.
 */
bool json_is_sure_deletion(const struct command_context *context);

/* As command_may_allocate, but a sure deletion is never refused. */
MUST_CHECK bool json_may_allocate(const struct command_context *context, uint64_t bytes);

/* RedisJSON's order of deleting members, which decides the order of the remaining ones: names
 * ascend, and then come names of digits, which descend. */
int json_compare_deletions(struct slice a, struct slice b);

struct json_sort {
    const struct command_context *context;
    bool (*precedes)(const void *argument, uint64_t a, uint64_t b);
    const void *argument;
};

/* A stable sort that pays the meter and can pause, unlike qsort. */
MUST_CHECK bool json_sort(const struct json_sort *sort, uint64_t *items, uint32_t count);

/* The position that ARRPOP and ARRINDEX take an index for, in an array that is not empty. */
static inline uint32_t json_clamp_index(int64_t index, uint32_t count)
{
    const int64_t position = index < 0 ? count + index : index;
    return position <= 0 ? 0 : position < count ? (uint32_t)position : count - 1;
}

#endif
