/* stream_reach.c -- see stream_reach.h. */
#include "command/stream/stream_reach.h"

#include "base/hash.h"
#include "base/min_max.h"
#include "command/stream/stream_read.h"
#include "command/stream/stream_trim.h"
#include "kv/keyspace/keyspace.h"

enum {
    IDLE_LOOKS_MAX = 100 * 1000,
    LOOKS_AN_ENTRY = 10,
    TAKEN_MAX = 1 << 20,
    AUTOCLAIM_COUNT = 100,
    INFO_COUNT = 10
};

struct reach {
    struct command_context context; /* whose replies are discarded */
    uint32_t key;
    const struct stream *stream;
    stream_range_visitor *visit;
    void *visit_context;
    struct entry_counts *taken; /* NULL: only the command itself counts */
};

enum stream_reach command_stream_reach(const struct command *command)
{
    switch ((uint32_t)command->id) {
    case COMMAND_XRANGE:
    case COMMAND_XREVRANGE:
    case COMMAND_XREAD:
    case COMMAND_XREADGROUP:
    case COMMAND_XCLAIM:
    case COMMAND_XAUTOCLAIM:
    case COMMAND_XNACK:
    case COMMAND_XIDMPRECORD:
    case COMMAND_XINFO_STREAM:
        return STREAM_REACH_READS;
    case COMMAND_XDEL:
    case COMMAND_XDELEX:
    case COMMAND_XACKDEL:
        return STREAM_REACH_DELETES;
    case COMMAND_XADD:
    case COMMAND_XTRIM:
        return STREAM_REACH_TRIMS;
    case COMMAND_DUMP:
    case COMMAND_COPY:
        return STREAM_REACH_WHOLE;
    default:
        return STREAM_REACH_NONE;
    }
}

static bool visit_from(const struct reach *reach, struct stream_id first, uint64_t count_max)
{
    return reach->visit(reach->visit_context, reach->stream,
                        &(struct stream_range){first, STREAM_ID_MAX, count_max, false});
}

static bool visit_id(const struct reach *reach, struct stream_id id)
{
    return reach->visit(reach->visit_context, reach->stream,
                        &(struct stream_range){id, id, 1, false});
}

/* Returns how many entries the earlier writes take from a stream or its group, and adds count. */
static uint64_t take(const struct reach *reach, struct slice group, uint64_t count)
{
    if (reach->taken == NULL) {
        return 0;
    }
    const uint64_t hash = hash_bytes(
        hash_bytes(reach->context.database, reach->context.arguments[reach->key]), group);
    uint32_t *taken = &reach->taken->counts[hash % ENTRY_COUNTS];
    const uint64_t earlier = *taken;
    *taken = (uint32_t)min_u64(earlier + min_u64(count, TAKEN_MAX), TAKEN_MAX);
    return earlier;
}

/* The number after the last word COUNT from an argument on. */
static int64_t find_count(const struct command_context *context, uint32_t first, int64_t count)
{
    for (uint32_t i = first; i + 1 < context->arguments_count; i++) {
        if (slice_is_word(context->arguments[i], "count")) {
            (void)number_parse_int64(context->arguments[i + 1], &count);
        }
    }
    return count;
}

static void visit_range(struct reach *reach)
{
    struct command_context *context = &reach->context;
    struct stream_range range = {.is_backward = context->command->id == COMMAND_XREVRANGE};
    const int64_t count = find_count(context, 4, INT64_MAX);
    range.count_max = (uint64_t)count;
    if (count > 0 && command_read_range_start(context, 2 + range.is_backward, &range.first) &&
        command_read_range_end(context, 3 - range.is_backward, &range.last)) {
        (void)reach->visit(reach->visit_context, reach->stream, &range);
    }
}

