/* test_keyspace_edges.c -- a keyspace at its boundaries: the history for WATCH, expiry, what
 * listeners and feeds see, and the steps of a snapshot. */
#include <stdio.h>

#include "base/hash_slot.h"
#include "base/level.h"
#include "kv/keyspace/change_log.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_cost.h"
#include "kv/keyspace/keyspace_history.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/keyspace_retries.h"
#include "kv/keyspace/keyspace_snapshot.h"
#include "kv/keyspace/large_containers.h"
#include "kv/types/hash_table.h"
#include "kv/types/set.h"
#include "lib/unit.h"

#define KEY SLICE_LITERAL("key")

static struct keyspace *keyspace;

/* Begins the next entry of the log; returns the index of the one before. */
static uint64_t next_entry(void)
{
    uint64_t index = keyspace_applied_index(keyspace);
    keyspace_set_applied_index(keyspace, index + 1);
    return index;
}

static void begin(uint32_t level)
{
    keyspace = keyspace_create(1);
    keyspace_set_settings(keyspace, level, 0);
    (void)next_entry();
}

/* Valid until the next call. */
static struct slice name_of(uint32_t number)
{
    static char name[24];
    (void)snprintf(name, sizeof(name), "{a}%u", (unsigned)number);
    return slice_of_string(name);
}

static void put(uint32_t database, struct slice key, int64_t expiry_ms)
{
    const struct value value = value_of_bytes(SLICE_LITERAL("v"));
    keyspace_set(keyspace, database, key, &value, expiry_ms);
}

static void put_many(uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        put(0, name_of(i), KEYSPACE_NEVER);
    }
}

struct saved {
    uint32_t steps;
    uint32_t rows[STATE_ROW_TYPE_MAX + 1]; /* by type */
    uint32_t rows_count;
    uint32_t step_rows_max;
};

/* Takes a snapshot in steps that are to end after their first byte. */
static struct saved save(bool is_saved)
{
    struct saved saved = {0};
    struct keyspace_meta meta;
    struct buf rows = {0};
    keyspace_snapshot_begin(keyspace, &meta);
    CU_ASSERT_FALSE(keyspace_snapshot_may_begin(keyspace));
    for (bool is_done = false; !is_done; saved.steps++) {
        struct state_row row;
        uint32_t count = 0;
        buf_clear(&rows);
        is_done = keyspace_snapshot_step(keyspace, &rows, 1, 1);
        for (struct bytes_reader reader = bytes_reader_of(buf_slice(&rows));
             bytes_left(&reader) > 0; count++) {
            CU_ASSERT_EQUAL_FATAL(state_row_decode(&reader, &row), RESULT_OK);
            saved.rows[row.type]++;
        }
        saved.rows_count += count;
        saved.step_rows_max = count > saved.step_rows_max ? count : saved.step_rows_max;
    }
    keyspace_snapshot_end(keyspace, is_saved);
    buf_deinit(&rows);
    (void)next_entry();
    return saved;
}

/* ---- The history for WATCH ---- */

UNIT_TEST(keyspace_edges, a_flush_records_up_to_64_keys_by_name)
{
    for (uint32_t count = 64; count <= 65; count++) {
        begin(LEVEL_WATCH_ABSENT);
        uint64_t before = next_entry();
        put_many(count);
        uint64_t written = next_entry();
        keyspace_flush(keyspace, 0);
        CU_ASSERT(keyspace_may_have_existed(keyspace, 0, name_of(3), before));
        CU_ASSERT_EQUAL(keyspace_may_have_existed(keyspace, 0, KEY, before), count == 65);
        CU_ASSERT_EQUAL(keyspace_may_have_existed(keyspace, 0, name_of(3), written), count == 65);
        CU_ASSERT_FALSE(keyspace_may_have_existed(keyspace, 0, KEY, written + 1));
        CU_ASSERT_FALSE(keyspace_may_have_existed(keyspace, 1, name_of(3), before));
        keyspace_destroy(keyspace);
    }
}

