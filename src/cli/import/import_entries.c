/* import_entries.c -- see import_entries.h. */
#include "cli/import/import_entries.h"

#include <stdlib.h>

#include "base/dump_block.h"
#include "base/dump_stream.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/rdb.h"
#include "cli/import/import_value.h"

/* ---- IDs ---- */

struct import_id import_id_read(struct bytes_reader *reader)
{
    struct slice raw = bytes_get_bytes(reader, DUMP_STREAM_ID_BYTES);
    struct import_id id = {0, 0};
    if (raw.size > 0) {
        id.ms = bytes_read_u64_big_endian(raw.bytes);
        id.seq = bytes_read_u64_big_endian(raw.bytes + sizeof(id.ms));
    }
    return id;
}

struct slice import_id_format(struct import_id id, char out[IMPORT_ID_TEXT_BYTES])
{
    size_t size = number_format_uint64(id.ms, out);
    out[size++] = '-';
    return slice_of(out, size + number_format_uint64(id.seq, out + size));
}

static struct import_id get_lengths(struct bytes_reader *reader)
{
    uint64_t ms = rdb_get_length(reader);
    return (struct import_id){ms, rdb_get_length(reader)};
}

static void put_lengths(struct buf *out, struct import_id id)
{
    rdb_put_length(out, id.ms);
    rdb_put_length(out, id.seq);
}

static int compare_ids(const void *one, const void *other)
{
    const struct import_id *a = one;
    const struct import_id *b = other;
    if (a->ms != b->ms) {
        return a->ms < b->ms ? -1 : 1;
    }
    return (a->seq > b->seq) - (a->seq < b->seq);
}

static bool contains(const struct import_ids *ids, struct import_id id)
{
    return ids != NULL && ids->count > 0 &&
           bsearch(&id, ids->all, ids->count, sizeof(id), compare_ids) != NULL;
}

/* ---- The layout ---- */

/* A list of pending entries. In a group each has a time and a count; elsewhere it is just an ID. */
struct id_list {
    uint64_t count;
    struct slice items;
    bool has_details;
};

struct consumer {
    struct slice name; /* encoded */
    uint64_t seen_ms;
    uint64_t active_ms;
    struct id_list pending;
};

struct group {
    struct slice name; /* encoded */
    struct import_id last;
    uint64_t entries_read;
    struct id_list pending;
    uint64_t consumers_count;
    struct slice consumers;
    struct id_list released;
};

static struct slice since(const struct bytes_reader *reader, const uint8_t *begin)
{
    return slice_of(begin, (size_t)(reader->at - begin));
}

static struct slice get_encoded(struct bytes_reader *reader)
{
    const uint8_t *begin = reader->at;
    rdb_skip_text(reader);
    return since(reader, begin);
}

static struct import_pending get_pending(struct bytes_reader *reader, bool has_details)
{
    struct import_pending pending = {.id = import_id_read(reader)};
    if (has_details) {
        pending.delivered_ms = (int64_t)bytes_get_u64(reader);
        pending.deliveries = rdb_get_length(reader);
    }
    return pending;
}

static struct id_list get_list(struct bytes_reader *reader, bool has_details)
{
    uint64_t count = rdb_get_length(reader);
    const uint8_t *begin = reader->at;
    for (uint64_t i = 0; i < count && !reader->bad; i++) {
        (void)get_pending(reader, has_details);
    }
    return (struct id_list){count, since(reader, begin), has_details};
}

static struct consumer get_consumer(struct bytes_reader *reader, uint32_t type)
{
    struct consumer consumer = {.name = get_encoded(reader)};
    consumer.seen_ms = bytes_get_u64(reader);
    consumer.active_ms = type >= RDB_STREAM_3 ? bytes_get_u64(reader) : consumer.seen_ms;
    consumer.pending = get_list(reader, false);
    return consumer;
}

static struct group get_group(struct bytes_reader *reader, uint32_t type)
{
    struct group group = {.name = get_encoded(reader)};
    group.last = get_lengths(reader);
    group.entries_read = type == RDB_STREAM ? UINT64_MAX /* unknown */ : rdb_get_length(reader);
    group.pending = get_list(reader, true);
    group.consumers_count = rdb_get_length(reader);
    const uint8_t *begin = reader->at;
    for (uint64_t i = 0; i < group.consumers_count && !reader->bad; i++) {
        (void)get_consumer(reader, type);
    }
    group.consumers = since(reader, begin);
    if (type >= IMPORT_TYPE_STREAM_5) {
        group.released = get_list(reader, false);
    }
    return group;
}

struct import_group_counts import_entries_count_groups(const struct import_entries *stream)
{
    struct bytes_reader reader = bytes_reader_of(stream->groups);
    struct import_group_counts counts = {0};
    for (uint64_t left = rdb_get_length(&reader); left > 0 && !reader.bad; left--) {
        struct group group = get_group(&reader, stream->type);
        counts.groups++;
        counts.consumers += group.consumers_count;
        counts.pending += group.pending.count;
    }
    return counts;
}

/* Returns whether there were any. */
static bool skip_producers(struct bytes_reader *reader)
{
    (void)get_lengths(reader); /* how long and how many IDs are remembered */
    uint64_t producers = rdb_get_length(reader);
    for (uint64_t i = 0; i < producers && !reader->bad; i++) {
        rdb_skip_text(reader);
        for (uint64_t left = rdb_get_length(reader); left > 0 && !reader->bad; left--) {
            rdb_skip_text(reader);
            (void)get_lengths(reader);
        }
    }
    (void)get_lengths(reader); /* two counters */
    return producers > 0;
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
    stream.length = rdb_get_length(reader);
    stream.last = get_lengths(reader);
    stream.added = stream.length;
    if (type != RDB_STREAM) {
        stream.first = get_lengths(reader);
        stream.max_deleted = get_lengths(reader);
        stream.added = rdb_get_length(reader);
    }
    begin = reader->at;
    for (uint64_t left = rdb_get_length(reader); left > 0 && !reader->bad; left--) {
        stream.has_released |= get_group(reader, type).released.count > 0;
    }
    stream.groups = since(reader, begin);
    stream.has_producers = type >= IMPORT_TYPE_STREAM_4 && skip_producers(reader);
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
    if (!is_read || length == stream->length) {
        return false;
    }
    stream->length = length;
    stream->added = stream->added < length ? length : stream->added;
    return true;
}

