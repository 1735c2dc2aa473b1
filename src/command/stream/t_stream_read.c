/* t_stream_read.c -- XREAD and XREADGROUP: what is new in several streams. As all commands that may
 * wait, a handler is one try: see command_wait.h.
 */
#include "base/assert.h"
#include "base/mem.h"
#include "command/command_handlers.h"
#include "command/later_commands.h"
#include "command/meter.h"
#include "command/stream/stream_read.h"
#include "command/stream/stream_support.h"
#include "command/stream/stream_wait.h"

/* A reply of streams with their entries, of which the number comes out at the end. */
struct streams_reply {
    struct reply *reply;
    size_t begin;
    uint64_t count;
};

static struct streams_reply begin_streams(struct command_context *context)
{
    return (struct streams_reply){context->reply, reply_deferred_begin(context->reply), 0};
}

/* The entries follow. */
static void begin_stream(struct streams_reply *streams, struct slice key)
{
    if (streams->reply->protocol == REPLY_RESP2) {
        reply_array(streams->reply, 2);
    }
    reply_bulk(streams->reply, key);
    streams->count++;
}

static void end_streams(struct command_context *context, const struct streams_reply *streams)
{
    if (streams->count == 0) {
        context->miss = COMMAND_MISS_EMPTY;
        reply_null_array(context->reply);
    } else if (streams->reply->protocol == REPLY_RESP2) {
        reply_deferred_array(streams->reply, streams->begin, streams->count);
    } else {
        reply_deferred_map(streams->reply, streams->begin, streams->count);
    }
}

static bool refuse(struct command_context *context, const char *error)
{
    reply_error(context->reply, error);
    return false;
}

static bool has_entries_behind(const struct stream *stream, struct stream_id place)
{
    return stream_id_compare(stream_top_id(stream), place) > 0;
}

/* Whether a stream may return another entry after this many. */
static bool has_room(const struct stream_read *options, uint64_t count)
{
    return (options->count_max == 0 || count < options->count_max) &&
           !stream_quota_is_spent(&options->quota);
}

/* ---- XREAD ---- */

/* Reads the ID behind which entries are wanted: "$" is the last one that there was, and "+" is
 * before the last one that there is. */
static bool read_place(struct command_context *context, uint32_t argument,
                       const struct stream *stream, struct stream_id *out)
{
    struct slice text = context->arguments[argument];
    if (slice_equals(text, SLICE_LITERAL("$"))) {
        *out = stream == NULL ? STREAM_ID_MIN : stream_head(stream)->last_id;
        return true;
    }
    if (slice_equals(text, SLICE_LITERAL("+"))) {
        *out = stream == NULL ? STREAM_ID_MIN : stream_head(stream)->last_id;
        if (stream != NULL && stream_head(stream)->length > 0) {
            *out = stream_top_id(stream);
            (void)stream_id_step_down(out); /* that of an entry is above 0-0 */
        }
        return true;
    }
    if (slice_equals(text, SLICE_LITERAL(">"))) {
        return refuse(context, "ERR The > ID can be specified only when calling XREADGROUP using "
                               "the GROUP <group> <consumer> option.");
    }
    return command_read_stream_id(context, argument, out);
}

static void reply_entries(struct reply *reply, struct stream_walk *walk,
                          struct stream_read *options)
{
    struct stream_entry entry;
    const size_t begin = reply_deferred_begin(reply);
    uint64_t count = 0;
    for (; has_room(options, count) && stream_walk_next(walk, &entry); count++) {
        stream_quota_take(&options->quota, &entry);
        command_reply_stream_entry(reply, &entry);
    }
    reply_deferred_array(reply, begin, count);
}

void handle_xread(struct command_context *context)
{
    struct stream_read options;
    const struct stream *stream = NULL;
    struct stream_id place;
    if (!command_read_stream_options(context, &options)) {
        return;
    }
    for (uint32_t i = 0; i < options.keys_count; i++) {
        uint32_t key = options.streams + i;
        if (!command_find_stream(context, key, &stream)) {
            context->miss = COMMAND_MISS_WRONG_TYPE;
            return;
        }
        if (!read_place(context, key + options.keys_count, stream, &place)) {
            return;
        }
    }
    struct streams_reply streams = begin_streams(context);
    for (uint32_t i = 0; i < options.keys_count && has_room(&options, 0); i++) {
        uint32_t key = options.streams + i;
        bool is_good = command_find_stream(context, key, &stream) && stream != NULL &&
                       read_place(context, key + options.keys_count, stream, &place);
        if (is_good && has_entries_behind(stream, place)) {
            struct stream_walk walk;
            (void)stream_id_step_up(&place);
            stream_walk_begin(&walk, stream, place, STREAM_ID_MAX, false);
            begin_stream(&streams, context->arguments[key]);
            reply_entries(context->reply, &walk, &options);
        }
    }
    end_streams(context, &streams);
}

/* ---- XREADGROUP ---- */

