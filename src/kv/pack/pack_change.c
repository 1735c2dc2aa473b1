/* pack_change.c -- making packs, and adding and removing records: see pack.h. */
#include "kv/pack/pack_internal.h"

static struct container_pack *create(enum value_type type, uint32_t layout)
{
    struct container_pack *pack = cell_alloc(sizeof(*pack));
    *pack = (struct container_pack){.head = {.type = type, .is_pack = true}};
    pack->head.pack_layout = layout & 0xf;
    return pack;
}

struct container_pack *pack_create(enum value_type type)
{
    return create(type, type == VALUE_TYPE_SET       ? 1
                        : value_type_is_sorted(type) ? PACK_SORTED
                                                     : PACK_RECORDS);
}

void pack_free(struct container_pack *pack)
{
    cell_free(pack, container_pack_size(pack));
}

/* Returns the pack if size bytes need the same cell, or else a new cell with its first kept bytes.
 */
static inline struct container_pack *begin_resize(struct container_pack *pack, uint32_t size,
                                                  uint32_t kept)
{
    ASSERT(size <= CONTAINER_PACK_BYTES_MAX);
    size_t room = cell_size(sizeof(*pack) + size);
    return room == container_pack_size(pack) ? pack
                                             : memcpy(cell_alloc(room), pack, sizeof(*pack) + kept);
}

static inline struct container_pack *end_resize(struct container_pack *pack,
                                                struct container_pack *resized, uint32_t size)
{
    if (resized != pack) {
        pack_free(pack);
    }
    resized->size = (uint16_t)size;
    return resized;
}

/* A change at the end of a pack has several runs without bytes. */
static inline void move(uint8_t *to, const uint8_t *from, size_t size)
{
    if (size > 0) {
        memmove(to, from, size);
    }
}

/* Makes old_size bytes at an offset new_size bytes, which the caller writes. */
static struct container_pack *resize_record(struct container_pack *pack, uint32_t offset,
                                            uint32_t old_size, uint32_t new_size)
{
    uint32_t size = pack->size - old_size + new_size;
    struct container_pack *resized = begin_resize(pack, size, offset);
    move(resized->bytes + offset + new_size, pack->bytes + offset + old_size,
         size - offset - new_size);
    return end_resize(pack, resized, size);
}

/* Makes room for a record and its entry in each column. The bytes between two such entries move by
 * the same distance, the last ones first. */
static struct container_pack *open_record(struct container_pack *pack, struct pack_place place,
                                          uint32_t record_size)
{
    uint32_t count = pack_count(pack);
    uint32_t columns = pack_columns(pack);
    uint32_t size = pack->size + record_size + columns;
    uint32_t end = pack->size;
    uint32_t entry = end - count + place.index;
    struct container_pack *resized = begin_resize(pack, size, place.offset);
    for (uint32_t i = columns; i > 0; i--, end = entry, entry -= count) {
        move(resized->bytes + entry + record_size + i, pack->bytes + entry, end - entry);
    }
    move(resized->bytes + place.offset + record_size, pack->bytes + place.offset,
         end - place.offset);
    resized->head.pack_count = (count + 1) & CONTAINER_PACK_COUNT_MAX;
    return end_resize(pack, resized, size);
}

static void set_columns(struct container_pack *pack, uint32_t index, uint32_t size, uint8_t print)
{
    uint8_t *column = pack->bytes + pack_end(pack).offset;
    if (!pack_is_of_integers(pack)) {
        ASSERT(size <= UINT8_MAX);
        column[index] = (uint8_t)size;
        column += pack_count(pack);
    }
    column[index] = print;
}

static struct container_pack *insert(struct container_pack *pack, struct pack_place place,
                                     const struct pack_key *key, const struct element_token *token)
{
    ASSERT(place.index <= pack_count(pack) && pack_count(pack) < CONTAINER_PACK_COUNT_MAX);
    uint32_t token_size = token == NULL ? 0 : element_token_size(token);
    uint32_t size = token_size + (uint32_t)key->bytes.size;
    pack = open_record(pack, place, size);
    if (token != NULL) {
        element_token_write(token, pack->bytes + place.offset);
    }
    if (key->bytes.size > 0) {
        memcpy(pack->bytes + place.offset + token_size, key->bytes.bytes, key->bytes.size);
    }
    set_columns(pack, place.index, size, key->print);
    return pack;
}

