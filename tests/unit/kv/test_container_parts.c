/* test_container_parts.c -- large values in the rows of a snapshot: few, bounded, and refused when
 * they are damaged (the rest is in test_snapshot_random.c). */
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "kv/dense_parts.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_cost.h"
#include "kv/keyspace/keyspace_snapshot.h"
#include "kv/stream/stream_group.h"
#include "kv/types/container_types.h"
#include "kv/types/hash_table.h"
#include "kv/types/list.h"
#include "lib/unit.h"
#include "unit/kv/keyspace/snapshot_store.h"

enum { ELEMENTS = 5000, ROWS_MAX = 200, NODE_ENTRIES = 100 };

#define KEY SLICE_LITERAL("large")

struct world {
    struct keyspace *keyspace;
    struct snapshot_store store;
    struct buf rows; /* of the last snapshot */
    uint64_t index;
};

static struct container *begin(struct world *world, struct keyspace_change *change,
                               enum value_type type)
{
    keyspace_set_applied_index(world->keyspace, ++world->index);
    return keyspace_change_begin(change, world->keyspace, 0, KEY, type);
}

static void set_fields(struct world *world, uint32_t from, uint32_t to, const char *value)
{
    struct keyspace_change change;
    struct container *hash = begin(world, &change, VALUE_TYPE_HASH);
    for (uint32_t i = from; i < to; i++) {
        char field[16];
        int size = snprintf(field, sizeof(field), "field:%u", (unsigned)i);
        (void)hash_table_set(hash_table_of(hash), slice_of(field, (size_t)size),
                             slice_of_string(value), &container_limits_default);
    }
    (void)keyspace_change_end(&change);
}

static void push(struct world *world, uint32_t count)
{
    struct keyspace_change change;
    struct container *list = begin(world, &change, VALUE_TYPE_LIST);
    for (uint32_t i = 0; i < count; i++) {
        list_value_push(list_value_of(list), false, SLICE_LITERAL("an element of a list"));
    }
    (void)keyspace_change_end(&change);
}

/* Takes a snapshot and stores it. Returns its rows; none of the steps encodes more than a few. */
static uint32_t save(struct world *world)
{
    struct keyspace_meta meta;
    uint32_t rows_count = 0;
    bool is_done = false;
    buf_clear(&world->rows);
    keyspace_snapshot_begin(world->keyspace, &meta);
    while (!is_done) {
        size_t before = buf_size(&world->rows);
        is_done = keyspace_snapshot_step(world->keyspace, &world->rows, 4096, 10);
        CU_ASSERT(buf_size(&world->rows) - before < 4096 + 8192);
    }
    struct bytes_reader reader = bytes_reader_of(buf_slice(&world->rows));
    struct state_row row;
    for (; bytes_left(&reader) > 0; rows_count++) {
        CU_ASSERT_EQUAL_FATAL(state_row_decode(&reader, &row), RESULT_OK);
    }
    buf_append_slice(&world->store.pending, buf_slice(&world->rows));
    snapshot_store_commit(&world->store, &meta);
    keyspace_snapshot_end(world->keyspace, true);
    return rows_count;
}

static void check_stored(struct world *world)
{
    uint64_t refused = 0;
    struct keyspace *loaded = snapshot_store_load(&world->store, 7, &refused);
    CU_ASSERT_EQUAL(refused, 0);
    CU_ASSERT_EQUAL(keyspace_content_hash(loaded), keyspace_content_hash(world->keyspace));
    CU_ASSERT_EQUAL(keyspace_data_bytes(loaded), keyspace_data_bytes(world->keyspace));
    keyspace_destroy(loaded);
}

static void init(struct world *world)
{
    *world = (struct world){.keyspace = keyspace_create(3)};
}

static void deinit(struct world *world)
{
    keyspace_destroy(world->keyspace);
    snapshot_store_deinit(&world->store);
    buf_deinit(&world->rows);
}