/* What XREADGROUP does with one stream. */
struct group_read {
    struct stream_read *options; /* each delivery reduces its quota */
    struct slice key;
    struct stream_group *group;
    struct stream_consumer *consumer;
    struct stream_pending *idle; /* to be claimed */
    uint64_t idle_count;
};

static bool refuse_group(struct command_context *context, struct slice key, struct slice name)
{
    context->miss = COMMAND_MISS_WRONG_TYPE;
    stream_wait_refuse_group(context->reply, key, name);
    return false;
}

bool command_read_group_place(struct command_context *context, uint32_t argument,
                              struct stream_id *out)
{
    struct slice text = context->arguments[argument];
    if (slice_equals(text, SLICE_LITERAL("$"))) {
        return refuse(context, "ERR The $ ID is meaningless in the context of XREADGROUP: you want "
                               "to read the history of this consumer by specifying a proper ID, or "
                               "use the > ID to get new messages. The $ ID would just return an "
                               "empty result set.");
    }
    if (slice_equals(text, SLICE_LITERAL("+")) && command_follows_7_4(context)) {
        return refuse(context, "ERR The + ID is meaningless in the context of XREADGROUP: you want "
                               "to read the history of this consumer by specifying a proper ID, or "
                               "use the > ID to get new messages. The + ID would just return an "
                               "empty result set.");
    }
    if (slice_equals(text, SLICE_LITERAL(">"))) {
        *out = STREAM_ID_MAX;
        return true;
    }
    return command_read_stream_id(context, argument, out);
}

static bool check_streams(struct command_context *context, const struct stream_read *options)
{
    for (uint32_t i = 0; i < options->keys_count; i++) {
        uint32_t key = options->streams + i;
        struct slice name = context->arguments[options->group];
        const struct stream *stream = NULL;
        struct stream_id place;
        if (!command_find_stream(context, key, &stream)) {
            context->miss = COMMAND_MISS_WRONG_TYPE;
            return false;
        }
        if (stream == NULL || stream_group_find(stream, name) == NULL) {
            return refuse_group(context, context->arguments[key], name);
        }
        if (!command_read_group_place(context, key + options->keys_count, &place)) {
            return false;
        }
    }
    return true;
}

/* Gives the consumer the entries that have been pending for too long, including its own. NOACK does
 * not apply to them. Returns the number of entries. */
static uint64_t claim_idle(struct command_context *context, const struct group_read *read,
                           const struct stream *stream)
{
    uint64_t i = 0;
    for (; i < read->idle_count && has_room(read->options, i); i++) {
        struct stream_pending pending = read->idle[i];
        struct stream_entry entry;
        bool is_there = stream_find(stream, pending.id, &entry);
        ASSERT(is_there);
        /* As in Redis, a released entry shows the idle time of a delivery at Unix time 0. */
        const int64_t since_ms =
            pending.consumer == NULL ? keyspace_epoch(context->keyspace) : pending.delivered_ms;
        stream_quota_take(&read->options->quota, &entry);
        command_reply_stream_delivery(context->reply, &entry, context->now_ms - since_ms,
                                      pending.deliveries);
        pending.consumer = read->consumer;
        pending.delivered_ms = context->now_ms;
        command_count_delivery(context, &pending);
        command_deliver(context, &pending);
    }
    return i;
}

/* Entries that no consumer of the group has seen, behind those that are claimed. */
static void read_new(struct command_context *context, const struct group_read *read,
                     struct stream *stream)
{
    struct stream_id first = stream_group_last_id(read->group);
    struct stream_entry entry;
    struct stream_walk walk;
    size_t begin = reply_deferred_begin(context->reply);
    uint64_t count = claim_idle(context, read, stream);
    (void)stream_id_step_up(&first); /* it is below the ID of an entry */
    stream_walk_begin(&walk, stream, first, STREAM_ID_MAX, false);
    while (has_room(read->options, count) && stream_walk_next(&walk, &entry)) {
        stream_quota_take(&read->options->quota, &entry);
        stream_group_advance(read->group, entry.id, command_has_redis_fixes(context));
        if (!read->options->is_no_ack) {
            const struct stream_pending pending = {.id = entry.id,
                                                   .consumer = read->consumer,
                                                   .delivered_ms = context->now_ms,
                                                   .deliveries = 1};
            command_deliver(context, &pending);
        }
        if (read->options->claim_ms >= 0) {
            command_reply_stream_delivery(context->reply, &entry, 0, 0);
        } else {
            command_reply_stream_entry(context->reply, &entry);
        }
        count++;
    }
    reply_deferred_array(context->reply, begin, count);
}

