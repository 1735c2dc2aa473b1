/* t_hash_fields.c -- several fields read or set, and their times with them: HGETEX, HSETEX and
 * HGETDEL.
 */
#include "command/collection/field_arguments.h"
#include "command/command_events.h"
#include "command/command_handlers.h"
#include "command/later_commands.h"

/* Replies with a field of a hash that is being changed; returns whether it is there. */
static bool reply_value(struct command_context *context, const struct hash_table *hash,
                        struct slice field)
{
    struct slice value;
    struct element_scratch scratch;
    if (!hash_table_get(hash, field, &value, &scratch)) {
        reply_null(context->reply);
        return false;
    }
    reply_bulk(context->reply, value);
    return true;
}

/* ---- HGETDEL ---- */

void handle_hgetdel(struct command_context *context)
{
    const struct hash_table *found = NULL;
    struct field_arguments fields;
    if (!command_find_hash(context, &found) ||
        !command_read_fields(context, 2, FIELDS_COUNT_ERROR, &fields)) {
        return;
    }
    struct keyspace_change change;
    struct hash_table *hash =
        command_begin_fields(context, found, fields.count, reply_null, &change);
    if (hash == NULL) {
        return;
    }
    uint32_t removed = 0;
    for (uint32_t i = 0; i < fields.count; i++) {
        struct slice field = context->arguments[fields.first + i];
        removed += reply_value(context, hash, field) && hash_table_remove(hash, field, true);
    }
    command_end_fields(context, &change, NULL, removed > 0);
}

/* ---- HGETEX ---- */

/* What HGETEX does to times. */
struct get_options {
    bool changes_times;
    int64_t time_ms; /* FIELD_NEVER: PERSIST */
    struct field_arguments fields;
};

static bool read_get_options(struct command_context *context, struct get_options *out)
{
    int64_t base_ms = 0;
    int64_t unit_ms = 0;
    uint32_t argument = 2;
    *out = (struct get_options){.time_ms = FIELD_NEVER};
    if (slice_is_word(context->arguments[2], "persist")) {
        out->changes_times = true;
        argument = 3;
    } else if (command_take_field_unit(context, context->arguments[2], &base_ms, &unit_ms)) {
        if (!command_read_field_time(context, 3, base_ms, unit_ms, &out->time_ms)) {
            return false;
        }
        out->changes_times = true;
        argument = 4;
    }
    return command_read_fields(context, argument, FIELDS_COUNT_ERROR, &out->fields);
}

void handle_hgetex(struct command_context *context)
{
    const struct hash_table *found = NULL;
    struct get_options options;
    if (!command_find_hash(context, &found) || !read_get_options(context, &options)) {
        return;
    }
    struct keyspace_change change;
    struct hash_table *hash =
        command_begin_fields(context, found, options.fields.count, reply_null, &change);
    if (hash == NULL) {
        return;
    }
    uint32_t changed = 0;
    uint32_t removed = 0;
    for (uint32_t i = 0; i < options.fields.count; i++) {
        struct slice field = context->arguments[options.fields.first + i];
        int64_t time_ms = FIELD_NEVER;
        if (!reply_value(context, hash, field) || !options.changes_times) {
            continue;
        }
        bool is_there = hash_table_get_time(hash, field, &time_ms);
        if (is_there && (options.time_ms != FIELD_NEVER || time_ms != FIELD_NEVER)) {
            bool stays = command_expire_field(context, hash, field, options.time_ms);
            changed += stays;
            removed += !stays;
        }
    }
    const char *event = options.time_ms == FIELD_NEVER ? "hpersist" : "hexpire";
    command_end_fields(context, &change, changed > 0 ? event : NULL, removed > 0);
}

/* ---- HSETEX ---- */

struct set_options {
    bool only_if_absent;  /* FNX: none of the fields */
    bool only_if_present; /* FXX: all of them */
    bool needs_no_key;    /* NX */
    bool needs_key;       /* XX */
    bool keeps_times;     /* KEEPTTL */
    bool has_time;
    int64_t time_ms;
    struct field_arguments pairs; /* so many, and where the first one begins */
};

static bool refuse(struct command_context *context, const char *error)
{
    reply_error(context->reply, error);
    return false;
}