UNIT_TEST(keyspace_edges, the_history_is_kept_from_its_level_on)
{
    for (uint32_t level = LEVEL_WATCH_ABSENT - 1; level <= LEVEL_WATCH_ABSENT; level++) {
        bool is_kept = level == LEVEL_WATCH_ABSENT;
        begin(level);
        for (uint32_t database = 0; database < 3; database++) {
            put(database, KEY, KEYSPACE_NEVER);
        }
        uint64_t written = next_entry();
        CU_ASSERT(keyspace_delete(keyspace, 0, KEY));
        keyspace_flush(keyspace, 1);
        keyspace_swap_databases(keyspace, 2, 3);
        CU_ASSERT_EQUAL(keyspace_may_have_existed(keyspace, 0, KEY, 0), is_kept);
        CU_ASSERT_EQUAL(keyspace_may_have_existed(keyspace, 1, KEY, 0), is_kept);
        CU_ASSERT_EQUAL(keyspace_may_have_existed(keyspace, 3, KEY, written), is_kept);
        CU_ASSERT_EQUAL(keyspace_was_swapped(keyspace, 2, written), is_kept);
        CU_ASSERT_FALSE(keyspace_was_swapped(keyspace, 2, written + 1));
        keyspace_destroy(keyspace);
    }
}

UNIT_TEST(keyspace_edges, an_empty_flush_and_the_library_leave_no_history_to_save)
{
    begin(LEVEL_WATCH_ABSENT);
    put(KEYSPACE_LIBRARY, KEY, KEYSPACE_NEVER);
    CU_ASSERT(keyspace_delete(keyspace, KEYSPACE_LIBRARY, KEY));
    keyspace_flush(keyspace, 0);
    CU_ASSERT_EQUAL(save(true).rows_count, 0);
    put(0, KEY, KEYSPACE_NEVER);
    CU_ASSERT(keyspace_delete(keyspace, 0, KEY));
    CU_ASSERT_EQUAL(save(true).rows_count, 1);
    CU_ASSERT_EQUAL(save(true).rows_count, 0);
    keyspace_destroy(keyspace);
}

UNIT_TEST(keyspace_edges, one_key_that_is_removed_often_casts_no_doubt_on_others)
{
    begin(LEVEL_WATCH_ABSENT);
    for (int i = 0; i < 20; i++) {
        (void)next_entry();
        put(0, KEY, KEYSPACE_NEVER);
        CU_ASSERT(keyspace_delete(keyspace, 0, KEY));
    }
    uint32_t doubted = 0;
    for (uint32_t i = 0; i < 8000; i++) {
        doubted += keyspace_may_have_existed(keyspace, 0, name_of(i), 0);
    }
    CU_ASSERT_EQUAL(doubted, 0);
    keyspace_destroy(keyspace);
}

/* ---- Expiry, retries, listeners ---- */

UNIT_TEST(keyspace_edges, a_key_is_due_at_its_time_and_only_those_of_clients_are_counted)
{
    struct keyspace_stats stats;
    begin(LEVEL_LATEST);
    put(0, KEY, 100);
    put(1, KEY, 200);
    put(2, KEY, 300);
    put(KEYSPACE_LIBRARY, KEY, 100);
    keyspace_set_clock(keyspace, 99);
    CU_ASSERT_PTR_NOT_NULL(keyspace_peek(keyspace, 0, KEY));
    keyspace_set_clock(keyspace, 100);
    CU_ASSERT_PTR_NULL(keyspace_peek(keyspace, 0, KEY));
    CU_ASSERT_EQUAL(keyspace_next_expiry_ahead(keyspace), 200);
    CU_ASSERT_EQUAL(keyspace_remove_due(keyspace, 10), 2);
    keyspace_get_stats(keyspace, &stats);
    CU_ASSERT_EQUAL(stats.expired_keys, 1);
    keyspace_destroy(keyspace);
}

