/* block_undo.c -- see block_undo.h. A step is the range that a splice has written, followed by the
 * bytes that it replaced. */
#include "kv/block/block_undo.h"

#include "kv/block/blocks.h"
#include "kv/inverse_log.h"

static uint64_t log_splice(struct buf *log, const struct element_change *change)
{
    if (change->kind != CONTAINER_SPLICE) {
        return 0;
    }
    const struct block_range range = block_range_of_note(change->index);
    const struct block_range written = {range.number, range.offset, (uint32_t)change->element.size};
    const struct slice block = blocks_get(change->container, range.number);
    const size_t begin = inverse_log_begin(log, &written, sizeof(written));
    if (range.size > 0) {
        buf_append(log, block.bytes + range.offset, range.size);
    }
    inverse_log_end(log, begin);
    return written.size == range.size ? 0 : block.size - range.offset - range.size;
}

static void apply(struct container *container, struct slice log)
{
    while (log.size > 0) {
        struct block_range written;
        const struct slice replaced = inverse_log_take(&log, &written, sizeof(written));
        blocks_splice(container, written, replaced);
    }
}

const struct undo_operations block_undo = {.log = log_splice, .apply = apply};
