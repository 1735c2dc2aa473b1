/* blocks.h -- a container of numbered blocks of bytes, which holds every sketch and JSON document.
 *
 * Snapshots, the state hash, undo, moves and compaction see only blocks, so a type that is built on
 * them implements none of that. The numbers and the bytes of the blocks are replicated state: what
 * a type writes must be equal on all nodes and processors, and a change of its layout needs a
 * feature level.
 *
 * A block is never empty, and the count of the container is that of its blocks. A value that is
 * arriving from another shard may lack any of them, so a type must not trust what it reads.
 *
 * In a snapshot, a block is its number (varint) and its bytes (slice). A single row has all blocks
 * by ascending number, and the row of a part has one block.
 *
 * A function that takes a const container reads either form (container.h). The others need the full
 * form. A slice that they return is valid until the next change of that block.
 */
#ifndef QUORUM_KV_BLOCK_BLOCKS_H
#define QUORUM_KV_BLOCK_BLOCKS_H

#include "base/paged_array.h"
#include "kv/block/block_tree.h"
#include "kv/container.h"

enum {
    BLOCK_BYTES_MAX = 32 * 1024,
    BLOCK_NUMBERS = 1 << 24,
    /* A container that has only block 0, of at most this size, rests in one allocation. */
    BLOCKS_PACK_BYTES_MAX = 4096,
    BLOCKS_ZEROS_BYTES = 4096,
    /* In a time series, a block may leave memory if it has this number or a higher one, and begins
     * with this byte (blocks_internal.h). */
    BLOCK_FIRST_COLD = 2,
    BLOCK_MAY_BE_COLD = 1,
};

struct part_reader;

struct blocks {
    struct full_container container;
    struct block_tree tree;
    /* The numbers of the blocks (uint32_t) in a dense order, which is local to the node. A new
     * block is last, and the last block takes the position of a removed one. Each position is a
     * part of a snapshot (dense_parts.h), except with block_parts. */
    struct paged_array numbers;
};

extern const struct container_operations blocks_operations;
/* For a type whose blocks leave memory singly. */
extern const struct parts_operations block_parts;

/* One more than the highest number of a block. */
static inline uint32_t blocks_end(const struct container *container)
{
    return container->is_pack ? 1 : ((const struct blocks *)(const void *)container)->tree.end;
}

/* The bytes of a block; empty if there is none. They are not aligned. For a cold block, the
 * size is right, but the pointer is NULL. */
static inline struct slice blocks_get(const struct container *container, uint32_t number)
{
    if (container->is_pack) {
        const struct container_pack *pack = container_as_pack(container);
        return number == 0 ? slice_of(pack->bytes, pack->size) : slice_of(NULL, 0);
    }
    const struct block_entry *block =
        block_tree_find(&((const struct blocks *)(const void *)container)->tree, number);
    return block == NULL ? slice_of(NULL, 0) : slice_of(block->bytes, block->size);
}

/* As blocks_get, but loads a cold block as part_cache_read does (kv/part_cache.h), which also tells
 * how long it is valid. The reader may be NULL. The pointer is NULL if the reader has to poll. */
struct slice blocks_read(const struct container *container, uint32_t number,
                         struct part_reader *reader);

/* The memory that a block of a time series frees while it is cold; 0: it stays in memory. */
uint64_t blocks_droppable_bytes(const struct container *container, uint32_t number);

/* The lowest number from this one on that has a block; at least blocks_end if there is none. Loops
 * should use it, because a value with few blocks can have high numbers. */
uint32_t blocks_next(const struct container *container, uint32_t number);

/* The lowest number that has no block. */
uint32_t blocks_find_unused(struct container *container);

/* A range of a block. */
struct block_range {
    uint32_t number;
    uint32_t offset;
    uint32_t size;
};

/* Replaces a range with bytes, which must not lie in that block. This is the only kind of change:
 * it creates a block that was empty, and removes one that becomes empty. The range must be within
 * the block, and the result within BLOCK_BYTES_MAX. It is noted even if the bytes are the same.
 * A cold block is loaded first, unless it is removed. */
void blocks_splice(struct container *container, struct block_range range, struct slice bytes);

/* Replaces a whole block. */
static inline void blocks_put(struct container *container, uint32_t number, struct slice bytes)
{
    const uint32_t size = (uint32_t)blocks_get(container, number).size;
    blocks_splice(container, (struct block_range){number, 0, size}, bytes);
}

/* Zeros for splices. A block that is created from all of them may take prepared memory. */
extern const uint8_t blocks_zeros[BLOCKS_ZEROS_BYTES];

/* Allocates the memory for one block of zeros in advance. A change cannot be stopped, so a caller
 * does this slow work before a large change. It affects no result. */
void blocks_prepare_zeros(void);

/* Frees the prepared memory that no block has taken. */
void blocks_drop_prepared(void);

/* The range of a note of CONTAINER_SPLICE, whose element is the new bytes. */
static inline struct block_range block_range_of_note(uint64_t index)
{
    return (struct block_range){(uint32_t)(index >> 32), (uint16_t)(index >> 16), (uint16_t)index};
}

/* Reports a command that has the same effect in Redis as some splices of the current change
 * (command/rdb/effects.h). The arguments are those after the key. Call it at any time during the
 * change. Either the reported commands cover the whole change, or it reports none, and a replica
 * then gets the whole value. container_is_heard tells whether the arguments are worth building. */
void blocks_tell_command(const struct container *container, const char *name,
                         const struct slice *arguments, uint32_t count);

/* A name for blocks_tell_command. It marks a change as covered by the command that the previous
 * change of this key reported, when one handler makes several changes. */
#define BLOCKS_SAME_COMMAND "="

#endif