UNIT_TEST(keyspace_edges, a_replaced_retry_counts_once_and_has_a_budget_from_its_level_on)
{
    const struct slice reply = SLICE_LITERAL("reply");
    begin(LEVEL_RETRY_BUDGET - 1);
    keyspace_set_retry(keyspace, KEY, SLICE_LITERAL("an earlier reply"), 100);
    keyspace_set_retry(keyspace, KEY, reply, 100);
    CU_ASSERT_EQUAL(keyspace_retry_use(keyspace)->bytes, keyspace_retry_bytes(KEY, reply));
    CU_ASSERT_EQUAL(keyspace_budgeted_retry_memory(keyspace), 0);
    keyspace_set_settings(keyspace, LEVEL_RETRY_BUDGET, 0);
    CU_ASSERT(keyspace_budgeted_retry_memory(keyspace) > 0);
    keyspace_destroy(keyspace);
}

static void count_changes(void *count, enum keyspace_event event, uint32_t database,
                          struct slice key)
{
    (void)database;
    (void)key;
    *(uint32_t *)count += event == KEYSPACE_CHANGED;
}

UNIT_TEST(keyspace_edges, a_swap_or_a_flush_is_no_change_of_a_key)
{
    uint32_t count = 0;
    begin(LEVEL_LATEST);
    keyspace_set_listener(keyspace, count_changes, &count);
    put(0, KEY, KEYSPACE_NEVER);
    keyspace_swap_databases(keyspace, 0, 1);
    keyspace_flush(keyspace, 1);
    CU_ASSERT_EQUAL(count, 1);
    keyspace_destroy(keyspace);
}

UNIT_TEST(keyspace_edges, a_feed_sees_an_expiry_time_as_a_write_and_a_move_as_a_removal)
{
    struct change_log log = {0};
    struct change change;
    uint32_t counts[CHANGE_DATABASE + 1] = {0};
    begin(LEVEL_LATEST);
    put(0, KEY, KEYSPACE_NEVER);
    change_log_set_bytes_max(&log, 1 << 20, 1);
    keyspace_set_change_log(keyspace, &log);
    keyspace_set_expiry(keyspace, 0, KEY, 100);
    keyspace_move(keyspace, 0, KEY, 1, KEY);
    struct change_cursor cursor = change_cursor_at(change_log_begin(&log));
    while (change_log_read(&log, &cursor, &change) == CHANGE_READ) {
        counts[change.kind]++;
    }
    CU_ASSERT_EQUAL(counts[CHANGE_WRITTEN], 2);
    CU_ASSERT_EQUAL(counts[CHANGE_REMOVED], 1);
    keyspace_destroy(keyspace);
    change_log_deinit(&log);
}

UNIT_TEST(keyspace_edges, a_change_log_may_take_exactly_its_limit)
{
    static const uint8_t large_key[100 * 1000];
    const struct slice key = slice_of(large_key, sizeof(large_key));
    struct change_log log = {0};
    change_log_set_bytes_max(&log, 1 << 20, 1);
    change_log_add(&log, 1, CHANGE_WRITTEN, 0, key);
    uint64_t one = log.bytes;
    change_log_set_bytes_max(&log, 2 * one, 2);
    change_log_add(&log, 2, CHANGE_WRITTEN, 0, key);
    CU_ASSERT_EQUAL(log.bytes, 2 * one);
    change_log_set_bytes_max(&log, one, 3);
    change_log_add(&log, 3, CHANGE_WRITTEN, 0, key);
    CU_ASSERT_EQUAL(log.bytes, one);
    for (uint64_t index = 4; index < 100; index++) {
        change_log_add(&log, index, CHANGE_WRITTEN, 0, KEY);
    }
    CU_ASSERT_EQUAL(change_log_begin(&log).index, 3);
    change_log_deinit(&log);
}

UNIT_TEST(keyspace_edges, an_integer_costs_only_its_key_and_a_script_counts_as_content)
{
    const struct value empty = value_of_bytes(SLICE_LITERAL(""));
    const struct value integer = value_of_integer(12345);
    begin(LEVEL_LATEST);
    keyspace_set(keyspace, 0, KEY, &empty, KEYSPACE_NEVER);
    uint64_t bytes = keyspace_data_bytes(keyspace);
    keyspace_set(keyspace, 0, KEY, &integer, KEYSPACE_NEVER);
    CU_ASSERT_EQUAL(keyspace_data_bytes(keyspace), bytes);
    uint64_t hash = keyspace_content_hash(keyspace);
    put(KEYSPACE_LIBRARY, SLICE_LITERAL("script"), KEYSPACE_NEVER);
    CU_ASSERT_NOT_EQUAL(keyspace_content_hash(keyspace), hash);
    keyspace_destroy(keyspace);
}

