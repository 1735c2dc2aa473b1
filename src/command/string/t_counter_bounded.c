/* t_counter_bounded.c -- INCREX, which adds to a number within bounds and sets its expiry. */
#include "command/command_events.h"
#include "command/command_handlers.h"
#include "command/command_support.h"
#include "command/expiry_options.h"
#include "command/float_sum.h"
#include "command/meter.h"

#define ERROR_CROSSED_BOUNDS "ERR LBOUND can't be greater than UBOUND"
#define ERROR_INFINITE "ERR value or increment would produce Infinity"

struct increment {
    /* The arguments that hold these numbers, or 0. */
    uint32_t by;
    uint32_t lower;
    uint32_t upper;
    bool is_float;
    bool saturates;
    bool only_if_absent;  /* NX, of Valkey */
    bool only_if_present; /* XX, of Valkey */
    bool keeps_expiry;    /* ENX */
    struct expiry_options expiry;
    int64_t expiry_ms;
};

static bool refuse_increment(struct command_context *context, const char *error)
{
    reply_error(context->reply, error);
    return false;
}

/* Takes the option at *at, and moves to its last argument. False: a syntax error. */
static bool take_increment_option(const struct command_context *context, uint32_t *at,
                                  struct increment *out)
{
    const struct slice word = context->arguments[*at];
    const bool is_float = slice_is_word(word, "byfloat");
    uint32_t *number = is_float || slice_is_word(word, "byint") ? &out->by
                       : slice_is_word(word, "ubound")          ? &out->upper
                       : slice_is_word(word, "lbound")          ? &out->lower
                                                                : NULL;
    if (number != NULL) {
        const bool is_first = *number == 0;
        out->is_float |= is_float;
        *number = ++*at;
        return is_first && *at < context->arguments_count;
    }
    bool *flag = slice_is_word(word, "enx")        ? &out->keeps_expiry
                 : slice_is_word(word, "saturate") ? &out->saturates
                 : slice_is_word(word, "nx")       ? &out->only_if_absent
                 : slice_is_word(word, "xx")       ? &out->only_if_present
                                                   : NULL;
    if (flag == NULL) {
        return expiry_options_take(&out->expiry, context, at, "persist");
    }
    *flag = true;
    return true;
}

static bool read_increment(struct command_context *context, struct increment *out)
{
    bool is_valid = true;
    for (uint32_t i = 2; is_valid && i < context->arguments_count; i++) {
        is_valid = take_increment_option(context, &i, out);
    }
    if (!is_valid || (out->only_if_absent && out->only_if_present) ||
        (out->keeps_expiry && out->expiry.kind == EXPIRY_WORD)) {
        command_refuse_syntax(context);
        return false;
    }
    if (out->keeps_expiry && out->expiry.kind == EXPIRY_NONE) {
        return refuse_increment(context, "ERR ENX flag requires an expiration");
    }
    return expiry_options_resolve(&out->expiry, context, &out->expiry_ms);
}

static bool is_increment_barred(const struct increment *increment, const struct item *item)
{
    return item != NULL ? increment->only_if_absent : increment->only_if_present;
}

/* Only an increment that is applied changes the expiry. item is the key before it. */
static void store_sum(struct command_context *context, const struct increment *increment,
                      const struct item *item, const struct value *sum)
{
    const struct slice key = context->arguments[1];
    const bool has_expiry = item != NULL && keyspace_item_expiry(item) != KEYSPACE_NEVER;
    const bool persists = increment->expiry.kind == EXPIRY_WORD;
    const bool expires = increment->expiry.kind != EXPIRY_NONE && !persists &&
                         !(increment->keeps_expiry && has_expiry);
    const bool is_over = expires && increment->expiry_ms <= keyspace_due_ms(context->keyspace);
    command_store(context, 1, sum,
                  expires && !is_over ? increment->expiry_ms
                  : persists          ? KEYSPACE_NEVER
                                      : KEYSPACE_KEEP_EXPIRY);
    command_notify(context, NOTIFY_STRING, increment->is_float ? "incrbyfloat" : "incrby", key);
    if (is_over) {
        command_expire(context, key, increment->expiry_ms);
    } else if (expires || (persists && has_expiry)) {
        command_notify(context, NOTIFY_GENERIC, expires ? "expire" : "persist", key);
    }
}

/* ---- Integers ---- */

static bool read_optional_integer(struct command_context *context, uint32_t argument, int64_t *out)
{
    return argument == 0 || command_read_int64(context, argument, out);
}

