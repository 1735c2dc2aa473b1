/* stream_support.c -- IDs, look-ups and replies that the handlers of streams share. */
#include "command/stream/stream_support.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "command/command_events.h"
#include "command/later_commands.h"

enum { ID_TEXT_BYTES_MAX = 127 };

/* ---- IDs ---- */

struct slice command_format_stream_id(struct stream_id id, char out[STREAM_ID_TEXT_BYTES])
{
    size_t size = number_format_uint64(id.ms, out);
    out[size++] = '-';
    size += number_format_uint64(id.seq, out + size);
    return slice_of(out, size);
}

/* As loosely as Redis 7.0 does it: what is no plain number is read by strtoull, which skips spaces,
 * takes signs and leading zeros. */
static bool parse_half(const char *text, uint64_t *out)
{
    int64_t plain = 0;
    if (number_parse_int64(slice_of_string(text), &plain)) {
        *out = (uint64_t)plain;
        return plain >= 0;
    }
    char *end = NULL;
    errno = 0;
    unsigned long long value = strtoull(text, &end, 10);
    if (errno != 0 || *text == '\0' || *end != '\0') {
        return false;
    }
    *out = value;
    return true;
}

bool command_parse_stream_id(struct slice text, uint64_t missing_seq, bool *is_any_seq,
                             struct stream_id *out)
{
    char copy[ID_TEXT_BYTES_MAX + 1] = "";
    if (text.size == 0 || text.size > ID_TEXT_BYTES_MAX) {
        return false;
    }
    memcpy(copy, text.bytes, text.size);
    struct stream_id id = {0, missing_seq};
    char *dash = strchr(copy, '-');
    bool is_any = is_any_seq != NULL && dash != NULL && strcmp(dash, "-*") == 0;
    if (dash != NULL) {
        *dash = '\0';
    }
    if (!parse_half(copy, &id.ms)) {
        return false;
    }
    if (dash != NULL && !is_any && !parse_half(dash + 1, &id.seq)) {
        return false;
    }
    if (is_any_seq != NULL) {
        *is_any_seq = is_any;
    }
    *out = id;
    return true;
}

void command_refuse_subcommand(struct command_context *context)
{
    reply_error_format(
        context->reply,
        "ERR unknown subcommand or wrong number of arguments for '%.*s'. Try %s HELP.",
        (int)context->arguments[1].size, (const char *)context->arguments[1].bytes,
        context->command->class == COMMAND_CLASS_READ ? "XINFO" : "XGROUP");
}

void command_refuse_stream_id(struct command_context *context)
{
    reply_error(context->reply, "ERR Invalid stream ID specified as stream command argument");
}

bool command_read_stream_id(struct command_context *context, uint32_t argument,
                            struct stream_id *out)
{
    if (!command_parse_stream_id(context->arguments[argument], 0, NULL, out)) {
        command_refuse_stream_id(context);
        return false;
    }
    return true;
}

bool command_take_references(struct slice word, enum stream_references *out)
{
    static const char *const words[] = {[STREAM_REFERENCES_STAY] = "keepref",
                                        [STREAM_REFERENCES_GO] = "delref",
                                        [STREAM_REFERENCES_DECIDE] = "acked"};
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (slice_is_word(word, words[i])) {
            *out = (enum stream_references)i;
            return true;
        }
    }
    return false;
}

/* Reads an end of a range; *is_open: it is not in the range itself. */
static bool read_end(struct command_context *context, uint32_t argument, uint64_t missing_seq,
                     struct stream_id *out, bool *is_open)
{
    struct slice text = context->arguments[argument];
    *is_open = text.size > 1 && text.bytes[0] == '(';
    if (*is_open) {
        text = slice_of(text.bytes + 1, text.size - 1);
    } else if (slice_equals(text, SLICE_LITERAL("-"))) {
        *out = STREAM_ID_MIN;
        return true;
    } else if (slice_equals(text, SLICE_LITERAL("+"))) {
        *out = STREAM_ID_MAX;
        return true;
    }
    if (!command_parse_stream_id(text, missing_seq, NULL, out)) {
        command_refuse_stream_id(context);
        return false;
    }
    return true;
}

bool command_read_range_start(struct command_context *context, uint32_t argument,
                              struct stream_id *out)
{
    bool is_open = false;
    if (!read_end(context, argument, 0, out, &is_open)) {
        return false;
    }
    if (is_open && !stream_id_step_up(out)) {
        reply_error(context->reply, "ERR invalid start ID for the interval");
        return false;
    }
    return true;
}

bool command_read_range_end(struct command_context *context, uint32_t argument,
                            struct stream_id *out)
{
    bool is_open = false;
    if (!read_end(context, argument, UINT64_MAX, out, &is_open)) {
        return false;
    }
    if (is_open && !stream_id_step_down(out)) {
        reply_error(context->reply, "ERR invalid end ID for the interval");
        return false;
    }
    return true;
}

/* ---- Looking up ---- */

