/* block_array.h -- the blocks of a container as one array of bytes, as sketches use them.
 *
 * Every block but the last has BLOCK_ARRAY_BLOCK_BYTES. Bytes that the container lacks read as
 * zeros, and writes to them are ignored, so no offset is unsafe. Store numbers little-endian.
 */
#ifndef QUORUM_KV_BLOCK_BLOCK_ARRAY_H
#define QUORUM_KV_BLOCK_BLOCK_ARRAY_H

#include "kv/block/blocks.h"

enum { BLOCK_ARRAY_BLOCK_BYTES = BLOCKS_ZEROS_BYTES };
#define BLOCK_ARRAY_BYTES_MAX ((uint64_t)BLOCK_NUMBERS * BLOCK_ARRAY_BLOCK_BYTES)

static inline uint64_t block_array_size(const struct container *container)
{
    return container_text_bytes(container);
}

/* The bytes from an offset to the end of its block, without a copy; empty beyond the array. */
static inline struct slice block_array_at(const struct container *container, uint64_t offset)
{
    const size_t within = offset % BLOCK_ARRAY_BLOCK_BYTES;
    const struct slice block =
        offset < BLOCK_ARRAY_BYTES_MAX
            ? blocks_get(container, (uint32_t)(offset / BLOCK_ARRAY_BLOCK_BYTES))
            : slice_of(NULL, 0);
    return within < block.size ? slice_of(block.bytes + within, block.size - within)
                               : slice_of(NULL, 0);
}

void block_array_read(const struct container *container, uint64_t offset, void *out, size_t size);

/* Overwrites bytes. A block that has them already is not changed. */
void block_array_write(struct container *container, uint64_t offset, struct slice bytes);

/* Appends zeros, or cuts the array. The size is at most BLOCK_ARRAY_BYTES_MAX. */
void block_array_resize(struct container *container, uint64_t size);

#endif
