/* command_support.c -- arguments, look-ups and errors that handlers share. */
#include "command/command_support.h"

#include <inttypes.h>

#include "base/number.h"
#include "command/command_events.h"
#include "kv/keyspace/keyspace_cold.h"
#include "kv/keyspace/keyspace_prefetch.h"
#include "kv/keyspace/keyspace_uses.h"
#include "kv/types/hash_table.h"

bool command_check_string_size(struct command_context *context, uint64_t size)
{
    if (size > context->bulk_bytes_max) {
        reply_error(context->reply, COMMAND_ERROR_STRING_SIZE);
        return false;
    }
    return true;
}

void command_refuse_argument(struct reply *reply, const char *format, struct slice argument)
{
    reply_error_format(reply, format, (int)(argument.size < 128 ? argument.size : 128),
                       (const char *)argument.bytes);
}

void command_reply_same(struct reply *reply, uint32_t count, void (*reply_one)(struct reply *reply))
{
    reply_array(reply, count);
    for (uint32_t i = 0; i < count; i++) {
        reply_one(reply);
    }
}

void command_refuse_syntax(struct command_context *context)
{
    reply_error(context->reply, "ERR syntax error");
}

void command_refuse_expiry(struct command_context *context)
{
    reply_error_format(context->reply, "ERR invalid expire time in '%s' command",
                       context->command->name);
}

bool command_read_int64(struct command_context *context, uint32_t argument, int64_t *out)
{
    if (!number_parse_int64(context->arguments[argument], out)) {
        reply_error(context->reply, "ERR value is not an integer or out of range");
        return false;
    }
    return true;
}

bool command_read_range(struct command_context *context, uint32_t argument, int64_t min,
                        int64_t max, int64_t *out)
{
    int64_t value = 0;
    if (!command_read_int64(context, argument, &value)) {
        return false;
    }
    if (value < min || value > max) {
        reply_error_format(context->reply,
                           "ERR value is out of range, value must between %" PRId64 " and %" PRId64,
                           min, max);
        return false;
    }
    *out = value;
    return true;
}

bool command_read_int32(struct command_context *context, uint32_t argument, int32_t *out)
{
    int64_t value = 0;
    if (!command_read_range(context, argument, INT32_MIN, INT32_MAX, &value)) {
        return false;
    }
    *out = (int32_t)value;
    return true;
}

bool command_read_keys_count(struct command_context *context, uint32_t argument, uint32_t *out)
{
    int64_t count = 0;
    if (!number_parse_int64(context->arguments[argument], &count) || count < 1) {
        reply_error(context->reply, "ERR numkeys should be greater than 0");
        return false;
    }
    if (count > context->arguments_count - argument - 1) {
        reply_error(context->reply, "ERR Number of keys can't be greater than number of args");
        return false;
    }
    *out = (uint32_t)count;
    return true;
}

uint64_t command_clip_range(int64_t start, int64_t stop, uint64_t count, uint64_t *first)
{
    int64_t size = (int64_t)count;
    start = start < 0 ? start + size : start;
    stop = stop < 0 ? stop + size : stop;
    start = start < 0 ? 0 : start;
    stop = stop >= size ? size - 1 : stop;
    *first = (uint64_t)start;
    return start > stop || start >= size ? 0 : (uint64_t)(stop - start) + 1;
}

bool command_read_database(struct command_context *context, uint32_t argument, uint32_t *out)
{
    int32_t number = 0;
    if (!command_read_int32(context, argument, &number)) {
        return false;
    }
    if (number < 0 || number >= LIMIT_DATABASES) {
        reply_error(context->reply, "ERR DB index is out of range");
        return false;
    }
    *out = (uint32_t)number;
    return true;
}

static const struct item *find(struct command_context *context, uint32_t argument,
                               int64_t access_ms)
{
    struct slice key = context->arguments[argument];
    if (context->command->class == COMMAND_CLASS_WRITE) {
        return keyspace_lookup_write(context->keyspace, context->database, key);
    }
    return context->is_applied
               ? keyspace_lookup_applied(context->keyspace, context->database, key, access_ms)
               : keyspace_lookup_read(context->keyspace, context->database, key, access_ms);
}

const struct item *command_find(struct command_context *context, uint32_t argument)
{
    return find(context, argument, context->estimate_ms);
}

const struct item *command_find_untouched(struct command_context *context, uint32_t argument)
{
    return find(context, argument, KEYSPACE_UNTOUCHED);
}

