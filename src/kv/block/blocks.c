/* blocks.c -- see blocks.h. */
#include "kv/block/blocks.h"

#include "base/min_max.h"
#include "kv/block/blocks_internal.h"
#include "kv/dense_parts.h"
#include "kv/part_cache.h"

static struct blocks *blocks_of(struct container *container)
{
    return (struct blocks *)(void *)container_as_full(container);
}

static const struct blocks *blocks_of_const(const struct container *container)
{
    return (const struct blocks *)(const void *)container_as_full_const(container);
}

/* ---- Prepared memory ---- */

const uint8_t blocks_zeros[BLOCKS_ZEROS_BYTES];

/* A list of cells that are zeroed, apart from the link at their start. */
static void **prepared;

void blocks_prepare_zeros(void)
{
    void **cell = cell_alloc_zeroed(BLOCKS_ZEROS_BYTES);
    *cell = prepared;
    prepared = cell;
}

static void *take_prepared(void)
{
    void **cell = prepared;
    prepared = *cell;
    return memset(cell, 0, sizeof(*cell));
}

void blocks_drop_prepared(void)
{
    while (prepared != NULL) {
        cell_free(take_prepared(), BLOCKS_ZEROS_BYTES);
    }
}

static void *copy_to_cell(struct slice bytes)
{
    return prepared != NULL && bytes.bytes == blocks_zeros && bytes.size == BLOCKS_ZEROS_BYTES
               ? take_prepared()
               : memcpy(cell_alloc(bytes.size), bytes.bytes, bytes.size);
}

/* ---- Storage ---- */

static uint32_t *number_at(const struct blocks *blocks, uint64_t position)
{
    return paged_array_at(&blocks->numbers, position, sizeof(uint32_t));
}

static void set_count(struct blocks *blocks, uint64_t count)
{
    blocks->container.bytes -= blocks->numbers.capacity * sizeof(uint32_t);
    paged_array_fit(&blocks->numbers, (uint32_t)count, sizeof(uint32_t));
    blocks->container.bytes += blocks->numbers.capacity * sizeof(uint32_t);
    blocks->container.count = count;
}

static void set_size(struct blocks *blocks, struct block_entry *block, uint32_t size)
{
    blocks->container.bytes += block->bytes == NULL ? 0 : cell_size(size) - cell_size(block->size);
    blocks->container.text_bytes += (uint64_t)size - block->size;
    block->size = size;
}

static void touch_position(struct blocks *blocks, uint64_t position)
{
    if (block_parts_of(&blocks->container.head) == NULL) {
        dense_parts_touch(&blocks->container, position);
    }
}

static void add_block(struct blocks *blocks, uint32_t number, struct slice bytes)
{
    const uint32_t position = (uint32_t)blocks->container.count;
    touch_position(blocks, position);
    set_count(blocks, position + 1);
    *number_at(blocks, position) = number;
    struct block_entry *block = block_tree_add(&blocks->tree, number, &blocks->container.bytes);
    block->bytes = bytes.bytes == NULL ? NULL : copy_to_cell(bytes);
    block->position = position;
    set_size(blocks, block, (uint32_t)bytes.size);
}

void blocks_add_stub(struct container *container, uint32_t number, uint32_t size)
{
    add_block(blocks_of(container), number, (struct slice){.size = size});
}

/* Returns the size that the block had. */
static uint32_t remove_block(struct blocks *blocks, uint32_t number)
{
    struct block_entry *block = block_tree_find(&blocks->tree, number);
    const uint32_t size = block->size;
    const uint64_t last = blocks->container.count - 1;
    touch_position(blocks, block->position);
    touch_position(blocks, last);
    *number_at(blocks, block->position) = *number_at(blocks, last);
    block_tree_find(&blocks->tree, *number_at(blocks, last))->position = block->position;
    set_count(blocks, last);
    if (block->bytes != NULL) {
        cell_free(block->bytes, size);
    }
    set_size(blocks, block, 0);
    block_tree_remove(&blocks->tree, number, &blocks->container.bytes);
    return size;
}

