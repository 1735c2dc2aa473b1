/* t_stream.c -- streams: entries are added, read by their IDs and removed. Waiting for entries is
 * in t_stream_read.c, consumer groups in t_stream_group.c and t_stream_pending.c.
 */
#include "base/mem.h"
#include "command/command_events.h"
#include "command/command_handlers.h"
#include "command/later_commands.h"
#include "command/meter.h"
#include "command/stream/stream_idmp.h"
#include "kv/keyspace/keyspace_cold.h"
#include "kv/keyspace/keyspace_limits.h"

/* ---- Adding ---- */

/* Finds the ID of an entry that is to come behind all others; false: has replied with the error. */
static bool choose_id(struct command_context *context, const struct trim_options *options,
                      struct stream_id last, struct stream_id *out)
{
    uint64_t now_ms = (uint64_t)(context->now_ms - keyspace_epoch(context->keyspace));
    *out = options->id;
    if (stream_id_compare(last, STREAM_ID_MAX) == 0) {
        reply_error(context->reply, "ERR The stream has exhausted the last possible ID, unable to "
                                    "add more items");
        return false;
    }
    if (options->is_any_id && now_ms > last.ms) {
        *out = (struct stream_id){now_ms, 0};
    } else if (options->is_any_id) { /* the clock went back, or it is the same millisecond */
        *out = last;
        (void)stream_id_step_up(out);
    } else if (options->is_any_seq && out->ms == last.ms) {
        if (last.seq == UINT64_MAX) { /* what Redis 7.0 says of it */
            reply_error(context->reply, "ERR Elements are too large to be stored");
            return false;
        }
        out->seq = last.seq + 1;
    }
    if (stream_id_compare(*out, last) <= 0) {
        reply_error(context->reply, "ERR The ID specified in XADD is equal or smaller than the "
                                    "target stream top item");
        return false;
    }
    return true;
}

/* Trims a stream that is being changed, and returns how many entries it has removed. */
static uint64_t trim_stream(const struct command_context *context, struct stream *stream,
                            const struct trim_options *options)
{
    if (!options->has_trim) {
        return 0;
    }
    const struct container *container = (const void *)stream;
    const uint64_t bytes = container_text_bytes(container);
    uint64_t removed = stream_trim(stream, &options->trim);
    keyspace_release_parts(context->keyspace, bytes - container_text_bytes(container));
    /* Trimming skips nodes with pending entries, and checks the groups for the other nodes. */
    bool asks_groups = options->trim.references != STREAM_REFERENCES_STAY;
    command_charge(context,
                   removed + (asks_groups ? stream_nodes_count(stream) / 4 +
                                                stream_groups_count(stream) * METER_LOOKUP_STEPS
                                          : 0));
    return removed;
}

void handle_xadd(struct command_context *context)
{
    struct trim_options options;
    const struct stream *found = NULL;
    struct stream_id id;
    if (!command_read_trim_options(context, true, &options)) {
        return;
    }
    uint32_t first = options.id_argument + 1;
    if (first >= context->arguments_count || (context->arguments_count - first) % 2 != 0) {
        command_refuse_count(context->command, context->reply);
        return;
    }
    if (!options.is_any_id && !options.is_any_seq && stream_id_is_min(options.id)) {
        reply_error(context->reply, "ERR The ID specified in XADD must be greater than 0-0");
        return;
    }
    if (!command_find_stream(context, 1, &found)) {
        return;
    }
    if (found == NULL && options.is_no_create) {
        reply_null(context->reply);
        return;
    }
    struct xadd_receipt asked;
    if (options.producer != 0 && command_answer_duplicate(context, &options, found, &asked)) {
        return;
    }
    if (!choose_id(context, &options, found == NULL ? STREAM_ID_MIN : stream_head(found)->last_id,
                   &id)) {
        return;
    }
    struct keyspace_change change;
    struct stream *stream = command_change_stream(context, 1, &change);
    stream_append(stream, id, &context->arguments[first], (context->arguments_count - first) / 2,
                  keyspace_limits(context->keyspace));
    asked.receipt.id = id;
    command_keep_receipt(context, stream, options.producer != 0 ? &asked.receipt : NULL);
    uint64_t removed = trim_stream(context, stream, &options);
    (void)keyspace_change_end(&change);
    command_reply_stream_id(context->reply, id);
    command_notify(context, NOTIFY_STREAM, "xadd", context->arguments[1]);
    if (removed > 0) {
        command_notify(context, NOTIFY_STREAM, "xtrim", context->arguments[1]);
    }
    command_signal_ready(context, context->arguments[1]);
}

/* ---- Reading ---- */

void handle_xlen(struct command_context *context)
{
    const struct stream *stream = NULL;
    if (command_find_stream(context, 1, &stream)) {
        reply_integer(context->reply, stream == NULL ? 0 : (int64_t)stream_head(stream)->length);
    }
}

/* Reads [COUNT count] behind a range; *count is -1 when it is not given. */
static bool read_count(struct command_context *context, int64_t *count)
{
    *count = -1;
    for (uint32_t i = 4; i < context->arguments_count; i += 2) {
        if (!slice_is_word(context->arguments[i], "count") || i + 1 == context->arguments_count) {
            command_refuse_syntax(context);
            return false;
        }
        if (!command_read_int64(context, i + 1, count)) {
            return false;
        }
        *count = *count < 0 ? 0 : *count;
    }
    return true;
}

