/* apply_stream.c -- what transfer_apply does to streams: see apply_operations.h. */
#include "command/transfer/apply_operations.h"

#include "base/mem.h"
#include "kv/stream/stream_group.h"
#include "kv/stream/stream_receipts.h"

/* The records say where a node ends. */
static const struct container_limits no_limits;

static int64_t shifted(int64_t time_ms, int64_t shift_ms)
{
    return (int64_t)((uint64_t)time_ms + (uint64_t)shift_ms);
}

static void set_times(struct stream_consumer *consumer, int64_t seen_ms, int64_t active_ms,
                      int64_t shift_ms)
{
    stream_consumer_set_times(consumer, shifted(seen_ms, shift_ms),
                              active_ms == STREAM_NEVER_ACTIVE ? active_ms
                                                               : shifted(active_ms, shift_ms));
}

void apply_stream_shift(struct container *container, int64_t shift_ms)
{
    struct stream *stream = stream_of(container);
    for (uint32_t i = 0; i < stream_groups_count(stream); i++) {
        struct stream_group *group = stream_group_at(stream, i);
        for (uint32_t j = 0; j < stream_consumers_count(group); j++) {
            struct stream_consumer *consumer = stream_consumer_at(group, j);
            set_times(consumer, stream_consumer_seen_ms(consumer),
                      stream_consumer_active_ms(consumer), shift_ms);
        }
        struct stream_pending pending = {.id = STREAM_ID_MIN};
        while (stream_pending_from(group, pending.id, &pending)) {
            if (pending.consumer != NULL) {
                pending.delivered_ms = shifted(pending.delivered_ms, shift_ms);
                stream_pending_put(group, &pending);
            }
            if (!stream_id_step_up(&pending.id)) {
                break;
            }
        }
    }
}

/* ---- Entries ---- */

static bool add_entry(struct stream *stream, struct bytes_reader *reader)
{
    enum { FEW_TEXTS = 32 };
    struct stream_id id = record_get_id(reader);
    uint8_t begins_node = bytes_get_u8(reader);
    uint64_t pairs = bytes_get_varint(reader);
    if (reader->bad || pairs == 0 || pairs > bytes_left(reader) / 2 ||
        stream_id_compare(id, stream_head(stream)->last_id) <= 0) {
        return false;
    }
    struct slice few[FEW_TEXTS];
    struct slice *texts = pairs * 2 <= FEW_TEXTS ? few : mem_alloc(pairs * 2 * sizeof(*texts));
    for (uint64_t i = 0; i < pairs * 2; i++) {
        texts[i] = bytes_get_slice(reader);
    }
    if (!reader->bad) {
        if (begins_node != 0) {
            stream_end_node(stream, &no_limits);
        }
        stream_append(stream, id, texts, (uint32_t)pairs, &no_limits);
    }
    if (texts != few) {
        mem_free(texts);
    }
    return !reader->bad;
}

static bool remove_entry(struct stream *stream, struct bytes_reader *reader)
{
    struct stream_id id = record_get_id(reader);
    if (!reader->bad) {
        (void)stream_delete(stream, id);
    }
    return !reader->bad;
}

static bool cut(struct stream *stream, struct bytes_reader *reader)
{
    struct stream_trim trim = {.is_by_id = bytes_get_u8(reader) == 0};
    if (trim.is_by_id) {
        trim.id_min = record_get_id(reader);
    }
    if (!reader->bad) {
        (void)stream_trim(stream, &trim);
    }
    return !reader->bad;
}

static bool set_head(struct stream *stream, struct bytes_reader *reader)
{
    struct stream_head head = {.last_id = record_get_id(reader)};
    head.max_deleted_id = record_get_id(reader);
    head.entries_added = bytes_get_varint(reader);
    if (reader->bad || stream_id_compare(head.last_id, stream_head(stream)->last_id) < 0) {
        return false;
    }
    stream_set_head(stream, &head);
    return true;
}

/* ---- Groups ---- */

static bool put_group(struct stream *stream, struct bytes_reader *reader)
{
    struct slice name = bytes_get_slice(reader);
    struct stream_id last_id = record_get_id(reader);
    int64_t entries_read = (int64_t)bytes_get_u64(reader);
    if (reader->bad) {
        return false;
    }
    struct stream_group *group = stream_group_find(stream, name);
    if (group == NULL) {
        (void)stream_group_create(stream, name, last_id, entries_read);
    } else {
        stream_group_set_last_id(group, last_id, entries_read);
    }
    return true;
}

static struct stream_consumer *find_or_create(struct stream_group *group, struct slice name)
{
    struct stream_consumer *consumer = stream_consumer_find(group, name);
    return consumer != NULL ? consumer : stream_consumer_create(group, name, 0);
}

