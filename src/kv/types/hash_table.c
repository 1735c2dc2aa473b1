/* hash_table.c -- hashes: see hash_table.h. Encoded as its fields in their dense order, each a
 * slice followed by its value's. Before a field that expires stand a mark and its time, a varint.
 */
#include "kv/types/hash_table.h"

#include "base/assert.h"
#include "base/cell.h"
#include "kv/dense_parts.h"
#include "kv/pack/hash_pack.h"
#include "kv/types/dense_packing.h"

struct hash_table {
    struct dense_container dense;
    struct field_expiry *expiry; /* NULL: no field expires */
};

/* The number 0 as a varint that is longer than it has to be: no slice begins so. */
static const uint8_t time_mark[] = {0x80, 0x00};

static inline void update(struct hash_table *hash)
{
    dense_container_update(&hash->dense,
                           sizeof(*hash) +
                               (hash->expiry == NULL ? 0 : field_expiry_memory(hash->expiry)));
}

static struct container *open_pack(struct container_pack *pack, uint64_t hash_seed)
{
    struct hash_table *hash = cell_alloc(sizeof(*hash));
    dense_container_open(&hash->dense, pack, hash_seed);
    hash->expiry = NULL;
    update(hash);
    return &hash->dense.container.head;
}

static struct container *create(uint64_t hash_seed)
{
    struct container *container = open_pack(pack_create(VALUE_TYPE_HASH), hash_seed);
    container->encoding = VALUE_ENCODING_LISTPACK;
    return container;
}

/* A hash with times keeps its struct, which points at them. */
static struct container *close_to_pack(struct container *container)
{
    struct hash_table *hash = hash_table_of(container);
    if (hash->expiry != NULL) {
        field_expiry_close(hash->expiry);
    }
    if (!dense_container_may_close(&hash->dense) || hash->expiry != NULL) {
        update(hash);
        return container;
    }
    container = dense_container_close(&hash->dense);
    cell_free(hash, sizeof(*hash));
    return container;
}

/* ---- Times ---- */

struct field_expiry *hash_table_expiry(const struct hash_table *hash)
{
    return hash_table_container(hash)->is_pack ? NULL : hash->expiry;
}

static int64_t time_of(const struct hash_table *hash, struct slice field)
{
    const struct field_expiry *expiry = hash_table_expiry(hash);
    return expiry == NULL ? FIELD_NEVER : field_expiry_get(expiry, field);
}

static bool is_due(const struct hash_table *hash, struct slice field)
{
    const struct field_expiry *expiry = hash_table_expiry(hash);
    return expiry != NULL && field_expiry_is_field_due(expiry, field);
}

/* The part that the field lies in was encoded with its time, if a snapshot needs it. */
static void forget_time(struct hash_table *hash, struct slice field)
{
    if (hash->expiry == NULL) {
        return;
    }
    field_expiry_set(hash->expiry, field, FIELD_NEVER);
    if (field_expiry_count(hash->expiry) == 0) {
        bool is_gone = field_expiry_free_some(hash->expiry, UINT32_MAX);
        ASSERT(is_gone);
        hash->expiry = NULL;
    }
}

/* Finds a field, whether or not its time has come. */
static bool find(const struct hash_table *hash, struct slice field, struct pack_place *place)
{
    return dense_container_find(hash_table_container(hash), field, place);
}

bool hash_table_has(const struct hash_table *hash, struct slice field)
{
    struct pack_place place;
    return find(hash, field, &place) && !is_due(hash, field);
}

bool hash_table_get_time(const struct hash_table *hash, struct slice field, int64_t *time_ms)
{
    if (!hash_table_has(hash, field)) {
        return false;
    }
    *time_ms = time_of(hash, field);
    return true;
}

