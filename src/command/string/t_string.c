/* t_string.c -- whole strings: SET and its relatives, GET and its relatives, MGET, MSET. */
#include "command/command_events.h"
#include "command/command_handlers.h"
#include "command/command_support.h"
#include "command/expiry_options.h"
#include "command/meter.h"
#include "command/string/string_condition.h"

struct set_options {
    struct string_condition condition;
    bool returns_old; /* GET */
    struct expiry_options expiry;
};

static bool parse_set_options(struct command_context *context, struct set_options *options)
{
    for (uint32_t i = 3; i < context->arguments_count; i++) {
        if (slice_is_word(context->arguments[i], "get")) {
            options->returns_old = true;
        } else if (!string_condition_take(&options->condition, context, &i) &&
                   !expiry_options_take(&options->expiry, context, &i, "keepttl")) {
            command_refuse_syntax(context);
            return false;
        }
    }
    return string_condition_check(&options->condition, context);
}

/* Stores the text of one argument as the value of the key that another is, to expire at expiry_ms.
 * A time that is not in the future leaves no key behind, as if it had been set and had expired at
 * once. */
static void set_text_at(struct command_context *context, uint32_t key_argument,
                        uint32_t value_argument, int64_t expiry_ms)
{
    struct slice key = context->arguments[key_argument];
    bool has_time = expiry_ms != KEYSPACE_KEEP_EXPIRY && expiry_ms != KEYSPACE_NEVER;
    bool is_over = has_time && expiry_ms <= keyspace_due_ms(context->keyspace);
    if (is_over) {
        (void)keyspace_delete(context->keyspace, context->database, key);
    } else {
        struct value value = value_of_text(context->arguments[value_argument]);
        command_announce_overwrite(context, key, VALUE_TYPE_STRING);
        command_store(context, key_argument, &value, expiry_ms);
    }
    command_notify(context, NOTIFY_STRING, "set", key);
    if (has_time) {
        command_notify(context, NOTIFY_GENERIC, "expire", key);
    }
    if (is_over) {
        command_notify(context, NOTIFY_EXPIRED, "expired", key);
    }
}

static void set_text(struct command_context *context, uint32_t value_argument, int64_t expiry_ms)
{
    set_text_at(context, 1, value_argument, expiry_ms);
}

void handle_set(struct command_context *context)
{
    struct set_options options = {0};
    if (!parse_set_options(context, &options)) {
        return;
    }
    int64_t expiry_ms = KEYSPACE_NEVER;
    if (!expiry_options_resolve(&options.expiry, context, &expiry_ms)) {
        return;
    }
    struct command_string old = {.item = NULL};
    if (!options.returns_old && !string_condition_compares(&options.condition)) {
        old.item = command_find(context, 1);
    } else if (!command_find_string(context, 1, &old)) {
        return;
    }
    bool may_set = string_condition_holds(&options.condition, context, old.item != NULL, old.text);
    if (options.returns_old) {
        command_reply_string(context, &old);
    }
    if (may_set) {
        set_text(context, 2, expiry_ms);
    }
    if (!options.returns_old && may_set) {
        reply_ok(context->reply);
    } else if (!options.returns_old) {
        reply_null(context->reply);
    }
}

void handle_setnx(struct command_context *context)
{
    bool exists = command_find(context, 1) != NULL;
    if (!exists) {
        set_text(context, 2, KEYSPACE_NEVER);
    }
    reply_integer(context->reply, exists ? 0 : 1);
}

static void set_with_time(struct command_context *context, enum expiry_unit unit)
{
    struct expiry_options options = {.kind = EXPIRY_RELATIVE, .unit = unit, .argument = 2};
    int64_t expiry_ms = KEYSPACE_NEVER;
    if (!expiry_options_resolve(&options, context, &expiry_ms)) {
        return;
    }
    (void)command_find(context, 1);
    set_text(context, 3, expiry_ms);
    reply_ok(context->reply);
}

void handle_setex(struct command_context *context)
{
    set_with_time(context, EXPIRY_SECONDS);
}

void handle_psetex(struct command_context *context)
{
    set_with_time(context, EXPIRY_MILLISECONDS);
}

void handle_get(struct command_context *context)
{
    struct command_string string;
    if (command_find_string(context, 1, &string)) {
        command_reply_string(context, &string);
    }
}

void handle_getset(struct command_context *context)
{
    struct command_string old;
    if (command_find_string(context, 1, &old)) {
        command_reply_string(context, &old);
        set_text(context, 2, KEYSPACE_NEVER);
    }
}

void handle_getdel(struct command_context *context)
{
    struct command_string old;
    if (command_find_string(context, 1, &old)) {
        command_reply_string(context, &old);
        if (keyspace_delete(context->keyspace, context->database, context->arguments[1])) {
            command_notify(context, NOTIFY_GENERIC, "del", context->arguments[1]);
        }
    }
}

