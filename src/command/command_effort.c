/* command_effort.c -- see command_effort.h. */
#include "command/command_effort.h"

#include "base/number.h"
#include "command/command_extent.h"
#include "command/command_support.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/stream/stream.h"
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

/* What of its keys a command goes through. */
enum extent {
    EXTENT_FEW = 0,
    EXTENT_ALL,      /* everything at every key that it names */
    EXTENT_TEXTS,    /* the same of strings alone, which are hardly ever long */
    EXTENT_SMALLEST, /* as many elements as the smallest has */
    EXTENT_NUMBER,   /* so many elements as the argument behind the key says */
    EXTENT_RANGE,    /* between two ranks, scores or members, which stand behind the key */
    EXTENT_ENTRIES,  /* of streams, behind an ID or between two */
    EXTENT_POINTS,   /* around a place */
    EXTENT_DATABASE, /* all keys, but not their values */
    EXTENT_REACH,    /* zeros, up to an offset behind the end */
    EXTENT_PACKED,   /* what a payload of DUMP holds */
    EXTENT_PAIRS,    /* each byte of one string with each of another */
};

static const uint8_t extents[COMMAND_ID_COUNT] = {
    [COMMAND_BITCOUNT] = EXTENT_ALL,
    [COMMAND_BITOP] = EXTENT_ALL,
    [COMMAND_BITPOS] = EXTENT_ALL,
    [COMMAND_COPY] = EXTENT_ALL,
    [COMMAND_DELEX] = EXTENT_TEXTS,
    [COMMAND_DIGEST] = EXTENT_TEXTS,
    [COMMAND_DUMP] = EXTENT_ALL,
    [COMMAND_GEORADIUS] = EXTENT_POINTS,
    [COMMAND_GEORADIUS_RO] = EXTENT_POINTS,
    [COMMAND_GEORADIUSBYMEMBER] = EXTENT_POINTS,
    [COMMAND_GEORADIUSBYMEMBER_RO] = EXTENT_POINTS,
    [COMMAND_GEOSEARCH] = EXTENT_POINTS,
    [COMMAND_GEOSEARCHSTORE] = EXTENT_POINTS,
    [COMMAND_GET] = EXTENT_TEXTS,
    [COMMAND_GETDEL] = EXTENT_TEXTS,
    [COMMAND_GETEX] = EXTENT_TEXTS,
    [COMMAND_GETRANGE] = EXTENT_TEXTS,
    [COMMAND_GETSET] = EXTENT_TEXTS,
    [COMMAND_HGETALL] = EXTENT_ALL,
    [COMMAND_HKEYS] = EXTENT_ALL,
    [COMMAND_HRANDFIELD] = EXTENT_NUMBER,
    [COMMAND_HVALS] = EXTENT_ALL,
    [COMMAND_KEYS] = EXTENT_DATABASE,
    [COMMAND_LCS] = EXTENT_PAIRS,
    [COMMAND_LPOP] = EXTENT_NUMBER,
    [COMMAND_LRANGE] = EXTENT_RANGE,
    [COMMAND_LREM] = EXTENT_ALL,
    [COMMAND_MGET] = EXTENT_TEXTS,
    [COMMAND_PFCOUNT] = EXTENT_ALL,
    [COMMAND_PFMERGE] = EXTENT_ALL,
    [COMMAND_RESTORE] = EXTENT_PACKED,
    [COMMAND_RPOP] = EXTENT_NUMBER,
    [COMMAND_SDIFF] = EXTENT_ALL,
    [COMMAND_SDIFFSTORE] = EXTENT_ALL,
    [COMMAND_SETBIT] = EXTENT_REACH,
    [COMMAND_SETRANGE] = EXTENT_REACH,
    [COMMAND_SINTER] = EXTENT_SMALLEST,
    [COMMAND_SINTERCARD] = EXTENT_SMALLEST,
    [COMMAND_SINTERSTORE] = EXTENT_SMALLEST,
    [COMMAND_SMEMBERS] = EXTENT_ALL,
    [COMMAND_SORT] = EXTENT_ALL,
    [COMMAND_SORT_RO] = EXTENT_ALL,
    [COMMAND_SPOP] = EXTENT_NUMBER,
    [COMMAND_SRANDMEMBER] = EXTENT_NUMBER,
    [COMMAND_SUNION] = EXTENT_ALL,
    [COMMAND_SUNIONSTORE] = EXTENT_ALL,
    [COMMAND_XRANGE] = EXTENT_ENTRIES,
    [COMMAND_XREAD] = EXTENT_ENTRIES,
    [COMMAND_XREADGROUP] = EXTENT_ENTRIES,
    [COMMAND_XREVRANGE] = EXTENT_ENTRIES,
    [COMMAND_ZDIFF] = EXTENT_ALL,
    [COMMAND_ZDIFFSTORE] = EXTENT_ALL,
    [COMMAND_ZINTER] = EXTENT_SMALLEST,
    [COMMAND_ZINTERCARD] = EXTENT_SMALLEST,
    [COMMAND_ZINTERSTORE] = EXTENT_SMALLEST,
    [COMMAND_ZPOPMAX] = EXTENT_NUMBER,
    [COMMAND_ZPOPMIN] = EXTENT_NUMBER,
    [COMMAND_ZRANDMEMBER] = EXTENT_NUMBER,
    [COMMAND_ZRANGE] = EXTENT_RANGE,
    [COMMAND_ZRANGEBYLEX] = EXTENT_RANGE,
    [COMMAND_ZRANGEBYSCORE] = EXTENT_RANGE,
    [COMMAND_ZRANGESTORE] = EXTENT_RANGE,
    [COMMAND_ZREMRANGEBYLEX] = EXTENT_RANGE,
    [COMMAND_ZREMRANGEBYRANK] = EXTENT_RANGE,
    [COMMAND_ZREMRANGEBYSCORE] = EXTENT_RANGE,
    [COMMAND_ZREVRANGE] = EXTENT_RANGE,
    [COMMAND_ZREVRANGEBYLEX] = EXTENT_RANGE,
    [COMMAND_ZREVRANGEBYSCORE] = EXTENT_RANGE,
    [COMMAND_ZUNION] = EXTENT_ALL,
    [COMMAND_ZUNIONSTORE] = EXTENT_ALL,
};

struct measure {
    uint64_t bytes; /* with ELEMENT_BYTES an element */
    uint64_t count; /* 0: a string, or nothing */
};

static struct measure measure_key(const struct command_context *context, uint32_t argument)
{
    const struct item *item =
        keyspace_peek(context->keyspace, context->database, context->arguments[argument]);
    if (item == NULL) {
        return (struct measure){0, 0};
    }
    struct value value = keyspace_item_value(item);
    if (value.type == VALUE_TYPE_STRING) {
        return (struct measure){value.encoding == VALUE_ENCODING_INT ? 0 : value.string.size, 0};
    }
    uint64_t count = value.type == VALUE_TYPE_STREAM
                         ? stream_head(stream_of_const(value.container))->length
                         : container_count(value.container);
    return (struct measure){container_data_bytes(value.container) + count * ELEMENT_BYTES, count};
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
        if (keyspace_string_bytes_max(context->keyspace) < LONG_BYTES) {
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
    enum extent extent = (enum extent)extents[context->command->id];
    return extent == EXTENT_FEW && !command_runs_script(context->command)
               ? 0
               : find_effort(context, extent);
}
