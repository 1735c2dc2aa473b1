/* test_state_reader.c -- single rows are read from the state files, for cold values. */
#include <stdio.h>
#include <unistd.h>

#include "lib/unit.h"
#include "unit/storage/state/state_fixture.h"

enum { KEYS = 60, SAVES = 40, TEXT_BYTES = 32 };

static struct state_fixture fixture;

/* Save number n changes the keys whose number it divides. */
static uint64_t last_change(uint32_t key, uint64_t saves)
{
    while (key % saves != 0) {
        saves--;
    }
    return saves;
}

static struct row_name name_of(uint32_t key, uint64_t index, char text[TEXT_BYTES])
{
    (void)snprintf(text, TEXT_BYTES, "key-%u", key);
    return (struct row_name){1, STATE_ROW_STRING, index, slice_of_string(text), 0, 0, 0, 0};
}

static void save(uint64_t index)
{
    for (uint32_t key = 0; key < KEYS; key += (uint32_t)index) {
        char text[TEXT_BYTES];
        const uint64_t value = key * SAVES + index;
        state_fixture_add(&fixture, &(struct state_row){.slot = 1,
                                                        .type = STATE_ROW_STRING,
                                                        .expiry_ms = STATE_ROW_NEVER,
                                                        .modified_index = index,
                                                        .key = name_of(key, index, text).key,
                                                        .value = slice_of(&value, sizeof(value))});
    }
    state_fixture_commit(&fixture, index);
}

static bool is_value(const struct buf *bytes, uint32_t key, uint64_t index)
{
    const uint64_t value = key * SAVES + index;
    return slice_equals(buf_slice(bytes), slice_of(&value, sizeof(value)));
}

static void expect_all_from_threads(uint64_t saves)
{
    for (uint32_t key = 0; key < KEYS; key++) {
        char text[TEXT_BYTES];
        const struct row_name name = name_of(key, last_change(key, saves), text);
        state_store_order_row(fixture.store, key, &name, key % 2 == 0);
    }
    for (uint32_t count = 0; count < KEYS;) {
        struct state_store_row row;
        if (!state_store_take_row(fixture.store, &row)) {
            (void)usleep(100);
            continue;
        }
        const uint32_t key = (uint32_t)row.number;
        CU_ASSERT_EQUAL(row.result, RESULT_OK);
        CU_ASSERT(is_value(&row.value, key, last_change(key, saves)));
        buf_deinit(&row.value);
        count++;
    }
}

UNIT_TEST(state_reader, finds_the_newest_rows_during_merges_and_after_a_restart)
{
    state_fixture_init(&fixture);
    CU_ASSERT_EQUAL_FATAL(state_fixture_open(&fixture), RESULT_OK);
    for (uint64_t index = 1; index <= SAVES; index++) {
        save(index);
        expect_all_from_threads(index);
    }
    state_fixture_reload(&fixture);
    expect_all_from_threads(SAVES);
    state_fixture_deinit(&fixture);
}

UNIT_TEST(state_reader, another_version_of_a_row_is_not_taken_for_it)
{
    char text[TEXT_BYTES];
    struct buf value = {0};
    state_fixture_init(&fixture);
    CU_ASSERT_EQUAL_FATAL(state_fixture_open(&fixture), RESULT_OK);
    save(1);
    save(2);
    const struct row_name absent[] = {name_of(3, 2, text),
                                      name_of(3, 3, text),
                                      {2, STATE_ROW_STRING, 1, SLICE_LITERAL("key-3"), 0, 0, 0, 0}};
    for (size_t i = 0; i < sizeof(absent) / sizeof(absent[0]); i++) {
        CU_ASSERT_EQUAL(state_store_read_row(fixture.store, &absent[i], &value), RESULT_NOT_FOUND);
    }
    const struct row_name present = name_of(3, 1, text);
    CU_ASSERT_EQUAL(state_store_read_row(fixture.store, &present, &value), RESULT_OK);
    CU_ASSERT(is_value(&value, 3, 1));
    buf_deinit(&value);
    state_fixture_deinit(&fixture);
}

static void add_part(enum state_row_type type, char number, const char *value, uint64_t index)
{
    const char key[] = {0, 0, 0, 0, 0, 0, 0, number};
    state_fixture_add(
        &fixture,
        &(struct state_row){.slot = STATE_ROW_PARTS_SLOT_MIN,
                            .type = type,
                            .expiry_ms = STATE_ROW_NEVER,
                            .modified_index = index,
                            .key = slice_of(key, type == STATE_ROW_SLOT_REMOVED ? 0 : sizeof(key)),
                            .value = slice_of_string(value)});
}

static void expect_parts(uint64_t oldest_index, const char *expected)
{
    const struct row_name name = {1,
                                  STATE_ROW_LARGE_LIST,
                                  oldest_index,
                                  SLICE_LITERAL("list"),
                                  STATE_ROW_PARTS_SLOT_MIN,
                                  0,
                                  0,
                                  0};
    struct buf rows = {0};
    struct buf values = {0};
    CU_ASSERT_EQUAL(state_store_read_row(fixture.store, &name, &rows), RESULT_OK);
    struct bytes_reader reader = bytes_reader_of(buf_slice(&rows));
    for (struct state_row row; bytes_left(&reader) > 0;) {
        CU_ASSERT_EQUAL_FATAL(state_row_decode(&reader, &row), RESULT_OK);
        buf_append_slice(&values, row.value);
    }
    CU_ASSERT(slice_equals(buf_slice(&values), slice_of_string(expected)));
    buf_deinit(&rows);
    buf_deinit(&values);
}

UNIT_TEST(state_reader, the_newest_version_of_each_part_is_read_from_all_files)
{
    state_fixture_init(&fixture);
    CU_ASSERT_EQUAL_FATAL(state_fixture_open(&fixture), RESULT_OK);
    add_part(STATE_ROW_PART, 2, "a", 1);
    add_part(STATE_ROW_PART, 4, "b", 1);
    add_part(STATE_ROW_PART, 6, "c", 1);
    add_part(STATE_ROW_PART, 8, "d", 1);
    save(1);
    add_part(STATE_ROW_PART, 1, "X", 2);
    add_part(STATE_ROW_PART, 4, "Y", 2);
    add_part(STATE_ROW_REMOVED, 6, "", 2);
    state_fixture_commit(&fixture, 2);
    expect_parts(1, "XaYd");
    add_part(STATE_ROW_SLOT_REMOVED, 0, "", 3);
    state_fixture_commit(&fixture, 3);
    add_part(STATE_ROW_PART, 3, "new", 4);
    state_fixture_commit(&fixture, 4);
    expect_parts(1, "new");
    state_fixture_deinit(&fixture);
}
