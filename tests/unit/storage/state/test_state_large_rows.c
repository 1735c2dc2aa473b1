/* test_state_large_rows.c -- rows of keys and values near SQLite's own limit for a row. */
#include "base/mem.h"
#include "lib/unit.h"
#include "storage/state/state_db.h"
#include "unit/storage/state/state_fixture.h"

enum { ROW_BYTES_MAX = 4 * 1024 * 1024, LARGE_BYTES = ROW_BYTES_MAX * 5 / 8 };

/* With SQLite's limit of 1,000,000,000 bytes: a key of 500 MB and more with a value as large. */
UNIT_TEST(state_large_rows, a_key_and_a_value_need_not_fit_into_one_row)
{
    struct state_fixture fixture;
    state_fixture_init(&fixture);
    struct state_db db;
    const char *path = fixture_path(&fixture.base, "state.db");
    CU_ASSERT_EQUAL_FATAL(state_db_create(&db, path, &fixture.options, STATE_LAYOUT_ROWS, 1 << 20),
                          RESULT_OK);
    (void)sqlite3_limit(db.file.connection, SQLITE_LIMIT_LENGTH, ROW_BYTES_MAX);
    uint8_t *bytes = mem_alloc_zeroed(LARGE_BYTES, 1);
    memset(bytes, 'x', LARGE_BYTES);
    struct state_row row = {.slot = 1,
                            .type = STATE_ROW_STRING,
                            .expiry_ms = INT64_MAX,
                            .modified_index = 7,
                            .key = slice_of(bytes, LARGE_BYTES),
                            .value = slice_of(bytes, LARGE_BYTES)};
    fixture.meta.index = 7;
    CU_ASSERT_EQUAL_FATAL(state_db_add_row(&db, &row), RESULT_OK);
    CU_ASSERT_EQUAL(state_db_finish(&db, &fixture.meta, NULL), RESULT_OK);
    state_fixture_reload(&fixture);
    const struct state_row *found = state_fixture_find(&fixture, 1, row.key);
    CU_ASSERT_PTR_NOT_NULL_FATAL(found);
    CU_ASSERT(slice_equals(found->value, row.value));
    mem_free(bytes);
    state_fixture_deinit(&fixture);
}
