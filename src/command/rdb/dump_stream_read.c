/* dump_stream_read.c -- builds a stream from the payload of RESTORE: see dump.h. */
#include "base/level.h"
#include "command/rdb/dump_groups.h"
#include "command/rdb/dump_internal.h"
#include "kv/keyspace/keyspace_limits.h"
#include "kv/stream/stream_group.h"

struct builder {
    struct dump_reader *reader;
    struct stream *stream;
    const struct container_limits *limits;
    bool keeps_active_times;
    uint64_t shared_bytes; /* of the fields of the current node */
    struct stream_group *group;
    struct stream_consumer *consumer;
    struct buf name;
    struct buf producer;
};

/* ---- Entries ---- */

static void begin_node(void *context, uint64_t shared_bytes)
{
    struct builder *builder = context;
    builder->shared_bytes = shared_bytes;
    stream_end_node(builder->stream, builder->limits);
}

/* Adds an entry as XADD would. Each new node stores the shared fields again, so they count against
 * the limit for expanded texts. */
static bool add_entry(void *context, const struct dump_element *entry)
{
    struct builder *builder = context;
    struct stream *stream = builder->stream;
    if (stream_id_compare(entry->id, stream_head(stream)->last_id) <= 0) {
        return false;
    }
    const uint64_t nodes_count = stream_nodes_count(stream);
    stream_append(stream, entry->id, entry->texts, entry->texts_count / 2, builder->limits);
    const uint64_t size = stream_nodes_count(stream) > nodes_count ? builder->shared_bytes : 0;
    if (size > builder->reader->room) {
        return false;
    }
    builder->reader->room -= size;
    return true;
}

/* ---- Groups ---- */

static struct slice decode_name(struct builder *builder, struct slice encoded)
{
    struct bytes_reader bytes = bytes_reader_of(encoded);
    return dump_decode_text(builder->reader, &bytes, &builder->name);
}

static bool add_consumer(void *context, const struct dump_consumer *consumer)
{
    struct builder *builder = context;
    if (consumer == NULL) {
        builder->consumer = NULL;
        return true;
    }
    const struct slice name = decode_name(builder, consumer->name);
    if (builder->reader->bad || stream_consumer_find(builder->group, name) != NULL) {
        return false;
    }
    builder->consumer = stream_consumer_create(builder->group, name, consumer->seen_ms);
    if (builder->keeps_active_times) {
        stream_consumer_set_times(builder->consumer, consumer->seen_ms, consumer->active_ms);
    }
    return true;
}

static bool add_pending(void *context, const struct dump_pending *pending)
{
    struct builder *builder = context;
    if (builder->consumer == NULL) {
        stream_pending_release(builder->group, pending->id, pending->deliveries);
        return true;
    }
    stream_pending_put(builder->group,
                       &(struct stream_pending){.id = pending->id,
                                                .consumer = builder->consumer,
                                                .delivered_ms = pending->delivered_ms,
                                                .deliveries = pending->deliveries});
    return true;
}

static bool add_group(struct builder *builder, uint8_t type)
{
    struct dump_reader *reader = builder->reader;
    const struct dump_group group = dump_get_group(&reader->bytes, type);
    if (reader->bytes.bad) {
        return false;
    }
    const struct slice name = decode_name(builder, group.name);
    if (reader->bad || stream_group_find(builder->stream, name) != NULL) {
        return false;
    }
    const int64_t entries_read = type == RDB_STREAM
                                     ? stream_entries_up_to(builder->stream, group.last)
                                     : (int64_t)group.entries_read;
    builder->group = stream_group_create(builder->stream, name, group.last, entries_read);
    return dump_walk_group(&group,
                           &(struct dump_group_visitor){add_consumer, add_pending, builder});
}

/* ---- Receipts ---- */

/* Each receipt stores its producer's name again, which counts against the limit for texts. */
static bool add_receipt(void *context, const struct stream_receipt *encoded)
{
    struct builder *builder = context;
    struct dump_reader *reader = builder->reader;
    struct bytes_reader bytes = bytes_reader_of(encoded->producer);
    const struct stream_receipt receipt = {dump_decode_text(reader, &bytes, &builder->producer),
                                           decode_name(builder, encoded->name), encoded->id};
    if (reader->bad || receipt.producer.size > reader->room) {
        return false;
    }
    reader->room -= receipt.producer.size;
    stream_receipt_put(builder->stream, &receipt);
    return true;
}

static bool add_receipts(struct builder *builder, uint8_t type)
{
    const struct dump_receipts receipts = dump_get_receipts(&builder->reader->bytes, type);
    if (builder->reader->bytes.bad || !stream_idmp_is_valid(&receipts.idmp)) {
        return false;
    }
    if (receipts.is_used) {
        stream_set_idmp(builder->stream, &receipts.idmp);
    }
    return dump_walk_receipts(&receipts, add_receipt, builder);
}

void dump_get_stream(struct dump_reader *reader, const struct keyspace *keyspace, uint8_t type,
                     struct container *container)
{
    /* The nodes stay as they are, however few entries go into one of this cluster's own. */
    static const struct container_limits none = {.stream_entries_max = 0, .stream_bytes_max = 0};
    const uint32_t level = keyspace_level(keyspace);
    if (type >= RDB_STREAM_4 && level < LEVEL_LATER_STREAMS) {
        reader->bad = true;
        return;
    }
    struct builder builder = {.reader = reader,
                              .stream = stream_of(container),
                              .limits =
                                  level >= LEVEL_STREAM_NODES ? &none : keyspace_limits(keyspace),
                              .keeps_active_times = level >= LEVEL_REDIS_7_4};
    dump_walk(reader, type, &(struct dump_visitor){add_entry, begin_node, &builder});
    struct stream_head head = *stream_head(builder.stream);
    const struct dump_counters counters = dump_get_counters(&reader->bytes, type);
    if (reader->bad || reader->bytes.bad || counters.length != head.length ||
        stream_id_compare(counters.last, head.last_id) < 0) {
        reader->bad = true;
        return;
    }
    head.last_id = counters.last;
    head.max_deleted_id = counters.max_deleted;
    head.entries_added = counters.added;
    stream_set_head(builder.stream, &head);
    for (uint64_t left = dump_get_length(reader); left > 0 && !reader->bad; left--) {
        reader->bad = !add_group(&builder, type);
    }
    reader->bad = reader->bad || !add_receipts(&builder, type);
    buf_deinit(&builder.name);
    buf_deinit(&builder.producer);
}
