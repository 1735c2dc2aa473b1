/* blocks_internal.h -- the parts of a value whose blocks leave memory singly, such as a time
 * series.
 *
 * Private to kv. A part is one block, and its number and its position (cold_state.h) are both the
 * block's number. A number without a block is a part that never becomes cold. An empty part follows
 * the last block, because cold_parts.c never drops the last part. A stub is a tree entry without
 * bytes.
 */
#ifndef QUORUM_KV_BLOCK_BLOCKS_INTERNAL_H
#define QUORUM_KV_BLOCK_BLOCKS_INTERNAL_H

#include "kv/block/blocks.h"
#include "kv/container_parts.h"

/* The parts of a container, or NULL if it has none of this kind. */
static inline struct container_parts *block_parts_of(const struct container *container)
{
    struct container_parts *parts = container_parts_of(container);
    return parts != NULL && parts->type->parts == &block_parts ? parts : NULL;
}

struct part_facts block_parts_facts(const struct container *container, uint32_t number);

/* A splice calls the first function before it changes a block, and the second one afterwards. */
void block_parts_begin_change(struct container_parts *parts, uint32_t number);
void block_parts_end_change(struct container_parts *parts, uint32_t number);

/* Returns the block in the row of a part. It is empty if the row does not hold that block alone. */
struct slice block_parts_open_row(struct slice row, uint64_t number);

/* Takes back the removal of a stub by the current entry, so that its row is still right. */
void block_parts_revive(struct container_parts *parts, struct part_facts part, uint32_t size);

/* Adds a stub, and notes no change. It is in blocks.c. */
void blocks_add_stub(struct container *container, uint32_t number, uint32_t size);

#endif