/* Visits the entries that are pending for a group, or only for its consumer if that is not NULL. */
static void visit_pending(const struct reach *reach, const struct stream_group *group,
                          const struct stream_consumer *consumer, struct stream_id first,
                          uint64_t count_max)
{
    struct stream_pending pending = {.id = first};
    for (uint64_t left = count_max == 0 ? UINT64_MAX : count_max; left > 0; left--) {
        if (!(consumer == NULL ? stream_pending_from(group, pending.id, &pending)
                               : stream_consumer_pending_from(consumer, pending.id, &pending)) ||
            !visit_id(reach, pending.id) || !stream_id_step_up(&pending.id)) {
            return;
        }
    }
}

/* Visits the first entries that XREADGROUP may claim. Those have usually been idle longest. */
static void visit_idle(const struct reach *reach, const struct stream_group *group,
                       const struct stream_read *read)
{
    const int64_t now_ms = keyspace_clock(reach->context.keyspace);
    uint64_t left = min_u64(read->count_max - 1, IDLE_LOOKS_MAX) + 1;
    struct stream_pending pending = {.id = STREAM_ID_MIN};
    for (uint64_t looks = min_u64(left * LOOKS_AN_ENTRY, IDLE_LOOKS_MAX);
         looks > 0 && left > 0 && stream_pending_from(group, pending.id, &pending); looks--) {
        const bool is_idle = pending.delivered_ms <= now_ms - read->claim_ms;
        left -= is_idle;
        if ((is_idle && !visit_id(reach, pending.id)) || !stream_id_step_up(&pending.id)) {
            return;
        }
    }
}

static void visit_read(struct reach *reach)
{
    struct command_context *context = &reach->context;
    struct stream_read read;
    struct stream_id id;
    if (!command_read_stream_options(context, &read) || reach->key < read.streams ||
        reach->key >= read.streams + read.keys_count) {
        return;
    }
    const struct slice text = context->arguments[reach->key + read.keys_count];
    const bool has_id = command_parse_stream_id(text, 0, NULL, &id) && stream_id_step_up(&id);
    const struct stream_group *group =
        read.group == 0 ? NULL : stream_group_find(reach->stream, context->arguments[read.group]);
    if (read.group == 0 && has_id) {
        (void)visit_from(reach, id, read.count_max);
    } else if (read.group == 0 && slice_equals(text, SLICE_LITERAL("+"))) {
        (void)visit_id(reach, stream_top_id(reach->stream));
    } else if (group != NULL && has_id) {
        const struct stream_consumer *consumer =
            stream_consumer_find(group, context->arguments[read.group + 1]);
        if (consumer != NULL) {
            visit_pending(reach, group, consumer, id, read.count_max);
        }
    } else if (group != NULL) {
        if (read.claim_ms >= 0) {
            visit_idle(reach, group, &read);
        }
        const uint64_t earlier = take(reach, context->arguments[read.group], read.count_max);
        id = stream_group_last_id(group);
        (void)(stream_id_step_up(&id) &&
               visit_from(reach, id, read.count_max == 0 ? 0 : earlier + read.count_max));
    }
}

/* Visits the IDs from argument first on, and stops at the first other word. */
static void visit_ids(const struct reach *reach, uint32_t first)
{
    struct stream_id id;
    while (first < reach->context.arguments_count &&
           command_parse_stream_id(reach->context.arguments[first++], 0, NULL, &id) &&
           visit_id(reach, id)) {
    }
}

/* The IDs of XDELEX, XACKDEL and XNACK follow the word IDS and their number. */
static uint32_t find_ids(const struct command_context *context)
{
    uint32_t at = context->command->id == COMMAND_XDELEX ? 2 : 3;
    while (context->command->id == COMMAND_XNACK && at + 1 < context->arguments_count &&
           !slice_is_word(context->arguments[at], "ids")) {
        at++;
    }
    return slice_is_word(context->arguments[at], "ids") ? at + 2 : at + 3;
}

static void visit_autoclaim(struct reach *reach)
{
    struct command_context *context = &reach->context;
    const struct stream_group *group = stream_group_find(reach->stream, context->arguments[2]);
    const int64_t count = find_count(context, 6, AUTOCLAIM_COUNT);
    struct stream_id first;
    if (group != NULL && count > 0 && command_read_range_start(context, 5, &first)) {
        visit_pending(reach, group, NULL, first, (uint64_t)count);
    }
}

