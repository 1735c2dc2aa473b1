/* t_stream_info.c -- XINFO: what a stream, its groups and their consumers look like inside. */
#include "command/command_handlers.h"
#include "command/later_commands.h"
#include "command/meter.h"
#include "command/stream/stream_idmp.h"
#include "kv/keyspace/keyspace_limits.h"

enum { FULL_COUNT_DEFAULT = 10 };

/* Looks up the stream, which must be there. */
static const struct stream *find_stream(struct command_context *context)
{
    const struct stream *stream = NULL;
    if (command_find_stream(context, 2, &stream) && stream == NULL) {
        reply_error(context->reply, "ERR no such key");
    }
    return stream;
}

static void reply_number_field(struct reply *reply, const char *name, uint64_t value)
{
    reply_bulk_string(reply, name);
    reply_integer(reply, (int64_t)value);
}

static void reply_id_field(struct reply *reply, const char *name, struct stream_id id)
{
    reply_bulk_string(reply, name);
    command_reply_stream_id(reply, id);
}

static void reply_text_field(struct reply *reply, const char *name, struct slice text)
{
    reply_bulk_string(reply, name);
    reply_bulk(reply, text);
}

/* ---- Fields that several replies have ---- */

enum { HEAD_FIELDS = 7, IDMP_FIELDS = 6, PROGRESS_FIELDS = 3 };

/* Old clients fail on fields that they do not know, so those of Redis 8 appear only if needed. */
static bool shows(const struct command_context *context, bool is_used)
{
    return is_used || keyspace_redis_compat(context->keyspace) >= REDIS_COMPAT_8;
}

struct tracked {
    uint64_t producers;
    uint64_t receipts;
};

static void count_tracked(void *context, struct slice name, uint64_t count)
{
    struct tracked *tracked = context;
    (void)name;
    tracked->producers++;
    tracked->receipts += count;
}

static void reply_idmp(struct command_context *context, const struct stream *stream)
{
    const struct stream_idmp idmp = command_idmp_of(context, stream);
    struct tracked tracked = {0};
    command_charge(context, stream_receipts_count(stream) * 2);
    stream_receipts_visit(stream, command_oldest_receipt_ms(context, stream),
                          &(struct stream_receipts_visitor){count_tracked, NULL, &tracked});
    reply_number_field(context->reply, "idmp-duration", idmp.duration_s);
    reply_number_field(context->reply, "idmp-maxsize", idmp.size_max);
    reply_number_field(context->reply, "pids-tracked", tracked.producers);
    reply_number_field(context->reply, "iids-tracked", tracked.receipts);
    reply_number_field(context->reply, "iids-added", idmp.added);
    reply_number_field(context->reply, "iids-duplicates", idmp.duplicates);
}

/* Begins a map, to which the caller adds `more` fields. */
static void reply_head(struct command_context *context, const struct stream *stream, uint64_t more)
{
    struct reply *reply = context->reply;
    const struct stream_head *head = stream_head(stream);
    const bool has_idmp = shows(context, stream_idmp(stream) != NULL);
    reply_map(reply, more + (has_idmp ? HEAD_FIELDS + IDMP_FIELDS : HEAD_FIELDS));
    reply_number_field(reply, "length", head->length);
    reply_number_field(reply, "radix-tree-keys", stream_nodes_count(stream));
    reply_number_field(reply, "radix-tree-nodes", stream_tree_nodes_count(stream));
    reply_id_field(reply, "last-generated-id", head->last_id);
    reply_id_field(reply, "max-deleted-entry-id", head->max_deleted_id);
    reply_number_field(reply, "entries-added", head->entries_added);
    reply_id_field(reply, "recorded-first-entry-id", stream_first_id(stream));
    if (has_idmp) {
        reply_idmp(context, stream);
    }
}

