/* sorted_set.c -- sorted sets: see sorted_set.h. Encoded in the dense order, each member as a slice
 * and its score as the eight bytes of a double.
 */
#include "kv/types/sorted_set.h"

#include <math.h>

#include "base/assert.h"
#include "base/cell.h"
#include "base/mem.h"
#include "kv/pack/sorted_pack.h"
#include "kv/types/dense_packing.h"

enum { REMOVED_AHEAD = 32 };

struct sorted_set {
    struct dense_container dense;
    struct sorted_order order; /* of the table */
};

struct sorted_set *sorted_set_of(struct container *container)
{
    return (struct sorted_set *)(void *)container;
}

const struct sorted_set *sorted_set_of_const(const struct container *container)
{
    return (const struct sorted_set *)(const void *)container;
}

static inline void update(struct sorted_set *set)
{
    dense_container_update(&set->dense, sizeof(*set) + set->order.bytes);
}

static const struct container_pack *pack_of(const struct sorted_set *set)
{
    return dense_container_pack(sorted_set_container(set));
}

static struct container *open_pack(struct container_pack *pack, uint64_t hash_seed)
{
    struct sorted_set *set = cell_alloc(sizeof(*set));
    dense_container_open(&set->dense, pack, hash_seed);
    set->order = (struct sorted_order){0};
    update(set);
    return &set->dense.container.head;
}

static struct container *create(uint64_t hash_seed)
{
    struct container *container = open_pack(pack_create(VALUE_TYPE_ZSET), hash_seed);
    container->encoding = VALUE_ENCODING_LISTPACK;
    return container;
}

static struct container *close_to_pack(struct container *container)
{
    struct sorted_set *set = sorted_set_of(container);
    bool had_table = set->dense.pack == NULL;
    if (!dense_container_may_close(&set->dense)) {
        return container;
    }
    if (had_table) {
        bool is_empty = sorted_order_free_some(&set->order, UINT32_MAX);
        ASSERT(is_empty);
    }
    container = dense_container_close(&set->dense);
    container->type = set->dense.container.head.type; /* see value_type_is_sorted */
    cell_free(set, sizeof(*set));
    return container;
}

/* ---- Changes ---- */

static double score_of(const struct dense_entry *entry)
{
    double score = 0;
    memcpy(&score, dense_entry_value(entry).bytes, sizeof(score));
    return score;
}

static double score_at(const struct sorted_set *set, struct pack_place place)
{
    const struct container_pack *pack = pack_of(set);
    return pack != NULL ? sorted_pack_score(pack, place)
                        : score_of(dense_table_at(&set->dense.table, place.index));
}

static void note(struct sorted_set *set, enum container_change change, struct slice member,
                 double score)
{
    container_note(&set->dense.container, change, 0, member, slice_of(&score, sizeof(score)));
}

static void unpack(struct sorted_set *set)
{
    dense_container_unpack(&set->dense);
    for (uint32_t i = 0; i < set->dense.table.count; i++) {
        const struct dense_entry *entry = dense_table_at(&set->dense.table, i);
        sorted_order_insert(&set->order, entry, score_of(entry));
    }
}

static void add(struct sorted_set *set, struct slice member, double score,
                const struct container_limits *limits)
{
    struct dense_container *dense = &set->dense;
    uint64_t count = dense->container.count + 1;
    note(set, CONTAINER_ADD, member, score);
    if (count > limits->zset_members_max || member.size > limits->zset_bytes_max) {
        dense->container.head.encoding = VALUE_ENCODING_SKIPLIST;
    }
    dense_container_note_growth(dense, count, member.size + sizeof(score));
    if (dense->pack != NULL &&
        !dense_container_has_room(dense, count, member.size + sizeof(score))) {
        unpack(set);
    }
    if (dense->pack != NULL) {
        dense->pack = sorted_pack_add(dense->pack, member, score);
        dense->container.text_bytes += member.size + sizeof(score);
    } else {
        struct dense_entry *entry =
            dense_table_add(&dense->table, member, slice_of(&score, sizeof(score)));
        sorted_order_insert(&set->order, entry, score);
    }
    update(set);
}

