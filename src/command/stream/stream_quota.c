/* stream_quota.c -- see stream_quota.h. */
#include "command/stream/stream_quota.h"

#include "base/min_max.h"
#include "command/stream/stream_support.h"
#include "wire/reply_reader.h"

/* The size of a line with a type and a number. */
static uint64_t header_bytes(uint64_t number)
{
    uint64_t bytes = sizeof("*0\r\n") - 1;
    for (; number >= 10; number /= 10) {
        bytes++;
    }
    return bytes;
}

static uint64_t text_bytes(struct slice text)
{
    return header_bytes(text.size) + text.size + sizeof("\r\n") - 1;
}

/* The size of an entry without its fields and values. */
static uint64_t frame_bytes(struct slice id, uint64_t texts_count)
{
    return header_bytes(2) + text_bytes(id) + header_bytes(texts_count);
}

static void subtract(struct stream_quota *quota, uint64_t bytes)
{
    quota->count = minus_u64(quota->count, 1);
    quota->bytes = minus_u64(quota->bytes, bytes);
}

void stream_quota_take(struct stream_quota *quota, const struct stream_entry *entry)
{
    if (!quota->is_limited) {
        return;
    }
    char id[STREAM_ID_TEXT_BYTES];
    uint64_t bytes =
        frame_bytes(command_format_stream_id(entry->id, id), 2 * (uint64_t)entry->pairs_count);
    struct stream_entry rest = *entry;
    for (struct slice field, value;
         rest.pairs_count > 0 && stream_entry_next(&rest, &field, &value);) {
        bytes += text_bytes(field) + text_bytes(value);
    }
    subtract(quota, bytes);
}

static uint64_t take_count(struct slice *reply)
{
    const struct reply_element head = reply_take(reply);
    return head.kind == REPLY_KIND_ARRAY ? head.count : 0;
}

static void take_replied_entry(struct stream_quota *quota, struct slice entry)
{
    (void)reply_take(&entry);
    const struct slice id = reply_take(&entry).text;
    uint64_t left = take_count(&entry);
    uint64_t bytes = frame_bytes(id, left);
    for (; left > 0; left--) {
        bytes += text_bytes(reply_take(&entry).text);
    }
    subtract(quota, bytes);
}

/* Takes one stream off a reply. In a map, its key and entries have no header of their own. */
static void take_replied_stream(struct stream_quota *quota, struct slice *reply, bool is_map,
                                struct buf *out)
{
    const struct slice whole = *reply;
    if (!is_map) {
        (void)reply_take(reply);
    }
    (void)reply_take(reply);
    const struct slice key = slice_of(whole.bytes, whole.size - reply->size);
    const uint64_t count = take_count(reply);
    const struct slice entries = *reply;
    uint64_t taken = 0;
    for (; taken < count && !stream_quota_is_spent(quota); taken++) {
        take_replied_entry(quota, reply_take_whole(reply));
    }
    if (out != NULL) {
        buf_append_slice(out, key);
        reply_array(&(struct reply){.out = out}, taken);
        buf_append(out, entries.bytes, entries.size - reply->size);
    }
}

uint64_t stream_quota_take_reply(struct stream_quota *quota, struct slice reply, struct buf *out)
{
    const enum reply_kind kind = reply.size == 0 ? REPLY_KIND_NULL : reply_take(&reply).kind;
    uint64_t count = 0;
    while ((kind == REPLY_KIND_MAP || kind == REPLY_KIND_ARRAY) && reply.size > 0 &&
           !stream_quota_is_spent(quota)) {
        take_replied_stream(quota, &reply, kind == REPLY_KIND_MAP, out);
        count++;
    }
    return count;
}
