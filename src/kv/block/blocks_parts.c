/* blocks_parts.c -- see blocks_internal.h, and blocks.h for reading. */
#include "kv/block/blocks_internal.h"

#include "base/min_max.h"
#include "kv/dense_parts.h"
#include "kv/part_cache.h"

static struct block_entry *entry_of(const struct container *container, uint32_t number)
{
    return block_tree_find(&((const struct blocks *)(const void *)container)->tree, number);
}

/* ---- Cold operations ---- */

static uint32_t count(const struct container *container)
{
    return blocks_end(container) + (blocks_end(container) > BLOCK_FIRST_COLD);
}

static uint32_t find(const struct container *container, uint64_t number)
{
    return (uint32_t)min_u64(number, count(container));
}

uint64_t blocks_droppable_bytes(const struct container *container, uint32_t number)
{
    const struct slice block = blocks_get(container, number);
    return number >= BLOCK_FIRST_COLD && block.size > 0 &&
                   (block.bytes == NULL || block.bytes[0] == BLOCK_MAY_BE_COLD)
               ? cell_size(block.size)
               : 0;
}

/* cold_parts_gain subtracts COLD_STUB_BYTES, which the stub of a block does not take. */
struct part_facts block_parts_facts(const struct container *container, uint32_t number)
{
    const uint64_t bytes = blocks_droppable_bytes(container, number);
    return bytes == 0 ? (struct part_facts){.number = number}
                      : (struct part_facts){number, container_parts_of(container)->modified[number],
                                            bytes + COLD_STUB_BYTES,
                                            entry_of(container, number)->bytes == NULL};
}

/* A cell of NULL makes the block a stub. */
static void exchange(struct container *container, uint32_t number, void *cell)
{
    struct full_container *full = container_as_full(container);
    struct block_entry *block = entry_of(container, number);
    cold_parts_count(&full->parts->cold, block_parts_facts(container, number), -1);
    if (cell == NULL) {
        cell_free(block->bytes, block->size);
    }
    full->bytes += cell == NULL ? -(uint64_t)cell_size(block->size) : cell_size(block->size);
    block->bytes = cell;
    cold_parts_count(&full->parts->cold, block_parts_facts(container, number), 1);
}

static void drop(struct container *container, uint32_t number)
{
    exchange(container, number, NULL);
}

struct slice block_parts_open_row(struct slice row, uint64_t number)
{
    struct bytes_reader reader = bytes_reader_of(row);
    const bool has_number = bytes_get_varint(&reader) == number && number < BLOCK_NUMBERS;
    const struct slice block = bytes_get_slice(&reader);
    return has_number && !reader.bad && bytes_left(&reader) == 0 && block.size <= BLOCK_BYTES_MAX
               ? block
               : slice_of(NULL, 0);
}

static void *decode(const struct container *container, uint32_t number, struct slice row,
                    size_t *cell_bytes)
{
    const struct slice block = block_parts_open_row(row, number);
    if (block.size != entry_of(container, number)->size || block.bytes[0] != BLOCK_MAY_BE_COLD) {
        return NULL;
    }
    *cell_bytes = block.size;
    return memcpy(cell_alloc(block.size), block.bytes, block.size);
}

static const struct cold_operations block_cold = {count, find,   block_parts_facts,
                                                  drop,  decode, exchange};

/* ---- Reading ---- */

struct slice blocks_read(const struct container *container, uint32_t number,
                         struct part_reader *reader)
{
    struct slice block = blocks_get(container, number);
    if (block.size > 0 && block.bytes == NULL) {
        block.bytes = part_cache_read(container_parts_of(container), number,
                                      reader != NULL ? reader : &(struct part_reader){0});
    }
    return block;
}

/* ---- Changes ---- */

void block_parts_begin_change(struct container_parts *parts, uint32_t number)
{
    const struct part_facts part = block_parts_facts(&parts->container->head, number);
    cold_parts_count(&parts->cold, part, -1);
    if (part.is_cold) {
        cold_parts_note_removed(parts, part);
    }
    dense_parts_touch_position(parts, number);
}

/* Numbers are reused, so the list of skipped parts collects repeats while nothing is dropped. */
static void list_skipped_again(struct container_parts *parts)
{
    const struct container *container = &parts->container->head;
    buf_clear(&parts->cold.skipped);
    for (uint32_t number = blocks_next(container, 0);
         number < min_u64(parts->cold.swept_number, blocks_end(container));
         number = blocks_next(container, number + 1)) {
        const struct part_facts part = block_parts_facts(container, number);
        if (part.bytes > 0 && !part.is_cold) {
            bytes_put_u64(&parts->cold.skipped, number);
        }
    }
}

void block_parts_end_change(struct container_parts *parts, uint32_t number)
{
    const struct container *container = &parts->container->head;
    const struct part_facts part = block_parts_facts(container, number);
    if (part.bytes == 0) {
        return;
    }
    cold_parts_count(&parts->cold, part, 1);
    cold_parts_note_hot(parts, part);
    if (number + 1 < blocks_end(container)) {
        cold_parts_note_edit(parts, number);
    }
    if (buf_size(&parts->cold.skipped) / sizeof(uint64_t) > 2 * container_count(container)) {
        list_skipped_again(parts);
    }
}

void block_parts_revive(struct container_parts *parts, struct part_facts part, uint32_t size)
{
    blocks_add_stub(&parts->container->head, (uint32_t)part.number, size);
    parts->modified[part.number] = part.modified_index;
    cold_parts_count(&parts->cold, part, 1);
}

/* ---- Snapshots ---- */

static void begin(struct container_parts *parts)
{
    const struct container *container = &parts->container->head;
    dense_parts_begin(parts);
    for (uint32_t number = 0; number < blocks_end(container); number++) {
        cold_parts_count(&parts->cold, block_parts_facts(container, number), 1);
    }
    parts->cold.unsaved_bytes = parts->cold.hot_bytes;
}

static void encode_part(const struct container *container, uint64_t number, struct buf *out)
{
    const struct slice block = blocks_read(container, (uint32_t)number, NULL);
    if (block.size > 0) {
        bytes_put_varint(out, number);
        bytes_put_slice(out, block);
    }
}

static enum result restore(struct container_parts *parts, uint64_t number,
                           const struct state_row *row)
{
    struct container *container = &parts->container->head;
    const struct slice block = block_parts_open_row(row->value, number);
    if (block.size == 0 || number < blocks_end(container)) {
        return RESULT_CORRUPT;
    }
    blocks_put(container, (uint32_t)number, block);
    parts->modified[number] = row->modified_index;
    parts->cold.unsaved_bytes = 0;
    return RESULT_OK;
}

const struct parts_operations block_parts = {.begin = begin,
                                             .begin_walk = dense_parts_begin_walk,
                                             .walk = dense_parts_walk,
                                             .restore = restore,
                                             .cold = &block_cold,
                                             .encode_part = encode_part,
                                             .small_bytes_max = 32 * 1024,
                                             .is_permanent = true};
