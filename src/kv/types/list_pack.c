/* list_pack.c -- a short list as one cell of tokens, and its conversion to and from chunks.
 *
 * A list leaves its pack at the limits of a chunk, and returns to one at three quarters of them.
 * While the list is open, the count and text_bytes of the full container are the valid ones, and
 * the pack's cell may be larger than its tokens need.
 */
#include "base/cell.h"
#include "kv/types/list_internal.h"

static bool allows_packs = true;

void list_allow_packs(bool allows)
{
    allows_packs = allows;
}

/* The size of the pack's cell, or 0 if there is none. */
static size_t room_of(const struct list_value *list)
{
    return list->container.bytes - sizeof(*list);
}

static void adopt(struct list_value *list, struct container_pack *pack, size_t room)
{
    list->pack = pack;
    list->container.bytes = sizeof(*list) + room;
}

void list_pack_free(struct list_value *list)
{
    if (list->pack != NULL) {
        cell_free(list->pack, room_of(list));
        adopt(list, NULL, 0);
    }
}

/* Replaces old_size bytes at an offset with a gap of new_size bytes, and returns the gap. */
static uint8_t *splice(struct list_value *list, uint32_t offset, uint32_t old_size,
                       uint32_t new_size)
{
    struct container_pack *old = list->pack;
    struct container_pack *pack = old;
    uint32_t behind = old->size - offset - old_size;
    size_t needed = cell_size(sizeof(*pack) + offset + new_size + behind);
    size_t room = room_of(list);
    if (needed == room || (needed < room && list_is_in_bulk(list))) {
        if (behind > 0 && new_size != old_size) {
            memmove(pack->bytes + offset + new_size, pack->bytes + offset + old_size, behind);
        }
    } else {
        size_t new_room = list_is_in_bulk(list) ? 2 * needed : needed;
        pack = cell_alloc(new_room);
        memcpy(pack, old, sizeof(*pack) + offset);
        if (behind > 0) {
            memcpy(pack->bytes + offset + new_size, old->bytes + offset + old_size, behind);
        }
        list_pack_free(list);
        adopt(list, pack, new_room);
    }
    pack->size = (uint16_t)(offset + new_size + behind);
    return pack->bytes + offset;
}

static struct list_load load_of(const struct list_value *list)
{
    return (struct list_load){(uint32_t)list->container.count,
                              list->pack == NULL ? 0 : list->pack->size,
                              (uint32_t)list->container.text_bytes};
}

static void unpack(struct list_value *list)
{
    struct list_load load = load_of(list);
    struct container_pack *pack = list->pack;
    size_t room = room_of(list);
    adopt(list, NULL, 0);
    if (load.count > 0) {
        list_chain_add_copy(list, pack->bytes, load, NULL);
    }
    if (pack != NULL) {
        cell_free(pack, room);
    }
}

bool list_pack_put(struct list_value *list, uint64_t index, uint32_t number,
                   const struct list_element *element)
{
    struct list_load kept = load_of(list);
    uint32_t offset = kept.token_bytes;
    uint32_t old_size = 0;
    if (index < kept.count) {
        offset = index == 0 ? 0 : list_tokens_size(list->pack->bytes, (uint32_t)index);
    }
    if (number > 0) {
        uint32_t row_bytes = 0;
        old_size = list_tokens_measure(list->pack->bytes + offset, number, &row_bytes);
        kept = (struct list_load){kept.count - number, kept.token_bytes - old_size,
                                  kept.row_bytes - row_bytes};
    }
    if (!list_may_combine(kept, list_element_load(element)) || list->container.parts != NULL ||
        !allows_packs) {
        unpack(list);
        return false;
    }
    if (list->pack == NULL) {
        size_t size = cell_size(sizeof(*list->pack) + element->size);
        adopt(list, cell_alloc(size), size);
        *list->pack = (struct container_pack){.size = 0};
    }
    element_token_write(&element->token, splice(list, offset, old_size, element->size));
    list->container.count = kept.count + 1;
    list->container.text_bytes = kept.row_bytes + element->row_bytes;
    return true;
}

void list_pack_remove(struct list_value *list, uint64_t index, uint64_t number)
{
    if (number == list->container.count) {
        list_pack_free(list);
        list->container.text_bytes = 0;
    } else {
        uint32_t row_bytes = 0;
        uint32_t offset = list_tokens_size(list->pack->bytes, (uint32_t)index);
        uint32_t size =
            list_tokens_measure(list->pack->bytes + offset, (uint32_t)number, &row_bytes);
        (void)splice(list, offset, size, 0);
        list->container.text_bytes -= row_bytes;
    }
    list->container.count -= number;
}

void list_pack_copy(struct list_value *list, const struct container *from)
{
    const struct container_pack *pack = list_pack_of(from);
    size_t size = container_pack_size(pack);
    adopt(list, memcpy(cell_alloc(size), pack, size), size);
}

struct container *list_pack_open(struct container_pack *pack, uint64_t hash_seed)
{
    (void)hash_seed;
    struct list_value *list = cell_alloc(sizeof(*list));
    *list = (struct list_value){
        .container = {.head = {.type = VALUE_TYPE_LIST, .encoding = pack->head.encoding},
                      .count = pack->head.pack_count,
                      .text_bytes = pack->text_bytes}};
    adopt(list, pack, container_pack_size(pack));
    return &list->container.head;
}

/* Moves the elements from chunks to a pack, if they are few enough. */
static bool repack(struct list_value *list)
{
    if (list->container.count > CHUNK_ELEMENTS_MAX * 3 / 4 ||
        list->container.text_bytes > CHUNK_ROW_BYTES_MAX * 3 / 4 || !allows_packs) {
        return false;
    }
    struct list_load all = {0};
    for (const struct chunk *chunk = list->head; chunk != NULL; chunk = chunk->next) {
        struct list_load load = list_chunk_load(chunk);
        if (!list_may_combine(all, load)) {
            return false;
        }
        all = (struct list_load){all.count + load.count, all.token_bytes + load.token_bytes,
                                 all.row_bytes + load.row_bytes};
    }
    struct container_pack *pack = cell_alloc(cell_size(sizeof(*pack) + all.token_bytes));
    *pack = (struct container_pack){.size = (uint16_t)all.token_bytes};
    for (uint8_t *to = pack->bytes; list->head != NULL; list_chunk_drop(list, list->head)) {
        uint32_t size = list_chunk_load(list->head).token_bytes;
        memcpy(to, list->head->bytes + list->head->start, size);
        to += size;
    }
    adopt(list, pack, container_pack_size(pack));
    return true;
}

struct container *list_pack_close(struct container *container)
{
    struct list_value *list = list_value_of(container);
    if (list->head != NULL && !repack(list)) {
        if (list_is_in_bulk(list)) {
            (void)list_chunk_trim(list, list->head);
            (void)list_chunk_trim(list, list->tail);
        }
        return container;
    }
    struct container_pack *pack = list->pack;
    if (room_of(list) != container_pack_size(pack)) {
        pack = cell_resize(pack, room_of(list), container_pack_size(pack));
    }
    pack->head = (struct container){.type = VALUE_TYPE_LIST,
                                    .encoding = container->encoding,
                                    .is_pack = true,
                                    .pack_count = list->container.count & CONTAINER_PACK_COUNT_MAX};
    pack->text_bytes = (uint16_t)list->container.text_bytes;
    cell_free(list, sizeof(*list));
    return &pack->head;
}
