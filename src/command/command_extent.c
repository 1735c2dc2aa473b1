/* command_extent.c -- see command_extent.h. */
#include "command/command_extent.h"

#include "command/collection/zset_support.h"
#include "command/stream/stream_read.h"
#include "command/stream/stream_support.h"
#include "kv/keyspace/keyspace_cold.h"
#include "kv/keyspace/keyspace_peek.h"

/* A container of a type at a key; NULL: there is none in memory. */
static const struct container *peek(const struct command_context *context, uint32_t key,
                                    enum value_type type)
{
    const struct item *item =
        keyspace_peek(context->keyspace, context->database, context->arguments[key]);
    return item != NULL && keyspace_item_type(item) == type && !keyspace_item_is_cold(item)
               ? keyspace_item_container(context->keyspace, item)
               : NULL;
}

/* ---- Ranges ---- */

static enum zset_range_by find_kind(const struct command_context *context, bool *is_reverse)
{
    *is_reverse = false;
    switch ((uint32_t)context->command->id) {
    case COMMAND_ZREVRANGEBYSCORE:
        *is_reverse = true;
        return ZSET_BY_SCORE;
    case COMMAND_ZRANGEBYSCORE:
    case COMMAND_ZREMRANGEBYSCORE:
        return ZSET_BY_SCORE;
    case COMMAND_ZREVRANGEBYLEX:
        *is_reverse = true;
        return ZSET_BY_MEMBER;
    case COMMAND_ZRANGEBYLEX:
    case COMMAND_ZREMRANGEBYLEX:
        return ZSET_BY_MEMBER;
    default:
        return ZSET_BY_RANK;
    }
}

static void read_options(const struct command_context *context, uint32_t first,
                         struct zset_range *range)
{
    for (uint32_t i = first; i < context->arguments_count; i++) {
        struct slice word = context->arguments[i];
        if (slice_is_word(word, "byscore") || slice_is_word(word, "bylex")) {
            range->by = slice_is_word(word, "byscore") ? ZSET_BY_SCORE : ZSET_BY_MEMBER;
        } else if (slice_is_word(word, "rev")) {
            range->is_reverse = true;
        } else if (slice_is_word(word, "limit") && i + 2 < context->arguments_count) {
            (void)(number_parse_int64(context->arguments[i + 1], &range->offset) &&
                   number_parse_int64(context->arguments[i + 2], &range->count));
            i += 2;
        }
    }
}

uint64_t command_extent_range(const struct command_context *context, uint32_t key, uint64_t count)
{
    struct buf errors = {0};
    struct reply nowhere = {.out = &errors, .protocol = REPLY_RESP2};
    struct command_context reading = *context;
    struct zset_range range = {.count = -1};
    uint64_t first = 0;
    reading.reply = &nowhere;
    range.by = find_kind(context, &range.is_reverse);
    read_options(context, key + 3, &range);
    if (context->arguments_count < key + 3 || !zset_read_range(&reading, key + 1, &range)) {
        count = 0;
    } else if (range.by == ZSET_BY_RANK) {
        count = command_clip_range(range.start, range.stop, count, &first);
    } else {
        const struct container *set = peek(context, key, VALUE_TYPE_ZSET);
        const struct item *item =
            keyspace_peek(context->keyspace, context->database, context->arguments[key]);
        const bool is_cold = item != NULL && keyspace_item_is_cold(item) &&
                             keyspace_item_type(item) == VALUE_TYPE_ZSET;
        /* The range of a cold set may have all of its members. */
        count = is_cold       ? count
                : set == NULL ? 0
                              : zset_find_range(sorted_set_of_const(set), &range, &first);
    }
    buf_deinit(&errors);
    return count;
}

uint64_t command_extent_asked(const struct command_context *context)
{
    int64_t count = 1;
    (void)(context->arguments_count > 2 && number_parse_int64(context->arguments[2], &count));
    return count < 0 ? 0 - (uint64_t)count : (uint64_t)count;
}

/* ---- Streams ---- */

static uint64_t count_entries(const struct command_context *context, uint32_t key,
                              struct stream_id first, struct stream_id last, uint64_t count_max)
{
    const struct container *stream = peek(context, key, VALUE_TYPE_STREAM);
    uint64_t count = stream == NULL ? 0 : stream_estimate(stream_of_const(stream), first, last);
    return count_max > 0 && count_max < count ? count_max : count;
}

/* XRANGE key first last [COUNT n]; XREVRANGE has the ends the other way round. */
static uint64_t count_between(const struct command_context *context)
{
    uint32_t is_reverse = context->command->id == COMMAND_XREVRANGE;
    struct stream_id first = STREAM_ID_MIN;
    struct stream_id last = STREAM_ID_MAX;
    int64_t count_max = 0;
    /* What is none, as "-" and "+", leaves the end open. */
    (void)command_parse_stream_id(context->arguments[2 + is_reverse], 0, NULL, &first);
    (void)command_parse_stream_id(context->arguments[3 - is_reverse], UINT64_MAX, NULL, &last);
    (void)(context->arguments_count > 5 && number_parse_int64(context->arguments[5], &count_max));
    return count_entries(context, 1, first, last, count_max < 0 ? 0 : (uint64_t)count_max);
}

/* NULL: there is none, or XREAD asks. */
static const struct stream_group *find_group(const struct command_context *context, uint32_t key,
                                             uint32_t group)
{
    const struct container *stream = peek(context, key, VALUE_TYPE_STREAM);
    return stream == NULL || group == 0
               ? NULL
               : stream_group_find(stream_of_const(stream), context->arguments[group]);
}

/* What XREADGROUP may claim, and what is new: for the ID ">". */
static uint64_t count_for_group(const struct command_context *context, uint32_t key,
                                const struct stream_read *read)
{
    const struct stream_group *group = find_group(context, key, read->group);
    if (group == NULL) {
        return 0;
    }
    uint64_t pending = read->claim_ms < 0 ? 0 : stream_group_pending_count(group);
    uint64_t count = pending + count_entries(context, key, stream_group_last_id(group),
                                             STREAM_ID_MAX, read->count_max);
    return read->count_max > 0 && read->count_max < count ? read->count_max : count;
}

static uint64_t count_behind(const struct command_context *context)
{
    struct buf errors = {0};
    struct reply nowhere = {.out = &errors, .protocol = REPLY_RESP2};
    struct command_context reading = *context;
    struct stream_read read;
    uint64_t count = 0;
    reading.reply = &nowhere;
    if (command_read_stream_options(&reading, &read)) {
        for (uint32_t key = read.streams; key < read.streams + read.keys_count; key++) {
            struct stream_id first;
            bool has_id =
                command_parse_stream_id(context->arguments[key + read.keys_count], 0, NULL, &first);
            count += has_id ? count_entries(context, key, first, STREAM_ID_MAX, read.count_max)
                            : count_for_group(context, key, &read);
        }
    }
    buf_deinit(&errors);
    return count;
}

uint64_t command_extent_entries(const struct command_context *context)
{
    bool is_range =
        context->command->id == COMMAND_XRANGE || context->command->id == COMMAND_XREVRANGE;
    return is_range ? count_between(context) : count_behind(context);
}