/* The largest pack has room for the longest score in every record. */
_Static_assert(PACK_SORTED_COUNT_MAX *PACK_RECORD_BYTES_MAX <= CONTAINER_PACK_BYTES_MAX,
               "a new score always fits");

static void set_score(struct sorted_set *set, struct pack_place place, struct slice member,
                      double score)
{
    struct dense_container *dense = &set->dense;
    note(set, CONTAINER_SET, member, score);
    if (dense->pack != NULL) {
        dense->pack = sorted_pack_set_score(dense->pack, place, member, score);
    } else {
        struct dense_entry *entry = dense_table_at(&dense->table, place.index);
        sorted_order_remove(&set->order, entry, score_of(entry));
        entry = dense_table_set_value(&dense->table, place.index, slice_of(&score, sizeof(score)));
        sorted_order_insert(&set->order, entry, score);
    }
    update(set);
}

bool sorted_set_put(struct sorted_set *set, struct slice member, double score,
                    const struct container_limits *limits)
{
    ASSERT(!isnan(score));
    score = score == 0 ? 0 : score; /* one zero: the sign of the other would not survive a reply */
    struct pack_place place;
    if (!dense_container_find(sorted_set_container(set), member, &place)) {
        add(set, member, score, limits);
        return true;
    }
    if (score_at(set, place) != score) {
        set_score(set, place, member, score);
    }
    return false;
}

static void note_removal(struct sorted_set *set, struct slice member)
{
    container_note(&set->dense.container, CONTAINER_REMOVE, 0, member, slice_of(NULL, 0));
}

/* member may lie in the set. */
static void remove_at(struct sorted_set *set, struct pack_place place, struct slice member)
{
    struct dense_container *dense = &set->dense;
    note_removal(set, member);
    if (dense->pack != NULL) {
        dense->container.text_bytes -= member.size + sizeof(double);
        dense->pack = sorted_pack_remove(dense->pack, place);
    } else {
        const struct dense_entry *entry = dense_table_at(&dense->table, place.index);
        sorted_order_remove(&set->order, entry, score_of(entry));
        dense_table_remove(&dense->table, place.index);
    }
    update(set);
}

bool sorted_set_remove(struct sorted_set *set, struct slice member)
{
    struct pack_place place;
    if (!dense_container_find(sorted_set_container(set), member, &place)) {
        return false;
    }
    remove_at(set, place, member);
    return true;
}

static void remove_packed_ranks(struct sorted_set *set, uint32_t first, uint64_t number)
{
    struct pack_place place = pack_place_of(set->dense.pack, first);
    struct element_scratch scratch;
    for (; number > 0; number--) {
        remove_at(set, place, pack_member(set->dense.pack, place, &scratch));
    }
}

void sorted_set_remove_ranks(struct sorted_set *set, uint64_t first, uint64_t number)
{
    struct dense_table *table = &set->dense.table;
    if (set->dense.pack != NULL && number > 0) {
        remove_packed_ranks(set, (uint32_t)first, number);
        return;
    }
    while (number > 0) {
        const struct dense_entry *entries[REMOVED_AHEAD];
        uint32_t count = sorted_order_take(
            &set->order, first, number < REMOVED_AHEAD ? (uint32_t)number : REMOVED_AHEAD, entries);
        dense_table_prefetch_removal(table, entries, count);
        for (uint32_t i = 0; i < count; i++) {
            note_removal(set, dense_entry_member(entries[i]));
            dense_table_remove(table, dense_table_position(table, entries[i]));
            update(set);
        }
        number -= count;
    }
}

