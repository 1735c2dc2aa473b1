/* large_stream.c -- the pieces and changes of a large stream: see large_value.h.
 *
 * New entries, new receipts, their settings and the head are not followed: after every change, the
 * next piece sends them.
 */
#include "command/transfer/large_value.h"
#include "kv/stream/stream_group.h"
#include "kv/stream/stream_rewound.h"

/* ---- Operations ---- */

static void put_entry(struct large_value *large, struct stream_entry *entry)
{
    struct buf *out = large_value_operation(large, OPERATION_ENTRY);
    struct slice texts[2];
    record_put_id(out, entry->id);
    bytes_put_u8(out, entry->begins_node);
    bytes_put_varint(out, entry->pairs_count);
    while (stream_entry_next(entry, &texts[0], &texts[1])) {
        bytes_put_slices(out, texts, 2);
    }
    large->queue->body_work += entry->pairs_count;
}

static struct buf *group_operation(struct large_value *large, enum record_operation operation,
                                   struct slice group)
{
    struct buf *out = large_value_operation(large, operation);
    bytes_put_slice(out, group);
    return out;
}

static void put_group(struct large_value *large, struct slice name, struct stream_id last_id,
                      uint64_t entries_read)
{
    struct buf *out = group_operation(large, OPERATION_GROUP, name);
    record_put_id(out, last_id);
    bytes_put_u64(out, entries_read);
}

static struct buf *consumer_operation(struct large_value *large, enum record_operation operation,
                                      const struct stream_consumer *consumer)
{
    struct buf *out =
        group_operation(large, operation, stream_group_name(stream_consumer_group(consumer)));
    bytes_put_slice(out, stream_consumer_name(consumer));
    return out;
}

static void put_consumer(struct large_value *large, const struct stream_consumer *consumer)
{
    struct buf *out = consumer_operation(large, OPERATION_CONSUMER, consumer);
    bytes_put_u64(out, (uint64_t)stream_consumer_seen_ms(consumer));
    bytes_put_u64(out, (uint64_t)stream_consumer_active_ms(consumer));
}

static void put_pending(struct large_value *large, const struct stream_group *group,
                        const struct stream_pending *pending)
{
    struct buf *out = pending->consumer == NULL
                          ? group_operation(large, OPERATION_RELEASED, stream_group_name(group))
                          : consumer_operation(large, OPERATION_PENDING, pending->consumer);
    record_put_id(out, pending->id);
    bytes_put_u64(out, (uint64_t)pending->delivered_ms);
    bytes_put_varint(out, pending->deliveries);
}

/* ---- Pieces ---- */

static void send_entries(struct large_value *large, const struct stream *stream)
{
    struct stream_id first = large->stream.sent_id;
    struct stream_walk walk;
    struct stream_entry entry;
    if (!stream_id_step_up(&first)) {
        return;
    }
    if (large->polls) {
        stream_walk_begin_polling(&walk, stream, first, large->rank);
    } else {
        stream_walk_begin(&walk, stream, first, STREAM_ID_MAX, false);
    }
    while (!record_queue_is_full(large->queue) && stream_walk_next(&walk, &entry)) {
        put_entry(large, &entry);
        large->stream.sent_id = entry.id;
    }
    large->is_starved = walk.is_starved;
}

/* The position of the first name above a given one: among the consumers of a group, or among the
 * groups if that is NULL. */
static uint32_t position_after(const struct stream *stream, const struct stream_group *group,
                               struct slice name)
{
    uint32_t first = 0;
    uint32_t end = group == NULL ? stream_groups_count(stream) : stream_consumers_count(group);
    while (first < end) {
        uint32_t middle = first + (end - first) / 2;
        struct slice there = group == NULL
                                 ? stream_group_name(stream_group_at(stream, middle))
                                 : stream_consumer_name(stream_consumer_at(group, middle));
        if (slice_compare(there, name) <= 0) {
            first = middle + 1;
        } else {
            end = middle;
        }
    }
    return first;
}