/* Integers have more bytes in a row than in memory, and a long element's row is formed in place. */
static void push_integers_and_long_texts(struct world *world)
{
    static uint8_t text[20000];
    struct keyspace_change change;
    struct list_value *list = list_value_of(begin(world, &change, VALUE_TYPE_LIST));
    for (uint32_t i = 0; i < ELEMENTS; i++) {
        struct element_scratch scratch;
        list_value_push(list, i % 2 == 0,
                        i % 1000 == 0 ? slice_of(text, 4095 + 3 * i)
                        : i % 1000 < 600 && i % 3 == 0
                            ? slice_of(text, 60 + i % 100)
                            : element_format(INT64_MIN >> i % 64, &scratch));
    }
    (void)keyspace_change_end(&change);
}

UNIT_TEST(container_parts, a_list_is_stored_whole_while_its_chunks_move)
{
    struct world world;
    struct keyspace_meta meta;
    struct keyspace_change change;
    init(&world);
    push_integers_and_long_texts(&world);
    uint64_t content_hash = keyspace_content_hash(world.keyspace);
    struct container *list = begin(&world, &change, VALUE_TYPE_LIST);
    (void)keyspace_change_end(&change);
    keyspace_snapshot_begin(world.keyspace, &meta);
    cell_force_moves(true);
    uint32_t steps = 0;
    while (!keyspace_snapshot_step(world.keyspace, &world.store.pending, 4096, 10)) {
        CU_ASSERT_EQUAL(container_compact(list, 0, &(uint32_t){UINT32_MAX}), 0);
        steps++;
    }
    cell_force_moves(false);
    snapshot_store_commit(&world.store, &meta);
    keyspace_snapshot_end(world.keyspace, true);
    CU_ASSERT(steps > 10);
    CU_ASSERT_EQUAL(keyspace_content_hash(world.keyspace), content_hash);
    check_stored(&world);
    deinit(&world);
}

/* Removes all but the given number of elements, and returns the list at rest. */
static const struct container *trim(struct world *world, uint64_t count)
{
    struct keyspace_change change;
    struct container *list = begin(world, &change, VALUE_TYPE_LIST);
    list_value_remove(list_value_of(list), count, container_count(list) - count);
    (void)keyspace_change_end(&change);
    return keyspace_item_container(world->keyspace, keyspace_lookup_write(world->keyspace, 0, KEY));
}

UNIT_TEST(container_parts, a_list_that_is_small_again_loses_them_when_no_snapshot_needs_them)
{
    struct world world;
    struct keyspace_meta meta;
    init(&world);
    push(&world, ELEMENTS);
    uint64_t content_hash = keyspace_content_hash(world.keyspace);
    keyspace_snapshot_begin(world.keyspace, &meta);
    CU_ASSERT_PTR_NOT_NULL(container_parts_of(trim(&world, 6)));
    while (!keyspace_snapshot_step(world.keyspace, &world.store.pending, 4096, 10)) {
    }
    snapshot_store_commit(&world.store, &meta);
    keyspace_snapshot_end(world.keyspace, true);
    uint64_t refused = 0;
    struct keyspace *loaded = snapshot_store_load(&world.store, 7, &refused);
    CU_ASSERT_EQUAL(keyspace_content_hash(loaded), content_hash);
    keyspace_destroy(loaded);
    CU_ASSERT_TRUE(trim(&world, 5)->is_pack);
    CU_ASSERT_EQUAL(save(&world), 2); /* the key, and the removal of the slot */
    check_stored(&world);
    push(&world, ELEMENTS);
    CU_ASSERT(save(&world) > ELEMENTS / 128);
    check_stored(&world);
    deinit(&world);
}

UNIT_TEST(container_parts, only_what_changed_is_encoded)
{
    struct world world;
    init(&world);
    set_fields(&world, 0, ELEMENTS, "value");
    uint32_t parts = (ELEMENTS + DENSE_PART_ELEMENTS - 1) / DENSE_PART_ELEMENTS;
    CU_ASSERT_EQUAL(save(&world), 1 + parts);
    CU_ASSERT_EQUAL(save(&world), 0);
    set_fields(&world, 100, 101, "another");
    CU_ASSERT_EQUAL(save(&world), 2);
    set_fields(&world, ELEMENTS, ELEMENTS + 1, "new");
    CU_ASSERT_EQUAL(save(&world), 2);
    check_stored(&world);
    deinit(&world);
}

