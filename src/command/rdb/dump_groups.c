/* dump_groups.c -- see dump_groups.h. */
#include "command/rdb/dump_groups.h"

#include <stdlib.h>

#include "base/dump_stream.h"
#include "base/mem.h"
#include "base/pause.h"
#include "base/rdb.h"

struct stream_id dump_get_raw_id(struct bytes_reader *reader)
{
    pause_after(PAUSE_ELEMENT_BYTES);
    struct slice raw = bytes_get_bytes(reader, DUMP_STREAM_ID_BYTES);
    if (raw.size == 0) {
        return STREAM_ID_MIN;
    }
    return (struct stream_id){bytes_read_u64_big_endian(raw.bytes),
                              bytes_read_u64_big_endian(raw.bytes + sizeof(uint64_t))};
}

struct stream_id dump_get_id(struct bytes_reader *reader)
{
    uint64_t ms = rdb_get_length(reader);
    return (struct stream_id){ms, rdb_get_length(reader)};
}

int dump_compare_ids(const void *one, const void *other)
{
    return stream_id_compare(*(const struct stream_id *)one, *(const struct stream_id *)other);
}

struct dump_counters dump_get_counters(struct bytes_reader *reader, uint32_t type)
{
    struct dump_counters counters = {.length = rdb_get_length(reader)};
    counters.last = dump_get_id(reader);
    counters.added = counters.length;
    if (type != RDB_STREAM) {
        counters.first = dump_get_id(reader);
        counters.max_deleted = dump_get_id(reader);
        counters.added = rdb_get_length(reader);
    }
    return counters;
}

static struct slice since(const struct bytes_reader *reader, const uint8_t *begin)
{
    return slice_of(begin, (size_t)(reader->at - begin));
}

static struct slice get_encoded(struct bytes_reader *reader)
{
    const uint8_t *begin = reader->at;
    pause_after(PAUSE_ELEMENT_BYTES);
    rdb_skip_text(reader);
    return since(reader, begin);
}

struct dump_pending dump_get_pending(struct bytes_reader *reader, bool has_details)
{
    struct dump_pending pending = {.id = dump_get_raw_id(reader)};
    if (has_details) {
        pending.delivered_ms = (int64_t)bytes_get_u64(reader);
        pending.deliveries = rdb_get_length(reader);
    }
    return pending;
}

struct dump_pending_list dump_get_pending_list(struct bytes_reader *reader, bool has_details)
{
    uint64_t count = rdb_get_length(reader);
    const uint8_t *begin = reader->at;
    for (uint64_t i = 0; i < count && !reader->bad; i++) {
        (void)dump_get_pending(reader, has_details);
    }
    return (struct dump_pending_list){count, since(reader, begin), has_details};
}

struct dump_consumer dump_get_consumer(struct bytes_reader *reader, uint32_t type)
{
    struct dump_consumer consumer = {.name = get_encoded(reader)};
    consumer.seen_ms = (int64_t)bytes_get_u64(reader);
    consumer.active_ms = type >= RDB_STREAM_3 ? (int64_t)bytes_get_u64(reader) : consumer.seen_ms;
    consumer.pending = dump_get_pending_list(reader, false);
    return consumer;
}

struct dump_group dump_get_group(struct bytes_reader *reader, uint32_t type)
{
    struct dump_group group = {.type = type, .name = get_encoded(reader)};
    group.last = dump_get_id(reader);
    group.entries_read = type == RDB_STREAM ? UINT64_MAX : rdb_get_length(reader);
    group.pending = dump_get_pending_list(reader, true);
    group.consumers_count = rdb_get_length(reader);
    const uint8_t *begin = reader->at;
    for (uint64_t i = 0; i < group.consumers_count && !reader->bad; i++) {
        (void)dump_get_consumer(reader, type);
    }
    group.consumers = since(reader, begin);
    if (type >= RDB_STREAM_5) {
        group.released = dump_get_pending_list(reader, false);
    }
    return group;
}

struct owned_pending {
    struct dump_pending pending;
    bool has_owner;
};

