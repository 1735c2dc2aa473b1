/* sorted_pack.c -- see sorted_pack.h. */
#include "kv/pack/sorted_pack.h"

#include "kv/pack/pack_internal.h"

static uint8_t *positions_of(struct container_pack *pack)
{
    return pack->bytes + pack->size - pack_count(pack);
}

static uint32_t index_of(const struct container_pack *pack, uint32_t position)
{
    const uint8_t *positions = pack->bytes + pack->size - pack_count(pack);
    const uint8_t *found = memchr(positions, (int)position, pack_count(pack));
    ASSERT(found != NULL);
    return (uint32_t)(found - positions);
}

struct pack_place sorted_pack_at(const struct container_pack *pack, uint32_t position)
{
    return pack_place_of(pack, index_of(pack, position));
}

uint32_t sorted_pack_position(const struct container_pack *pack, struct pack_place place)
{
    return pack->bytes[pack->size - pack_count(pack) + place.index];
}

/* The first place that is not below a score. Equal scores are decided by member if there is one,
 * and are below otherwise if is_past. */
static struct pack_place search(const struct container_pack *pack, double score,
                                const struct slice *member, bool is_past)
{
    enum { NEAR = 10 }; /* records that are faster to pass one by one */
    const uint8_t *sizes = pack->bytes + pack_end(pack).offset;
    struct pack_place low = {0, 0};
    uint32_t high = pack_count(pack);
    while (low.index < high) {
        uint32_t index = (low.index + high) / 2;
        struct pack_place middle = index - low.index > NEAR ? pack_advance(pack, low, index) : low;
        while (middle.index < index) {
            middle.offset += sizes[middle.index++];
        }
        double there = sorted_pack_score(pack, middle);
        bool is_below = there < score;
        if (there == score) {
            struct element_scratch scratch;
            is_below = member == NULL
                           ? is_past
                           : slice_compare(pack_member(pack, middle, &scratch), *member) < 0;
        }
        if (is_below) {
            low = (struct pack_place){index + 1, middle.offset + sizes[index]};
        } else {
            high = middle.index;
        }
    }
    return low;
}

uint32_t sorted_pack_below(const struct container_pack *pack, double score, bool is_past)
{
    return search(pack, score, NULL, is_past).index;
}

struct container_pack *sorted_pack_add(struct container_pack *pack, struct slice member,
                                       double score)
{
    ASSERT(pack_count(pack) < PACK_SORTED_COUNT_MAX);
    struct element_token token;
    element_token_of_score(&token, score);
    struct pack_place place = search(pack, score, &member, false);
    pack = pack_insert(pack, place, member, &token);
    positions_of(pack)[place.index] = (uint8_t)(pack_count(pack) - 1);
    return pack;
}

struct container_pack *sorted_pack_set_score(struct container_pack *pack, struct pack_place place,
                                             struct slice member, double score)
{
    struct element_token token;
    element_token_of_score(&token, score);
    struct pack_place target = search(pack, score, &member, false);
    if (target.index == place.index || target.index == place.index + 1) {
        uint32_t old_size = element_size(pack_token(pack, place));
        if (old_size != element_token_size(&token)) {
            pack = pack_resize_token(pack, place, old_size, element_token_size(&token));
        }
        element_token_write(&token, pack->bytes + place.offset);
        return pack;
    }
    if (target.index > place.index) {
        target.index--;
        target.offset -= pack_record_size(pack, place.index);
    }
    uint8_t position = positions_of(pack)[place.index];
    pack = pack_insert(pack_remove(pack, place), target, member, &token);
    positions_of(pack)[target.index] = position;
    return pack;
}

struct container_pack *sorted_pack_remove(struct container_pack *pack, struct pack_place place)
{
    uint8_t *positions = positions_of(pack);
    positions[index_of(pack, pack_count(pack) - 1)] = positions[place.index];
    return pack_remove(pack, place);
}