void handle_getex(struct command_context *context)
{
    struct expiry_options options = {0};
    for (uint32_t i = 2; i < context->arguments_count; i++) {
        if (!expiry_options_take(&options, context, &i, "persist")) {
            command_refuse_syntax(context);
            return;
        }
    }
    struct command_string string;
    if (!command_find_string(context, 1, &string)) {
        return;
    }
    if (string.item == NULL) {
        reply_null(context->reply);
        return;
    }
    int64_t expiry_ms = KEYSPACE_NEVER;
    if (!expiry_options_resolve(&options, context, &expiry_ms)) {
        return;
    }
    command_reply_string(context, &string);
    struct slice key = context->arguments[1];
    if (options.kind == EXPIRY_NONE) {
        return;
    }
    if (options.kind == EXPIRY_WORD) { /* PERSIST */
        if (keyspace_item_expiry(string.item) != KEYSPACE_NEVER) {
            keyspace_set_expiry(context->keyspace, context->database, key, KEYSPACE_NEVER);
            command_notify(context, NOTIFY_GENERIC, "persist", key);
        }
    } else {
        command_expire(context, key, expiry_ms);
    }
}

void handle_mget(struct command_context *context)
{
    reply_array(context->reply, context->arguments_count - 1);
    for (uint32_t i = 1; i < context->arguments_count; i++) {
        command_prefetch(context, i, 1);
        const struct item *item = command_find(context, i);
        struct value value = {.type = VALUE_TYPE_COUNT};
        if (item != NULL) {
            value = keyspace_item_value(context->keyspace, item);
        }
        if (value.type != VALUE_TYPE_STRING) {
            reply_null(context->reply);
            continue;
        }
        char scratch[NUMBER_INT64_BYTES];
        reply_bulk(context->reply, value_text(&value, scratch));
    }
}

/* MSET's arguments come in pairs behind the name. */
bool command_check_pairs(struct command_context *context)
{
    if (context->arguments_count % 2 == 0) {
        command_refuse_count(context->command, context->reply);
        return false;
    }
    return true;
}

static void set_pairs(struct command_context *context)
{
    for (uint32_t i = 1; i < context->arguments_count; i += 2) {
        command_prefetch(context, i, 2);
        struct value value = value_of_text(context->arguments[i + 1]);
        (void)command_find(context, i);
        command_announce_overwrite(context, context->arguments[i], VALUE_TYPE_STRING);
        command_store(context, i, &value, KEYSPACE_NEVER);
        command_notify(context, NOTIFY_STRING, "set", context->arguments[i]);
        command_pause_for_indexes(context);
    }
}

void handle_mset(struct command_context *context)
{
    if (command_check_pairs(context)) {
        set_pairs(context);
        reply_ok(context->reply);
    }
}

void handle_msetnx(struct command_context *context)
{
    if (!command_check_pairs(context)) {
        return;
    }
    for (uint32_t i = 1; i < context->arguments_count; i += 2) {
        command_prefetch(context, i, 2);
        if (command_find(context, i) != NULL) {
            reply_integer(context->reply, 0);
            return;
        }
    }
    set_pairs(context);
    reply_integer(context->reply, 1);
}

/* ---- MSETEX ---- */

struct many_options {
    uint32_t keys_count;
    struct string_condition condition; /* NX or XX, of all keys together */
    struct expiry_options expiry;
};

/* Reads "numkeys (key value)... options". */
static bool read_many(struct command_context *context, struct many_options *out)
{
    uint32_t pairs_max = (context->arguments_count - 2) / 2;
    if (!command_read_keys_count(context, 1, &out->keys_count)) {
        return false;
    }
    if (out->keys_count > pairs_max) {
        command_refuse_count(context->command, context->reply);
        return false;
    }
    for (uint32_t i = 2 + 2 * out->keys_count; i < context->arguments_count; i++) {
        bool is_good = string_condition_take(&out->condition, context, &i)
                           ? !string_condition_compares(&out->condition)
                           : expiry_options_take(&out->expiry, context, &i, "keepttl");
        if (!is_good) {
            command_refuse_syntax(context);
            return false;
        }
    }
    return true;
}

void handle_msetex(struct command_context *context)
{
    struct many_options options = {0};
    int64_t expiry_ms = KEYSPACE_NEVER;
    if (!read_many(context, &options) ||
        !expiry_options_resolve(&options.expiry, context, &expiry_ms)) {
        return;
    }
    uint32_t end = 2 + 2 * options.keys_count;
    for (uint32_t i = 2; i < end; i += 2) {
        bool is_there = command_find(context, i) != NULL;
        if (!string_condition_holds(&options.condition, context, is_there, slice_of(NULL, 0))) {
            reply_integer(context->reply, 0);
            return;
        }
    }
    for (uint32_t i = 2; i < end; i += 2) {
        set_text_at(context, i, i + 1, expiry_ms);
    }
    reply_integer(context->reply, 1);
}