/* Reads what is behind FIELDS: a number, and so many fields with values, to the last argument. */
static bool read_pairs(struct command_context *context, uint32_t argument, struct set_options *out)
{
    int64_t count = 0;
    if (argument == context->arguments_count) {
        command_refuse_count(context->command, context->reply);
        return false;
    }
    if (!number_parse_int64(context->arguments[argument], &count) || count < 1 ||
        count > INT32_MAX) {
        return refuse(context, "ERR invalid number of fields");
    }
    if (context->arguments_count - argument - 1 != 2 * count) {
        command_refuse_count(context->command, context->reply);
        return false;
    }
    out->pairs = (struct field_arguments){argument + 1, (uint32_t)count};
    return true;
}

/* Takes the option at *at, with its number, to which *at then moves on. */
static bool take_set_option(struct command_context *context, uint32_t *at, struct set_options *out)
{
    struct slice word = context->arguments[*at];
    int64_t base_ms = 0;
    int64_t unit_ms = 0;
    bool is_absent = slice_is_word(word, "fnx");
    if (is_absent || slice_is_word(word, "fxx")) {
        if (out->only_if_absent || out->only_if_present) {
            return refuse(context, "ERR Only one of FXX or FNX arguments can be specified");
        }
        out->only_if_absent = is_absent;
        out->only_if_present = !is_absent;
        return true;
    }
    const bool is_nx = slice_is_word(word, "nx");
    if ((is_nx || slice_is_word(word, "xx")) && command_knows_small_options(context)) {
        out->needs_no_key |= is_nx;
        out->needs_key |= !is_nx;
        return !(out->needs_no_key && out->needs_key) || refuse(context, "ERR syntax error");
    }
    bool keeps = slice_is_word(word, "keepttl");
    if (!keeps && !command_take_field_unit(context, word, &base_ms, &unit_ms)) {
        command_refuse_argument(context->reply, "ERR unknown argument: %.*s", word);
        return false;
    }
    if (out->keeps_times || out->has_time) {
        return refuse(context, "ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be "
                               "specified");
    }
    out->keeps_times = keeps;
    out->has_time = !keeps;
    if (keeps) {
        return true;
    }
    *at += 1;
    if (*at == context->arguments_count) {
        command_refuse_count(context->command, context->reply);
        return false;
    }
    return command_read_field_time(context, *at, base_ms, unit_ms, &out->time_ms);
}

static bool read_set_options(struct command_context *context, struct set_options *out)
{
    *out = (struct set_options){.time_ms = FIELD_NEVER};
    for (uint32_t i = 2; i < context->arguments_count; i++) {
        if (slice_is_word(context->arguments[i], "fields")) {
            return read_pairs(context, i + 1, out);
        }
        if (!take_set_option(context, &i, out)) {
            return false;
        }
    }
    command_refuse_count(context->command, context->reply);
    return false;
}

/* Whether the conditions on the key and on its fields hold. */
static bool may_set(const struct command_context *context, const struct hash_table *hash,
                    const struct set_options *options)
{
    if (hash != NULL ? options->needs_no_key : options->needs_key) {
        return false;
    }
    for (uint32_t i = 0; i < options->pairs.count; i++) {
        struct slice field = context->arguments[options->pairs.first + 2 * i];
        bool is_there = hash != NULL && hash_table_has(hash, field);
        if (is_there ? options->only_if_absent : options->only_if_present) {
            return false;
        }
    }
    return true;
}

void handle_hsetex(struct command_context *context)
{
    const struct hash_table *found = NULL;
    struct set_options options;
    if (!read_set_options(context, &options) || !command_find_hash(context, &found)) {
        return;
    }
    if (!may_set(context, found, &options)) {
        reply_integer(context->reply, 0);
        return;
    }
    struct keyspace_change change;
    struct hash_table *hash =
        hash_table_of(command_change_begin(context, 1, VALUE_TYPE_HASH, &change));
    const struct container_limits *limits = keyspace_limits(context->keyspace);
    const struct slice *pairs = &context->arguments[options.pairs.first];
    bool is_over = options.has_time && options.time_ms <= keyspace_due_ms(context->keyspace);
    for (uint32_t i = 0; i < 2 * options.pairs.count; i += 2) {
        if (options.keeps_times) {
            (void)hash_table_set_value(hash, pairs[i], pairs[i + 1], limits);
        } else {
            (void)hash_table_set(hash, pairs[i], pairs[i + 1], limits);
        }
    }
    for (uint32_t i = 0; options.has_time && i < 2 * options.pairs.count; i += 2) {
        (void)command_expire_field(context, hash, pairs[i], options.time_ms);
    }
    command_notify(context, NOTIFY_HASH, "hset", context->arguments[1]);
    command_end_fields(context, &change, options.has_time && !is_over ? "hexpire" : NULL, is_over);
    reply_integer(context->reply, 1);
}
