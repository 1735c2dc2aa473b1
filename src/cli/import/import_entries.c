/* import_entries.c -- see import_entries.h. */
#include "cli/import/import_entries.h"

#include <stdlib.h>

#include "base/dump_block.h"
#include "base/limits.h"
#include "base/rdb.h"

/* ---- IDs ---- */

struct slice import_id_format(struct stream_id id, char out[IMPORT_ID_TEXT_BYTES])
{
    size_t size = number_format_uint64(id.ms, out);
    out[size++] = '-';
    return slice_of(out, size + number_format_uint64(id.seq, out + size));
}

static void put_lengths(struct buf *out, struct stream_id id)
{
    rdb_put_length(out, id.ms);
    rdb_put_length(out, id.seq);
}

static bool contains(const struct import_ids *ids, struct stream_id id)
{
    return ids != NULL && ids->count > 0 &&
           bsearch(&id, ids->all, ids->count, sizeof(id), dump_compare_ids) != NULL;
}

/* ---- The layout ---- */

static struct slice since(const struct bytes_reader *reader, const uint8_t *begin)
{
    return slice_of(begin, (size_t)(reader->at - begin));
}

struct import_group_counts import_entries_count_groups(const struct import_entries *stream)
{
    struct bytes_reader reader = bytes_reader_of(stream->groups);
    struct import_group_counts counts = {0};
    for (uint64_t left = rdb_get_length(&reader); left > 0 && !reader.bad; left--) {
        struct dump_group group = dump_get_group(&reader, stream->type);
        counts.groups++;
        counts.consumers += group.consumers_count;
        counts.pending += group.pending.count;
    }
    return counts;
}

struct import_entries import_entries_read(struct bytes_reader *reader, uint32_t type)
{
    struct import_entries stream = {.type = type};
    const uint8_t *begin = reader->at;
    for (uint64_t left = rdb_get_length(reader); left > 0 && !reader->bad; left--) {
        rdb_skip_text(reader);
        rdb_skip_text(reader);
    }
    stream.nodes = since(reader, begin);
    stream.counters = dump_get_counters(reader, type);
    begin = reader->at;
    for (uint64_t left = rdb_get_length(reader); left > 0 && !reader->bad; left--) {
        stream.has_released |= dump_get_group(reader, type).released.count > 0;
    }
    stream.groups = since(reader, begin);
    stream.receipts = dump_get_receipts(reader, type);
    return stream;
}

bool import_entries_recount(struct import_entries *stream)
{
    struct bytes_reader reader = bytes_reader_of(stream->nodes);
    struct buf scratch = {0};
    uint64_t length = 0;
    bool is_read = true;
    for (uint64_t left = rdb_get_length(&reader); left > 0 && is_read; left--) {
        struct dump_block node;
        struct slice first;
        uint64_t room = LIMIT_BULK_BYTES;
        uint64_t count = 0;
        rdb_skip_text(&reader);
        dump_block_begin(&node, DUMP_BLOCK_LISTPACK, rdb_get_text(&reader, &scratch, &room));
        is_read = dump_block_next(&node, &first) && number_parse_uint64(first, &count);
        length += count;
    }
    buf_deinit(&scratch);
    if (!is_read || length == stream->counters.length) {
        return false;
    }
    stream->counters.length = length;
    stream->counters.added = stream->counters.added < length ? length : stream->counters.added;
    return true;
}

/* ---- Writing ---- */

static void put_list(struct buf *out, const struct dump_pending_list *list,
                     const struct import_ids *omitted)
{
    struct bytes_reader reader = bytes_reader_of(list->items);
    struct buf kept = {0};
    uint64_t count = 0;
    for (uint64_t i = 0; i < list->count; i++) {
        const uint8_t *begin = reader.at;
        if (!contains(omitted, dump_get_pending(&reader, list->has_details).id)) {
            buf_append_slice(&kept, since(&reader, begin));
            count++;
        }
    }
    rdb_put_length(out, count);
    buf_append_slice(out, buf_slice(&kept));
    buf_deinit(&kept);
}

static void put_consumer(struct buf *out, const struct dump_consumer *consumer,
                         const struct import_ids *omitted)
{
    buf_append_slice(out, consumer->name);
    bytes_put_u64(out, (uint64_t)consumer->seen_ms);
    bytes_put_u64(out, (uint64_t)consumer->active_ms);
    put_list(out, &consumer->pending, omitted);
}