static bool add_bounded_integer(struct command_context *context, const struct increment *increment)
{
    int64_t by = 1, lower = INT64_MIN, upper = INT64_MAX, number = 0, sum = 0;
    struct command_string string;
    if (!read_optional_integer(context, increment->by, &by) ||
        !read_optional_integer(context, increment->lower, &lower) ||
        !read_optional_integer(context, increment->upper, &upper)) {
        return false;
    }
    if (lower > upper) {
        return refuse_increment(context, ERROR_CROSSED_BOUNDS);
    }
    if (!command_find_string(context, 1, &string)) {
        return false;
    }
    if (string.item != NULL && string.value.encoding == VALUE_ENCODING_INT) {
        number = string.value.integer;
    } else if (string.item != NULL && !number_parse_int64(string.text, &number)) {
        return refuse_increment(context, "ERR value is not an integer or out of range");
    }
    const bool overflows = __builtin_add_overflow(number, by, &sum);
    const bool is_outside = overflows || sum < lower || sum > upper;
    const bool applies =
        !is_increment_barred(increment, string.item) && (!is_outside || increment->saturates);
    if (applies && is_outside) {
        sum = (overflows ? by < 0 : sum < lower) ? lower : upper;
        if (__builtin_sub_overflow(sum, number, &by)) {
            return refuse_increment(context, "ERR applied increment would overflow");
        }
    }
    if (applies) {
        const struct value value = value_of_integer(sum);
        store_sum(context, increment, string.item, &value);
    }
    reply_array(context->reply, 2);
    reply_integer(context->reply, applies ? sum : number);
    reply_integer(context->reply, applies ? by : 0);
    return true;
}

/* ---- Floating-point numbers ---- */

static bool read_float(struct command_context *context, struct slice text, struct extended *out)
{
    struct addend addend;
    if (!float_sum_read(context, text, &addend)) {
        return refuse_increment(context, "ERR value is not a valid float");
    }
    *out = addend.value;
    return true;
}

/* A missing or infinite bound is the largest finite number of its sign. */
static bool read_bound(struct command_context *context, uint32_t argument, struct extended *out)
{
    if (argument != 0 && !read_float(context, context->arguments[argument], out)) {
        return false;
    }
    *out = argument == 0 || out->is_infinite ? extended_largest(out->is_negative) : *out;
    return true;
}

static bool add_bounded_float(struct command_context *context, const struct increment *increment)
{
    enum { FORMAT_STEPS = 600 }; /* for two numbers; INCRBYFLOAT pays half of it */
    struct extended by, sum, lower = {.is_negative = true}, upper = {0}, number = {0};
    struct command_string string;
    if (!read_float(context, context->arguments[increment->by], &by) ||
        !read_bound(context, increment->lower, &lower) ||
        !read_bound(context, increment->upper, &upper)) {
        return false;
    }
    if (extended_is_less(upper, lower)) {
        return refuse_increment(context, ERROR_CROSSED_BOUNDS);
    }
    if (!command_spend(context, FORMAT_STEPS) || !command_find_string(context, 1, &string) ||
        (string.item != NULL && !read_float(context, string.text, &number))) {
        return false;
    }
    if (number.is_infinite || by.is_infinite) {
        return refuse_increment(context, ERROR_INFINITE);
    }
    const bool overflows = !extended_add(number, by, &sum);
    const bool is_low = overflows ? by.is_negative : extended_is_less(sum, lower);
    const bool is_outside = overflows || is_low || extended_is_less(upper, sum);
    const bool applies =
        !is_increment_barred(increment, string.item) && (!is_outside || increment->saturates);
    if (applies && is_outside) {
        sum = is_low ? lower : upper;
        number.is_negative = !number.is_negative;
        if (!extended_add(sum, number, &by)) {
            return refuse_increment(context, ERROR_INFINITE);
        }
    }
    char buffer[EXTENDED_TEXT_BYTES];
    const struct slice text = slice_of(buffer, extended_format(applies ? sum : number, buffer));
    if (applies) {
        const struct value value = value_of_bytes(text);
        store_sum(context, increment, string.item, &value);
    }
    reply_array(context->reply, 2);
    reply_decimal(context->reply, text);
    reply_decimal(context->reply,
                  applies ? slice_of(buffer, extended_format(by, buffer)) : SLICE_LITERAL("0"));
    return true;
}

void handle_increx(struct command_context *context)
{
    struct increment increment = {0};
    if (read_increment(context, &increment)) {
        (void)(increment.is_float ? add_bounded_float : add_bounded_integer)(context, &increment);
    }
}
