/* t_bit_operation.c -- BITOP: strings combined bit by bit. */
#include "base/assert.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "command/command_events.h"
#include "command/command_handlers.h"
#include "command/command_support.h"
#include "command/later_commands.h"
#include "command/meter.h"
#include "command/string/bit_kernel.h"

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

/* Combines two strings into the result, which may be the left one. Bytes that a string lacks are
 * zeros. */
static void combine(enum bit_operator how, uint8_t *result, uint64_t size, struct slice left,
                    struct slice right)
{
    static const uint8_t zeros[1024];
    const struct bit_kernels *kernels = bit_kernels_fastest();
    for (uint64_t at = 0; at < size;) {
        struct slice padding = slice_of(zeros, min_u64(sizeof(zeros), size - at));
        struct slice a = at < left.size ? slice_of(left.bytes + at, left.size - at) : padding;
        struct slice b = at < right.size ? slice_of(right.bytes + at, right.size - at) : padding;
        uint64_t common = min_u64(a.size, b.size);
        kernels->combine(how, result + at, a.bytes, b.bytes, common);
        at += common;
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
    memset(result, 0, size);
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
    static const enum bit_operator operators[OPERATIONS] = {
        [OPERATION_AND] = BIT_AND,         [OPERATION_OR] = BIT_OR,
        [OPERATION_XOR] = BIT_XOR,         [OPERATION_NOT] = BIT_NOT_RIGHT,
        [OPERATION_DIFF] = BIT_RIGHT_ONLY, [OPERATION_DIFF1] = BIT_LEFT_ONLY,
        [OPERATION_ANDOR] = BIT_AND};
    bool is_first_last = operation >= OPERATION_DIFF;
    struct command_string initial;
    struct command_string string;
    struct slice so_far = {0};
    const uint32_t first = is_first_last ? 4 : 3;
    for (uint32_t i = first; i < context->arguments_count && may_combine(context, size); i++) {
        bool is_initial = i == first && operation != OPERATION_NOT;
        bool is_string = command_find_string(context, i, is_initial ? &initial : &string);
        ASSERT(is_string);
        if (is_initial) {
            so_far = initial.text; /* Reading it in place saves a copy. */
        } else {
            combine(is_first_last ? BIT_OR : operators[operation], result, size, so_far,
                    string.text);
            so_far = slice_of(result, size);
        }
    }
    if (is_first_last) {
        bool is_string = command_find_string(context, 3, &string);
        ASSERT(is_string);
        combine(operators[operation], result, size, so_far, string.text);
    } else if (so_far.bytes != result) {
        combine(BIT_OR, result, size, so_far, so_far);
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
        command_announce_overwrite(context, key, VALUE_TYPE_STRING);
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
    uint8_t *result = mem_alloc(size + 1);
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