static void count_visit(const struct item *item, void *counts)
{
    struct slice key = keyspace_item_key(item);
    uint64_t number = 0;
    CU_ASSERT(number_parse_uint64(slice_of(key.bytes + 3, key.size - 3), &number));
    ((uint8_t *)counts)[number]++;
}

UNIT_TEST(keyspace_edges, a_scan_of_a_slot_repeats_no_key_when_the_table_shrinks)
{
    enum { KEYS = 2000, STAYING = 20 };
    for (uint32_t calls = 1; calls < 2000; calls = calls * 2 + 1) {
        uint8_t counts[KEYS] = {0};
        const struct slot_visitor visitor = {hash_slot(name_of(0)), count_visit, counts};
        begin(LEVEL_FIRST);
        put_many(KEYS);
        uint64_t cursor = keyspace_scan_slot(keyspace, 0, 0, &visitor);
        for (uint32_t i = 1; i < calls && cursor != 0; i++) {
            cursor = keyspace_scan_slot(keyspace, 0, cursor, &visitor);
        }
        for (uint32_t i = STAYING; i < KEYS; i++) {
            CU_ASSERT(keyspace_delete(keyspace, 0, name_of(i)));
        }
        while (keyspace_do_housekeeping(keyspace)) {
        }
        while (cursor != 0) {
            cursor = keyspace_scan_slot(keyspace, 0, cursor, &visitor);
        }
        for (uint32_t i = 0; i < STAYING; i++) {
            CU_ASSERT_EQUAL(counts[i], 1);
        }
        keyspace_destroy(keyspace);
    }
}

/* ---- Snapshots of containers ---- */

static void put_set(const char *key, uint32_t count)
{
    struct keyspace_change change;
    struct set *set =
        set_of(keyspace_change_begin(&change, keyspace, 0, slice_of_string(key), VALUE_TYPE_SET));
    for (uint32_t i = 0; i < count; i++) {
        (void)set_add(set, name_of(i), &container_limits_default);
    }
    CU_ASSERT(keyspace_change_end(&change));
}

UNIT_TEST(keyspace_edges, a_container_is_saved_in_parts_once_it_has_many_elements_or_bytes)
{
    static const uint8_t member[LARGE_CONTAINER_BYTES_MIN];
    struct keyspace_change change;
    begin(LEVEL_FIRST);
    put_set("a", LARGE_CONTAINER_ELEMENTS_MIN);
    CU_ASSERT_EQUAL(save(true).rows[STATE_ROW_SET], 1);
    put_set("a", LARGE_CONTAINER_ELEMENTS_MIN + 1);
    CU_ASSERT_EQUAL(save(true).rows[STATE_ROW_LARGE_SET], 1);
    struct set *set = set_of(keyspace_change_begin(&change, keyspace, 0, KEY, VALUE_TYPE_SET));
    CU_ASSERT(set_add(set, slice_of(member, sizeof(member)), &container_limits_default));
    CU_ASSERT(keyspace_change_end(&change));
    CU_ASSERT_EQUAL(save(true).rows[STATE_ROW_LARGE_SET], 1);
    keyspace_destroy(keyspace);
}