void hash_table_set_time(struct hash_table *hash, struct slice field, int64_t time_ms)
{
    struct pack_place place;
    bool is_there = find(hash, field, &place);
    ASSERT(is_there);
    if (time_of(hash, field) == time_ms) {
        return;
    }
    container_note(&hash->dense.container, CONTAINER_SET_TIME, (uint64_t)time_ms, field,
                   slice_of(NULL, 0));
    dense_parts_touch(&hash->dense.container, place.index);
    if (time_ms == FIELD_NEVER) {
        forget_time(hash, field);
    } else {
        if (hash->expiry == NULL) {
            hash->expiry = field_expiry_create(hash->dense.table.hash_seed);
        }
        field_expiry_set(hash->expiry, field, time_ms);
    }
    update(hash);
}

uint32_t hash_table_living_count(const struct hash_table *hash)
{
    const struct field_expiry *expiry = hash_table_expiry(hash);
    return hash_table_count(hash) - (expiry == NULL ? 0 : (uint32_t)field_expiry_count_due(expiry));
}

bool hash_table_is_over(const struct hash_table *hash)
{
    const struct field_expiry *expiry = hash_table_expiry(hash);
    return expiry == NULL ? hash_table_count(hash) == 0
                          : field_expiry_count(expiry) == hash_table_count(hash) &&
                                field_expiry_are_all_due(expiry);
}

bool hash_table_is_living(const struct hash_table *hash, struct slice field)
{
    return !is_due(hash, field);
}

int64_t hash_table_next_time(const struct hash_table *hash)
{
    const struct field_expiry *expiry = hash_table_expiry(hash);
    return expiry == NULL ? FIELD_NEVER : field_expiry_first_time(expiry);
}

/* ---- Fields ---- */

/* Prepares for a field and its value, after which there are count fields. As in Redis, what does
 * not fit a listpack makes the encoding a table for good. */
static void make_room(struct hash_table *hash, uint64_t count, struct slice field,
                      struct slice value, const struct container_limits *limits)
{
    if (field.size > limits->hash_bytes_max || value.size > limits->hash_bytes_max ||
        count > limits->hash_fields_max) {
        hash->dense.container.head.encoding = VALUE_ENCODING_HASHTABLE;
    }
    if (!dense_container_has_room(&hash->dense, count, field.size + value.size)) {
        dense_container_unpack(&hash->dense);
    }
}

static void add(struct hash_table *hash, struct slice field, struct slice value,
                const struct container_limits *limits)
{
    struct dense_container *dense = &hash->dense;
    container_note(&dense->container, CONTAINER_ADD, 0, field, value);
    dense_container_note_growth(dense, dense->container.count + 1, field.size + value.size);
    make_room(hash, dense->container.count + 1, field, value, limits);
    if (dense->pack != NULL) {
        struct element_token token;
        element_token_of_text(&token, value);
        dense->pack = pack_insert(dense->pack, pack_end(dense->pack), field, &token);
        dense->container.text_bytes += field.size + value.size;
    } else {
        dense_table_add(&dense->table, field, value);
    }
    update(hash);
}

/* The bytes of the value at a place of a pack. */
static uint64_t packed_value_size(const struct container_pack *pack, struct pack_place place)
{
    return element_text_size(pack_token(pack, place));
}

/* field may lie in the hash, but not in its times. */
static void remove_at(struct hash_table *hash, struct pack_place place, struct slice field,
                      bool keeps_order)
{
    struct dense_container *dense = &hash->dense;
    keeps_order = keeps_order && dense->container.head.encoding == VALUE_ENCODING_LISTPACK &&
                  dense->container.count <= HASH_TABLE_ORDERED_MAX;
    container_tell(&dense->container, CONTAINER_REMOVE, keeps_order ? CONTAINER_KEEPS_ORDER : 0,
                   field, slice_of(NULL, 0));
    container_mix(&dense->container, CONTAINER_REMOVE, 0, field, slice_of(NULL, 0));
    if (hash->expiry != NULL) {
        dense_parts_touch(&dense->container, place.index);
        forget_time(hash, field);
    }
    if (dense->pack != NULL) {
        dense->container.text_bytes -= field.size + packed_value_size(dense->pack, place);
        dense->pack = hash_pack_remove(dense->pack, place, keeps_order);
    } else if (keeps_order) {
        dense_table_remove_in_order(&dense->table, place.index);
    } else {
        dense_table_remove(&dense->table, place.index);
    }
    update(hash);
}

