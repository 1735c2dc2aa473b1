/* test_state_rows.c -- each field of a state file wrong in turn, and rows at the limits of sizes.
 */
#include <stdio.h>

#include "base/prng.h"
#include "lib/unit.h"
#include "storage/state/state_merge.h"
#include "storage/state/state_store.h"
#include "unit/storage/small_data.h"

static struct fixture fixture;

static enum result verify(void)
{
    struct state_meta meta;
    uint8_t replica_state[STATE_REPLICA_STATE_BYTES_MAX];
    fixture_clear_messages();
    return state_file_verify(small_path(&fixture, "state.db"), &meta, replica_state);
}

static const struct {
    const char *sql;
    enum result result;
    const char *message;
} damages[] = {
    {"UPDATE rows SET type = -1", RESULT_CORRUPT, "has an invalid type"},
    {"UPDATE rows SET type = 0", RESULT_CORRUPT, "has an invalid type"},
    {"UPDATE rows SET type = 13", RESULT_CORRUPT, "has an invalid type"},
    {"UPDATE rows SET type = 15", RESULT_CORRUPT, "does not match its checksum"},
    {"UPDATE rows SET type = 99", RESULT_CORRUPT, "has an invalid type"},
    {"UPDATE rows SET key = x'1f207e7f5c27' WHERE key = x'61'", RESULT_CORRUPT,
     "key '\\x1f ~\\x7f\\x5c\\x27' in slot 1"},
    {"DELETE FROM parts WHERE part = 0", RESULT_CORRUPT, "lacks a part of its value"},
    {"INSERT INTO parts VALUES (9, x'00', 0, x'00')", RESULT_CORRUPT, "6 parts of values"},
    {"UPDATE identity SET format_version = 0", RESULT_VERSION, "has format version 0"},
    {"UPDATE identity SET format_version = 1", RESULT_CORRUPT, "checksum of table identity"},
    {"UPDATE identity SET format_version = 4", RESULT_CORRUPT, "its tables are not those"},
    {"UPDATE identity SET format_version = 5", RESULT_VERSION, "has format version 5"},
    {"UPDATE identity SET node_name = x''", RESULT_CORRUPT, "checksum of table identity"},
    {"DELETE FROM identity", RESULT_CORRUPT, "it has no format version"},
    {"DROP TABLE rows", RESULT_CORRUPT, "its tables are not those"},
    {"CREATE TABLE z (a)", RESULT_CORRUPT, "its tables are not those"},
    {"DELETE FROM meta", RESULT_CORRUPT, "the row of table meta is missing"},
    {"UPDATE meta SET id = 2", RESULT_CORRUPT, "the row of table meta is missing"},
    {"UPDATE meta SET slots = x''", RESULT_CORRUPT, "table meta does not match"},
    {"INSERT INTO meta SELECT 0, idx, 9, clock_ms, state_hash, rows_count, rows_sum, next_slot,"
     " slots, configuration, replica_state, checksum FROM meta",
     RESULT_CORRUPT, "table meta does not match"},
};

UNIT_TEST(state_rows, each_kind_of_damage_is_named)
{
    fixture_init(&fixture);
    for (size_t i = 0; i < sizeof(damages) / sizeof(damages[0]); i++) {
        small_state(&fixture, "state.db", 1, "a1bB", 0);
        fixture_sql_on(&fixture, "state.db", damages[i].sql);
        bool is_named = verify() == damages[i].result && fixture_message_has(damages[i].message);
        CU_assertImplementation(is_named, __LINE__, damages[i].sql, __FILE__, "", CU_FALSE);
    }
    fixture_deinit(&fixture);
}

static void write_rows(const char *name, uint64_t index, const struct state_row *rows, size_t count)
{
    struct state_db db;
    struct state_store_options owner = small_owner(&fixture);
    struct state_meta meta = small_meta(&fixture, index - 1);
    uint64_t stamp = state_meta_stamp(&meta);
    meta.index = index;
    CU_ASSERT_EQUAL_FATAL(
        state_db_create(&db, small_path(&fixture, name), &owner, STATE_LAYOUT_ROWS, 0), RESULT_OK);
    for (size_t i = 0; i < count; i++) {
        CU_ASSERT_EQUAL(state_db_add_row(&db, &rows[i]), RESULT_OK);
    }
    CU_ASSERT_EQUAL(state_db_finish(&db, &meta, index == 1 ? NULL : &stamp), RESULT_OK);
}

static struct state_row row_of(uint32_t slot, enum state_row_type type, const char *key)
{
    return (struct state_row){
        .slot = slot, .type = type, .key = slice_of_string(key), .value = SLICE_LITERAL("v")};
}

UNIT_TEST(state_rows, a_base_has_rows_only_in_slots_of_databases_and_in_fixed_ones)
{
    fixture_init(&fixture);
    struct state_row row = row_of(STATE_ROW_FIXED_SLOT_MIN, STATE_ROW_TYPE_MAX, "a");
    write_rows("state.db", 1, &row, 1);
    CU_ASSERT_EQUAL(verify(), RESULT_OK);
    row.slot--;
    write_rows("state.db", 1, &row, 1);
    CU_ASSERT(verify() == RESULT_CORRUPT && fixture_message_has("no database has that slot"));
    small_state(&fixture, "state.db", 1, "b1", 0);
    write_rows("state.db.1-1", 2, &row, 1);
    CU_ASSERT(small_state_is(&fixture, NULL, "2:b1"));
    fixture_deinit(&fixture);
}

