/* scan_options.c -- what the commands of the SCAN family share: see scan_options.h. */
#include "command/scan_options.h"

#include "base/buf.h"
#include "base/glob.h"
#include "base/level.h"
#include "command/later_commands.h"
#include "command/listed.h"
#include "command/meter.h"
#include "kv/types/hash_table.h"
#include "kv/types/sorted_set.h"

/* Reads a cursor as strtoul would: a sign is allowed, a negative number wraps, no digits at all are
 * zero. */
static bool parse_cursor(struct slice text, uint64_t *out)
{
    size_t at = 0;
    bool is_negative = false;
    if (text.size > 0 && (text.bytes[0] == '-' || text.bytes[0] == '+')) {
        is_negative = text.bytes[0] == '-';
        at = 1;
        if (text.size == 1) {
            return false;
        }
    }
    uint64_t cursor = 0;
    for (; at < text.size; at++) {
        uint8_t byte = text.bytes[at];
        if (byte < '0' || byte > '9' || __builtin_mul_overflow(cursor, 10u, &cursor) ||
            __builtin_add_overflow(cursor, (uint64_t)(byte - '0'), &cursor)) {
            return false;
        }
    }
    *out = is_negative ? 0 - cursor : cursor;
    return true;
}

bool scan_read_cursor(struct command_context *context, uint32_t argument, struct scan_options *out)
{
    *out = (struct scan_options){.count = SCAN_COUNT_DEFAULT, .matches_all = true};
    if (!parse_cursor(context->arguments[argument], &out->cursor)) {
        reply_error(context->reply, "ERR invalid cursor");
        return false;
    }
    return true;
}

bool scan_read_options(struct command_context *context, uint32_t first_option, bool allows_type,
                       struct scan_options *out)
{
    for (uint32_t i = first_option; i < context->arguments_count; i += 2) {
        struct slice word = context->arguments[i];
        if ((context->command->id == COMMAND_HSCAN && slice_is_word(word, "novalues")) ||
            (context->command->id == COMMAND_ZSCAN && slice_is_word(word, "noscores") &&
             command_knows_small_options(context))) {
            out->is_without_values = true;
            i--; /* it has no value */
            continue;
        }
        bool has_value = i + 1 < context->arguments_count;
        if (has_value && slice_is_word(word, "count")) {
            if (!command_read_int64(context, i + 1, &out->count)) {
                return false;
            }
            if (out->count < 1) {
                command_refuse_syntax(context);
                return false;
            }
        } else if (has_value && slice_is_word(word, "match")) {
            out->pattern = context->arguments[i + 1];
            out->matches_all = slice_equals(out->pattern, SLICE_LITERAL("*"));
        } else if (has_value && allows_type && slice_is_word(word, "type")) {
            out->has_type = true;
            out->type_name = context->arguments[i + 1];
        } else {
            command_refuse_syntax(context);
            return false;
        }
    }
    return true;
}

bool scan_matches(const struct command_context *context, const struct scan_options *options,
                  struct slice name)
{
    uint64_t steps = options->matches_all ? 0 : glob_steps(options->pattern, name.size);
    return command_spend(context, METER_LOOKUP_STEPS + steps) &&
           (options->matches_all || glob_matches(options->pattern, name, false));
}

void scan_put_cursor_before(struct reply *reply, size_t begin, uint64_t cursor)
{
    char text[NUMBER_INT64_BYTES];
    struct buf bytes;
    buf_init(&bytes);
    struct reply prefix = {.out = &bytes, .protocol = reply->protocol};
    reply_array(&prefix, 2);
    reply_bulk(&prefix, slice_of(text, number_format_uint64(cursor, text)));
    struct slice written = buf_slice(&bytes);
    buf_insert(reply->out, begin, written.bytes, written.size);
    buf_deinit(&bytes);
}

struct element_filter {
    const struct command_context *context;
    struct reply *reply;
    const struct scan_options *options;
    scan_reply_entry *reply_entry;
    const struct hash_table *hash; /* NULL: it is none, and all its elements are there */
    bool is_small;
    uint64_t replied;
};