UNIT_TEST(container_parts, a_list_grows_by_its_last_chunk)
{
    struct world world;
    init(&world);
    push(&world, ELEMENTS);
    uint32_t rows = save(&world);
    CU_ASSERT(rows > ELEMENTS / 200);
    push(&world, 1);
    CU_ASSERT_EQUAL(save(&world), 2);
    check_stored(&world);
    deinit(&world);
}

/* An integer takes less memory than its text does in a row, so the row fills before the chunk. */
UNIT_TEST(container_parts, a_chunk_with_long_integers_stays_within_the_size_of_a_row)
{
    static const uint8_t text[52];
    struct world world;
    struct keyspace_change change;
    init(&world);
    struct list_value *list = list_value_of(begin(&world, &change, VALUE_TYPE_LIST));
    for (uint32_t i = 0; i < ELEMENTS; i++) {
        list_value_push(list, false,
                        i % 2 == 0 ? SLICE_LITERAL("-9223372036854775807")
                                   : slice_of(text, sizeof(text)));
    }
    (void)keyspace_change_end(&change);
    CU_ASSERT(save(&world) > ELEMENTS / 128);
    check_stored(&world);
    deinit(&world);
}

UNIT_TEST(container_parts, chunks_that_join_after_a_replacement_are_stored_again)
{
    static const uint8_t text[5000];
    struct world world;
    init(&world);
    push(&world, ELEMENTS);
    for (size_t size = sizeof(text), round = 0; round < 2; size = 1, round++) {
        struct keyspace_change change;
        (void)save(&world);
        struct list_value *list = list_value_of(begin(&world, &change, VALUE_TYPE_LIST));
        for (uint32_t i = 0; i < 300; i += 3) {
            list_value_set(list, i, slice_of(text, size));
        }
        (void)keyspace_change_end(&change);
    }
    CU_ASSERT(save(&world) > 100); /* the rows of the joined chunks are removed */
    check_stored(&world);
    deinit(&world);
}

static void append_entries(struct world *world, uint64_t from, uint64_t to)
{
    struct keyspace_change change;
    struct stream *stream = stream_of(begin(world, &change, VALUE_TYPE_STREAM));
    struct slice texts[] = {SLICE_LITERAL("field"), SLICE_LITERAL("value")};
    for (uint64_t ms = from; ms < to; ms++) {
        stream_append(stream, (struct stream_id){ms, 0}, texts, 1, &container_limits_default);
    }
    (void)keyspace_change_end(&change);
}

UNIT_TEST(container_parts, a_stream_changes_by_its_nodes)
{
    struct world world;
    struct keyspace_change change;
    init(&world);
    append_entries(&world, 1, ELEMENTS + 1);
    uint32_t nodes = ELEMENTS / NODE_ENTRIES;
    CU_ASSERT_EQUAL(save(&world), 2 + nodes); /* with the key and the head */
    CU_ASSERT_EQUAL(save(&world), 0);
    append_entries(&world, ELEMENTS + 1, ELEMENTS + 2);
    CU_ASSERT_EQUAL(save(&world), 3);
    struct stream *stream = stream_of(begin(&world, &change, VALUE_TYPE_STREAM));
    struct stream_trim trim = {.length_max = 2 * NODE_ENTRIES, .is_about = true};
    CU_ASSERT_EQUAL(stream_trim(stream, &trim), ELEMENTS - 2 * NODE_ENTRIES);
    (void)keyspace_change_end(&change);
    CU_ASSERT_EQUAL(save(&world), 1 + nodes - 2); /* the key, and nodes that are gone */
    check_stored(&world);
    deinit(&world);
}