/* ---- Writing ---- */

static void put_list(struct buf *out, const struct id_list *list, const struct import_ids *omitted)
{
    struct bytes_reader reader = bytes_reader_of(list->items);
    struct buf kept = {0};
    uint64_t count = 0;
    for (uint64_t i = 0; i < list->count; i++) {
        const uint8_t *begin = reader.at;
        if (!contains(omitted, get_pending(&reader, list->has_details).id)) {
            buf_append_slice(&kept, since(&reader, begin));
            count++;
        }
    }
    rdb_put_length(out, count);
    buf_append_slice(out, buf_slice(&kept));
    buf_deinit(&kept);
}

static void put_consumer(struct buf *out, const struct consumer *consumer,
                         const struct import_ids *omitted)
{
    buf_append_slice(out, consumer->name);
    bytes_put_u64(out, consumer->seen_ms);
    bytes_put_u64(out, consumer->active_ms);
    put_list(out, &consumer->pending, omitted);
}

static void put_group(struct buf *out, const struct group *group, uint32_t type,
                      const struct import_ids *omitted)
{
    buf_append_slice(out, group->name);
    put_lengths(out, group->last);
    rdb_put_length(out, group->entries_read);
    put_list(out, &group->pending, omitted);
    rdb_put_length(out, group->consumers_count + (group->released.count > 0));
    struct bytes_reader reader = bytes_reader_of(group->consumers);
    for (uint64_t i = 0; i < group->consumers_count; i++) {
        struct consumer consumer = get_consumer(&reader, type);
        put_consumer(out, &consumer, omitted);
    }
    /* Here every pending entry has an owner. Redis shows the empty name for these, too. */
    if (group->released.count > 0) {
        struct consumer nobody = {.name = SLICE_LITERAL("\0"), .pending = group->released};
        put_consumer(out, &nobody, omitted);
    }
}

void import_entries_put(struct buf *out, const struct import_entries *stream,
                        const struct import_ids *omitted)
{
    buf_append_slice(out, stream->nodes);
    rdb_put_length(out, stream->length);
    put_lengths(out, stream->last);
    put_lengths(out, stream->first);
    put_lengths(out, stream->max_deleted);
    rdb_put_length(out, stream->added);
    struct bytes_reader reader = bytes_reader_of(stream->groups);
    uint64_t count = rdb_get_length(&reader);
    rdb_put_length(out, count);
    for (uint64_t i = 0; i < count; i++) {
        struct group group = get_group(&reader, stream->type);
        put_group(out, &group, stream->type, omitted);
    }
}

/* ---- Pending entries ---- */

struct pending_walk {
    const struct import_ids *wanted;
    import_pending_visitor *visit;
    void *context;
    struct buf group_name;
    struct buf consumer_name;
};

static struct slice decode(struct slice encoded, struct buf *scratch)
{
    struct bytes_reader reader = bytes_reader_of(encoded);
    uint64_t room = LIMIT_BULK_BYTES;
    return rdb_get_text(&reader, scratch, &room);
}

/* The group's list has the details of each entry, and the consumers' lists say who owns it. */
static bool visit_group(struct pending_walk *walk, const struct group *group, uint32_t type)
{
    struct import_pending *all = mem_alloc_zeroed(group->pending.count + 1, sizeof(*all));
    struct bytes_reader reader = bytes_reader_of(group->pending.items);
    struct slice group_name = decode(group->name, &walk->group_name);
    for (uint64_t i = 0; i < group->pending.count; i++) {
        all[i] = get_pending(&reader, true);
        all[i].group = group_name;
    }
    bool is_good = true;
    uint64_t owned = 0;
    reader = bytes_reader_of(group->consumers);
    for (uint64_t i = 0; i < group->consumers_count && is_good; i++) {
        struct consumer consumer = get_consumer(&reader, type);
        struct slice name = decode(consumer.name, &walk->consumer_name);
        struct bytes_reader ids = bytes_reader_of(consumer.pending.items);
        for (; bytes_left(&ids) > 0 && is_good; owned++) {
            struct import_id id = import_id_read(&ids);
            struct import_pending *pending =
                bsearch(&id, all, group->pending.count, sizeof(*all), compare_ids);
            is_good = pending != NULL;
            if (is_good && contains(walk->wanted, id)) {
                pending->consumer = name;
                is_good = walk->visit(walk->context, pending);
            }
        }
    }
    mem_free(all);
    return is_good && owned == group->pending.count;
}

bool import_entries_visit_pending(const struct import_entries *stream,
                                  const struct import_ids *wanted, import_pending_visitor *visit,
                                  void *context)
{
    struct pending_walk walk = {.wanted = wanted, .visit = visit, .context = context};
    struct bytes_reader reader = bytes_reader_of(stream->groups);
    bool is_good = true;
    for (uint64_t left = rdb_get_length(&reader); left > 0 && is_good; left--) {
        struct group group = get_group(&reader, stream->type);
        is_good = visit_group(&walk, &group, stream->type);
    }
    buf_deinit(&walk.group_name);
    buf_deinit(&walk.consumer_name);
    return is_good;
}
