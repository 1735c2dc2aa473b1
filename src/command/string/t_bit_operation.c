/* t_bit_operation.c -- BITOP: strings combined bit by bit. */
#include "base/assert.h"
#include "base/mem.h"
#include "command/command_events.h"
#include "command/command_handlers.h"
#include "command/command_support.h"
#include "command/later_commands.h"
#include "command/meter.h"

enum operation {
    OPERATION_AND,
    OPERATION_OR,
    OPERATION_XOR,
    OPERATION_NOT,
    /* Later ones. The first three combine the first string with all others, joined by OR. */
    OPERATION_DIFF,  /* in the first alone */
    OPERATION_DIFF1, /* in others alone */
    OPERATION_ANDOR, /* in the first and in others */
    OPERATION_ONE,   /* in exactly one of all */
    OPERATIONS,
};

static bool read_operation(struct command_context *context, enum operation *out)
{
    static const char *const words[OPERATIONS] = {"and",  "or",    "xor",   "not",
                                                  "diff", "diff1", "andor", "one"};
    int count = command_knows_later(context) ? OPERATIONS : OPERATION_DIFF;
    for (int i = 0; i < count; i++) {
        if (slice_is_word(context->arguments[1], words[i])) {
            *out = (enum operation)i;
            return true;
        }
    }
    command_refuse_syntax(context);
    return false;
}

/* Compilers use vector instructions for a loop of a fixed length. */
enum { BLOCK_BYTES = 256 };
#define SET_EACH_BYTE(value)                                                                       \
    for (size_t i = 0; i < BLOCK_BYTES; i++) {                                                     \
        left[i] = (uint8_t)(value);                                                                \
    }

static void combine_block(enum operation operation, uint8_t *restrict left,
                          const uint8_t *restrict right)
{
    switch (operation) {
    case OPERATION_AND:
    case OPERATION_ANDOR:
        SET_EACH_BYTE(left[i] & right[i])
        break;
    case OPERATION_OR:
        SET_EACH_BYTE(left[i] | right[i])
        break;
    case OPERATION_XOR:
        SET_EACH_BYTE(left[i] ^ right[i])
        break;
    case OPERATION_NOT:
        SET_EACH_BYTE(~right[i])
        break;
    case OPERATION_DIFF:
        SET_EACH_BYTE(~left[i] & right[i])
        break;
    case OPERATION_DIFF1:
        SET_EACH_BYTE(left[i] & ~right[i])
        break;
    case OPERATION_ONE:
    case OPERATIONS:
        break;
    }
}

/* Combines one more string into the result, which has room for whole blocks. Bytes that the string
 * lacks are zeros. */
static void combine(enum operation operation, uint8_t *result, uint64_t size, struct slice text)
{
    uint64_t at = 0;
    for (; text.size - at >= BLOCK_BYTES; at += BLOCK_BYTES) {
        combine_block(operation, result + at, text.bytes + at);
    }
    for (; at < size; at += BLOCK_BYTES) {
        uint8_t padded[BLOCK_BYTES] = {0};
        if (at < text.size) {
            memcpy(padded, text.bytes + at, text.size - at);
        }
        combine_block(operation, result + at, padded);
    }
}

/* Pays for one source, which is combined over the whole length of the result. */
static bool may_combine(const struct command_context *context, uint64_t size)
{
    return command_spend(context, size / sizeof(uint64_t));
}

/* Leaves the bits that are set in exactly one string. */
static void combine_one(struct command_context *context, uint8_t *result, uint64_t size)
{
    uint8_t *repeated = mem_alloc_zeroed(size + 1, 1);
    struct command_string string;
    for (uint32_t i = 3; i < context->arguments_count && may_combine(context, size); i++) {
        bool is_string = command_find_string(context, i, &string);
        ASSERT(is_string);
        for (uint64_t at = 0; at < string.text.size; at++) {
            repeated[at] |= result[at] & string.text.bytes[at];
            result[at] |= string.text.bytes[at];
        }
    }
    for (uint64_t at = 0; at < size; at++) {
        result[at] = (uint8_t)(result[at] & ~repeated[at]);
    }
    mem_free(repeated);
}

static void combine_all(struct command_context *context, enum operation operation, uint8_t *result,
                        uint64_t size)
{
    bool is_first_last = operation >= OPERATION_DIFF;
    struct command_string string;
    const uint32_t first = is_first_last ? 4 : 3;
    for (uint32_t i = first; i < context->arguments_count && may_combine(context, size); i++) {
        bool is_string = command_find_string(context, i, &string);
        ASSERT(is_string);
        bool is_joined = is_first_last || (i == 3 && operation != OPERATION_NOT);
        if (is_joined && i == first && string.text.size > 0) {
            memcpy(result, string.text.bytes, string.text.size);
        } else {
            combine(is_joined ? OPERATION_OR : operation, result, size, string.text);
        }
    }
    if (is_first_last) {
        bool is_string = command_find_string(context, 3, &string);
        ASSERT(is_string);
        combine(operation, result, size, string.text);
    }
}

/* The longest of the strings; false: one is none, which has been replied to. */
static bool find_size(struct command_context *context, uint64_t *size)
{
    struct command_string string;
    for (uint32_t i = 3; i < context->arguments_count; i++) {
        if (!command_find_string(context, i, &string)) {
            return false;
        }
        *size = string.text.size > *size ? string.text.size : *size;
    }
    return true;
}

static void store(struct command_context *context, const uint8_t *result, uint64_t size)
{
    struct slice key = context->arguments[2];
    (void)keyspace_lookup_write(context->keyspace, context->database, key);
    if (size > 0) {
        struct value value = {.type = VALUE_TYPE_STRING,
                              .encoding = VALUE_ENCODING_RAW,
                              .string = slice_of(result, size)};
        command_store(context, 2, &value, KEYSPACE_NEVER);
        command_notify(context, NOTIFY_STRING, "set", key);
    } else if (keyspace_delete(context->keyspace, context->database, key)) {
        command_notify(context, NOTIFY_GENERIC, "del", key);
    }
}

void handle_bitop(struct command_context *context)
{
    enum operation operation = OPERATION_AND;
    uint64_t size = 0;
    if (!read_operation(context, &operation)) {
        return;
    }
    if (operation == OPERATION_NOT && context->arguments_count != 4) {
        reply_error(context->reply, "ERR BITOP NOT must be called with a single source key.");
        return;
    }
    if (!find_size(context, &size) || !command_may_extend(context, 0, size)) {
        return;
    }
    uint8_t *result = mem_alloc_zeroed(size + BLOCK_BYTES, 1);
    if (operation == OPERATION_ONE) {
        combine_one(context, result, size);
    } else {
        combine_all(context, operation, result, size);
    }
    if (!command_is_stopped(context)) {
        store(context, result, size);
    }
    mem_free(result);
    reply_integer(context->reply, (int64_t)size);
}