/* The group's list has the details of each entry, and the consumers' lists name its owner. */
bool dump_walk_group(const struct dump_group *group, const struct dump_group_visitor *visitor)
{
    const uint64_t count = group->pending.count;
    struct owned_pending *all = mem_alloc_zeroed(count + 1, sizeof(*all));
    struct bytes_reader reader = bytes_reader_of(group->pending.items);
    bool is_good = true;
    for (uint64_t i = 0; i < count && is_good; i++) {
        all[i].pending = dump_get_pending(&reader, true);
        const struct stream_id previous = i == 0 ? STREAM_ID_MIN : all[i - 1].pending.id;
        is_good = stream_id_compare(all[i].pending.id, previous) > 0;
    }
    uint64_t owned = 0;
    reader = bytes_reader_of(group->consumers);
    for (uint64_t i = 0; i < group->consumers_count + (group->released.count > 0) && is_good; i++) {
        const bool is_released = i == group->consumers_count;
        const struct dump_consumer consumer =
            is_released ? (struct dump_consumer){.pending = group->released}
                        : dump_get_consumer(&reader, group->type);
        is_good = visitor->consumer(visitor->context, is_released ? NULL : &consumer);
        for (struct bytes_reader ids = bytes_reader_of(consumer.pending.items);
             is_good && bytes_left(&ids) > 0; owned++) {
            const struct stream_id id = dump_get_raw_id(&ids);
            struct owned_pending *found = bsearch(&id, all, count, sizeof(*all), dump_compare_ids);
            is_good = found != NULL && !found->has_owner &&
                      visitor->pending(visitor->context, &found->pending);
            if (is_good) {
                found->has_owner = true;
            }
        }
    }
    mem_free(all);
    return is_good && owned == count;
}

/* ---- Receipts ---- */

static bool walk_producers(struct bytes_reader *reader,
                           bool (*visit)(void *context, const struct stream_receipt *encoded),
                           void *context)
{
    for (uint64_t producers = rdb_get_length(reader); producers > 0 && !reader->bad; producers--) {
        struct stream_receipt receipt = {.producer = get_encoded(reader)};
        for (uint64_t left = rdb_get_length(reader); left > 0 && !reader->bad; left--) {
            receipt.name = get_encoded(reader);
            receipt.id = dump_get_id(reader);
            if (!visit(context, &receipt)) {
                return false;
            }
        }
    }
    return true;
}

static bool note_receipt(void *has_receipts, const struct stream_receipt *encoded)
{
    (void)encoded;
    *(bool *)has_receipts = true;
    return true;
}

struct dump_receipts dump_get_receipts(struct bytes_reader *reader, uint32_t type)
{
    struct dump_receipts receipts = {.idmp = DUMP_IDMP_UNUSED};
    if (type < RDB_STREAM_4) {
        return receipts;
    }
    struct stream_idmp *idmp = &receipts.idmp;
    idmp->duration_s = rdb_get_length(reader);
    idmp->size_max = rdb_get_length(reader);
    if (idmp->duration_s == 0 && idmp->size_max == 0) {
        *idmp = DUMP_IDMP_UNUSED; /* The stream has no settings of its own. */
    }
    const uint8_t *begin = reader->at;
    bool has_receipts = false;
    (void)walk_producers(reader, note_receipt, &has_receipts);
    receipts.producers = since(reader, begin);
    idmp->added = rdb_get_length(reader);
    idmp->duplicates = rdb_get_length(reader);
    receipts.is_used = has_receipts || idmp->added > 0 || idmp->duplicates > 0 ||
                       idmp->duration_s != DUMP_IDMP_UNUSED.duration_s ||
                       idmp->size_max != DUMP_IDMP_UNUSED.size_max;
    return receipts;
}

void dump_put_receipts(struct buf *out, const struct stream_idmp *idmp, struct slice producers)
{
    rdb_put_length(out, idmp->duration_s);
    rdb_put_length(out, idmp->size_max);
    pause_append(out, producers.size > 0 ? producers : SLICE_LITERAL("\0"));
    rdb_put_length(out, idmp->added);
    rdb_put_length(out, idmp->duplicates);
}

bool dump_walk_receipts(const struct dump_receipts *receipts,
                        bool (*visit)(void *context, const struct stream_receipt *encoded),
                        void *context)
{
    struct bytes_reader reader = bytes_reader_of(receipts->producers);
    return walk_producers(&reader, visit, context);
}