static void put_consumer(struct stream_group *group, struct bytes_reader *reader, int64_t shift_ms)
{
    struct slice name = bytes_get_slice(reader);
    int64_t seen_ms = (int64_t)bytes_get_u64(reader);
    int64_t active_ms = (int64_t)bytes_get_u64(reader);
    if (!reader->bad && group != NULL) {
        set_times(find_or_create(group, name), seen_ms, active_ms, shift_ms);
    }
}

/* A consumer that is created here gets its times from a later operation. */
static void put_pending(struct stream_group *group, struct bytes_reader *reader, int64_t shift_ms)
{
    struct slice name = bytes_get_slice(reader);
    struct stream_pending pending = {.id = record_get_id(reader)};
    pending.delivered_ms = shifted((int64_t)bytes_get_u64(reader), shift_ms);
    pending.deliveries = bytes_get_varint(reader);
    reader->bad |= stream_id_is_min(pending.id);
    if (!reader->bad && group != NULL) {
        pending.consumer = find_or_create(group, name);
        stream_pending_put(group, &pending);
    }
}

static void put_released(struct stream_group *group, struct bytes_reader *reader)
{
    struct stream_pending pending = {.id = record_get_id(reader)};
    pending.delivered_ms = (int64_t)bytes_get_u64(reader);
    pending.deliveries = bytes_get_varint(reader);
    reader->bad |= stream_id_is_min(pending.id) || !stream_is_release_rank(pending.delivered_ms);
    if (!reader->bad && group != NULL) {
        stream_pending_put(group, &pending);
    }
}

static void remove_consumer(const struct stream_group *group, struct bytes_reader *reader)
{
    struct slice name = bytes_get_slice(reader);
    struct stream_consumer *consumer =
        reader->bad || group == NULL ? NULL : stream_consumer_find(group, name);
    if (consumer != NULL) {
        stream_consumer_remove(consumer);
    }
}

static void remove_pending(struct stream_group *group, struct bytes_reader *reader)
{
    struct stream_id id = record_get_id(reader);
    if (!reader->bad && group != NULL) {
        (void)stream_pending_remove(group, id);
    }
}

static bool apply_in_group(const struct stream *stream, uint8_t operation,
                           struct bytes_reader *reader, int64_t shift_ms)
{
    struct slice name = bytes_get_slice(reader);
    struct stream_group *group = reader->bad ? NULL : stream_group_find(stream, name);
    switch (operation) {
    case OPERATION_CONSUMER:
        put_consumer(group, reader, shift_ms);
        break;
    case OPERATION_PENDING:
        put_pending(group, reader, shift_ms);
        break;
    case OPERATION_RELEASED:
        put_released(group, reader);
        break;
    case OPERATION_REMOVE_CONSUMER:
        remove_consumer(group, reader);
        break;
    case OPERATION_REMOVE_PENDING:
        remove_pending(group, reader);
        break;
    case OPERATION_REMOVE_GROUP:
        if (group != NULL) {
            stream_group_remove(group);
        }
        break;
    default:
        return false;
    }
    return !reader->bad;
}

/* ---- Receipts ---- */

static bool set_idmp(struct stream *stream, struct bytes_reader *reader)
{
    const struct stream_idmp idmp = stream_idmp_decode(reader);
    if (!reader->bad) {
        stream_set_idmp(stream, &idmp);
    }
    return !reader->bad;
}

static bool put_receipt(struct stream *stream, struct bytes_reader *reader)
{
    const struct stream_receipt receipt = stream_receipt_decode(reader);
    if (reader->bad || stream_idmp(stream) == NULL) {
        return false;
    }
    stream_receipt_put(stream, &receipt);
    return true;
}

static bool remove_receipt(struct stream *stream, struct bytes_reader *reader)
{
    struct stream_receipt receipt = {.producer = bytes_get_slice(reader)};
    receipt.name = bytes_get_slice(reader);
    if (!reader->bad) {
        stream_receipt_remove(stream, &receipt);
    }
    return !reader->bad;
}

/* ---- All operations ---- */

bool apply_stream_operation(struct container *container, uint8_t operation,
                            struct bytes_reader *reader, int64_t shift_ms)
{
    struct stream *stream = stream_of(container);
    switch (operation) {
    case OPERATION_ENTRY:
        return add_entry(stream, reader);
    case OPERATION_REMOVE:
        return remove_entry(stream, reader);
    case OPERATION_CUT:
        return cut(stream, reader);
    case OPERATION_HEAD:
        return set_head(stream, reader);
    case OPERATION_GROUP:
        return put_group(stream, reader);
    case OPERATION_IDMP:
        return set_idmp(stream, reader);
    case OPERATION_RECEIPT:
        return put_receipt(stream, reader);
    case OPERATION_REMOVE_RECEIPT:
        return remove_receipt(stream, reader);
    default:
        return apply_in_group(stream, operation, reader, shift_ms);
    }
}