static void put_group(struct buf *out, const struct dump_group *group, bool is_plain,
                      const struct import_ids *omitted)
{
    const bool adds_owner = is_plain && group->released.count > 0;
    buf_append_slice(out, group->name);
    put_lengths(out, group->last);
    rdb_put_length(out, group->entries_read);
    put_list(out, &group->pending, omitted);
    rdb_put_length(out, group->consumers_count + adds_owner);
    struct bytes_reader reader = bytes_reader_of(group->consumers);
    for (uint64_t i = 0; i < group->consumers_count; i++) {
        struct dump_consumer consumer = dump_get_consumer(&reader, group->type);
        put_consumer(out, &consumer, omitted);
    }
    /* In RDB_STREAM_3, every pending entry has an owner. Redis shows the empty name for these. */
    if (adds_owner) {
        struct dump_consumer nobody = {.name = SLICE_LITERAL("\0"), .pending = group->released};
        put_consumer(out, &nobody, omitted);
    } else if (!is_plain) {
        put_list(out, &group->released, omitted);
    }
}

static void put_stream(struct buf *out, const struct import_entries *stream, bool is_plain,
                       const struct import_ids *omitted)
{
    buf_append_slice(out, stream->nodes);
    rdb_put_length(out, stream->counters.length);
    put_lengths(out, stream->counters.last);
    put_lengths(out, stream->counters.first);
    put_lengths(out, stream->counters.max_deleted);
    rdb_put_length(out, stream->counters.added);
    struct bytes_reader reader = bytes_reader_of(stream->groups);
    uint64_t count = rdb_get_length(&reader);
    rdb_put_length(out, count);
    for (uint64_t i = 0; i < count; i++) {
        struct dump_group group = dump_get_group(&reader, stream->type);
        put_group(out, &group, is_plain, omitted);
    }
    if (!is_plain) {
        dump_put_receipts(out, &stream->receipts.idmp, stream->receipts.producers);
    }
}

uint8_t import_entries_put(struct buf *out, const struct import_entries *stream,
                           const struct import_ids *omitted)
{
    const bool is_plain = !stream->has_released && !stream->receipts.is_used;
    put_stream(out, stream, is_plain, omitted);
    return is_plain ? RDB_STREAM_3 : RDB_STREAM_5;
}

const char import_note_producers[] =
    "the IDs of idempotent stream producers (XADD IDMP) need feature level 7, and are not imported";

const char *import_entries_make_plain(uint8_t *type, struct slice *value, struct buf *scratch)
{
    if (*type != RDB_STREAM_4 && *type != RDB_STREAM_5) {
        return NULL;
    }
    struct bytes_reader reader = bytes_reader_of(*value);
    const struct import_entries stream = import_entries_read(&reader, *type);
    buf_clear(scratch);
    put_stream(scratch, &stream, true, NULL);
    *type = RDB_STREAM_3;
    *value = buf_slice(scratch);
    return stream.has_released ? "below feature level 7, stream entries that XNACK released are "
                                 "pending for the consumer \"\""
                               : import_note_producers;
}

/* ---- Pending entries ---- */

struct pending_walk {
    const struct import_ids *wanted;
    import_pending_visitor *visit;
    void *context;
    struct import_pending pending;
    struct buf group_name;
    struct buf consumer_name;
};

struct slice import_entries_decode(struct slice encoded, struct buf *scratch)
{
    struct bytes_reader reader = bytes_reader_of(encoded);
    uint64_t room = LIMIT_BULK_BYTES;
    return rdb_get_text(&reader, scratch, &room);
}

static bool visit_consumer(void *context, const struct dump_consumer *consumer)
{
    struct pending_walk *walk = context;
    walk->pending.is_released = consumer == NULL;
    if (consumer != NULL) {
        walk->pending.consumer = import_entries_decode(consumer->name, &walk->consumer_name);
    }
    return true;
}

static bool visit_pending(void *context, const struct dump_pending *entry)
{
    struct pending_walk *walk = context;
    walk->pending.entry = *entry;
    return !contains(walk->wanted, entry->id) || walk->visit(walk->context, &walk->pending);
}

bool import_entries_visit_pending(const struct import_entries *stream,
                                  const struct import_ids *wanted, import_pending_visitor *visit,
                                  void *context)
{
    struct pending_walk walk = {.wanted = wanted, .visit = visit, .context = context};
    struct bytes_reader reader = bytes_reader_of(stream->groups);
    bool is_good = true;
    for (uint64_t left = rdb_get_length(&reader); left > 0 && is_good; left--) {
        struct dump_group group = dump_get_group(&reader, stream->type);
        walk.pending.group = import_entries_decode(group.name, &walk.group_name);
        is_good = dump_walk_group(
            &group, &(struct dump_group_visitor){visit_consumer, visit_pending, &walk});
    }
    buf_deinit(&walk.group_name);
    buf_deinit(&walk.consumer_name);
    return is_good;
}
