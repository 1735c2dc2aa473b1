/* elements.c -- see elements.h. */
#include "kv/types/elements.h"

#include "base/mem.h"
#include "kv/pack/sorted_pack.h"
#include "kv/types/dense_container.h"

void element_of_record(const struct container_pack *pack, struct pack_place place,
                       struct element *out)
{
    out->member = pack_member(pack, place, &out->member_scratch);
    out->value = pack->head.type == VALUE_TYPE_HASH
                     ? element_text(pack_token(pack, place), &out->value_scratch)
                     : slice_of(NULL, 0);
    out->score = value_type_is_sorted(pack->head.type) ? sorted_pack_score(pack, place) : 0;
}

static struct pack_place place_of(const struct container_pack *pack, uint32_t position)
{
    return value_type_is_sorted(pack->head.type) ? sorted_pack_at(pack, position)
                                                 : pack_place_of(pack, position);
}

const struct element *elements_at(const struct container *container, uint64_t position,
                                  struct element *out)
{
    ASSERT(position < container_count(container));
    const struct container_pack *pack = dense_container_pack(container);
    if (pack != NULL) {
        element_of_record(pack, place_of(pack, (uint32_t)position), out);
    } else {
        element_of_entry(container->type,
                         dense_table_at(dense_container_table(container), position), out);
    }
    return out;
}

void elements_prefetch(const struct container *container, const uint32_t *positions, uint32_t count)
{
    enum { PREFETCHED_MAX = 256 };
    if (dense_container_pack(container) != NULL) {
        return;
    }
    for (uint32_t i = 0; i < count && i < PREFETCHED_MAX; i++) {
        mem_prefetch(dense_table_at(dense_container_table(container), positions[i]));
    }
}

const struct element *elements_find(const struct container *container, struct slice member,
                                    struct element *out)
{
    struct pack_place place;
    if (!dense_container_find(container, member, &place)) {
        return NULL;
    }
    const struct container_pack *pack = dense_container_pack(container);
    if (pack == NULL) {
        return elements_at(container, place.index, out);
    }
    element_of_record(pack, place, out);
    return out;
}

uint64_t elements_position(const struct container *container, struct slice member)
{
    struct pack_place place;
    if (!dense_container_find(container, member, &place)) {
        return UINT64_MAX;
    }
    const struct container_pack *pack = dense_container_pack(container);
    return pack != NULL && value_type_is_sorted(container->type) ? sorted_pack_position(pack, place)
                                                                 : place.index;
}

void elements_get_integers(const struct container *container, int64_t *out)
{
    const struct container_pack *pack = dense_container_pack(container);
    if (pack != NULL && pack_is_of_integers(pack)) {
        pack_get_integers(pack, out);
        return;
    }
    struct element_walk walk;
    element_walk_begin(&walk, container, 0);
    for (const struct element *element; (element = element_walk_next(&walk)) != NULL;) {
        bool is_integer = number_parse_int64(element->member, out++);
        ASSERT(is_integer);
    }
}

void element_walk_begin(struct element_walk *walk, const struct container *container,
                        uint64_t position)
{
    *walk = (struct element_walk){.container = container, .position = (uint32_t)position};
    if (container == NULL) {
        ASSERT(position == 0);
        return;
    }
    walk->type = container->type;
    walk->count = (uint32_t)container_count(container);
    ASSERT(position <= walk->count);
    const struct container_pack *pack = dense_container_pack(container);
    if (pack == NULL) {
        walk->table = dense_container_table(container);
    } else if (pack->head.pack_layout == PACK_RECORDS) {
        walk->sizes = pack->bytes + pack_end(pack).offset;
        walk->record = pack->bytes + pack_place_of(pack, walk->position).offset;
    }
}

uint64_t elements_scan(const struct container *container, uint64_t cursor, uint64_t count,
                       uint64_t *end)
{
    uint64_t all = container_count(container);
    *end = cursor == 0 || cursor > all ? all : cursor;
    return count >= *end ? 0 : *end - count;
}
