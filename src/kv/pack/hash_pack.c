/* hash_pack.c -- see hash_pack.h. */
#include "kv/pack/hash_pack.h"

#include "base/min_max.h"
#include "kv/pack/pack_internal.h"

enum {
    /* A shorter pack moves quickly enough. */
    PADDED_PACK_BYTES_MIN = 1024,
    /* How many of the next records are searched for padding. */
    NEAR_RECORDS = 48,
};

static uint32_t padding_max(const struct container_pack *pack)
{
    uint32_t share = pack->size / HASH_PACK_PADDING_DIVISOR;
    return pack->size < PADDED_PACK_BYTES_MIN ? 0 : share < UINT8_MAX ? share : UINT8_MAX;
}

static void count_padding(struct container_pack *pack, uint32_t added, uint32_t removed)
{
    pack->head.pack_padding = (pack->head.pack_padding + added - removed) & UINT8_MAX;
}

/* Moves padding from the next records to the end of the token of this size at a place. Returns how
 * many of the wanted bytes it found. */
static uint32_t take_padding(struct container_pack *pack, struct pack_place place, uint32_t size,
                             uint32_t wanted)
{
    struct pack_place end = pack_end(pack);
    uint8_t *sizes = pack->bytes + end.offset;
    uint32_t last = end.index - place.index > NEAR_RECORDS ? place.index + NEAR_RECORDS : end.index;
    uint8_t *member = pack->bytes + place.offset + size;
    uint8_t *record = pack->bytes + place.offset + sizes[place.index];
    uint32_t taken = 0;
    for (uint32_t i = place.index + 1; i < last && taken < wanted; record += sizes[i++]) {
        if (*record == ELEMENT_PADDING) {
            uint32_t some = (uint32_t)min_u64(element_padding(record), wanted - taken);
            memmove(member + some, member, (size_t)(record - member));
            member += some;
            record += some;
            sizes[i] = (uint8_t)(sizes[i] - some);
            taken += some;
        }
    }
    sizes[place.index] = (uint8_t)(sizes[place.index] + taken);
    count_padding(pack, 0, taken);
    return taken;
}

/* Removes padding from a pack that has become too short for it. */
static struct container_pack *trim_padding(struct container_pack *pack)
{
    for (struct pack_place at = {0, 0}; pack->head.pack_padding > padding_max(pack);
         at = at.index + 1 < pack_count(pack) ? pack_next(pack, at) : (struct pack_place){0, 0}) {
        uint32_t padding = element_padding(pack_token(pack, at));
        if (padding > 0) {
            count_padding(pack, 0, padding);
            pack = pack_resize_token(pack, at, padding, 0);
        }
    }
    return pack;
}

struct container_pack *hash_pack_set_value(struct container_pack *pack, struct pack_place place,
                                           struct slice value)
{
    struct element_token token;
    element_token_of_text(&token, value);
    uint32_t size = element_token_size(&token);
    uint32_t room = element_size(pack_token(pack, place));
    count_padding(pack, 0, element_padding(pack_token(pack, place)));
    if (size > room && pack->head.pack_padding > 0) {
        room += take_padding(pack, place, room, size - room);
    }
    if (size < room && pack->head.pack_padding + (room - size) <= padding_max(pack)) {
        memset(pack->bytes + place.offset, ELEMENT_PADDING, room - size);
        count_padding(pack, room - size, 0);
        place.offset += room - size;
    } else if (size != room) {
        pack = pack_resize_token(pack, place, room, size);
    }
    element_token_write(&token, pack->bytes + place.offset);
    return trim_padding(pack);
}

struct container_pack *hash_pack_remove(struct container_pack *pack, struct pack_place place,
                                        bool keeps_order)
{
    count_padding(pack, 0, element_padding(pack_token(pack, place)));
    return trim_padding(keeps_order ? pack_remove(pack, place) : pack_remove_swapping(pack, place));
}