/* Whether the field at a place is too long for a pack, with its value. */
static bool is_long(const struct dense_container *dense, struct pack_place place)
{
    if (dense->pack != NULL) {
        return false;
    }
    const struct dense_entry *entry = dense_table_at(&dense->table, place.index);
    return dense_entry_member(entry).size + dense_entry_value(entry).size > PACK_TEXT_BYTES_MAX;
}

static void replace_value(struct dense_container *dense, struct pack_place place,
                          struct slice value)
{
    if (dense->pack == NULL) {
        dense_table_set_value(&dense->table, place.index, value);
        return;
    }
    dense->container.text_bytes += value.size - packed_value_size(dense->pack, place);
    dense->pack = hash_pack_set_value(dense->pack, place, value);
}

static bool set(struct hash_table *hash, struct slice field, struct slice value, bool keeps_time,
                const struct container_limits *limits)
{
    struct pack_place place;
    bool is_there = find(hash, field, &place);
    if (is_there && is_due(hash, field)) {
        remove_at(hash, place, field, true);
        is_there = false;
    }
    if (!is_there) {
        add(hash, field, value, limits);
        return true;
    }
    container_note(&hash->dense.container, CONTAINER_SET, 0, field, value);
    if (field.size + value.size > PACK_TEXT_BYTES_MAX && !is_long(&hash->dense, place)) {
        dense_container_note_growth(&hash->dense, hash->dense.container.count,
                                    field.size + value.size);
    }
    make_room(hash, hash->dense.container.count, field, value, limits);
    replace_value(&hash->dense, place, value);
    if (!keeps_time) {
        forget_time(hash, field);
    }
    update(hash);
    return false;
}

bool hash_table_set(struct hash_table *hash, struct slice field, struct slice value,
                    const struct container_limits *limits)
{
    return set(hash, field, value, false, limits);
}

bool hash_table_set_value(struct hash_table *hash, struct slice field, struct slice value,
                          const struct container_limits *limits)
{
    return set(hash, field, value, true, limits);
}

bool hash_table_remove(struct hash_table *hash, struct slice field, bool keeps_order)
{
    struct pack_place place;
    if (!find(hash, field, &place) || is_due(hash, field)) {
        return false;
    }
    remove_at(hash, place, field, keeps_order);
    return true;
}

uint32_t hash_table_remove_due(struct hash_table *hash, uint32_t count_max)
{
    uint32_t removed = 0;
    while (removed < count_max && hash->expiry != NULL && field_expiry_has_due(hash->expiry)) {
        struct element element;
        struct pack_place place;
        bool is_there = find(hash, field_expiry_first(hash->expiry, &element), &place);
        ASSERT(is_there);
        remove_at(hash, place,
                  elements_at(hash_table_container(hash), place.index, &element)->member, true);
        removed++;
    }
    return removed;
}

bool hash_table_get(const struct hash_table *hash, struct slice field, struct slice *out,
                    struct element_scratch *scratch)
{
    struct pack_place place;
    if (!find(hash, field, &place) || is_due(hash, field)) {
        return false;
    }
    const struct container_pack *pack = dense_container_pack(hash_table_container(hash));
    *out = pack != NULL ? element_text(pack_token(pack, place), scratch)
                        : dense_entry_value(dense_table_at(&hash->dense.table, place.index));
    return true;
}

/* ---- As a container ---- */