static void send_next_group(struct large_value *large, const struct stream *stream)
{
    struct stream_cursor *cursor = &large->stream;
    uint32_t position =
        cursor->has_group ? position_after(stream, NULL, buf_slice(&cursor->group)) : 0;
    if (position == stream_groups_count(stream)) {
        cursor->stage = STREAM_STAGE_DONE;
        return;
    }
    const struct stream_group *group = stream_group_at(stream, position);
    put_group(large, stream_group_name(group), stream_group_last_id(group),
              (uint64_t)stream_group_entries_read(group));
    buf_clear(&cursor->group);
    buf_append_slice(&cursor->group, stream_group_name(group));
    cursor->has_group = true;
    cursor->has_consumer = false;
    cursor->pending_id = STREAM_ID_MIN;
    cursor->stage = STREAM_STAGE_CONSUMERS;
}

static void send_next_consumer(struct large_value *large, const struct stream_group *group)
{
    struct stream_cursor *cursor = &large->stream;
    uint32_t position =
        cursor->has_consumer ? position_after(NULL, group, buf_slice(&cursor->consumer)) : 0;
    if (position == stream_consumers_count(group)) {
        cursor->stage = STREAM_STAGE_PENDING;
        return;
    }
    const struct stream_consumer *consumer = stream_consumer_at(group, position);
    put_consumer(large, consumer);
    buf_clear(&cursor->consumer);
    buf_append_slice(&cursor->consumer, stream_consumer_name(consumer));
    cursor->has_consumer = true;
}

/* False: the group has no more. */
static bool send_next_pending(struct large_value *large, const struct stream_group *group)
{
    struct stream_pending pending;
    if (!stream_pending_from(group, large->stream.pending_id, &pending)) {
        return false;
    }
    put_pending(large, group, &pending);
    large->stream.pending_id = pending.id;
    return stream_id_step_up(&large->stream.pending_id);
}

/* False: the queue is full, and there may be more. */
static bool send_receipts(struct large_value *large, const struct stream *stream)
{
    struct stream_receipt receipt;
    if (stream_idmp(stream) == NULL) {
        return true;
    }
    stream_idmp_encode(stream_idmp(stream), large_value_operation(large, OPERATION_IDMP));
    while (stream_receipt_next(stream, &large->stream.receipt, &receipt)) {
        stream_receipt_encode(&receipt, large_value_operation(large, OPERATION_RECEIPT));
        if (record_queue_is_full(large->queue)) {
            return false;
        }
    }
    return true;
}

static bool send_stream(struct large_value *large, const struct value *value)
{
    const struct stream *stream = stream_of_const(value->container);
    struct stream_cursor *cursor = &large->stream;
    large->is_starved = false;
    send_entries(large, stream);
    if (large->is_starved) {
        return false;
    }
    while (cursor->stage != STREAM_STAGE_DONE && !record_queue_is_full(large->queue)) {
        if (cursor->stage == STREAM_STAGE_NEXT_GROUP) {
            send_next_group(large, stream);
            continue;
        }
        const struct stream_group *group = stream_group_find(stream, buf_slice(&cursor->group));
        if (group != NULL && cursor->stage == STREAM_STAGE_CONSUMERS) {
            send_next_consumer(large, group);
        } else if (group == NULL || !send_next_pending(large, group)) {
            cursor->stage = STREAM_STAGE_NEXT_GROUP;
        }
    }
    if (record_queue_is_full(large->queue) || !send_receipts(large, stream)) {
        return false;
    }
    const struct stream_head *head = stream_head(stream);
    struct buf *out = large_value_operation(large, OPERATION_HEAD);
    record_put_id(out, head->last_id);
    record_put_id(out, head->max_deleted_id);
    bytes_put_varint(out, head->entries_added);
    return true;
}

/* ---- Changes ---- */

static struct stream_id noted_id(struct slice bytes)
{
    return (struct stream_id){bytes_read_u64(bytes.bytes),
                              bytes_read_u64(bytes.bytes + sizeof(uint64_t))};
}

static void put_removal(struct large_value *large, struct stream_id id)
{
    if (stream_id_compare(id, large->stream.sent_id) <= 0) {
        record_put_id(large_value_operation(large, OPERATION_REMOVE), id);
    }
}

