/* container_types.c -- what is done by each type in its way: see container_types.h. */
#include "kv/types/container_types.h"

#include "base/assert.h"
#include "base/pause.h"
#include "kv/container_parts.h"
#include "kv/types/type_table.h"

const struct container_operations *container_operations_of(enum value_type type)
{
    ASSERT(type != VALUE_TYPE_STRING && type < VALUE_TYPE_COUNT);
    return container_types[type].operations;
}

struct container *container_create(enum value_type type, uint64_t hash_seed)
{
    struct container *container = container_operations_of(type)->create(hash_seed);
    container->type = type;
    return container;
}

struct container *container_open(struct container *container, uint64_t hash_seed)
{
    if (!container->is_pack) {
        return container;
    }
    struct container_pack *pack = (struct container_pack *)(void *)container;
    return container_operations_of(container->type)->open(pack, hash_seed);
}

struct container *container_close(struct container *container)
{
    const struct container_operations *operations = container_operations_of(container->type);
    const struct full_container *full = container_as_full(container);
    ASSERT(full->count > 0);
    return operations->close == NULL || full->parts != NULL ? container
                                                            : operations->close(container);
}

struct container *container_relocate(struct container *container)
{
    if (container->is_pack) {
        return cell_compact(container, container_pack_size(container_as_pack(container)));
    }
    const struct container_operations *operations = container_operations_of(container->type);
    if (operations->relocate == NULL) {
        return container;
    }
    struct full_container *moved = container_as_full(operations->relocate(container));
    if (moved->parts != NULL) {
        moved->parts->container = moved;
    }
    return &moved->head;
}

uint64_t container_compact(struct container *container, uint64_t cursor, uint32_t *budget)
{
    const struct container_operations *operations = container_operations_of(container->type);
    return container->is_pack || operations->compact == NULL
               ? 0
               : operations->compact(container, cursor, budget);
}

void container_free(struct container *container)
{
    if (container != NULL) {
        ASSERT(container_parts_of(container) == NULL);
        while (!container_free_some(container, PAUSE_EVERY_BYTES / PAUSE_ELEMENT_BYTES)) {
            pause_after(PAUSE_EVERY_BYTES);
        }
    }
}

bool container_free_some(struct container *container, uint32_t elements_max)
{
    if (container->is_pack) {
        cell_free(container, container_pack_size(container_as_pack(container)));
        return true;
    }
    return container_operations_of(container->type)->free_some(container, elements_max);
}

/* Inline, because every change calls it twice. */
inline uint64_t container_data_bytes(const struct container *container)
{
    const struct container_type *type = &container_types[container->type];
    const uint64_t packed = type->packed_count == NULL ? 0 : type->packed_count(container);
    return CONTAINER_EMPTY_DATA_BYTES + container_text_bytes(container) +
           (container_count(container) - packed) * type->element_bytes;
}

uint64_t container_change_steps(enum value_type type)
{
    return container_types[type].change_steps;
}

void container_encode(const struct container *container, struct buf *out)
{
    bytes_put_u8(out, (uint8_t)container->encoding);
    bytes_put_varint(out, container_count(container));
    container_operations_of(container->type)->encode(container, 0, container_count(container), out);
}

void container_encode_elements(const struct container *container, uint64_t first, uint64_t end,
                               struct buf *out)
{
    container_operations_of(container->type)->encode(container, first, end, out);
}

enum result container_decode(enum value_type type, uint64_t hash_seed, struct slice bytes,
                             struct container **out)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    uint8_t encoding = bytes_get_u8(&reader);
    uint64_t count = bytes_get_varint(&reader);
    /* Every element takes a byte at least. */
    if (reader.bad || encoding >= VALUE_ENCODING_COUNT || count == 0 ||
        count > bytes_left(&reader)) {
        return RESULT_CORRUPT;
    }
    struct container *container = container_create(type, hash_seed);
    /* The node that saved it may have kept it packed, so this one must not need more memory. */
    container_as_full(container)->is_frugal = true;
    enum result result = container_operations_of(type)->decode(container, &reader, count);
    if (result != RESULT_OK || reader.bad || bytes_left(&reader) > 0 ||
        container_count(container) != count) {
        container_free(container);
        return RESULT_CORRUPT;
    }
    /* It may have been larger once: that does not show in the elements. */
    container->encoding = (enum value_encoding)encoding;
    *out = container;
    return RESULT_OK;
}

struct container *container_copy(const struct container *container, uint64_t hash_seed)
{
    const struct container_operations *operations = container_operations_of(container->type);
    struct container *copy = NULL;
    if (operations->copy != NULL) {
        copy = container_create(container->type, hash_seed);
        container_as_full(copy)->is_frugal = container->is_pack;
        operations->copy(copy, container);
        copy->encoding = container->encoding;
        return copy;
    }
    struct buf bytes = {0};
    container_encode(container, &bytes);
    enum result result = container_decode(container->type, hash_seed, buf_slice(&bytes), &copy);
    ASSERT(result == RESULT_OK);
    buf_deinit(&bytes);
    return copy;
}