/* Gives a block another size, and keeps its last tail bytes at its end. */
static void resize_block(struct blocks *blocks, struct block_entry *block, uint32_t size,
                         uint32_t tail)
{
    if (size > block->size) {
        block->bytes = cell_resize(block->bytes, block->size, size);
    }
    memmove(block->bytes + size - tail, block->bytes + block->size - tail, tail);
    if (size < block->size) {
        block->bytes = cell_resize(block->bytes, block->size, size);
    }
    set_size(blocks, block, size);
}

/* ---- Numbers ---- */

uint32_t blocks_next(const struct container *container, uint32_t number)
{
    return container->is_pack ? number
                              : block_tree_seek(&blocks_of_const(container)->tree, number, true);
}

uint32_t blocks_find_unused(struct container *container)
{
    return block_tree_seek(&blocks_of(container)->tree, 0, false);
}

/* ---- Changes ---- */

void blocks_splice(struct container *container, struct block_range range, struct slice bytes)
{
    struct blocks *blocks = blocks_of(container);
    struct container_parts *parts = block_parts_of(container);
    struct block_entry *block = block_tree_find(&blocks->tree, range.number);
    const uint32_t size = block == NULL ? 0 : block->size;
    const size_t new_size = size - range.size + bytes.size;
    ASSERT(range.number < BLOCK_NUMBERS && (size_t)range.offset + range.size <= size);
    ASSERT(new_size <= BLOCK_BYTES_MAX);
    if (range.size == 0 && bytes.size == 0) {
        return;
    }
    if (parts != NULL && block != NULL && block->bytes == NULL && new_size > 0) {
        (void)part_cache_warm(parts, range.number, &(struct part_reader){0});
    }
    container_note(&blocks->container, CONTAINER_SPLICE,
                   (uint64_t)range.number << 32 | range.offset << 16 | range.size, bytes,
                   slice_of(NULL, 0));
    if (parts != NULL) {
        block_parts_begin_change(parts, range.number);
    }
    if (block == NULL) {
        add_block(blocks, range.number, bytes);
    } else if (new_size == 0) {
        (void)remove_block(blocks, range.number);
    } else {
        touch_position(blocks, block->position);
        if (new_size != size) {
            resize_block(blocks, block, (uint32_t)new_size, size - range.offset - range.size);
        }
        ASSERT(block->bytes != NULL);
        if (bytes.size > 0) {
            memcpy(block->bytes + range.offset, bytes.bytes, bytes.size);
        }
    }
    if (parts != NULL) {
        block_parts_end_change(parts, range.number);
    }
}

void blocks_tell_command(const struct container *container, const char *name,
                         const struct slice *arguments, uint32_t count)
{
    if (!container_is_heard(container)) {
        return;
    }
    struct buf encoded = {0};
    for (uint32_t i = 0; i < count; i++) {
        bytes_put_slice(&encoded, arguments[i]);
    }
    container_tell(container_as_full_const(container), CONTAINER_COMMAND, count,
                   slice_of_string(name), buf_slice(&encoded));
    buf_deinit(&encoded);
}

/* ---- What all containers do ---- */

static struct container *create(uint64_t hash_seed)
{
    (void)hash_seed;
    struct blocks *blocks = cell_alloc_zeroed(sizeof(*blocks));
    blocks->container.head.encoding = VALUE_ENCODING_RAW;
    blocks->container.bytes = cell_size(sizeof(*blocks));
    return &blocks->container.head;
}

/* The order of a whole container is the same on all nodes. Only a part goes by position. */
static void encode(const struct container *container, uint64_t first, uint64_t end, struct buf *out)
{
    const bool is_whole = end - first == container_count(container);
    uint32_t number = 0;
    for (uint64_t position = first; position < end; position++, number++) {
        number = is_whole ? blocks_next(container, number)
                          : *number_at(blocks_of_const(container), position);
        bytes_put_varint(out, number);
        bytes_put_slice(out, blocks_read(container, number, NULL));
    }
}

