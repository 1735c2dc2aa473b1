/* t_dump.c -- DUMP and RESTORE: values in the form of a Redis database file. */
#include "command/command_events.h"
#include "command/command_handlers.h"
#include "command/command_support.h"
#include "command/later_commands.h"
#include "command/meter.h"
#include "command/module_types.h"
#include "command/rdb/dump.h"
#include "kv/keyspace/keyspace_cost.h"
#include "kv/types/container_types.h"

enum {
    FREQUENCY_MAX = 255,
    /* A payload is copied and has a checksum. */
    PAYLOAD_BYTES_A_STEP = 4,
    /* A codec that converts needs working memory, and its result may be larger than its input. */
    CONVERTED_COPIES = 3,
};

/* Pays for turning this many bytes of a value into a payload, or of a payload into a value. */
static bool may_convert(const struct command_context *context, enum value_type type, uint64_t bytes)
{
    const uint64_t codec_steps = value_operations_of(type)->codec_steps;
    return command_may_allocate(context, codec_steps == 0 ? bytes : bytes * CONVERTED_COPIES) &&
           command_spend(context, bytes / PAYLOAD_BYTES_A_STEP + bytes * codec_steps);
}

static bool may_write(const struct command_context *context, const struct value *value,
                      uint64_t bytes)
{
    const struct module_type *module = module_type_of(value->type);
    const struct module_price price = module != NULL && module->codec.price_writing != NULL
                                          ? module->codec.price_writing(value->container)
                                          : (struct module_price){0};
    return may_convert(context, value->type, bytes + price.bytes) &&
           (price.steps == 0 || command_spend(context, price.steps));
}

void handle_dump(struct command_context *context)
{
    const struct item *item = command_find(context, 1);
    if (item == NULL) {
        reply_null(context->reply);
        return;
    }
    uint64_t bytes = keyspace_item_data_bytes(item);
    struct value value = keyspace_item_value(context->keyspace, item);
    if (!may_write(context, &value, bytes)) {
        return;
    }
    size_t begin = reply_bulk_begin(context->reply);
    if (value.type == VALUE_TYPE_STREAM && keyspace_level(context->keyspace) < LEVEL_STREAM_DUMP) {
        dump_write_former_stream(&value, context->reply->out);
    } else {
        dump_write(&value, keyspace_epoch(context->keyspace), context->reply->out);
    }
    reply_bulk_end(context->reply, begin);
}

struct restore_options {
    bool replaces;
    bool is_absolute;
    int64_t idle_s;    /* -1: not given */
    int64_t frequency; /* -1: not given */
};

static bool read_hint(struct command_context *context, uint32_t argument, int64_t max,
                      const char *error, int64_t *out)
{
    if (!command_read_int64(context, argument, out)) {
        return false;
    }
    if (*out < 0 || *out > max) {
        reply_error(context->reply, error);
        return false;
    }
    return true;
}

static bool read_options(struct command_context *context, struct restore_options *options)
{
    *options = (struct restore_options){.idle_s = -1, .frequency = -1};
    for (uint32_t i = 4; i < context->arguments_count; i++) {
        struct slice word = context->arguments[i];
        bool has_more = i + 1 < context->arguments_count;
        if (slice_is_word(word, "replace")) {
            options->replaces = true;
        } else if (slice_is_word(word, "absttl")) {
            options->is_absolute = true;
        } else if (slice_is_word(word, "idletime") && has_more && options->frequency == -1) {
            if (!read_hint(context, ++i, INT64_MAX, "ERR Invalid IDLETIME value, must be >= 0",
                           &options->idle_s)) {
                return false;
            }
        } else if (slice_is_word(word, "freq") && has_more && options->idle_s == -1) {
            if (!read_hint(context, ++i, FREQUENCY_MAX,
                           "ERR Invalid FREQ value, must be >= 0 and <= 255",
                           &options->frequency)) {
                return false;
            }
        } else {
            command_refuse_syntax(context);
            return false;
        }
    }
    return true;
}

/* Reads the time to live, of which 0 is none. One that ends beyond all time is as long as there is:
 * Redis answers OK as well, but takes it for over and keeps nothing. */
static bool read_expiry(struct command_context *context, bool is_absolute, int64_t *expiry_ms)
{
    int64_t ttl = 0;
    if (!command_read_int64(context, 2, &ttl)) {
        return false;
    }
    if (ttl < 0) {
        reply_error(context->reply, "ERR Invalid TTL value, must be >= 0");
        return false;
    }
    int64_t base_ms = is_absolute ? keyspace_epoch(context->keyspace) : context->now_ms;
    *expiry_ms = KEYSPACE_NEVER;
    return ttl == 0 || command_expiry_at(ttl, base_ms, expiry_ms) ||
           command_expiry_at(ttl, 0, expiry_ms);
}