void sorted_set_note_removal_of_all(struct sorted_set *set)
{
    struct sorted_walk walk;
    sorted_walk_begin(&walk, set, 0, false);
    struct sorted_place ahead = walk.place;
    for (uint32_t i = 0; i < REMOVED_AHEAD && sorted_place_exists(ahead); i++) {
        mem_prefetch(sorted_place_entry(ahead));
        ahead = sorted_place_next(ahead);
    }
    for (const struct element *element; (element = sorted_walk_next(&walk)) != NULL;) {
        note_removal(set, element->member);
        if (sorted_place_exists(ahead)) {
            mem_prefetch(sorted_place_entry(ahead));
            ahead = sorted_place_next(ahead);
        }
    }
}

/* ---- Questions ---- */

bool sorted_set_score(const struct sorted_set *set, struct slice member, double *out)
{
    struct pack_place place;
    if (!dense_container_find(sorted_set_container(set), member, &place)) {
        return false;
    }
    *out = score_at(set, place);
    return true;
}

bool sorted_set_rank(const struct sorted_set *set, struct slice member, uint64_t *out)
{
    struct pack_place place;
    if (!dense_container_find(sorted_set_container(set), member, &place)) {
        return false;
    }
    *out = pack_of(set) != NULL
               ? place.index
               : sorted_order_count_below(&set->order,
                                          &(struct sorted_cut){.score = score_at(set, place),
                                                               .member = member,
                                                               .side = SORTED_CUT_MEMBERS_BELOW});
    return true;
}

uint64_t sorted_set_below_score(const struct sorted_set *set, double score, bool is_past)
{
    if (pack_of(set) != NULL) {
        return sorted_pack_below(pack_of(set), score, is_past);
    }
    return sorted_order_count_below(
        &set->order,
        &(struct sorted_cut){.score = score,
                             .side = is_past ? SORTED_CUT_ALL_OF_SCORE : SORTED_CUT_NONE_OF_SCORE});
}

uint64_t sorted_set_below_member(const struct sorted_set *set, struct slice member, bool is_past)
{
    int32_t highest_below = is_past ? 0 : -1;
    uint64_t below = 0;
    uint64_t end = container_count(sorted_set_container(set));
    while (below < end) { /* By ranks, which are the same on every node: a tree's shape is not. */
        uint64_t middle = below + (end - below) / 2;
        struct element there;
        if (slice_compare(sorted_set_at(set, middle, &there)->member, member) <= highest_below) {
            below = middle + 1;
        } else {
            end = middle;
        }
    }
    return below;
}

static void element_of_place(struct sorted_place place, struct element *out)
{
    out->member = sorted_place_member(place);
    out->value = slice_of(NULL, 0);
    out->score = sorted_place_score(place);
}

const struct element *sorted_set_at(const struct sorted_set *set, uint64_t rank,
                                    struct element *out)
{
    ASSERT(rank < container_count(sorted_set_container(set)));
    const struct container_pack *pack = pack_of(set);
    if (pack != NULL) {
        element_of_record(pack, pack_place_of(pack, (uint32_t)rank), out);
    } else {
        element_of_place(sorted_order_at(&set->order, rank), out);
    }
    return out;
}

void sorted_walk_begin(struct sorted_walk *walk, const struct sorted_set *set, uint64_t rank,
                       bool is_backward)
{
    bool is_there = rank < container_count(sorted_set_container(set));
    walk->pack = is_there ? pack_of(set) : NULL;
    walk->place = (struct sorted_place){.leaf = NULL};
    walk->is_backward = is_backward;
    if (walk->pack != NULL) {
        walk->record = pack_place_of(walk->pack, (uint32_t)rank + is_backward);
        walk->sizes = walk->pack->bytes + pack_end(walk->pack).offset;
        walk->element.value = slice_of(NULL, 0);
    } else if (is_there) {
        walk->place = sorted_order_at(&set->order, rank);
        sorted_place_prefetch(walk->place, is_backward);
    }
}

