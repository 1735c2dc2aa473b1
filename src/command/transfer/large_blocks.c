/* large_blocks.c -- both sides of a value in blocks that travels in pieces: see large_value.h. */
#include "command/transfer/apply_operations.h"
#include "command/transfer/large_value.h"
#include "kv/block/blocks.h"
#include "kv/part_cache.h"

/* ---- The source ---- */

static uint64_t find_end(const struct value *value)
{
    return blocks_end(value->container);
}

static bool send_blocks(struct large_value *large, const struct value *value)
{
    struct part_reader reader = {.polls = large->polls, .rank = large->rank};
    large->is_starved = false;
    for (; large->position < find_end(value) && !record_queue_is_full(large->queue);
         large->position++) {
        const uint32_t number = blocks_next(value->container, (uint32_t)large->position);
        const struct slice block = blocks_read(value->container, number, &reader);
        if (block.bytes == NULL) {
            large->is_starved = true;
            return false;
        }
        struct buf *out = large_value_operation(large, OPERATION_PUT);
        bytes_put_varint(out, number);
        bytes_put_slice(out, block);
        large->position = number;
    }
    return large->position >= find_end(value);
}

static bool follow_splice(struct large_value *large, const struct element_change *change)
{
    const struct block_range range = block_range_of_note(change->index);
    if (range.number < large->position) {
        struct buf *out = large_value_operation(large, OPERATION_SPLICE);
        bytes_put_varint(out, range.number);
        bytes_put_varint(out, range.offset);
        bytes_put_varint(out, range.size);
        bytes_put_slice(out, change->element);
    }
    return true;
}

static bool has_unsent_blocks(struct large_value *large, const struct mutation *mutation)
{
    return large->position < find_end(mutation->value);
}

const struct large_operations large_blocks = {.find_end = find_end,
                                              .send = send_blocks,
                                              .on_element = follow_splice,
                                              .on_mutation = has_unsent_blocks};

/* ---- The target ---- */

bool apply_blocks_operation(struct container *container, uint8_t operation,
                            struct bytes_reader *reader, int64_t shift_ms)
{
    (void)shift_ms;
    const uint64_t number = bytes_get_varint(reader);
    if (number >= BLOCK_NUMBERS || (operation != OPERATION_PUT && operation != OPERATION_SPLICE)) {
        return false;
    }
    const uint64_t size = blocks_get(container, (uint32_t)number).size;
    const uint64_t offset = operation == OPERATION_PUT ? 0 : bytes_get_varint(reader);
    const uint64_t removed = operation == OPERATION_PUT ? size : bytes_get_varint(reader);
    const struct slice bytes = bytes_get_slice(reader);
    if (reader->bad || offset > size || removed > size - offset ||
        size - removed + bytes.size > BLOCK_BYTES_MAX) {
        return false;
    }
    blocks_splice(container,
                  (struct block_range){(uint32_t)number, (uint32_t)offset, (uint32_t)removed},
                  bytes);
    return true;
}