UNIT_TEST(keyspace_edges, the_slots_of_deleted_containers_are_dropped_in_steps_until_that_is_saved)
{
    static const char *const keys[] = {"a", "b", "c", "d", "e"};
    begin(LEVEL_FIRST);
    for (size_t i = 0; i < 5; i++) {
        put_set(keys[i], LARGE_CONTAINER_ELEMENTS_MIN + 1);
    }
    (void)save(true);
    struct saved unchanged = save(true);
    CU_ASSERT_EQUAL(unchanged.rows_count, 0);
    CU_ASSERT(unchanged.steps >= 5 && unchanged.steps < 40);
    for (size_t i = 0; i < 5; i++) {
        CU_ASSERT(keyspace_delete(keyspace, 0, slice_of_string(keys[i])));
    }
    CU_ASSERT_EQUAL(save(false).rows[STATE_ROW_SLOT_REMOVED], 5);
    CU_ASSERT_FALSE(keyspace_snapshot_may_begin(keyspace));
    while (keyspace_do_housekeeping(keyspace)) {
    }
    CU_ASSERT(keyspace_snapshot_may_begin(keyspace));
    struct saved saved = save(true);
    CU_ASSERT_EQUAL(saved.rows[STATE_ROW_SLOT_REMOVED], 5);
    CU_ASSERT(saved.step_rows_max < 5);
    CU_ASSERT_EQUAL(save(true).rows_count, 0);
    keyspace_destroy(keyspace);
}

UNIT_TEST(keyspace_edges, a_moved_container_goes_with_its_new_database)
{
    begin(LEVEL_FIRST);
    put_set("key", LARGE_CONTAINER_ELEMENTS_MIN + 1);
    (void)save(true);
    keyspace_move(keyspace, 0, KEY, 1, KEY);
    keyspace_flush(keyspace, 0);
    CU_ASSERT_EQUAL(save(true).rows[STATE_ROW_SLOT_REMOVED], 0);
    keyspace_flush(keyspace, 1);
    CU_ASSERT_EQUAL(save(true).rows[STATE_ROW_SLOT_REMOVED], 1);
    keyspace_destroy(keyspace);
}

static uint64_t memory_bytes(void)
{
    struct keyspace_stats stats;
    keyspace_get_stats(keyspace, &stats);
    return stats.memory_bytes;
}

UNIT_TEST(keyspace_edges, an_allocation_reclaims_some_of_a_flushed_database_but_no_small_backlog)
{
    begin(LEVEL_FIRST);
    put_set("key", 5000);
    CU_ASSERT(keyspace_delete(keyspace, 0, KEY));
    uint64_t before = memory_bytes();
    keyspace_reclaim(keyspace, 1 << 30);
    CU_ASSERT_EQUAL(memory_bytes(), before);
    while (keyspace_do_housekeeping(keyspace)) {
    }
    put_many(50000);
    keyspace_flush(keyspace, 0);
    before = memory_bytes();
    keyspace_reclaim(keyspace, 1);
    CU_ASSERT(memory_bytes() < before);
    CU_ASSERT(memory_bytes() > before / 2);
    keyspace_destroy(keyspace);
}

/* ---- Hashes and sets ---- */

static struct hash_table *create_hash(uint32_t count, uint32_t listpack_fields_max)
{
    struct container_limits limits = container_limits_default;
    struct hash_table *hash = hash_table_of(container_create(VALUE_TYPE_HASH, 1));
    limits.hash_fields_max = listpack_fields_max;
    for (uint32_t i = 0; i < count; i++) {
        CU_ASSERT(hash_table_set(hash, name_of(i), KEY, &limits));
    }
    return hash;
}

static struct container *container_of_hash(struct hash_table *hash)
{
    return (struct container *)(void *)hash;
}

UNIT_TEST(keyspace_edges, only_a_listpack_of_bounded_size_keeps_its_order_when_a_field_goes)
{
    static const uint32_t cases[][3] = {
        /* fields, the limit of a listpack, the first field afterwards */
        {4, 4, 1},
        {4, 3, 3},
        {HASH_TABLE_ORDERED_MAX, 5000, 1},
        {HASH_TABLE_ORDERED_MAX + 1, 5000, HASH_TABLE_ORDERED_MAX},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct hash_table *hash = create_hash(cases[i][0], cases[i][1]);
        CU_ASSERT(hash_table_remove(hash, name_of(0), true));
        struct element first;
        CU_ASSERT(slice_equals(elements_at(container_of_hash(hash), 0, &first)->member,
                               name_of(cases[i][2])));
        container_free(container_of_hash(hash));
    }
}

