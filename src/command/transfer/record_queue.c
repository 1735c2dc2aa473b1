/* record_queue.c -- see record_queue.h. */
#include "command/transfer/record_queue.h"

#include "base/assert.h"
#include "command/value_types.h"

enum {
    RECORD_WORK = 2,
    BYTES_PER_WORK = 128,
    BODY_BYTES_MAX = 16 * 1024,
    BODY_WORK_MAX = STEP_WORK_MAX / 8,
    KEPT_BYTES_MAX = 1024 * 1024,
};

void record_queue_deinit(struct record_queue *queue)
{
    buf_deinit(&queue->records);
    buf_deinit(&queue->body);
}

void record_queue_add(struct record_queue *queue, enum record_kind kind, uint32_t database,
                      struct slice key)
{
    struct transfer_record record = {(uint8_t)kind, (uint8_t)database, key,
                                     buf_slice(&queue->body)};
    uint64_t work = RECORD_WORK + queue->body_work + (key.size + record.body.size) / BYTES_PER_WORK;
    bytes_put_varint(&queue->records, work);
    record_put(&queue->records, &record);
    queue->work += work;
    record_queue_cancel(queue);
}

void record_queue_add_use(struct record_queue *queue, const struct keyspace *keyspace,
                          uint32_t database, const struct item *item, int64_t now_ms)
{
    if (now_ms != 0 && database < LIMIT_DATABASES) {
        record_put_use(&queue->body, keyspace, item, now_ms);
        record_queue_add(queue, RECORD_USE, database, keyspace_item_key(item));
    }
}

void record_queue_cancel(struct record_queue *queue)
{
    buf_clear_and_shrink(&queue->body, KEPT_BYTES_MAX);
    queue->body_work = 0;
}

struct buf *record_queue_operation(struct record_queue *queue, enum value_type type,
                                   enum record_operation operation)
{
    if (buf_size(&queue->body) == 0) {
        buf_append_byte(&queue->body, (uint8_t)type);
    }
    buf_append_byte(&queue->body, (uint8_t)operation);
    queue->body_work += value_operations_of(type)->element_work;
    return &queue->body;
}

bool record_queue_is_full(const struct record_queue *queue)
{
    return buf_size(&queue->records) + buf_size(&queue->body) >= queue->step_bytes ||
           queue->work + queue->body_work >= STEP_WORK_MAX;
}

bool record_queue_is_body_full(const struct record_queue *queue)
{
    return buf_size(&queue->body) >= BODY_BYTES_MAX || queue->body_work >= BODY_WORK_MAX;
}

void record_queue_take(struct record_queue *queue, struct buf *out)
{
    struct bytes_reader reader = bytes_reader_of(buf_slice(&queue->records));
    size_t size_before = buf_size(out);
    uint64_t work = 0;
    while (bytes_left(&reader) > 0 && work < STEP_WORK_MAX &&
           buf_size(out) - size_before < queue->step_bytes) {
        work += bytes_get_varint(&reader);
        const uint8_t *begin = reader.at;
        (void)record_get(&reader);
        buf_append(out, begin, (size_t)(reader.at - begin));
    }
    size_t taken = buf_size(&queue->records) - bytes_left(&reader);
    DEBUG_ASSERT(!reader.bad && work <= queue->work);
    queue->work -= work;
    queue->taken += taken;
    if (bytes_left(&reader) == 0) {
        buf_clear_and_shrink(&queue->records, KEPT_BYTES_MAX);
    } else {
        buf_consume(&queue->records, taken);
    }
}