UNIT_TEST(state_rows, the_removal_of_a_slot_hides_only_older_rows)
{
    enum { SLOT = STATE_ROW_LIBRARY_SLOT };
    const struct state_row old[] = {row_of(1, STATE_ROW_STRING, "a"),
                                    row_of(SLOT, STATE_ROW_STRING, "b")};
    const struct state_row removal[] = {row_of(SLOT, STATE_ROW_SLOT_REMOVED, ""),
                                        row_of(SLOT, STATE_ROW_STRING, "c")};
    const struct state_row later = row_of(SLOT, STATE_ROW_STRING, "d");
    fixture_init(&fixture);
    write_rows("state.db", 1, old, 2);
    write_rows("state.db.1-1", 2, removal, 2);
    write_rows("state.db.2-2", 3, &later, 1);
    CU_ASSERT(small_state_is(&fixture, NULL, "3:avcvdv"));
    fixture_deinit(&fixture);
}

UNIT_TEST(state_rows, of_many_files_the_newest_row_of_each_key_counts)
{
    enum { FILES = 24, KEYS = 20 };
    struct prng prng = {0};
    char newest[KEYS] = {0};
    prng_init(&prng, 1);
    fixture_init(&fixture);
    for (uint32_t index = 1; index <= FILES; index++) {
        char name[32] = "state.db";
        char rows[2 * KEYS + 1] = "";
        char expected[sizeof(rows) + 8] = "";
        char *row = rows;
        char *end = expected + snprintf(expected, sizeof(expected), "%u:", index);
        const uint64_t share = prng_below(&prng, 5); /* some files are empty, and some are full */
        for (int key = 0; key < KEYS; key++) {
            if (prng_below(&prng, 4) < share) {
                const bool is_removed = index > 1 && prng_below(&prng, 4) == 0;
                newest[key] = (char)(is_removed ? '-' : 'a' + index);
                *row++ = (char)('a' + key);
                *row++ = newest[key];
            }
            if (newest[key] != '\0' && newest[key] != '-') {
                *end++ = (char)('a' + key);
                *end++ = newest[key];
            }
        }
        if (index > 1) {
            (void)snprintf(name, sizeof(name), "state.db.%u-%u", index - 1, index - 1);
        }
        small_state(&fixture, name, index, rows, index - 1);
        CU_ASSERT(small_state_is(&fixture, NULL, expected));
    }
    fixture_deinit(&fixture);
}

static uint64_t parts_of(size_t key_bytes, size_t value_bytes)
{
    static uint8_t zeros[2 * STATE_DB_PART_BYTES];
    struct state_row row = row_of(1, STATE_ROW_STRING, "");
    struct state_db db;
    uint64_t count = UINT64_MAX;
    row.key = slice_of(zeros, key_bytes);
    row.value = slice_of(zeros, value_bytes);
    write_rows("state.db", 1, &row, 1);
    CU_ASSERT_EQUAL(verify(), RESULT_OK);
    CU_ASSERT(state_db_open_still(&db, small_path(&fixture, "state.db")) == RESULT_OK &&
              sqlite_file_read_number(&db.file, "SELECT count(*) FROM parts", &count) == RESULT_OK);
    state_db_close(&db, false);
    return count;
}

UNIT_TEST(state_rows, a_value_is_cut_when_it_does_not_fit_into_a_part_with_its_key)
{
    fixture_init(&fixture);
    CU_ASSERT_EQUAL(parts_of(10, STATE_DB_PART_BYTES - 10), 0);
    CU_ASSERT_EQUAL(parts_of(10, STATE_DB_PART_BYTES - 9), 5);
    CU_ASSERT_EQUAL(parts_of(100, 2 * (STATE_DB_PART_BYTES - 100)), 2);
    CU_ASSERT_EQUAL(parts_of(STATE_DB_PART_BYTES, STATE_DB_PART_BYTES), 0);
    CU_ASSERT_EQUAL(parts_of(STATE_DB_PART_BYTES, STATE_DB_PART_BYTES + 1), 2);
    fixture_deinit(&fixture);
}

UNIT_TEST(state_rows, damage_in_any_file_fails_a_merge)
{
    static const char *const names[] = {"state.db", "state.db.1-1", "state.db.2-2"};
    for (size_t i = 0; i < 3; i++) {
        struct state_files files;
        fixture_init(&fixture);
        small_state(&fixture, names[0], 1, "a1b1", 0);
        small_state(&fixture, names[1], 2, "a2b2", 1);
        small_state(&fixture, names[2], 3, "a3b3", 2);
        fixture_sql_on(&fixture, names[i], "UPDATE rows SET modified = 7 WHERE key = x'62'");
        CU_ASSERT_EQUAL(state_files_open(&files, fixture.directory, NULL), RESULT_OK);
        CU_ASSERT_EQUAL(state_merge_verify(&files), RESULT_CORRUPT);
        state_files_close(&files);
        fixture_deinit(&fixture);
    }
}
