/* stream_wait.c -- see stream_wait.h. */
#include "command/stream/stream_wait.h"

#include "base/mem.h"
#include "command/stream/stream_support.h"

/* NULL: there is none at the key. */
static const struct stream *find_stream(struct keyspace *keyspace, uint32_t database,
                                        struct slice key)
{
    const struct item *item = keyspace_lookup_read(keyspace, database, key, KEYSPACE_UNTOUCHED);
    return item == NULL || keyspace_item_type(item) != VALUE_TYPE_STREAM
               ? NULL
               : stream_of_const(keyspace_item_container(keyspace, item));
}

enum stream_outlook stream_wait_look(struct keyspace *keyspace, uint32_t database, struct slice key,
                                     struct slice group)
{
    const struct stream *stream = find_stream(keyspace, database, key);
    if (stream == NULL) {
        return keyspace_lookup_read(keyspace, database, key, KEYSPACE_UNTOUCHED) == NULL
                   ? STREAM_OUTLOOK_NO_KEY
                   : STREAM_OUTLOOK_WRONG_TYPE;
    }
    return stream_group_find(stream, group) == NULL ? STREAM_OUTLOOK_NO_GROUP : STREAM_OUTLOOK_WAIT;
}

int64_t stream_wait_oldest_ms(struct keyspace *keyspace, uint32_t database, struct slice key,
                              struct slice group)
{
    const struct stream *stream = find_stream(keyspace, database, key);
    const struct stream_group *found = stream == NULL ? NULL : stream_group_find(stream, group);
    struct stream_pending *oldest = NULL;
    int64_t oldest_ms = INT64_MAX;
    if (found != NULL && stream_pending_guess_idle(found, INT64_MAX, 1, &oldest) > 0) {
        oldest_ms = oldest->delivered_ms;
    }
    mem_free(oldest);
    return oldest_ms;
}

bool stream_wait_has_released(struct keyspace *keyspace, uint32_t database, struct slice key,
                              struct slice group)
{
    const struct stream *stream = find_stream(keyspace, database, key);
    const struct stream_group *found = stream == NULL ? NULL : stream_group_find(stream, group);
    return found != NULL && stream_group_released_count(found) > 0;
}

uint64_t stream_wait_count_new(struct keyspace *keyspace, uint32_t database, struct slice key,
                               struct slice group, uint64_t count_max)
{
    const struct stream *stream = find_stream(keyspace, database, key);
    const struct stream_group *found = stream == NULL ? NULL : stream_group_find(stream, group);
    if (found == NULL) {
        return 0;
    }
    struct stream_id first = stream_group_last_id(found);
    struct stream_walk walk;
    struct stream_entry entry;
    uint64_t count = 0;
    if (!stream_id_step_up(&first)) {
        return 0;
    }
    stream_walk_begin_polling(&walk, stream, first, LOAD_AHEAD);
    while (count < count_max && stream_walk_next(&walk, &entry)) {
        count++;
    }
    return count + walk.is_starved; /* A cold node has at least one more. */
}

/* Whether a stream has entries after the ID in an argument of XREAD. */
static bool has_entries_after(struct command_context *context, uint32_t argument,
                              const struct stream *stream)
{
    struct stream_id first = STREAM_ID_MIN;
    bool wants_last = slice_equals(context->arguments[argument], SLICE_LITERAL("+"));
    /* "$" is no ID, and has no entries after it. */
    if (!wants_last &&
        !(command_read_stream_id(context, argument, &first) && stream_id_step_up(&first))) {
        return false;
    }
    return stream_head(stream)->length > 0 && stream_id_compare(stream_top_id(stream), first) >= 0;
}

bool stream_wait_has_new(struct keyspace *keyspace, uint32_t database,
                         const struct slice *arguments, uint32_t arguments_count)
{
    struct buf errors = {0};
    struct reply nowhere = {.out = &errors, .protocol = REPLY_RESP2};
    struct command_context context = {.keyspace = keyspace,
                                      .command = command_by_id(COMMAND_XREAD),
                                      .arguments = arguments,
                                      .arguments_count = arguments_count,
                                      .reply = &nowhere};
    struct command_wait wait;
    if (!command_waits_in(keyspace, &context, &wait)) {
        return false;
    }
    bool has_new = false;
    for (uint32_t i = 0; i < wait.keys_count && !has_new; i++) {
        const struct stream *stream =
            find_stream(keyspace, database, arguments[wait.keys_first + i]);
        has_new = stream != NULL &&
                  has_entries_after(&context, wait.keys_first + wait.keys_count + i, stream);
        buf_clear(&errors);
    }
    buf_deinit(&errors);
    return has_new;
}

void stream_wait_settle(struct keyspace *keyspace, uint32_t database,
                        const struct command_wait *wait, struct slice *arguments, struct buf *texts)
{
    /* They are pointed to: the buffer must not move. */
    (void)buf_reserve(texts, (size_t)wait->keys_count * STREAM_ID_TEXT_BYTES);
    for (uint32_t i = 0; i < wait->keys_count; i++) {
        struct slice *id = &arguments[wait->keys_first + wait->keys_count + i];
        if (!slice_equals(*id, SLICE_LITERAL("$"))) {
            continue;
        }
        const struct stream *stream =
            find_stream(keyspace, database, arguments[wait->keys_first + i]);
        char text[STREAM_ID_TEXT_BYTES];
        struct slice last = command_format_stream_id(
            stream == NULL ? STREAM_ID_MIN : stream_head(stream)->last_id, text);
        size_t before = buf_size(texts);
        buf_append_slice(texts, last);
        *id = slice_of(buf_slice(texts).bytes + before, last.size);
    }
}

void stream_wait_refuse_group(struct reply *reply, struct slice key, struct slice group)
{
    reply_error_format(
        reply,
        "NOGROUP No such key '%.*s' or consumer group '%.*s' in XREADGROUP with GROUP option",
        (int)key.size, (const char *)key.bytes, (int)group.size, (const char *)group.bytes);
}