static void encode(const struct container *container, uint64_t first, uint64_t end, struct buf *out)
{
    struct element_walk walk;
    element_walk_begin(&walk, container, first);
    for (uint64_t i = first; i < end; i++) {
        const struct element *element = element_walk_next(&walk);
        int64_t time_ms = time_of(hash_table_of_const(container), element->member);
        if (time_ms != FIELD_NEVER) {
            buf_append(out, time_mark, sizeof(time_mark));
            bytes_put_varint(out, (uint64_t)time_ms);
        }
        bytes_put_slice(out, element->member);
        bytes_put_slice(out, element->value);
    }
}

/* Reads the time before a field; FIELD_NEVER: there is none. */
static int64_t get_time(struct bytes_reader *reader)
{
    if (bytes_left(reader) < sizeof(time_mark) ||
        memcmp(reader->at, time_mark, sizeof(time_mark)) != 0) {
        return FIELD_NEVER;
    }
    reader->at += sizeof(time_mark);
    int64_t time_ms = (int64_t)bytes_get_varint(reader);
    reader->bad = reader->bad || !hash_table_is_time(time_ms);
    return time_ms;
}

static enum result decode(struct container *container, struct bytes_reader *reader, uint64_t count)
{
    for (uint64_t i = 0; i < count; i++) {
        int64_t time_ms = get_time(reader);
        struct slice field = bytes_get_slice(reader);
        struct slice value = bytes_get_slice(reader);
        if (reader->bad ||
            !hash_table_set(hash_table_of(container), field, value, &container_limits_default)) {
            return RESULT_CORRUPT;
        }
        if (time_ms != FIELD_NEVER) {
            hash_table_set_time(hash_table_of(container), field, time_ms);
        }
    }
    return RESULT_OK;
}

static void copy(struct container *container, const struct container *from)
{
    struct hash_table *hash = hash_table_of(container);
    const struct hash_table *source = hash_table_of_const(from);
    struct element_walk walk;
    element_walk_begin(&walk, from, 0);
    for (const struct element *element; (element = element_walk_next(&walk)) != NULL;) {
        dense_container_prefetch_copy(&hash->dense, &walk);
        int64_t time_ms = time_of(source, element->member);
        if (time_ms != FIELD_NEVER && field_expiry_is_due(source->expiry, time_ms)) {
            continue;
        }
        add(hash, element->member, element->value, &container_limits_default);
        if (time_ms != FIELD_NEVER) {
            hash_table_set_time(hash, element->member, time_ms);
        }
    }
}

static bool free_some(struct container *container, uint32_t elements_max)
{
    struct hash_table *hash = hash_table_of(container);
    if (hash->expiry != NULL) {
        if (!field_expiry_free_some(hash->expiry, elements_max)) {
            update(hash);
            return false;
        }
        hash->expiry = NULL;
    }
    bool is_empty = dense_container_free_some(&hash->dense, elements_max);
    update(hash);
    if (is_empty) {
        cell_free(hash, sizeof(*hash));
    }
    return is_empty;
}

static struct container *relocate(struct container *container)
{
    return cell_compact(container, sizeof(struct hash_table));
}

/* The cursors of the times follow those of the fields. */
static uint64_t compact(struct container *container, uint64_t cursor, uint32_t *budget)
{
    struct hash_table *hash = hash_table_of(container);
    if (cursor < DENSE_TABLE_CURSOR_END) {
        cursor = dense_container_compact(&hash->dense, cursor, budget, NULL, NULL);
        if (cursor != 0) {
            return cursor;
        }
        cursor = DENSE_TABLE_CURSOR_END;
    }
    if (hash->expiry == NULL) {
        return 0;
    }
    if (*budget == 0) {
        return cursor;
    }
    cursor = field_expiry_compact(&hash->expiry, cursor - DENSE_TABLE_CURSOR_END, budget);
    return cursor == 0 ? 0 : DENSE_TABLE_CURSOR_END + cursor;
}

const struct container_operations hash_table_operations = {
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