static void visit_edge(struct reach *reach)
{
    const bool is_add = reach->context.command->id == COMMAND_XADD;
    struct trim_options options;
    struct stream_id id;
    if (!command_read_trim_options(&reach->context, is_add, &options) || !options.has_trim ||
        options.trim.is_about) {
        return;
    }
    const bool shifts = is_add && !options.trim.is_by_id;
    const uint64_t earlier = shifts ? take(reach, SLICE_LITERAL(""), 1) : 0;
    if (stream_find_edge(reach->stream, &options.trim, is_add, &id)) {
        (void)visit_id(reach, id);
    }
    if (earlier > 0) {
        (void)visit_from(reach, STREAM_ID_MIN, earlier + 1);
    }
}

static void visit_command(struct reach *reach)
{
    const struct command_context *context = &reach->context;
    int64_t count = 0;
    switch ((uint32_t)context->command->id) {
    case COMMAND_XRANGE:
    case COMMAND_XREVRANGE:
        visit_range(reach);
        break;
    case COMMAND_XREAD:
    case COMMAND_XREADGROUP:
        visit_read(reach);
        break;
    case COMMAND_XCLAIM:
        visit_ids(reach, 5);
        break;
    case COMMAND_XAUTOCLAIM:
        visit_autoclaim(reach);
        break;
    case COMMAND_XINFO_STREAM:
        count = context->arguments_count == 3 ? 1 : find_count(context, 4, INFO_COUNT);
        (void)(visit_from(reach, STREAM_ID_MIN, count < 0 ? INFO_COUNT : (uint64_t)count) &&
               visit_id(reach, stream_top_id(reach->stream)));
        break;
    case COMMAND_XDEL:
        visit_ids(reach, 2);
        break;
    case COMMAND_XDELEX:
    case COMMAND_XNACK: /* FORCE looks for the entries, and so do the effects for a replica. */
    case COMMAND_XACKDEL:
        visit_ids(reach, find_ids(context));
        break;
    case COMMAND_XIDMPRECORD:
        visit_ids(reach, 4);
        break;
    case COMMAND_XADD:
    case COMMAND_XTRIM:
        visit_edge(reach);
        break;
    default:
        (void)visit_from(reach, STREAM_ID_MIN, 0);
    }
}

static void visit_quietly(struct reach reach)
{
    struct buf errors = {0};
    struct reply nowhere = {.out = &errors, .protocol = REPLY_RESP2};
    reach.context.reply = &nowhere;
    if (command_stream_reach(reach.context.command) != STREAM_REACH_NONE) {
        visit_command(&reach);
    }
    buf_deinit(&errors);
}

void command_visit_stream(const struct command_context *context, uint32_t key,
                          const struct stream *stream, stream_range_visitor *visit,
                          void *visit_context)
{
    visit_quietly((struct reach){*context, key, stream, visit, visit_context, NULL});
}

struct wanting {
    struct value_request *request;
    uint32_t ranges_count;
};

/* This runs in the event loop, so it looks at a limited number of scattered entries. */
static bool want_range(void *context, const struct stream *stream, const struct stream_range *range)
{
    enum { RANGES_MAX = 10 * 1000 };
    struct wanting *wanting = context;
    stream_want(stream, range, wanting->request);
    wanting->request->is_partial |= ++wanting->ranges_count == RANGES_MAX;
    return wanting->request->worst != WANTED_LATER && wanting->ranges_count < RANGES_MAX;
}

void command_want_stream(const struct command_context *context, uint32_t key,
                         const struct stream *stream, struct value_request *request)
{
    if (stream_has_cold(stream)) {
        visit_quietly((struct reach){*context, key, stream, want_range,
                                     &(struct wanting){request, 0}, request->taken});
    }
}
