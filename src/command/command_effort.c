/* command_effort.c -- see command_effort.h. */
#include "command/command_effort.h"

#include "base/min_max.h"
#include "base/number.h"
#include "command/command_extent.h"
#include "command/command_support.h"
#include "command/list_move.h"
#include "command/value_types.h"
#include "kv/keyspace/keyspace_cold.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/types/container_types.h"
#include "script/script.h"

enum {
    /* Finding, hashing and allocating an element costs as much as copying so many bytes. */
    ELEMENT_BYTES = 64,
    /* Reckoning its distance from a place and telling it, as much as so many. */
    POINT_BYTES = 256,
    /* Filling in a cell of LCS's table. */
    CELL_BYTES = 2,
    /* Steps of a script take as long as copying so many bytes. */
    SCRIPT_STEPS = 6,
    SCRIPT_BYTES = 1,
    /* Elements in the payload of DUMP may have a few bytes each. */
    PACKED_FACTOR = 16,
    /* Where no string is longer, reads of them need not be looked at. */
    LONG_BYTES = 1024 * 1024,
};

struct measure {
    uint64_t bytes; /* with ELEMENT_BYTES an element */
    uint64_t count; /* 0: a string, a sketch, or nothing */
};

static struct measure measure_key(const struct command_context *context, uint32_t argument)
{
    const struct item *item =
        keyspace_peek(context->keyspace, context->database, context->arguments[argument]);
    if (item == NULL) {
        return (struct measure){0, 0};
    }
    const struct item_facts facts = keyspace_item_facts(item);
    if (facts.type == VALUE_TYPE_STRING) {
        return (struct measure){facts.bytes, 0};
    }
    const struct value_operations *type = value_operations_of(facts.type);
    const uint64_t count =
        type->count_elements == NULL ? 0
        : keyspace_item_is_cold(item)
            ? facts.count
            : type->count_elements(keyspace_item_container(context->keyspace, item));
    return (struct measure){facts.bytes + count * ELEMENT_BYTES, count};
}

/* Arguments that are no keys are hardly ever the name of a large one. */
static uint64_t measure_all(const struct command_context *context, bool is_smallest)
{
    uint64_t sum = 0;
    uint64_t least = UINT64_MAX;
    for (uint32_t i = 1; i < context->arguments_count; i++) {
        struct measure measure = measure_key(context, i);
        sum += measure.bytes;
        least = measure.count > 0 && measure.bytes < least ? measure.bytes : least;
    }
    return is_smallest && least < sum ? least : sum;
}

/* The part of a key's measure that so many of its elements are. */
static uint64_t share(struct measure measure, uint64_t count)
{
    return measure.count == 0 || count >= measure.count ? measure.bytes
                                                        : measure.bytes / measure.count * count;
}

static uint64_t reach(const struct command_context *context)
{
    int64_t offset = 0;
    if (!number_parse_int64(context->arguments[2], &offset) || offset < 0) {
        return 0;
    }
    uint64_t end = (uint64_t)offset / (context->command->id == COMMAND_SETBIT ? 8 : 1);
    uint64_t size = measure_key(context, 1).bytes;
    return end > size && end < LIMIT_BULK_BYTES ? end - size : 0;
}

/* RESTORE key ttl payload; a string, whose type is the first byte, is only copied. */
static uint64_t unpack(struct slice payload)
{
    bool is_text = payload.size > 0 && payload.bytes[0] == 0;
    return payload.size * (is_text ? 1 : PACKED_FACTOR);
}

/* Not inlined, so that the usual command needs no stack frame in command_find_effort. */
static __attribute__((noinline)) uint64_t find_effort(const struct command_context *context,
                                                      enum extent extent)
{
    if (!command_accepts_count(context->command, context->arguments_count)) {
        return 0;
    }
    if (command_runs_script(context->command)) {
        return script_engine_expected_steps(context->scripts) * SCRIPT_BYTES / SCRIPT_STEPS;
    }
    uint32_t key = context->command->id == COMMAND_ZRANGESTORE ? 2 : 1;
    switch (extent) {
    case EXTENT_FEW:
        return 0;
    case EXTENT_TEXTS:
        /* Nothing has prefetched the key yet, so a lookup would make a GET a quarter slower. */
        if (keyspace_string_bytes_max(context->keyspace) < LONG_BYTES ||
            (context->arguments_count == 2 &&
             !keyspace_may_have_long_string(context->keyspace, context->arguments[1]))) {
            return 0;
        }
        return measure_all(context, false);
    case EXTENT_ALL:
    case EXTENT_SMALLEST:
        return measure_all(context, extent == EXTENT_SMALLEST);
    case EXTENT_NUMBER:
        return context->arguments_count <= key + 1
                   ? 0
                   : share(measure_key(context, key), command_extent_asked(context));
    case EXTENT_RANGE: {
        struct measure measure = measure_key(context, key);
        return share(measure, command_extent_range(context, key, measure.count));
    }
    case EXTENT_ENTRIES:
        return command_extent_entries(context) * ELEMENT_BYTES;
    case EXTENT_POINTS:
        return command_extent_points(context) * POINT_BYTES;
    case EXTENT_DATABASE:
        return keyspace_keys_count(context->keyspace, context->database) * ELEMENT_BYTES;
    case EXTENT_REACH:
        return reach(context);
    case EXTENT_PACKED:
        return unpack(context->arguments[3]);
    case EXTENT_PAIRS:
        return measure_key(context, 1).bytes * measure_key(context, 2).bytes * CELL_BYTES;
    }
    return 0;
}

