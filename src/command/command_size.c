/* command_size.c -- see command_size.h. */
#include "command/command_size.h"

#include "base/number.h"
#include "command/string/bit_support.h"
#include "kv/keyspace/keyspace_peek.h"

static bool has_large_argument(const struct command_context *context)
{
    for (uint32_t i = 1; i < context->arguments_count; i++) {
        if (context->arguments[i].size > context->bulk_bytes_max) {
            return true;
        }
    }
    return false;
}

static bool appends_too_much(const struct command_context *context, uint64_t pending_bytes)
{
    const struct item *item =
        keyspace_peek(context->keyspace, context->database, context->arguments[1]);
    if (item != NULL && keyspace_item_type(item) != VALUE_TYPE_STRING) {
        return false;
    }
    uint64_t size = item == NULL ? 0 : keyspace_item_facts(item).bytes;
    if (item != NULL && size == 0) { /* it may be an integer */
        char scratch[NUMBER_INT64_BYTES];
        const struct value value = keyspace_item_value(context->keyspace, item);
        size = value_text(&value, scratch).size;
    }
    return size + context->arguments[2].size + pending_bytes > context->bulk_bytes_max;
}

static bool makes_long_string(const struct command_context *context, uint64_t pending_bytes)
{
    int64_t offset = 0;
    if (context->command->id == COMMAND_APPEND) {
        return appends_too_much(context, pending_bytes);
    }
    if (context->command->id == COMMAND_SETRANGE) {
        uint64_t size = context->arguments[3].size;
        return size > 0 && number_parse_int64(context->arguments[2], &offset) && offset >= 0 &&
               (uint64_t)offset + size > context->bulk_bytes_max;
    }
    return false;
}

static bool sets_far_bit(const struct command_context *context)
{
    int64_t offset = 0;
    if (context->command->id == COMMAND_SETBIT) {
        return number_parse_int64(context->arguments[2], &offset) &&
               offset / 8 >= (int64_t)context->bulk_bytes_max;
    }
    return context->command->id == COMMAND_BITFIELD &&
           command_bit_field_end(context) > context->bulk_bytes_max;
}

const char *command_find_size_refusal(const struct command_context *context, uint64_t pending_bytes)
{
    if (has_large_argument(context) || makes_long_string(context, pending_bytes)) {
        return COMMAND_ERROR_STRING_SIZE;
    }
    return sets_far_bit(context) ? COMMAND_ERROR_BIT_OFFSET : NULL;
}

bool command_stores_text(const struct command *command, const struct slice *arguments,
                         uint64_t bytes)
{
    enum { SMALL_BYTES = 16 * 1024 };
    return command->id == COMMAND_SCRIPT_LOAD ||
           (command->id == COMMAND_EVAL && arguments[1].size > SMALL_BYTES) ||
           (command->id == COMMAND_ACL_SETUSER && bytes > SMALL_BYTES);
}
