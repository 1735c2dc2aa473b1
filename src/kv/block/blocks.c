/* blocks.c -- see blocks.h. */
#include "kv/block/blocks.h"

#include "base/min_max.h"

static struct blocks *blocks_of(struct container *container)
{
    return (struct blocks *)(void *)container_as_full(container);
}

/* ---- Storage ---- */

static size_t table_bytes(uint32_t capacity)
{
    return capacity * sizeof(struct block);
}

/* Allocates, resizes or frees a cell, and counts its memory. A size of 0 stands for no cell. */
static void *resize_cell(struct blocks *blocks, void *cell, size_t size, size_t new_size)
{
    blocks->container.bytes += cell_size(new_size) - cell_size(size);
    if (new_size > 0) {
        return size == 0 ? cell_alloc(new_size) : cell_resize(cell, size, new_size);
    }
    if (size > 0) {
        cell_free(cell, size);
    }
    return NULL;
}

static void resize_table(struct blocks *blocks, uint32_t capacity)
{
    blocks->table =
        resize_cell(blocks, blocks->table, table_bytes(blocks->capacity), table_bytes(capacity));
    blocks->capacity = capacity;
}

static struct block *reach(struct blocks *blocks, uint32_t number)
{
    if (number >= blocks->capacity) {
        resize_table(blocks, max_u32(number + 1, blocks->capacity + blocks->capacity / 2));
    }
    while (blocks->end <= number) {
        blocks->table[blocks->end++] = (struct block){NULL, 0};
    }
    return &blocks->table[number];
}

static void forget_number(struct blocks *blocks, uint32_t number)
{
    blocks->used_below = min_u32(blocks->used_below, number);
    while (blocks->end > 0 && blocks->table[blocks->end - 1].size == 0) {
        blocks->end--;
    }
    if (blocks->end < blocks->capacity / 4) {
        resize_table(blocks, blocks->capacity / 2);
    }
}

/* Gives a range another size, and leaves its content undefined. */
static void resize_range(struct blocks *blocks, struct block_range range, uint32_t range_size)
{
    struct block *block = reach(blocks, range.number);
    const uint32_t size = block->size;
    const uint32_t new_size = size - range.size + range_size;
    const uint32_t tail = size - range.offset - range.size;
    if (new_size > size) {
        block->bytes = resize_cell(blocks, block->bytes, size, new_size);
    }
    memmove(block->bytes + new_size - tail, block->bytes + size - tail, tail);
    if (new_size < size) {
        block->bytes = resize_cell(blocks, block->bytes, size, new_size);
    }
    block->size = new_size;
    blocks->container.text_bytes += (uint64_t)new_size - size;
    blocks->container.count += (uint64_t)(new_size > 0) - (size > 0);
    if (new_size == 0) {
        forget_number(blocks, range.number);
    }
}

static void store(struct blocks *blocks, struct block_range range, struct slice bytes)
{
    if (bytes.size != range.size) {
        resize_range(blocks, range, (uint32_t)bytes.size);
    }
    if (bytes.size > 0) {
        memcpy(blocks->table[range.number].bytes + range.offset, bytes.bytes, bytes.size);
    }
}

/* ---- Changes ---- */

uint32_t blocks_find_unused(struct container *container)
{
    struct blocks *blocks = blocks_of(container);
    while (blocks->used_below < blocks->end && blocks->table[blocks->used_below].size > 0) {
        blocks->used_below++;
    }
    return blocks->used_below;
}

void blocks_splice(struct container *container, struct block_range range, struct slice bytes)
{
    struct blocks *blocks = blocks_of(container);
    const size_t size = blocks_get(container, range.number).size;
    ASSERT(range.number < BLOCK_NUMBERS && (size_t)range.offset + range.size <= size);
    ASSERT(size - range.size + bytes.size <= BLOCK_BYTES_MAX);
    if (range.size == 0 && bytes.size == 0) {
        return;
    }
    container_note(&blocks->container, CONTAINER_SPLICE,
                   (uint64_t)range.number << 32 | range.offset << 16 | range.size, bytes,
                   slice_of(NULL, 0));
    store(blocks, range, bytes);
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

/* Each block is its number (varint) and its bytes (slice), by ascending number. */
static void encode(const struct container *container, uint64_t first, uint64_t end, struct buf *out)
{
    ASSERT(first == 0 && end == container_count(container));
    for (uint32_t number = 0; number < blocks_end(container); number++) {
        if (blocks_get(container, number).size > 0) {
            bytes_put_varint(out, number);
            bytes_put_slice(out, blocks_get(container, number));
        }
    }
}

static enum result decode(struct container *container, struct bytes_reader *reader, uint64_t count)
{
    for (uint64_t i = 0; i < count; i++) {
        const uint64_t number = bytes_get_varint(reader);
        const struct slice bytes = bytes_get_slice(reader);
        if (reader->bad || number < blocks_end(container) || number >= BLOCK_NUMBERS ||
            bytes.size == 0 || bytes.size > BLOCK_BYTES_MAX) {
            return RESULT_CORRUPT;
        }
        blocks_put(container, (uint32_t)number, bytes);
    }
    return RESULT_OK;
}

static void copy(struct container *container, const struct container *from)
{
    for (uint32_t number = 0; number < blocks_end(from); number++) {
        blocks_put(container, number, blocks_get(from, number));
    }
}

static bool free_some(struct container *container, uint32_t elements_max)
{
    struct blocks *blocks = blocks_of(container);
    for (uint32_t i = 0; i < elements_max && blocks->end > 0; i++) {
        const struct block *block = &blocks->table[--blocks->end];
        (void)resize_cell(blocks, block->bytes, block->size, 0);
    }
    if (blocks->end > 0) {
        return false;
    }
    resize_table(blocks, 0);
    cell_free(blocks, sizeof(*blocks));
    return true;
}

static struct container *open_pack(struct container_pack *pack, uint64_t hash_seed)
{
    struct container *container = create(hash_seed);
    container->type = pack->head.type;
    store(blocks_of(container), (struct block_range){0, 0, 0}, slice_of(pack->bytes, pack->size));
    cell_free(pack, container_pack_size(pack));
    return container;
}

static struct container *close_to_pack(struct container *container)
{
    const struct slice bytes = blocks_get(container, 0);
    if (blocks_end(container) != 1 || bytes.size > BLOCKS_PACK_BYTES_MAX) {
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
                                                       .close = close_to_pack};