static void step_in_pack(struct sorted_walk *walk)
{
    struct element *element = &walk->element;
    struct pack_place at = walk->record;
    at.index -= walk->is_backward;
    uint32_t size = walk->sizes[at.index];
    at.offset -= walk->is_backward ? size : 0;
    walk->record = walk->is_backward ? at : (struct pack_place){at.index + 1, at.offset + size};
    const uint8_t *record = pack_token(walk->pack, at);
    uint32_t score_size = element_size(record);
    element->score = element_score(record);
    element->member = pack_record_member(slice_of(record + score_size, size - score_size),
                                         walk->sizes[pack_count(walk->pack) + at.index],
                                         &element->member_scratch);
}

const struct element *sorted_walk_next(struct sorted_walk *walk)
{
    const struct container_pack *pack = walk->pack;
    if (pack == NULL) {
        if (!sorted_place_exists(walk->place)) {
            return NULL;
        }
        element_of_place(walk->place, &walk->element);
        walk->place =
            walk->is_backward ? sorted_place_previous(walk->place) : sorted_place_next(walk->place);
    } else if (walk->record.index == (walk->is_backward ? 0 : pack_count(pack))) {
        return NULL;
    } else {
        step_in_pack(walk);
    }
    return &walk->element;
}

/* ---- As a container ---- */

static void encode(const struct container *container, uint64_t first, uint64_t end, struct buf *out)
{
    struct element_walk walk;
    element_walk_begin(&walk, container, first);
    for (uint64_t i = first; i < end; i++) {
        const struct element *element = element_walk_next(&walk);
        uint64_t bits = 0;
        memcpy(&bits, &element->score, sizeof(bits));
        bytes_put_slice(out, element->member);
        bytes_put_u64(out, bits);
    }
}

static enum result decode(struct container *container, struct bytes_reader *reader, uint64_t count)
{
    for (uint64_t i = 0; i < count; i++) {
        struct slice member = bytes_get_slice(reader);
        uint64_t bits = bytes_get_u64(reader);
        double score = 0;
        memcpy(&score, &bits, sizeof(score));
        if (reader->bad || isnan(score) ||
            !sorted_set_put(sorted_set_of(container), member, score, &container_limits_default)) {
            return RESULT_CORRUPT;
        }
    }
    return RESULT_OK;
}

static void copy(struct container *container, const struct container *from)
{
    struct sorted_set *set = sorted_set_of(container);
    struct element_walk walk;
    element_walk_begin(&walk, from, 0);
    for (const struct element *element; (element = element_walk_next(&walk)) != NULL;) {
        dense_container_prefetch_copy(&set->dense, &walk);
        add(set, element->member, element->score, &container_limits_default);
    }
}

static bool free_some(struct container *container, uint32_t elements_max)
{
    struct sorted_set *set = sorted_set_of(container);
    bool is_empty = sorted_order_free_some(&set->order, elements_max) &&
                    dense_container_free_some(&set->dense, elements_max);
    update(set);
    if (is_empty) {
        cell_free(set, sizeof(*set));
    }
    return is_empty;
}

static struct container *relocate(struct container *container)
{
    return cell_compact(container, sizeof(struct sorted_set));
}

/* The cursors of the order follow those of the table. */
static uint64_t compact(struct container *container, uint64_t cursor, uint32_t *budget)
{
    struct sorted_set *set = sorted_set_of(container);
    if (cursor < DENSE_TABLE_CURSOR_END) {
        cursor = dense_container_compact(&set->dense, cursor, budget, sorted_order_move_entry,
                                         &set->order);
        if (cursor != 0 || set->dense.pack != NULL) {
            return cursor;
        }
        cursor = DENSE_TABLE_CURSOR_END;
    }
    if (*budget == 0) {
        return cursor;
    }
    uint64_t rank = sorted_order_compact(&set->order, cursor - DENSE_TABLE_CURSOR_END, budget);
    return rank == 0 ? 0 : DENSE_TABLE_CURSOR_END + rank;
}

const struct container_operations sorted_set_operations = {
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