static void reply_range(struct command_context *context, bool is_backward)
{
    const struct stream *stream = NULL;
    struct stream_id first;
    struct stream_id last;
    int64_t count = 0;
    if (!command_read_range_start(context, is_backward ? 3 : 2, &first) ||
        !command_read_range_end(context, is_backward ? 2 : 3, &last) ||
        !read_count(context, &count) || !command_find_stream(context, 1, &stream)) {
        return;
    }
    if (stream == NULL) {
        reply_array(context->reply, 0);
    } else if (count == 0) {
        reply_null_array(context->reply);
    } else {
        struct stream_walk walk;
        stream_walk_begin(&walk, stream, first, last, is_backward);
        command_reply_stream_walk(context->reply, &walk, count < 0 ? 0 : (uint64_t)count);
    }
}

void handle_xrange(struct command_context *context)
{
    reply_range(context, false);
}

void handle_xrevrange(struct command_context *context)
{
    reply_range(context, true);
}

/* ---- Removing ---- */

void handle_xdel(struct command_context *context)
{
    const struct stream *found = NULL;
    if (!command_find_stream(context, 1, &found)) {
        return;
    }
    if (found == NULL) {
        reply_integer(context->reply, 0);
        return;
    }
    struct stream_id id;
    for (uint32_t i = 2; i < context->arguments_count; i++) {
        if (!command_read_stream_id(context, i, &id)) {
            return;
        }
    }
    struct keyspace_change change;
    struct stream *stream = command_change_stream(context, 1, &change);
    int64_t removed = 0;
    for (uint32_t i = 2; i < context->arguments_count; i++) {
        removed += command_parse_stream_id(context->arguments[i], 0, NULL, &id) &&
                   stream_delete(stream, id);
    }
    (void)keyspace_change_end(&change);
    if (removed > 0) {
        command_notify(context, NOTIFY_STREAM, "xdel", context->arguments[1]);
    }
    reply_integer(context->reply, removed);
}

void handle_xtrim(struct command_context *context)
{
    struct trim_options options;
    const struct stream *found = NULL;
    if (!command_read_trim_options(context, false, &options) ||
        !command_find_stream(context, 1, &found)) {
        return;
    }
    if (found == NULL) {
        reply_integer(context->reply, 0);
        return;
    }
    struct keyspace_change change;
    struct stream *stream = command_change_stream(context, 1, &change);
    uint64_t removed = trim_stream(context, stream, &options);
    (void)keyspace_change_end(&change);
    if (removed > 0) {
        command_notify(context, NOTIFY_STREAM, "xtrim", context->arguments[1]);
    }
    reply_integer(context->reply, (int64_t)removed);
}

/* ---- XSETID ---- */

struct head_options {
    struct stream_id last_id;
    struct stream_id max_deleted_id; /* 0-0: leave it */
    int64_t entries_added;           /* -1: leave it */
    uint32_t max_deleted_count;      /* of the option MAXDELETEDID */
};

static bool read_head_options(struct command_context *context, struct head_options *out)
{
    *out = (struct head_options){.entries_added = -1};
    if (!command_read_stream_id(context, 2, &out->last_id)) {
        return false;
    }
    for (uint32_t i = 3; i < context->arguments_count; i += 2) {
        struct slice word = context->arguments[i];
        bool has_value = i + 1 < context->arguments_count;
        if (has_value && slice_is_word(word, "entriesadded")) {
            if (!command_read_int64(context, i + 1, &out->entries_added)) {
                return false;
            }
            if (out->entries_added < 0) {
                reply_error(context->reply, "ERR entries_added must be positive");
                return false;
            }
        } else if (has_value && slice_is_word(word, "maxdeletedid")) {
            out->max_deleted_count++;
            if (!command_read_stream_id(context, i + 1, &out->max_deleted_id)) {
                return false;
            }
            if (stream_id_compare(out->last_id, out->max_deleted_id) < 0) {
                reply_error(context->reply, "ERR The ID specified in XSETID is smaller than the "
                                            "provided max_deleted_entry_id");
                return false;
            }
        } else {
            command_refuse_syntax(context);
            return false;
        }
    }
    return true;
}

/* Why a stream cannot have such a head; NULL: it can. */
static const char *find_objection(const struct command_context *context,
                                  const struct stream *stream, const struct head_options *options)
{
    /* An import repeats MAXDELETEDID to replay what Redis 7.0 has allowed (import_rewrite.c). */
    if (command_has_redis_fixes(context) && options->max_deleted_count < 2 &&
        stream_id_compare(options->last_id, stream_head(stream)->max_deleted_id) < 0) {
        return "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id";
    }
    if (stream_head(stream)->length == 0) {
        return NULL;
    }
    if (stream_id_compare(options->last_id, stream_top_id(stream)) < 0) {
        return "ERR The ID specified in XSETID is smaller than the target stream top item";
    }
    if (options->entries_added >= 0 &&
        stream_head(stream)->length > (uint64_t)options->entries_added) {
        return "ERR The entries_added specified in XSETID is smaller than the target stream length";
    }
    return NULL;
}

void handle_xsetid(struct command_context *context)
{
    struct head_options options;
    const struct stream *found = NULL;
    if (!read_head_options(context, &options) || !command_find_stream(context, 1, &found)) {
        return;
    }
    const char *objection =
        found == NULL ? "ERR no such key" : find_objection(context, found, &options);
    if (objection != NULL) {
        reply_error(context->reply, objection);
        return;
    }
    struct stream_head head = *stream_head(found);
    head.last_id = options.last_id;
    if (options.entries_added >= 0) {
        head.entries_added = (uint64_t)options.entries_added;
    }
    if (!stream_id_is_min(options.max_deleted_id)) {
        head.max_deleted_id = options.max_deleted_id;
    }
    struct keyspace_change change;
    stream_set_head(command_change_groups(context, 1, &change), &head);
    (void)keyspace_change_end(&change);
    reply_ok(context->reply);
    command_notify(context, NOTIFY_STREAM, "xsetid", context->arguments[1]);
}