UNIT_TEST(keyspace_edges, a_field_keeps_its_time_only_when_just_its_value_is_set)
{
    int64_t time_ms = 0;
    struct hash_table *hash = create_hash(1, 10);
    hash_table_set_time(hash, name_of(0), 100);
    uint64_t changes = container_as_full(container_of_hash(hash))->changes;
    hash_table_set_time(hash, name_of(0), 100);
    CU_ASSERT_EQUAL(container_as_full(container_of_hash(hash))->changes, changes);
    CU_ASSERT_FALSE(hash_table_set_value(hash, name_of(0), KEY, &container_limits_default));
    CU_ASSERT(hash_table_get_time(hash, name_of(0), &time_ms) && time_ms == 100);
    CU_ASSERT_FALSE(hash_table_set(hash, name_of(0), KEY, &container_limits_default));
    CU_ASSERT(hash_table_get_time(hash, name_of(0), &time_ms) && time_ms == FIELD_NEVER);
    container_free(container_of_hash(hash));
}

/* How many steps of 100 elements it takes to free a hash of 2,000 fields. */
static uint32_t steps_to_free(bool has_times)
{
    struct hash_table *hash = create_hash(2000, 10);
    for (uint32_t i = 0; has_times && i < 2000; i++) {
        hash_table_set_time(hash, name_of(i), 100 + i);
    }
    uint32_t steps = 1;
    while (!container_free_some(container_of_hash(hash), 100)) {
        steps++;
    }
    return steps;
}

UNIT_TEST(keyspace_edges, the_times_of_a_hash_are_freed_in_steps_of_their_own)
{
    CU_ASSERT(steps_to_free(true) >= steps_to_free(false) + 10);
}

/* A hash with two fields: one expires at that time, and the other a second later. */
static struct container *put_timed_hash(uint32_t database, int64_t time_ms)
{
    struct keyspace_change change;
    struct container *container =
        keyspace_change_begin(&change, keyspace, database, KEY, VALUE_TYPE_HASH);
    for (uint32_t i = 0; i < 2; i++) {
        (void)hash_table_set(hash_table_of(container), name_of(i), KEY, &container_limits_default);
        hash_table_set_time(hash_table_of(container), name_of(i), time_ms + 1000 * i);
    }
    CU_ASSERT(keyspace_change_end(&change));
    return container;
}

UNIT_TEST(keyspace_edges, fields_are_removed_by_time_and_then_by_database)
{
    begin(LEVEL_LATEST);
    const struct container *hashes[] = {put_timed_hash(0, 101), put_timed_hash(1, 100),
                                        put_timed_hash(2, 100)};
    CU_ASSERT_EQUAL(keyspace_next_expiry(keyspace), 100);
    keyspace_set_clock(keyspace, 101);
    CU_ASSERT_EQUAL(keyspace_remove_due(keyspace, 1), 1);
    for (size_t i = 0; i < 3; i++) {
        CU_ASSERT_EQUAL(container_count(hashes[i]), i == 1 ? 1 : 2);
    }
    keyspace_destroy(keyspace);
}

UNIT_TEST(keyspace_edges, a_copy_of_a_hash_lacks_the_fields_that_are_due)
{
    begin(LEVEL_LATEST);
    const struct container *container = put_timed_hash(0, 100);
    keyspace_set_clock(keyspace, 100);
    struct container *copy = container_copy(container, 1);
    CU_ASSERT_EQUAL(container_count(copy), 1);
    container_free(copy);
    keyspace_destroy(keyspace);
}

UNIT_TEST(keyspace_edges, a_set_is_an_intset_until_a_member_is_no_integer)
{
    struct container *set = container_create(VALUE_TYPE_SET, 1);
    CU_ASSERT(set_add(set_of(set), SLICE_LITERAL("-1"), &container_limits_default));
    CU_ASSERT_EQUAL(set->encoding, VALUE_ENCODING_INTSET);
    CU_ASSERT(set_add(set_of(set), SLICE_LITERAL("01"), &container_limits_default));
    CU_ASSERT_EQUAL(set->encoding, VALUE_ENCODING_HASHTABLE);
    container_free(set);
}