/* All of it gone but a node whose last entry was deleted before: then that node, too. */
UNIT_TEST(container_parts, a_stream_of_one_empty_node_comes_back)
{
    struct world world;
    struct keyspace_change change;
    init(&world);
    append_entries(&world, 1, ELEMENTS + 1);
    (void)save(&world);
    struct stream *stream = stream_of(begin(&world, &change, VALUE_TYPE_STREAM));
    CU_ASSERT_TRUE(stream_delete(stream, (struct stream_id){ELEMENTS, 0}));
    struct stream_trim trim = {.is_by_id = true, .id_min = {ELEMENTS, 0}};
    CU_ASSERT_EQUAL(stream_trim(stream, &trim), ELEMENTS - 1);
    CU_ASSERT_EQUAL(stream_nodes_count(stream), 1);
    (void)keyspace_change_end(&change);
    (void)save(&world);
    check_stored(&world);
    stream = stream_of(begin(&world, &change, VALUE_TYPE_STREAM));
    trim.id_min.ms++;
    CU_ASSERT_EQUAL(stream_trim(stream, &trim), 0);
    CU_ASSERT_EQUAL(stream_nodes_count(stream), 0);
    (void)keyspace_change_end(&change);
    (void)save(&world);
    check_stored(&world);
    deinit(&world);
}

/* Has one consumer own the first entries. */
static void deliver(struct world *world, uint64_t count)
{
    struct keyspace_change change;
    struct stream *stream = stream_of(begin(world, &change, VALUE_TYPE_STREAM));
    struct stream_group *group =
        stream_group_create(stream, SLICE_LITERAL("group"), STREAM_ID_MIN, 0);
    struct stream_consumer *consumer = stream_consumer_create(group, SLICE_LITERAL("name"), 1);
    for (uint64_t ms = 1; ms <= count; ms++) {
        struct stream_pending pending = {{ms, 0}, consumer, 1, 1};
        stream_pending_put(group, &pending);
    }
    (void)keyspace_change_end(&change);
}

UNIT_TEST(container_parts, a_stream_loses_nodes_under_the_walk)
{
    struct world world;
    struct keyspace_meta meta;
    struct keyspace_change change;
    init(&world);
    append_entries(&world, 1, ELEMENTS + 1);
    deliver(&world, ELEMENTS);
    uint64_t content_hash = keyspace_content_hash(world.keyspace);
    keyspace_snapshot_begin(world.keyspace, &meta);
    CU_ASSERT_FALSE(keyspace_snapshot_step(world.keyspace, &world.store.pending, 65536, 20));
    struct stream *stream = stream_of(begin(&world, &change, VALUE_TYPE_STREAM));
    struct stream_trim trim = {.length_max = 0};
    CU_ASSERT_EQUAL(stream_trim(stream, &trim), ELEMENTS);
    (void)keyspace_change_end(&change);
    while (!keyspace_snapshot_step(world.keyspace, &world.store.pending, 65536, 20)) {
    }
    snapshot_store_commit(&world.store, &meta);
    keyspace_snapshot_end(world.keyspace, true);
    uint64_t refused = 0;
    struct keyspace *loaded = snapshot_store_load(&world.store, 7, &refused);
    CU_ASSERT_EQUAL(refused, 0);
    CU_ASSERT_EQUAL(keyspace_content_hash(loaded), content_hash);
    keyspace_destroy(loaded);
    (void)save(&world);
    check_stored(&world);
    deinit(&world);
}

UNIT_TEST(container_parts, another_name_moves_no_part)
{
    struct world world;
    init(&world);
    set_fields(&world, 0, ELEMENTS, "value");
    (void)save(&world);
    keyspace_set_applied_index(world.keyspace, ++world.index);
    keyspace_move(world.keyspace, 0, KEY, 1, SLICE_LITERAL("other"));
    CU_ASSERT_EQUAL(save(&world), 2); /* one name goes, the other comes */
    check_stored(&world);
    deinit(&world);
}