/* How far a group has read. */
static void reply_progress(const struct command_context *context, const struct stream_group *group)
{
    struct reply *reply = context->reply;
    int64_t entries_read = stream_group_entries_read(group);
    uint64_t lag = 0;
    reply_id_field(reply, "last-delivered-id", stream_group_last_id(group));
    reply_bulk_string(reply, "entries-read");
    if (entries_read == STREAM_READ_UNKNOWN) {
        reply_null(reply);
    } else {
        reply_integer(reply, entries_read);
    }
    reply_bulk_string(reply, "lag");
    if (stream_group_lag(group, command_has_redis_fixes(context), &lag)) {
        reply_integer(reply, (int64_t)lag);
    } else {
        reply_null(reply);
    }
}

/* ---- XINFO STREAM ---- */

static void reply_end_entry(struct reply *reply, const char *name, const struct stream *stream,
                            bool is_last)
{
    struct stream_walk walk;
    struct stream_entry entry;
    stream_walk_begin(&walk, stream, STREAM_ID_MIN, STREAM_ID_MAX, is_last);
    reply_bulk_string(reply, name);
    if (stream_walk_next(&walk, &entry)) {
        command_reply_stream_entry(reply, &entry);
    } else {
        reply_null(reply);
    }
}

/* consumer: NULL, or only its entries, without its name. */
static void reply_pending(struct command_context *context, const struct stream_group *group,
                          const struct stream_consumer *consumer, uint64_t count_max)
{
    struct reply *reply = context->reply;
    struct stream_pending pending;
    struct stream_id at = STREAM_ID_MIN;
    uint64_t count = 0;
    size_t begin = reply_deferred_begin(reply);
    while ((count_max == 0 || count < count_max) &&
           (consumer == NULL ? stream_pending_from(group, at, &pending)
                             : stream_consumer_pending_from(consumer, at, &pending))) {
        reply_array(reply, consumer == NULL ? 4 : 3);
        command_reply_stream_id(reply, pending.id);
        if (consumer == NULL) {
            reply_bulk(reply, command_pending_owner(&pending));
        }
        reply_integer(reply, pending.consumer == NULL
                                 ? 0
                                 : pending.delivered_ms - keyspace_epoch(context->keyspace));
        reply_integer(reply, (int64_t)pending.deliveries);
        count++;
        at = pending.id;
        if (!stream_id_step_up(&at)) {
            break;
        }
    }
    reply_deferred_array(reply, begin, count);
}

static void reply_full_group(struct command_context *context, const struct stream_group *group,
                             uint64_t count_max)
{
    struct reply *reply = context->reply;
    int64_t epoch_ms = keyspace_epoch(context->keyspace);
    const bool has_released = shows(context, stream_group_released_count(group) > 0);
    reply_map(reply, PROGRESS_FIELDS + 4 + has_released);
    reply_text_field(reply, "name", stream_group_name(group));
    reply_progress(context, group);
    reply_number_field(reply, "pel-count", stream_group_pending_count(group));
    if (has_released) {
        reply_number_field(reply, "nacked-count", stream_group_released_count(group));
    }
    reply_bulk_string(reply, "pending");
    reply_pending(context, group, NULL, count_max);
    reply_bulk_string(reply, "consumers");
    reply_array(reply, stream_consumers_count(group));
    for (uint32_t i = 0; i < stream_consumers_count(group); i++) {
        const struct stream_consumer *consumer = stream_consumer_at(group, i);
        int64_t active_ms = stream_consumer_active_ms(consumer);
        reply_map(reply, command_follows_7_4(context) ? 5 : 4);
        reply_text_field(reply, "name", stream_consumer_name(consumer));
        reply_number_field(reply, "seen-time",
                           (uint64_t)(stream_consumer_seen_ms(consumer) - epoch_ms));
        if (command_follows_7_4(context)) {
            reply_number_field(reply, "active-time",
                               (uint64_t)active_ms -
                                   (active_ms == STREAM_NEVER_ACTIVE ? 0 : (uint64_t)epoch_ms));
        }
        reply_number_field(reply, "pel-count", stream_consumer_pending_count(consumer));
        reply_bulk_string(reply, "pending");
        reply_pending(context, group, consumer, count_max);
    }
}