static enum result decode(struct container *container, struct bytes_reader *reader, uint64_t count)
{
    for (uint64_t i = 0; i < count; i++) {
        const uint64_t number = bytes_get_varint(reader);
        const struct slice bytes = bytes_get_slice(reader);
        if (reader->bad || number >= BLOCK_NUMBERS || bytes.size == 0 ||
            bytes.size > BLOCK_BYTES_MAX || blocks_get(container, (uint32_t)number).size > 0) {
            return RESULT_CORRUPT;
        }
        blocks_put(container, (uint32_t)number, bytes);
    }
    return RESULT_OK;
}

static void copy(struct container *container, const struct container *from)
{
    for (uint32_t number = blocks_next(from, 0); number < blocks_end(from);
         number = blocks_next(from, number + 1)) {
        blocks_put(container, number, blocks_read(from, number, NULL));
    }
}

/* The budgets of housekeeping count small elements, so a block costs one more for each kilobyte. */
static void charge_block(uint32_t *budget, uint32_t size)
{
    *budget -= min_u32(*budget, 1 + size / 1024);
}

static bool free_some(struct container *container, uint32_t elements_max)
{
    struct blocks *blocks = blocks_of(container);
    while (blocks->container.count > 0) {
        if (elements_max == 0) {
            return false;
        }
        const uint32_t last = *number_at(blocks, blocks->container.count - 1);
        charge_block(&elements_max, remove_block(blocks, last));
    }
    paged_array_free(&blocks->numbers, sizeof(uint32_t));
    cell_free(blocks, sizeof(*blocks));
    return true;
}

static struct container *relocate(struct container *container)
{
    return cell_compact(container, sizeof(struct blocks));
}

/* The cursor is a position. */
static uint64_t compact(struct container *container, uint64_t cursor, uint32_t *budget)
{
    struct blocks *blocks = blocks_of(container);
    while (cursor < blocks->container.count) {
        if (cursor % PAGED_ARRAY_PAGE_ITEMS == 0) {
            paged_array_compact(&blocks->numbers, (uint32_t)cursor, sizeof(uint32_t));
        }
        charge_block(budget, block_tree_compact(&blocks->tree, *number_at(blocks, cursor++)));
        if (*budget == 0) {
            break;
        }
    }
    return cursor < blocks->container.count ? cursor : 0;
}

static struct container *open_pack(struct container_pack *pack, uint64_t hash_seed)
{
    struct container *container = create(hash_seed);
    container->type = pack->head.type;
    container->encoding = pack->head.encoding;
    add_block(blocks_of(container), 0, slice_of(pack->bytes, pack->size));
    cell_free(pack, container_pack_size(pack));
    return container;
}

static struct container *close_to_pack(struct container *container)
{
    const struct slice bytes = blocks_get(container, 0);
    /* Each change copies a pack twice, which would be most of the work of appending a sample. */
    const size_t size_max = container->type == VALUE_TYPE_SERIES ? 256 : BLOCKS_PACK_BYTES_MAX;
    if (blocks_end(container) != 1 || bytes.size > size_max) {
        return container;
    }
    struct container_pack *pack = cell_alloc(cell_size(sizeof(*pack) + bytes.size));
    pack->head = (struct container){
        .type = container->type, .encoding = container->encoding, .is_pack = 1, .pack_count = 1};
    pack->size = pack->text_bytes = (uint16_t)bytes.size;
    memcpy(pack->bytes, bytes.bytes, bytes.size);
    (void)free_some(container, 1);
    return &pack->head;
}

const struct container_operations blocks_operations = {.create = create,
                                                       .encode = encode,
                                                       .decode = decode,
                                                       .copy = copy,
                                                       .free_some = free_some,
                                                       .open = open_pack,
                                                       .close = close_to_pack,
                                                       .relocate = relocate,
                                                       .compact = compact};
