/* t_hash_counter.c -- fields that are numbers: HINCRBY and HINCRBYFLOAT. */
#include "command/collection/hash_support.h"
#include "command/command_handlers.h"
#include "command/float_sum.h"

void handle_hincrby(struct command_context *context)
{
    const struct hash_table *hash = NULL;
    struct slice field = context->arguments[2];
    struct slice text;
    struct element_scratch stored;
    int64_t increment = 0;
    int64_t number = 0;
    if (!command_read_int64(context, 3, &increment) || !command_find_hash(context, &hash)) {
        return;
    }
    if (hash != NULL && hash_table_get(hash, field, &text, &stored) &&
        !number_parse_int64(text, &number)) {
        reply_error(context->reply, "ERR hash value is not an integer");
        return;
    }
    int64_t sum = 0;
    if (__builtin_add_overflow(number, increment, &sum)) {
        reply_error(context->reply, "ERR increment or decrement would overflow");
        return;
    }
    char scratch[NUMBER_INT64_BYTES];
    struct slice formatted = slice_of(scratch, number_format_int64(sum, scratch));
    (void)command_set_field(context, field, formatted, "hincrby");
    reply_integer(context->reply, sum);
}

void handle_hincrbyfloat(struct command_context *context)
{
    const struct hash_table *hash = NULL;
    struct slice field = context->arguments[2];
    struct slice text;
    struct element_scratch stored;
    struct addend number = ADDEND_ZERO;
    struct addend increment;
    if (!float_sum_read(context, context->arguments[3], &increment)) {
        reply_error(context->reply, "ERR value is not a valid float");
        return;
    }
    if (increment.value.is_infinite) {
        reply_error(context->reply, "ERR value is NaN or Infinity");
        return;
    }
    if (!command_find_hash(context, &hash)) {
        return;
    }
    if (hash != NULL && hash_table_get(hash, field, &text, &stored) &&
        !float_sum_read(context, text, &number)) {
        reply_error(context->reply, "ERR hash value is not a float");
        return;
    }
    char scratch[EXTENDED_TEXT_BYTES];
    struct slice formatted =
        slice_of(scratch, float_sum_add(context->keyspace, &number, &increment, scratch));
    if (formatted.size == 0) {
        reply_error(context->reply, "ERR increment would produce NaN or Infinity");
        return;
    }
    (void)command_set_field(context, field, formatted, "hincrbyfloat");
    reply_bulk(context->reply, formatted);
}