static void reply_full(struct command_context *context, const struct stream *stream,
                       uint64_t count_max)
{
    struct reply *reply = context->reply;
    struct stream_walk walk;
    reply_head(context, stream, 2);
    reply_bulk_string(reply, "entries");
    stream_walk_begin(&walk, stream, STREAM_ID_MIN, STREAM_ID_MAX, false);
    command_reply_stream_walk(reply, &walk, count_max);
    reply_bulk_string(reply, "groups");
    reply_array(reply, stream_groups_count(stream));
    for (uint32_t i = 0; i < stream_groups_count(stream); i++) {
        reply_full_group(context, stream_group_at(stream, i), count_max);
    }
}

void handle_xinfo_stream(struct command_context *context)
{
    const struct stream *stream = find_stream(context);
    uint32_t options = context->arguments_count - 3;
    int64_t count = FULL_COUNT_DEFAULT;
    if (stream == NULL) {
        return;
    }
    if (options > 0 &&
        ((options != 1 && options != 3) || !slice_is_word(context->arguments[3], "full") ||
         (options == 3 && !slice_is_word(context->arguments[4], "count")))) {
        command_refuse_subcommand(context);
        return;
    }
    if (options == 3 && !command_read_int64(context, 5, &count)) {
        return;
    }
    if (options > 0) {
        reply_full(context, stream, count < 0 ? FULL_COUNT_DEFAULT : (uint64_t)count);
        return;
    }
    reply_head(context, stream, 3);
    reply_number_field(context->reply, "groups", stream_groups_count(stream));
    reply_end_entry(context->reply, "first-entry", stream, false);
    reply_end_entry(context->reply, "last-entry", stream, true);
}

/* ---- XINFO GROUPS, CONSUMERS ---- */

void handle_xinfo_groups(struct command_context *context)
{
    const struct stream *stream = find_stream(context);
    if (stream == NULL) {
        return;
    }
    reply_array(context->reply, stream_groups_count(stream));
    for (uint32_t i = 0; i < stream_groups_count(stream); i++) {
        const struct stream_group *group = stream_group_at(stream, i);
        reply_map(context->reply, PROGRESS_FIELDS + 3);
        reply_text_field(context->reply, "name", stream_group_name(group));
        reply_number_field(context->reply, "consumers", stream_consumers_count(group));
        reply_number_field(context->reply, "pending", stream_group_pending_count(group));
        reply_progress(context, group);
    }
}

/* RESTORE may have set any time, so the difference is computed without a sign. */
static uint64_t ms_since(const struct command_context *context, int64_t time_ms)
{
    uint64_t ms = (uint64_t)context->estimate_ms - (uint64_t)time_ms;
    return ms > INT64_MAX ? 0 : ms;
}

void handle_xinfo_consumers(struct command_context *context)
{
    const struct stream *stream = find_stream(context);
    struct stream_group *group = NULL;
    if (stream == NULL || !command_find_named_group(context, stream, &group)) {
        return;
    }
    reply_array(context->reply, stream_consumers_count(group));
    for (uint32_t i = 0; i < stream_consumers_count(group); i++) {
        const struct stream_consumer *consumer = stream_consumer_at(group, i);
        int64_t active_ms = stream_consumer_active_ms(consumer);
        reply_map(context->reply, command_follows_7_4(context) ? 4 : 3);
        reply_text_field(context->reply, "name", stream_consumer_name(consumer));
        reply_number_field(context->reply, "pending", stream_consumer_pending_count(consumer));
        reply_number_field(context->reply, "idle",
                           ms_since(context, stream_consumer_seen_ms(consumer)));
        if (command_follows_7_4(context)) {
            reply_bulk_string(context->reply, "inactive");
            reply_integer(context->reply, active_ms == STREAM_NEVER_ACTIVE
                                              ? -1
                                              : (int64_t)ms_since(context, active_ms));
        }
    }
}