uint64_t command_find_effort(const struct command_context *context)
{
    enum extent extent = context->command->extent;
    return extent == EXTENT_FEW && !command_runs_script(context->command)
               ? 0
               : find_effort(context, extent);
}

/* The number after the word COUNT, or a bound on the default of every command. */
static uint64_t find_count_option(const struct command_context *context)
{
    enum { DEFAULT_MAX = 100 };
    uint64_t count = DEFAULT_MAX;
    for (uint32_t i = 2; i + 1 < context->arguments_count; i++) {
        uint64_t given = 0;
        if (slice_is_word(context->arguments[i], "count") &&
            number_parse_uint64(context->arguments[i + 1], &given)) {
            count = given == 0 ? UINT64_MAX : max_u64(count, given);
        }
    }
    return count;
}

/* A negative count allows elements to repeat. */
static uint64_t weigh_random(const struct command_context *context)
{
    int64_t count = 1;
    if (context->arguments_count > 2 && !number_parse_int64(context->arguments[2], &count)) {
        return 0;
    }
    const struct measure measure = measure_key(context, 1);
    return count >= 0 ? share(measure, (uint64_t)count)
                      : share(measure, 1) * min_u64(0 - (uint64_t)count, UINT32_MAX);
}

/* For the commands whose extent does not show how large their replies are. */
static uint64_t weigh_options(const struct command_context *context)
{
    uint64_t bytes = 0;
    switch ((int)context->command->id) {
    case COMMAND_RENAME: /* later commands find a value that was not there */
    case COMMAND_RENAMENX:
    case COMMAND_MOVE:
    case COMMAND_XPENDING:
    case COMMAND_XINFO:
        return measure_all(context, false);
    case COMMAND_HRANDFIELD:
    case COMMAND_SRANDMEMBER:
    case COMMAND_ZRANDMEMBER:
        return weigh_random(context);
    case COMMAND_LMOVEM:
    case COMMAND_BLMOVEM:
        return share(measure_key(context, 1), list_move_of(context).count);
    case COMMAND_HSCAN:
    case COMMAND_SSCAN:
    case COMMAND_ZSCAN:
    case COMMAND_LPOS:
    case COMMAND_LMPOP:
    case COMMAND_ZMPOP:
    case COMMAND_XAUTOCLAIM:
        break;
    default:
        if (context->command->extent != EXTENT_ENTRIES) {
            return 0;
        }
    }
    const uint64_t count = context->command->extent == EXTENT_ENTRIES
                               ? command_extent_entries(context)
                               : find_count_option(context);
    for (uint32_t i = 1; i < context->arguments_count; i++) {
        bytes += share(measure_key(context, i), count);
    }
    return bytes;
}

uint64_t command_find_weight(const struct command_context *context)
{
    const struct command *command = context->command;
    uint64_t bytes = 0;
    /* The reply is OK whatever the keys hold, and a look-up would miss the cache. */
    if (command->id == COMMAND_MSET ||
        (command->id == COMMAND_SET && context->arguments_count == 3)) {
        return 0;
    }
    if (command->extent == EXTENT_TEXTS ||
        (command->id == COMMAND_SET && context->arguments_count > 3)) { /* it may have GET */
        bytes = measure_all(context, false);
    } else if (command->first_key == 1 && context->arguments_count > 1) {
        struct measure measure = measure_key(context, 1);
        bytes = measure.count == 0 ? 0 : share(measure, max_u64(context->arguments_count - 2, 1));
    }
    if (command_accepts_count(command, context->arguments_count)) {
        bytes = max_u64(bytes, weigh_options(context));
    }
    return max_u64(bytes, command_find_effort(context));
}

bool command_can_be_weighed(const struct command *command)
{
    return !command_runs_script(command) && command->id != COMMAND_SORT &&
           command->id != COMMAND_SORT_RO;
}