/* Puts what was read in the place of what the key holds. */
static void put_value(struct command_context *context, struct dump_value *value, int64_t expiry_ms,
                      bool is_taken)
{
    struct slice key = context->arguments[1];
    if (expiry_ms <=
        keyspace_due_ms(context->keyspace)) { /* it is over already: only the old value goes */
        if (is_taken) {
            (void)keyspace_delete(context->keyspace, context->database, key);
            command_notify(context, NOTIFY_GENERIC, "del", key);
        }
        return;
    }
    if (is_taken) {
        command_notify(context, NOTIFY_NEW, "new", key); /* removed and added, in Redis */
    }
    const struct overwrite overwrite =
        command_find_overwrite(context, context->database, key, value->type);
    if (value->type == VALUE_TYPE_STRING) {
        struct value text = value_of_text(buf_slice(&value->text));
        command_store(context, 1, &text, expiry_ms);
    } else {
        keyspace_set_container(context->keyspace, context->database, key, value->container,
                               expiry_ms);
        value->container = NULL;
    }
    command_notify(context, NOTIFY_GENERIC, "restore", key);
    command_notify_overwrite(context, &overwrite);
    command_signal_ready(context, key);
}

/* This node notes either when keys are used or how often: the hint about the other is passed over.
 */
static void set_use(struct command_context *context, const struct restore_options *options)
{
    bool is_counting = keyspace_counts_access(context->keyspace);
    if (is_counting && options->frequency >= 0) {
        keyspace_set_frequency(context->keyspace, context->database, context->arguments[1],
                               (uint8_t)options->frequency);
    } else if (!is_counting && options->idle_s > 0) {
        keyspace_set_idle(context->keyspace, context->database, context->arguments[1],
                          (uint64_t)options->idle_s);
    }
}

/* A module's value is paid for before its codec runs. */
static bool may_read(const struct command_context *context, struct slice payload)
{
    uint64_t bytes = 0;
    const enum value_type type = dump_measure_module(context->keyspace, payload, &bytes);
    return type == VALUE_TYPE_COUNT || may_convert(context, type, bytes);
}

static void refuse_payload(const struct command_context *context, const char *problem)
{
    if (problem == NULL) {
        reply_error(context->reply, "ERR Bad data format");
    } else {
        reply_error_format(context->reply, "ERR Bad data format: %s", problem);
    }
}

/* A compressed payload can be much smaller than its value. */
static bool may_store(const struct command_context *context, const struct dump_value *value)
{
    if (value->type == VALUE_TYPE_STRING) {
        return command_may_lengthen(context, buf_size(&value->text)) &&
               command_may_grow(context, buf_size(&value->text));
    }
    command_charge(context,
                   container_count(value->container) * container_change_steps(value->type));
    return command_may_grow(context, container_data_bytes(value->container));
}

void handle_restore(struct command_context *context)
{
    struct restore_options options;
    int64_t expiry_ms = KEYSPACE_NEVER;
    if (!read_options(context, &options)) {
        return;
    }
    bool is_taken = command_find(context, 1) != NULL;
    if (is_taken && !options.replaces) {
        reply_error(context->reply, "BUSYKEY Target key name already exists.");
        return;
    }
    if (!read_expiry(context, options.is_absolute, &expiry_ms)) {
        return;
    }
    command_charge(context, context->arguments[3].size / PAYLOAD_BYTES_A_STEP);
    if (!dump_is_intact(context->arguments[3], keyspace_level(context->keyspace)) ||
        (dump_is_later(context->arguments[3]) && !command_knows_later(context))) {
        reply_error(context->reply, "ERR DUMP payload version or checksum are wrong");
        return;
    }
    if (!may_read(context, context->arguments[3])) {
        return;
    }
    struct dump_value value;
    if (dump_read_for(context, context->keyspace, context->arguments[3], &value) != RESULT_OK) {
        refuse_payload(context, value.problem);
    } else if (may_store(context, &value)) {
        int64_t due_ms = keyspace_due_ms(context->keyspace);
        expiry_ms = value.is_over ? due_ms : expiry_ms;
        put_value(context, &value, expiry_ms, is_taken);
        if (expiry_ms > due_ms) {
            set_use(context, &options);
        }
        reply_ok(context->reply);
    }
    dump_release(&value);
}