/* Entries that this consumer has got and not acknowledged. */
static void read_history(struct command_context *context, const struct group_read *read,
                         const struct stream *stream, struct stream_id place)
{
    struct stream_pending pending;
    size_t begin = reply_deferred_begin(context->reply);
    uint64_t count = 0;
    while (has_room(read->options, count) && stream_id_step_up(&place) &&
           stream_consumer_pending_from(read->consumer, place, &pending)) {
        struct stream_entry entry;
        command_charge(context, STREAM_FIND_STEPS);
        if (stream_find(stream, pending.id, &entry)) {
            pending.delivered_ms = context->now_ms;
            command_count_delivery(context, &pending);
            stream_quota_take(&read->options->quota, &entry);
            stream_pending_put(read->group, &pending);
            command_reply_stream_entry(context->reply, &entry);
        } else {
            stream_quota_take(&read->options->quota, &(struct stream_entry){.id = pending.id});
            reply_array(context->reply, 2);
            command_reply_stream_id(context->reply, pending.id);
            reply_null_array(context->reply);
        }
        place = pending.id;
        count++;
    }
    reply_deferred_array(context->reply, begin, count);
}

/* Whether the ID ">" has something for a consumer of a group; lists what is to be claimed. */
static bool finds_new(const struct command_context *context, const struct stream *stream,
                      struct group_read *read)
{
    int64_t claim_ms = read->options->claim_ms;
    if (claim_ms >= 0) {
        read->idle_count = stream_pending_list_idle(read->group, context->now_ms - claim_ms + 1,
                                                    read->options->count_max, &read->idle);
        /* How much of the table is read depends on what this node has cached. */
        command_charge(context, stream_group_pending_count(read->group) / 16 +
                                    read->idle_count * STREAM_FIND_STEPS);
    }
    return read->idle_count > 0 || has_entries_behind(stream, stream_group_last_id(read->group));
}

static void read_for_group(struct command_context *context, struct stream_read *options,
                           uint32_t key, struct streams_reply *streams)
{
    const struct stream *found = NULL;
    struct stream_id place;
    struct slice name = context->arguments[options->group];
    bool is_good = command_find_stream(context, key, &found) &&
                   command_read_group_place(context, key + options->keys_count, &place);
    ASSERT(is_good); /* they were checked */
    struct group_read read = {.options = options,
                              .key = context->arguments[key],
                              .group = stream_group_find(found, name)};
    bool is_new = stream_id_compare(place, STREAM_ID_MAX) == 0;
    if (is_new && !finds_new(context, found, &read)) {
        command_note_attempt(context, key, name, context->arguments[options->group + 1]);
        return;
    }
    begin_stream(streams, context->arguments[key]);
    struct keyspace_change change;
    struct stream *stream = command_change_groups(context, key, &change);
    read.group = stream_group_find(stream, name);
    read.consumer = command_take_consumer(context, read.key, read.group,
                                          context->arguments[options->group + 1]);
    if (is_new) {
        read_new(context, &read, stream);
    } else {
        read_history(context, &read, stream, place);
    }
    (void)keyspace_change_end(&change);
    mem_free(read.idle);
}

/* Entries that the ID ">" will deliver. */
static uint64_t count_new(const struct stream *stream, const struct stream_group *group,
                          uint64_t count_max)
{
    struct stream_id first = stream_group_last_id(group);
    struct stream_entry entry;
    struct stream_walk walk;
    uint64_t count = 0;
    if (stream_id_step_up(&first)) {
        stream_walk_begin(&walk, stream, first, STREAM_ID_MAX, false);
        while ((count_max == 0 || count < count_max) && stream_walk_next(&walk, &entry)) {
            count++;
        }
    }
    return count;
}

/* Whether there is memory for the pending entries and consumers that the command may add. */
static bool may_deliver(struct command_context *context, const struct stream_read *options)
{
    enum { ELEMENT_BYTES = 64, COUNTED_STEPS = 4 };
    const struct slice consumer = context->arguments[options->group + 1];
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < options->keys_count && context->meter != NULL; i++) {
        uint32_t key = options->streams + i;
        const struct stream *stream = NULL;
        bool is_found = command_find_stream(context, key, &stream);
        ASSERT(is_found); /* check_streams has seen it */
        const struct stream_group *group =
            stream_group_find(stream, context->arguments[options->group]);
        if (stream_consumer_find(group, consumer) == NULL) {
            bytes += ELEMENT_BYTES + consumer.size;
        }
        if (!options->is_no_ack &&
            slice_equals(context->arguments[key + options->keys_count], SLICE_LITERAL(">"))) {
            uint64_t count = count_new(stream, group, options->count_max);
            bytes += count * ELEMENT_BYTES;
            if (!command_spend(context, count * COUNTED_STEPS)) {
                return false;
            }
        }
    }
    return command_may_grow(context, bytes);
}

void handle_xreadgroup(struct command_context *context)
{
    struct stream_read options;
    if (!command_read_stream_options(context, &options)) {
        return;
    }
    if (options.claim_ms >= 0 && !command_knows_later(context)) {
        command_refuse_syntax(context);
        return;
    }
    if (!check_streams(context, &options) || !may_deliver(context, &options)) {
        return;
    }
    struct streams_reply streams = begin_streams(context);
    for (uint32_t i = 0; i < options.keys_count && has_room(&options, 0); i++) {
        read_for_group(context, &options, options.streams + i, &streams);
    }
    end_streams(context, &streams);
}