static struct container_pack *append_member(struct container_pack *pack, struct slice member)
{
    struct pack_key key;
    bool fits = pack_key_of(pack, member, &key);
    ASSERT(fits);
    return insert(pack, pack_end(pack), &key, NULL);
}

/* The narrowest layout that holds a member beside those of a pack of integers. */
static uint32_t layout_for(const struct container_pack *pack, struct slice member)
{
    int64_t integer = 0;
    return element_is_integer(member, &integer)
               ? pack_key_high_bytes(integer >> pack_key_low_bits(pack)) + 1
               : PACK_RECORDS;
}

static struct container_pack *change_layout(struct container_pack *pack, uint32_t layout)
{
    struct container_pack *changed = create(VALUE_TYPE_SET, layout);
    struct element_scratch scratch;
    for (struct pack_place at = {0, 0}; at.index < pack_count(pack); at = pack_next(pack, at)) {
        changed = append_member(changed, pack_member(pack, at, &scratch));
    }
    pack_free(pack);
    return changed;
}

struct container_pack *pack_avoid_widening(struct container_pack *pack, struct slice member)
{
    enum { COUNT_MIN = 64, RECORD_OVERHEAD_MAX = 2 };
    return pack_is_of_integers(pack) && pack_count(pack) >= COUNT_MIN &&
                   layout_for(pack, member) > pack->head.pack_layout + (uint32_t)RECORD_OVERHEAD_MAX
               ? change_layout(pack, PACK_RECORDS)
               : pack;
}

struct container_pack *pack_insert(struct container_pack *pack, struct pack_place place,
                                   struct slice member, const struct element_token *token)
{
    struct pack_key key;
    return pack_key_of(pack, member, &key)
               ? insert(pack, place, &key, token)
               : append_member(change_layout(pack, layout_for(pack, member)), member);
}

struct container_pack *pack_resize_token(struct container_pack *pack, struct pack_place place,
                                         uint32_t old_size, uint32_t new_size)
{
    pack = resize_record(pack, place.offset, old_size, new_size);
    uint8_t *size = &pack->bytes[pack_end(pack).offset + place.index];
    *size = (uint8_t)(*size - old_size + new_size);
    return pack;
}

struct container_pack *pack_remove(struct container_pack *pack, struct pack_place place)
{
    uint32_t count = pack_count(pack);
    ASSERT(place.index < count);
    uint32_t columns = pack_columns(pack);
    uint32_t record_size = pack_record_size(pack, place.index);
    uint32_t size = pack->size - record_size - columns;
    uint32_t from = place.offset + record_size;
    uint32_t entry = pack_end(pack).offset + place.index;
    struct container_pack *resized = begin_resize(pack, size, place.offset);
    for (uint32_t i = 0; i < columns; i++, from = entry + 1, entry += count) {
        move(resized->bytes + from - record_size - i, pack->bytes + from, entry - from);
    }
    move(resized->bytes + from - record_size - columns, pack->bytes + from, pack->size - from);
    resized->head.pack_count = (count - 1) & CONTAINER_PACK_COUNT_MAX;
    return end_resize(pack, resized, size);
}

struct container_pack *pack_remove_swapping(struct container_pack *pack, struct pack_place place)
{
    struct pack_place last = pack_previous(pack, pack_end(pack));
    if (place.index == last.index) {
        return pack_remove(pack, last);
    }
    uint8_t record[UINT8_MAX];
    uint32_t size = pack_record_size(pack, last.index);
    uint8_t print = pack_prints(pack)[last.index];
    memcpy(record, pack->bytes + last.offset, size);
    pack = pack_remove(pack, last);
    uint32_t old_size = pack_record_size(pack, place.index);
    if (size != old_size) {
        pack = resize_record(pack, place.offset, old_size, size);
    }
    memcpy(pack->bytes + place.offset, record, size);
    set_columns(pack, place.index, size, print);
    return pack;
}