void command_prefetch(const struct command_context *context, uint32_t argument, uint32_t step)
{
    struct keyspace_prefetch prefetch;
    prefetch.count = 0;
    uint32_t behind = context->arguments_count - argument;
    if ((argument - 1) / step % KEYSPACE_PREFETCH_MAX != 0 || behind <= step) {
        return;
    }
    uint32_t end = behind < KEYSPACE_PREFETCH_MAX * step ? behind : KEYSPACE_PREFETCH_MAX * step;
    for (uint32_t i = 0; i < end; i += step) {
        keyspace_prefetch_add(&prefetch, context->keyspace, context->database,
                              context->arguments[argument + i]);
    }
    keyspace_prefetch_items(&prefetch);
}

void command_refuse_type(struct command_context *context)
{
    reply_error(context->reply,
                "WRONGTYPE Operation against a key holding the wrong kind of value");
}

bool command_find_container(struct command_context *context, uint32_t argument,
                            enum value_type type, const struct container **out)
{
    const struct item *item = command_find(context, argument);
    *out = NULL;
    if (item == NULL) {
        return true;
    }
    if (keyspace_item_type(item) != type) {
        command_refuse_type(context);
        return false;
    }
    *out = keyspace_item_container(context->keyspace, item);
    return true;
}

static uint64_t length_of(const struct keyspace *keyspace, const struct item *item)
{
    char scratch[NUMBER_INT64_BYTES];
    if (keyspace_item_is_cold(item)) {
        const struct item_facts facts = keyspace_item_facts(item);
        return facts.type == VALUE_TYPE_STRING ? facts.bytes : facts.count;
    }
    const struct value value = keyspace_item_value(keyspace, item);
    return value.type == VALUE_TYPE_STRING ? value_text(&value, scratch).size
           : value.type == VALUE_TYPE_HASH
               ? hash_table_living_count(hash_table_of_const(value.container))
               : container_count(value.container);
}

void command_reply_length(struct command_context *context, enum value_type type)
{
    const struct item *item = command_find(context, 1);
    if (item != NULL && keyspace_item_type(item) != type) {
        command_refuse_type(context);
    } else {
        reply_integer(context->reply,
                      item == NULL ? 0 : (int64_t)length_of(context->keyspace, item));
    }
}

struct container *command_change_begin(struct command_context *context, uint32_t argument,
                                       enum value_type type, struct keyspace_change *change)
{
    return keyspace_change_begin(change, context->keyspace, context->database,
                                 context->arguments[argument], type);
}

bool command_find_string(struct command_context *context, uint32_t argument,
                         struct command_string *out)
{
    out->item = command_find(context, argument);
    out->value = out->item == NULL ? value_of_bytes(slice_of(NULL, 0))
                                   : keyspace_item_value(context->keyspace, out->item);
    if (out->value.type != VALUE_TYPE_STRING) {
        command_refuse_type(context);
        return false;
    }
    out->text = value_text(&out->value, out->scratch);
    return true;
}

void command_reply_string(struct command_context *context, const struct command_string *string)
{
    if (string->item == NULL) {
        reply_null(context->reply);
    } else {
        reply_bulk(context->reply, string->text);
    }
}

void command_expire(struct command_context *context, struct slice key, int64_t expiry_ms)
{
    if (expiry_ms <= keyspace_due_ms(context->keyspace)) {
        (void)keyspace_delete(context->keyspace, context->database, key);
        command_notify(context, NOTIFY_GENERIC, "del", key);
    } else {
        keyspace_set_expiry(context->keyspace, context->database, key, expiry_ms);
        command_notify(context, NOTIFY_GENERIC, "expire", key);
    }
}

void command_store(struct command_context *context, uint32_t argument, const struct value *value,
                   int64_t expiry_ms)
{
    keyspace_set(context->keyspace, context->database, context->arguments[argument], value,
                 expiry_ms);
}

void command_store_result(struct command_context *context, uint32_t argument,
                          struct container *result, const char *event)
{
    const struct slice key = context->arguments[argument];
    const enum value_type type = result->type;
    const int64_t count = (int64_t)container_count(result);
    (void)keyspace_lookup_write(context->keyspace, context->database, key);
    if (count > 0) {
        command_announce_overwrite(context, key, type);
        keyspace_set_container(context->keyspace, context->database, key, result, KEYSPACE_NEVER);
        if (type == VALUE_TYPE_SET) {
            command_notify(context, NOTIFY_SET, event, key);
        } else {
            command_notify(context, type == VALUE_TYPE_LIST ? NOTIFY_LIST : NOTIFY_ZSET, event,
                           key);
            command_signal_ready(context, key);
        }
    } else {
        container_free(result);
        if (keyspace_delete(context->keyspace, context->database, key)) {
            command_notify(context, NOTIFY_GENERIC, "del", key);
        }
    }
    reply_integer(context->reply, count);
}
