/* command_growth.c -- see command_growth.h. */
#include "command/command_growth.h"

#include "base/min_max.h"
#include "base/number.h"
#include "command/command_modules.h"
#include "command/command_slots.h"
#include "kv/keyspace/keyspace_cost.h"
#include "kv/keyspace/keyspace_peek.h"

enum { COMPRESSION_FACTOR = 100, FIELD_BITS_MAX = 64 };

/* Renames count too, because a later command can copy the value under its new name. */
static bool can_copy(const struct command *command)
{
    return (command->across == ACROSS_LEND && !command_runs_script(command)) ||
           command->id == COMMAND_MOVE || command->id == COMMAND_XREADGROUP;
}

bool command_can_amplify(const struct command *command)
{
    return command->class == COMMAND_CLASS_WRITE &&
           (can_copy(command) || command_module(command) != NULL ||
            command->extent == EXTENT_REACH || command->extent == EXTENT_PACKED ||
            command->id == COMMAND_BITFIELD);
}

static uint64_t measure_keys(const struct command_context *context)
{
    struct command_slots walk;
    uint64_t bytes = 0;
    command_slots_begin(&walk, context->command, context->arguments, context->arguments_count);
    for (struct slice key; command_slots_next(&walk, &key);) {
        const struct item *item = keyspace_peek_stored(context->keyspace, context->database, key);
        bytes += item == NULL ? 0 : keyspace_item_data_bytes(item);
    }
    return bytes;
}

static uint64_t read_offset(struct slice text)
{
    const bool counts_fields = text.size > 0 && text.bytes[0] == '#';
    uint64_t offset;
    if (!number_parse_uint64(counts_fields ? slice_of(text.bytes + 1, text.size - 1) : text,
                             &offset)) {
        return 0;
    }
    return min_u64(offset, UINT32_MAX) * (counts_fields ? FIELD_BITS_MAX : 1);
}

static uint64_t find_last_bit(const struct command_context *context)
{
    uint64_t bit = 0;
    for (uint32_t i = 2; i + 2 < context->arguments_count; i++) {
        if (slice_is_word(context->arguments[i], "set") ||
            slice_is_word(context->arguments[i], "incrby")) {
            bit = max_u64(bit, read_offset(context->arguments[i + 2]));
        }
    }
    return bit;
}

/* A JSONPath that can match many places stores its value in each. */
static bool has_wide_path(const struct command_context *context)
{
    for (uint32_t i = 2; i < context->arguments_count; i++) {
        const struct slice path = context->arguments[i];
        for (size_t at = 1; at < path.size && path.bytes[0] == '$'; at++) {
            const uint8_t byte = path.bytes[at];
            if (byte == '*' || byte == '?' || byte == ':' || byte == ',' ||
                (byte == '.' && path.bytes[at - 1] == '.')) {
                return true;
            }
        }
    }
    return false;
}

uint64_t command_estimate_growth(const struct command_context *context, uint64_t earlier_bytes)
{
    const struct command *command = context->command;
    if (!command_can_amplify(command)) {
        return 0;
    }
    const uint64_t bytes = measure_keys(context);
    switch ((int)command->id) {
    case COMMAND_SETRANGE:
        return minus_u64(read_offset(context->arguments[2]), bytes);
    case COMMAND_SETBIT:
        return minus_u64(read_offset(context->arguments[2]) / 8, bytes);
    case COMMAND_BITFIELD:
        return minus_u64(find_last_bit(context) / 8, bytes);
    case COMMAND_RESTORE:
        return context->arguments[3].size * COMPRESSION_FACTOR;
    case COMMAND_BF_INSERT:
    case COMMAND_BF_LOADCHUNK:
    case COMMAND_BF_RESERVE:
    case COMMAND_CF_INSERT:
    case COMMAND_CF_INSERTNX:
    case COMMAND_CF_LOADCHUNK:
    case COMMAND_CF_RESERVE:
    case COMMAND_CMS_INITBYDIM:
    case COMMAND_CMS_INITBYPROB:
    case COMMAND_TOPK_RESERVE:
        return bytes == 0 ? COMMAND_GROWTH_UNKNOWN : bytes;
    default:
        if (command_module(command) != NULL && has_wide_path(context)) {
            return COMMAND_GROWTH_UNKNOWN;
        }
        return min_u64(max_u64(bytes, can_copy(command) ? earlier_bytes : 0),
                       COMMAND_GROWTH_UNKNOWN);
    }
}