UNIT_TEST(container_parts, one_row_drops_all_when_the_key_goes)
{
    struct world world;
    init(&world);
    set_fields(&world, 0, ELEMENTS, "value");
    (void)save(&world);
    keyspace_set_applied_index(world.keyspace, ++world.index);
    CU_ASSERT_TRUE(keyspace_delete(world.keyspace, 0, KEY));
    CU_ASSERT_EQUAL(save(&world), 2); /* the key, and the slot of its parts */
    CU_ASSERT_EQUAL(snapshot_store_count(&world.store), 0);
    deinit(&world);
}

/* ---- Damaged rows ---- */

struct loaded_rows {
    struct state_row rows[ROWS_MAX];
    uint32_t count;
};

/* The rows of a hash of some elements, in order. */
static void collect(struct world *world, struct loaded_rows *out)
{
    init(world);
    set_fields(world, 0, ELEMENTS, "value");
    (void)save(world);
    struct bytes_reader reader = bytes_reader_of(buf_slice(&world->rows));
    out->count = 0;
    while (bytes_left(&reader) > 0) {
        struct state_row row;
        CU_ASSERT_EQUAL_FATAL(state_row_decode(&reader, &row), RESULT_OK);
        CU_ASSERT_FATAL(out->count < ROWS_MAX);
        if (row.slot < STATE_ROW_PARTS_SLOT_MIN && out->count > 0) {
            struct state_row first = out->rows[0];
            out->rows[0] = row;
            row = first;
        }
        out->rows[out->count++] = row;
    }
    for (uint32_t i = 2; i < out->count; i++) { /* the walk's order, but for the first one */
        for (uint32_t j = i; j > 1 && state_row_compare(&out->rows[j - 1], &out->rows[j]) > 0;
             j--) {
            struct state_row row = out->rows[j];
            out->rows[j] = out->rows[j - 1];
            out->rows[j - 1] = row;
        }
    }
}

static enum result restore(struct world *world, const struct loaded_rows *rows)
{
    struct keyspace *keyspace = keyspace_restore(1, &world->store.meta);
    enum result result = RESULT_OK;
    for (uint32_t i = 0; i < rows->count && result == RESULT_OK; i++) {
        result = keyspace_restore_row(keyspace, &rows->rows[i]);
    }
    if (result == RESULT_OK) {
        result = keyspace_restore_end(keyspace);
    }
    keyspace_destroy(keyspace);
    return result;
}

UNIT_TEST(container_parts, rows_that_do_not_fit_are_corrupt)
{
    static struct loaded_rows good;
    static struct loaded_rows bad;
    struct world world;
    collect(&world, &good);
    CU_ASSERT_EQUAL(restore(&world, &good), RESULT_OK);
    bad = good;
    bad.count--; /* the end is missing */
    CU_ASSERT_EQUAL(restore(&world, &bad), RESULT_CORRUPT);
    bad = good;
    bad.rows[3] = bad.rows[2]; /* twice */
    CU_ASSERT_EQUAL(restore(&world, &bad), RESULT_CORRUPT);
    bad = good;
    bad.rows[1].slot++; /* of no key */
    CU_ASSERT_EQUAL(restore(&world, &bad), RESULT_CORRUPT);
    bad = good;
    bad.rows[1].value.size--; /* cut short */
    CU_ASSERT_EQUAL(restore(&world, &bad), RESULT_CORRUPT);
    bad = good;
    bad.rows[1].value = slice_of(NULL, 0);
    CU_ASSERT_EQUAL(restore(&world, &bad), RESULT_CORRUPT);
    bad = good;
    bad.rows[1].type = STATE_ROW_STRING;
    CU_ASSERT_EQUAL(restore(&world, &bad), RESULT_CORRUPT);
    bad = good;
    bad.rows[0].value.size--; /* of the key's own row */
    CU_ASSERT_EQUAL(restore(&world, &bad), RESULT_CORRUPT);
    bad = good;
    bad.rows[2] = bad.rows[0]; /* a key behind the parts, of the same slot */
    bad.rows[2].key = SLICE_LITERAL("other");
    CU_ASSERT_EQUAL(restore(&world, &bad), RESULT_CORRUPT);
    deinit(&world);
}
