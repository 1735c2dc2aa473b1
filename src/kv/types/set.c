/* set.c -- sets: see set.h. Encoded as its members in their dense order, each a slice. */
#include "kv/types/set.h"

#include "base/cell.h"
#include "base/number.h"
#include "kv/types/dense_packing.h"

struct set {
    struct dense_container dense;
};

static inline void update(struct set *set)
{
    dense_container_update(&set->dense, sizeof(*set));
}

static struct container *open_pack(struct container_pack *pack, uint64_t hash_seed)
{
    struct set *set = cell_alloc(sizeof(*set));
    dense_container_open(&set->dense, pack, hash_seed);
    update(set);
    return &set->dense.container.head;
}

static struct container *create(uint64_t hash_seed)
{
    struct container *container = open_pack(pack_create(VALUE_TYPE_SET), hash_seed);
    container->encoding = VALUE_ENCODING_INTSET;
    return container;
}

static struct container *close_to_pack(struct container *container)
{
    struct set *set = set_of(container);
    if (dense_container_may_close(&set->dense)) {
        container = dense_container_close(&set->dense);
        cell_free(set, sizeof(*set));
    }
    return container;
}

static void add(struct set *set, struct slice member, const struct container_limits *limits)
{
    struct dense_container *dense = &set->dense;
    uint64_t count = dense->container.count + 1;
    int64_t integer = 0;
    container_note(&dense->container, CONTAINER_ADD, 0, member, slice_of(NULL, 0));
    if (dense->container.head.encoding == VALUE_ENCODING_INTSET &&
        (count > limits->set_integers_max || !number_parse_int64(member, &integer))) {
        dense->container.head.encoding = VALUE_ENCODING_HASHTABLE;
    }
    dense_container_note_growth(dense, count, member.size);
    if (dense_container_has_room(dense, count, member.size)) {
        if (dense->container.is_frugal) {
            dense->pack = pack_avoid_widening(dense->pack, member);
        }
        dense->pack = pack_insert(dense->pack, pack_end(dense->pack), member, NULL);
        dense->container.text_bytes += member.size;
    } else {
        dense_container_unpack(dense);
        dense_table_add(&dense->table, member, slice_of(NULL, 0));
    }
    update(set);
}

bool set_has(const struct set *set, struct slice member)
{
    struct pack_place place;
    return dense_container_find(set_container(set), member, &place);
}

bool set_add(struct set *set, struct slice member, const struct container_limits *limits)
{
    if (set_has(set, member)) {
        return false;
    }
    add(set, member, limits);
    return true;
}

/* member may lie in the set. */
static void remove_at(struct set *set, struct pack_place place, struct slice member)
{
    struct dense_container *dense = &set->dense;
    container_note(&dense->container, CONTAINER_REMOVE, 0, member, slice_of(NULL, 0));
    if (dense->pack != NULL) {
        dense->container.text_bytes -= member.size;
        dense->pack = pack_remove_swapping(dense->pack, place);
    } else {
        dense_table_remove(&dense->table, place.index);
    }
    update(set);
}

void set_remove_at(struct set *set, uint32_t position)
{
    const struct container_pack *pack = set->dense.pack;
    struct pack_place place =
        pack != NULL ? pack_place_of(pack, position) : (struct pack_place){position, 0};
    struct element_scratch scratch;
    remove_at(set, place,
              pack != NULL ? pack_member(pack, place, &scratch)
                           : dense_entry_member(dense_table_at(&set->dense.table, position)));
}

bool set_remove(struct set *set, struct slice member)
{
    struct pack_place place;
    if (!dense_container_find(set_container(set), member, &place)) {
        return false;
    }
    remove_at(set, place, member);
    return true;
}

static void encode(const struct container *container, uint64_t first, uint64_t end, struct buf *out)
{
    struct element_walk walk;
    element_walk_begin(&walk, container, first);
    for (uint64_t i = first; i < end; i++) {
        bytes_put_slice(out, element_walk_next(&walk)->member);
    }
}

static enum result decode(struct container *container, struct bytes_reader *reader, uint64_t count)
{
    for (uint64_t i = 0; i < count; i++) {
        struct slice member = bytes_get_slice(reader);
        if (reader->bad || !set_add(set_of(container), member, &container_limits_default)) {
            return RESULT_CORRUPT;
        }
    }
    return RESULT_OK;
}

static void copy(struct container *container, const struct container *from)
{
    struct set *set = set_of(container);
    struct element_walk walk;
    element_walk_begin(&walk, from, 0);
    for (const struct element *element; (element = element_walk_next(&walk)) != NULL;) {
        dense_container_prefetch_copy(&set->dense, &walk);
        add(set, element->member, &container_limits_default);
    }
}

static bool free_some(struct container *container, uint32_t elements_max)
{
    struct set *set = set_of(container);
    bool is_empty = dense_container_free_some(&set->dense, elements_max);
    update(set);
    if (is_empty) {
        cell_free(set, sizeof(*set));
    }
    return is_empty;
}

static struct container *relocate(struct container *container)
{
    return cell_compact(container, sizeof(struct set));
}

static uint64_t compact(struct container *container, uint64_t cursor, uint32_t *budget)
{
    return dense_container_compact(&set_of(container)->dense, cursor, budget, NULL, NULL);
}

const struct container_operations set_operations = {
    .create = create,
    .encode = encode,
    .decode = decode,
    .copy = copy,
    .free_some = free_some,
    .open = open_pack,
    .close = close_to_pack,
    .relocate = relocate,
    .compact = compact,
};