bool command_find_stream(struct command_context *context, uint32_t argument,
                         const struct stream **out)
{
    const struct container *container = NULL;
    if (!command_find_container(context, argument, VALUE_TYPE_STREAM, &container)) {
        return false;
    }
    *out = container == NULL ? NULL : stream_of_const(container);
    return true;
}

bool command_find_stream_group(struct command_context *context, uint32_t argument,
                               const struct stream **stream, struct stream_group **group)
{
    if (!command_find_stream(context, argument, stream)) {
        return false;
    }
    struct slice key = context->arguments[argument];
    struct slice name = context->arguments[argument + 1];
    *group = *stream == NULL ? NULL : stream_group_find(*stream, name);
    if (*group == NULL) {
        reply_error_format(context->reply, "NOGROUP No such key '%.*s' or consumer group '%.*s'",
                           (int)key.size, (const char *)key.bytes, (int)name.size,
                           (const char *)name.bytes);
        return false;
    }
    return true;
}

bool command_find_named_group(struct command_context *context, const struct stream *stream,
                              struct stream_group **out)
{
    struct slice key = context->arguments[2];
    struct slice name = context->arguments[3];
    *out = stream_group_find(stream, name);
    if (*out == NULL) {
        reply_error_format(
            context->reply, "NOGROUP No such consumer group '%.*s' for key name '%.*s'",
            (int)name.size, (const char *)name.bytes, (int)key.size, (const char *)key.bytes);
    }
    return *out != NULL;
}

struct stream *command_change_stream(struct command_context *context, uint32_t argument,
                                     struct keyspace_change *change)
{
    return stream_of(command_change_begin(context, argument, VALUE_TYPE_STREAM, change));
}

struct stream *command_change_groups(struct command_context *context, uint32_t argument,
                                     struct keyspace_change *change)
{
    struct stream *stream = command_change_stream(context, argument, change);
    change->is_unwatched = true;
    return stream;
}

struct stream_consumer *command_take_consumer(struct command_context *context, struct slice key,
                                              struct stream_group *group, struct slice name)
{
    struct stream_consumer *consumer = stream_consumer_find(group, name);
    int64_t active_ms = STREAM_NEVER_ACTIVE;
    if (consumer == NULL) {
        command_notify(context, NOTIFY_STREAM, "xgroup-createconsumer", key);
        consumer = stream_consumer_create(group, name, context->now_ms);
    } else {
        active_ms = stream_consumer_active_ms(consumer);
    }
    stream_consumer_set_times(consumer, context->now_ms,
                              command_follows_7_4(context) ? active_ms : context->now_ms);
    return consumer;
}

void command_note_attempt(struct command_context *context, uint32_t argument,
                          struct slice group_name, struct slice name)
{
    if (!command_follows_7_4(context)) {
        return;
    }
    struct keyspace_change change;
    struct stream_group *group =
        stream_group_find(command_change_groups(context, argument, &change), group_name);
    change.is_quiet = stream_consumer_find(group, name) != NULL;
    (void)command_take_consumer(context, context->arguments[argument], group, name);
    (void)keyspace_change_end(&change);
}

void command_deliver(const struct command_context *context, const struct stream_pending *pending)
{
    stream_consumer_set_times(pending->consumer, context->now_ms, context->now_ms);
    stream_pending_put(stream_consumer_group(pending->consumer), pending);
}

void command_count_delivery(const struct command_context *context, struct stream_pending *pending)
{
    pending->deliveries +=
        pending->deliveries != INT64_MAX || !command_knows_later_streams(context);
}

struct slice command_pending_owner(const struct stream_pending *pending)
{
    return pending->consumer == NULL ? SLICE_LITERAL("") : stream_consumer_name(pending->consumer);
}

/* ---- Replies ---- */

void command_reply_stream_id(struct reply *reply, struct stream_id id)
{
    char text[STREAM_ID_TEXT_BYTES];
    reply_bulk(reply, command_format_stream_id(id, text));
}

static void reply_entry(struct reply *reply, struct stream_entry *entry, uint64_t members)
{
    struct slice field;
    struct slice value;
    reply_array(reply, members);
    command_reply_stream_id(reply, entry->id);
    reply_array(reply, 2 * (uint64_t)entry->pairs_count);
    while (stream_entry_next(entry, &field, &value)) {
        reply_bulk(reply, field);
        reply_bulk(reply, value);
    }
}

void command_reply_stream_entry(struct reply *reply, struct stream_entry *entry)
{
    reply_entry(reply, entry, 2);
}

void command_reply_stream_delivery(struct reply *reply, struct stream_entry *entry, int64_t idle_ms,
                                   uint64_t deliveries)
{
    reply_entry(reply, entry, 4);
    reply_integer(reply, idle_ms);
    reply_integer(reply, (int64_t)deliveries);
}

void command_reply_stream_walk(struct reply *reply, struct stream_walk *walk, uint64_t count_max)
{
    struct stream_entry entry;
    size_t begin = reply_deferred_begin(reply);
    uint64_t count = 0;
    while ((count_max == 0 || count < count_max) && stream_walk_next(walk, &entry)) {
        command_reply_stream_entry(reply, &entry);
        count++;
    }
    reply_deferred_array(reply, begin, count);
}