static void filter_element(struct element_filter *filter, const struct element *element)
{
    if ((filter->hash != NULL && !hash_table_is_living(filter->hash, element->member)) ||
        !scan_matches(filter->context, filter->options, element->member)) {
        return;
    }
    if (filter->options->is_without_values) {
        reply_bulk(filter->reply, element->member);
        filter->replied++;
    } else {
        filter->replied += filter->reply_entry(filter->reply, element, filter->is_small);
    }
}

static void walk_positions(struct element_filter *filter, const struct container *container,
                           uint64_t first, uint64_t end)
{
    struct element_walk walk;
    element_walk_begin(&walk, container, first);
    for (uint64_t i = first; i < end; i++) {
        filter_element(filter, element_walk_next(&walk));
    }
}

static void walk_ranks(struct element_filter *filter, const struct sorted_set *set)
{
    struct sorted_walk walk;
    sorted_walk_begin(&walk, set, 0, false);
    for (const struct element *element; (element = sorted_walk_next(&walk)) != NULL;) {
        filter_element(filter, element);
    }
}

static void walk_integers(struct element_filter *filter, const struct container *set)
{
    struct listed listed = {0};
    struct element element = {.score = 0};
    listed_fill(&listed, set);
    for (uint32_t i = 0; i < listed.count; i++) {
        element.member = element_format(listed.integers[i], &element.member_scratch);
        filter_element(filter, &element);
    }
    listed_deinit(&listed);
}

/* As Redis, a small container is walked in one call, whatever COUNT and the cursor say. */
static void walk_all(struct element_filter *filter, const struct container *container)
{
    if (container->type == VALUE_TYPE_ZSET) {
        walk_ranks(filter, sorted_set_of_const(container));
    } else if (container->type == VALUE_TYPE_SET) {
        walk_integers(filter, container);
    } else {
        walk_positions(filter, container, 0, container_count(container));
    }
}

/* Whether Redis 7.2 and later would hold a set in a listpack, and so return it in one call. */
static bool is_short_set(const struct command_context *context, const struct container *container)
{
    enum { MEMBERS_MAX = 128, MEMBER_BYTES_MAX = 64 };
    const uint64_t count = container_count(container);
    if (container->type != VALUE_TYPE_SET || count > MEMBERS_MAX || context->is_redis_7_0 ||
        keyspace_level(context->keyspace) < LEVEL_STACK_REPLIES) {
        return false;
    }
    struct element_walk walk;
    element_walk_begin(&walk, container, 0);
    command_charge(context, count);
    for (uint64_t i = 0; i < count; i++) {
        if (element_walk_next(&walk)->member.size > MEMBER_BYTES_MAX) {
            return false;
        }
    }
    return true;
}

/* Returns the next cursor. */
static uint64_t walk_some(struct element_filter *filter, const struct container *container)
{
    const uint64_t count =
        is_short_set(filter->context, container) ? UINT64_MAX : (uint64_t)filter->options->count;
    uint64_t end = 0;
    uint64_t first = elements_scan(container, filter->options->cursor, count, &end);
    walk_positions(filter, container, first, end);
    return first;
}

void scan_elements(struct command_context *context, enum value_type type,
                   scan_reply_entry *reply_entry)
{
    struct scan_options options;
    const struct container *container = NULL;
    if (!scan_read_cursor(context, 2, &options) ||
        !command_find_container(context, 1, type, &container)) {
        return;
    }
    if (container == NULL) {
        reply_array(context->reply, 2);
        reply_bulk_string(context->reply, "0");
        reply_array(context->reply, 0);
        return;
    }
    if (!scan_read_options(context, 3, false, &options)) {
        return;
    }
    struct element_filter filter = {.context = context,
                                    .reply = context->reply,
                                    .options = &options,
                                    .reply_entry = reply_entry,
                                    .hash = type == VALUE_TYPE_HASH ? hash_table_of_const(container)
                                                                    : NULL,
                                    .is_small = listed_is_small(container)};
    uint64_t cursor = 0;
    size_t begin = reply_deferred_begin(context->reply);
    if (filter.is_small) {
        walk_all(&filter, container);
    } else {
        cursor = walk_some(&filter, container);
    }
    reply_deferred_array(context->reply, begin, filter.replied);
    scan_put_cursor_before(context->reply, begin, cursor);
}
