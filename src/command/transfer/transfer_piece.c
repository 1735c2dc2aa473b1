/* transfer_piece.c -- transfer_put_piece of transfer.h: a large value that does not change.
 *
 * Any node can continue at a cursor. Its bytes are the position at the value's end, the position,
 * and the fields of struct stream_cursor. The receipt is left out until one has been sent.
 */
#include "command/transfer/large_value.h"
#include "command/transfer/transfer.h"
#include "command/value_types.h"

enum { STEP_BYTES = 256 * 1024, STEPS = 4, WHOLE_BYTES_MAX = 32 * 1024 };

static uint64_t find_end(const struct value *value)
{
    const struct large_operations *operations = value_operations_of(value->type)->large;
    return operations->find_end == NULL ? container_count(value->container)
                                        : operations->find_end(value);
}

static bool read_cursor(struct slice bytes, const struct value *value, struct large_value *large)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    const uint64_t count = bytes_get_varint(&reader);
    const uint64_t position = bytes_get_varint(&reader);
    struct stream_cursor stream = {.sent_id = record_get_id(&reader)};
    stream.pending_id = record_get_id(&reader);
    const uint8_t stage = bytes_get_u8(&reader);
    stream.has_group = bytes_get_u8(&reader) != 0;
    stream.has_consumer = bytes_get_u8(&reader) != 0;
    const struct slice group = bytes_get_slice(&reader);
    const struct slice consumer = bytes_get_slice(&reader);
    stream.receipt.number = bytes_left(&reader) > 0 ? bytes_get_varint(&reader) : 0;
    const struct slice receipt =
        stream.receipt.number != 0 ? bytes_get_slice(&reader) : SLICE_LITERAL("");
    if (reader.bad || count != find_end(value) || position > count || stage > STREAM_STAGE_DONE) {
        return false;
    }
    stream.stage = (enum stream_stage)stage;
    buf_append_slice(&stream.group, group);
    buf_append_slice(&stream.consumer, consumer);
    buf_append_slice(&stream.receipt.key, receipt);
    large->type = value->type;
    large->position = position;
    large->stream = stream;
    return true;
}

static void write_cursor(const struct large_value *large, const struct value *value,
                         struct buf *out)
{
    buf_clear(out);
    bytes_put_varint(out, find_end(value));
    bytes_put_varint(out, large->position);
    record_put_id(out, large->stream.sent_id);
    record_put_id(out, large->stream.pending_id);
    bytes_put_u8(out, (uint8_t)large->stream.stage);
    bytes_put_u8(out, large->stream.has_group);
    bytes_put_u8(out, large->stream.has_consumer);
    bytes_put_slice(out, buf_slice(&large->stream.group));
    bytes_put_slice(out, buf_slice(&large->stream.consumer));
    if (large->stream.receipt.number != 0) {
        bytes_put_varint(out, large->stream.receipt.number);
        bytes_put_slice(out, buf_slice(&large->stream.receipt.key));
    }
}

bool transfer_put_piece(struct buf *out, uint32_t database, struct slice key,
                        const struct value *value, struct buf *cursor)
{
    if (!large_value_is_above(value, WHOLE_BYTES_MAX)) {
        transfer_put_living(out, database, key, value, KEYSPACE_NEVER);
        return true;
    }
    struct record_queue queue = {.step_bytes = STEP_BYTES};
    struct large_value large = {
        .queue = &queue, .database = database, .key = key, .skips_due_fields = true};
    if (!read_cursor(buf_slice(cursor), value, &large)) {
        large_value_begin(&large, value);
    }
    bool is_done = false;
    for (uint32_t i = 0; i < STEPS && !is_done; i++) {
        is_done = large_value_send(&large, value);
        while (buf_size(&queue.records) > 0) {
            record_queue_take(&queue, out);
        }
    }
    write_cursor(&large, value, cursor);
    large_value_deinit(&large);
    record_queue_deinit(&queue);
    return is_done;
}