/* Either the oldest entries are gone, or a node, named by its base, is about to go. */
static bool follow_trim(struct large_value *large, const struct element_change *change)
{
    const struct stream *stream = stream_of_const(change->container);
    if (change->element.size == 0) {
        struct buf *out = large_value_operation(large, OPERATION_CUT);
        bytes_put_u8(out, stream_head(stream)->length == 0);
        if (stream_head(stream)->length > 0) {
            record_put_id(out, stream_first_id(stream));
        }
        return true;
    }
    if (stream_is_rewound(stream)) {
        return false;
    }
    struct stream_walk walk;
    struct stream_entry entry;
    stream_walk_begin(&walk, stream, noted_id(change->element), STREAM_ID_MAX, false);
    for (uint64_t i = 0; i < change->index && stream_walk_next(&walk, &entry); i++) {
        put_removal(large, entry.id);
    }
    return true;
}

static void follow_pending(struct large_value *large, const struct element_change *change)
{
    const struct stream_pending pending = stream_noted_pending(change);
    put_pending(large, stream_noted_group(stream_of_const(change->container), change->index),
                &pending);
}

static bool follow_stream(struct large_value *large, const struct element_change *change)
{
    const struct stream *stream = stream_of_const(change->container);
    struct slice element = change->element;
    switch (change->kind) {
    case CONTAINER_REMOVE:
        put_removal(large, noted_id(element));
        break;
    case CONTAINER_REMOVE_AT:
        return follow_trim(large, change);
    case CONTAINER_SET: /* with a lower last ID, new entries could fall below sent_id */
        return stream_id_compare(noted_id(element), stream_head(stream)->last_id) >= 0;
    case CONTAINER_ADD_GROUP:
    case CONTAINER_SET_GROUP:
        put_group(large, element, noted_id(change->value), change->index);
        break;
    case CONTAINER_REMOVE_GROUP:
        (void)group_operation(large, OPERATION_REMOVE_GROUP, element);
        break;
    case CONTAINER_ADD_CONSUMER:
    case CONTAINER_SET_CONSUMER: /* the note lacks the times */
        bytes_put_slice(&large->touched, element);
        bytes_put_slice(&large->touched, change->value);
        break;
    case CONTAINER_REMOVE_CONSUMER:
        bytes_put_slice(group_operation(large, OPERATION_REMOVE_CONSUMER, element), change->value);
        break;
    case CONTAINER_ADD_PENDING:
        follow_pending(large, change);
        break;
    case CONTAINER_REMOVE_RECEIPT:
        bytes_put_slices(large_value_operation(large, OPERATION_REMOVE_RECEIPT),
                         (const struct slice[]){element, change->value}, 2);
        break;
    case CONTAINER_REMOVE_PENDING:
        record_put_id(group_operation(large, OPERATION_REMOVE_PENDING,
                                      stream_group_name(stream_noted_group(stream, change->index))),
                      noted_id(element));
        break;
    case CONTAINER_ADD:
    case CONTAINER_END_NODE:
    case CONTAINER_SET_IDMP:
    case CONTAINER_ADD_RECEIPT:
    case CONTAINER_PUSH_HEAD:
    case CONTAINER_INSERT:
    case CONTAINER_SET_TIME:
    case CONTAINER_SPLICE:
    case CONTAINER_COMMAND:
        break;
    }
    return true;
}

static bool send_touched(struct large_value *large, const struct mutation *mutation)
{
    const struct container *container = mutation->value->container;
    struct bytes_reader reader = bytes_reader_of(buf_slice(&large->touched));
    while (bytes_left(&reader) > 0) {
        const struct stream_group *group =
            stream_group_find(stream_of_const(container), bytes_get_slice(&reader));
        struct slice name = bytes_get_slice(&reader);
        const struct stream_consumer *consumer =
            group == NULL ? NULL : stream_consumer_find(group, name);
        if (consumer != NULL) {
            put_consumer(large, consumer);
        }
    }
    return true;
}

const struct large_operations large_stream = {
    .send = send_stream, .on_element = follow_stream, .on_mutation = send_touched};
