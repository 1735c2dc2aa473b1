/* block_undo.c -- see block_undo.h. A step is the range that a splice has written, followed by the
 * bytes that it replaced, or by a struct removed_stub. */
#include "kv/block/block_undo.h"

#include "base/pause.h"
#include "kv/block/blocks_internal.h"
#include "kv/inverse_log.h"
#include "kv/part_cache.h"

/* The offset in the step of a removed stub. Its size is that of the block. */
#define STUB_OFFSET UINT32_MAX

struct removed_stub {
    struct part_facts part;
    const struct part_cache *cache; /* These two tell where its row is. */
    uint32_t slot;
};

static void log_stub(struct buf *log, const struct container_parts *parts, struct block_range range)
{
    const struct removed_stub stub = {block_parts_facts(&parts->container->head, range.number),
                                      &parts->shared->cache, parts->slot};
    range.offset = STUB_OFFSET;
    const size_t begin = inverse_log_begin(log, &range, sizeof(range));
    buf_append(log, &stub, sizeof(stub));
    inverse_log_end(log, begin);
}

static uint64_t log_splice(struct buf *log, const struct element_change *change)
{
    if (change->kind != CONTAINER_SPLICE) {
        return 0;
    }
    const struct block_range range = block_range_of_note(change->index);
    const struct block_range written = {range.number, range.offset, (uint32_t)change->element.size};
    const struct slice block = blocks_get(change->container, range.number);
    const struct container_parts *parts = block_parts_of(change->container);
    if (block.size > 0 && block.bytes == NULL) {
        log_stub(log, parts, range);
        return 0;
    }
    const size_t begin = inverse_log_begin(log, &written, sizeof(written));
    if (range.size > 0) {
        buf_append(log, block.bytes + range.offset, range.size);
    }
    inverse_log_end(log, begin);
    /* A high cost makes the journal copy the whole value, which may not fit into memory. */
    return written.size == range.size || parts != NULL ? 0 : block.size - range.offset - range.size;
}

/* A copy of the value does not own the row of the stub, so it needs the block itself. */
static void restore_stub(struct container *container, struct block_range range, struct slice bytes)
{
    struct container_parts *parts = block_parts_of(container);
    struct removed_stub stub;
    memcpy(&stub, bytes.bytes, sizeof(stub));
    if (parts != NULL && parts->slot == stub.slot) {
        block_parts_revive(parts, stub.part, range.size);
        return;
    }
    struct buf rows = {0};
    const struct slice block = block_parts_open_row(
        part_cache_read_row(stub.cache, stub.slot, stub.part, &rows), range.number);
    ASSERT(block.size == range.size);
    blocks_put(container, range.number, block);
    buf_deinit(&rows);
    pause_after(PAUSE_EVERY_BYTES);
}

static void apply(struct container *container, struct slice log)
{
    while (log.size > 0) {
        struct block_range written;
        const struct slice replaced = inverse_log_take(&log, &written, sizeof(written));
        (written.offset == STUB_OFFSET ? restore_stub : blocks_splice)(container, written,
                                                                       replaced);
    }
}

const struct undo_operations block_undo = {.log = log_splice, .apply = apply};
