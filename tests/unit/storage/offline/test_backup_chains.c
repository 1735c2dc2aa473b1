/* test_backup_chains.c -- the names of backups, what a difference holds, and broken chains. */
#include <errno.h>
#include <unistd.h>

#include "lib/unit.h"
#include "storage/offline/backup_file.h"
#include "unit/storage/call_faults.h"
#include "unit/storage/small_data.h"

#define BULK "mMnNoO" /* rows that make a difference worthwhile */

static struct fixture fixture;

static const char *name_of(unsigned number)
{
    static struct backup_name name;
    name = backup_name_of(number, number);
    return name.text;
}

static const char *path_of(unsigned number)
{
    return small_path(&fixture, name_of(number));
}

static enum result shrink(uint32_t at)
{
    struct backup_series series;
    enum result result = backup_series_open(&series, fixture.directory);
    result = result == RESULT_OK ? backup_file_shrink(&series, at) : result;
    backup_series_close(&series);
    CU_ASSERT_FALSE(small_exists(&fixture, "quorum.part"));
    return result;
}

static bool is_difference(unsigned number)
{
    struct state_db db;
    bool holds_changes = state_db_open_file(&db, path_of(number)) == RESULT_OK && db.holds_changes;
    state_db_close(&db, false);
    return holds_changes;
}

static enum result verify(const char *path, uint64_t index)
{
    struct state_meta meta = {.index = 0};
    uint8_t replica_state[STATE_REPLICA_STATE_BYTES_MAX];
    fixture_clear_messages();
    enum result result = backup_file_verify(path, &meta, replica_state);
    CU_ASSERT_EQUAL(meta.index, result == RESULT_OK ? index : 0);
    return result;
}

/* Backups 1 and 2 are differences, 3 is whole. */
static void make_chain(void)
{
    fixture_init(&fixture);
    small_state(&fixture, name_of(1), 1, "a1" BULK "z1", 0);
    small_state(&fixture, name_of(2), 2, "a2" BULK, 0);
    small_state(&fixture, name_of(3), 3, "a3" BULK "y3", 0);
    CU_ASSERT(shrink(0) == RESULT_OK && shrink(1) == RESULT_OK);
    CU_ASSERT(is_difference(1) && is_difference(2));
}

UNIT_TEST(backup_chains, names_sort_by_time_and_then_by_index)
{
    static const char *const names[] = {
        "quorum-1970-01-01T00-00-00Z-20.db", "quorum-1970-01-01T00-00-01Z-9.db",
        "quorum-1970-01-01T00-00-01Z-10.db", "quorum-1970-01-01T00-00-01Z-11.db",
        "quorum-9999-12-31T23-59-59Z-1.db"};
    struct backup_series series;
    fixture_init(&fixture);
    for (size_t i = 0; i < 5; i++) {
        small_write_text(&fixture, names[i * 3 % 5], "");
    }
    small_write_text(&fixture, "quorum-1970-13-01T00-00-00Z-1.db", "");
    small_write_text(&fixture, "quorum-1970-01-01T00-00-00Z-1.db.part", "");
    CU_ASSERT_EQUAL(backup_series_open(&series, small_path(&fixture, "/")), RESULT_OK);
    CU_ASSERT_STRING_EQUAL(series.directory, fixture.directory);
    CU_ASSERT_EQUAL_FATAL(series.count, 5);
    for (size_t i = 0; i < 5; i++) {
        CU_ASSERT_STRING_EQUAL(series.names[i].text, names[i]);
    }
    backup_series_close(&series);
    struct backup_name early = backup_name_of(-1, 20);
    struct backup_name late = backup_name_of(INT64_MAX, 1);
    CU_ASSERT(strcmp(early.text, names[0]) == 0 && strcmp(late.text, names[4]) == 0);
    call_faults_arm((struct call_fault){.calls = "opendir", .error = EACCES});
    CU_ASSERT_EQUAL(backup_series_open(&series, "//"), RESULT_IO);
    (void)call_faults_off();
    CU_ASSERT_STRING_EQUAL(series.directory, "/");
    backup_series_close(&series);
    fixture_deinit(&fixture);
}

static void write_with_row(unsigned number, struct state_row row)
{
    static uint8_t bulk[100000];
    struct state_db db;
    struct state_store_options owner = small_owner(&fixture);
    struct state_meta meta = small_meta(&fixture, number);
    struct state_row large = {.slot = 2, .type = STATE_ROW_STRING, .value = {bulk, sizeof(bulk)}};
    CU_ASSERT(state_db_create(&db, path_of(number), &owner, STATE_LAYOUT_ROWS, 0) == RESULT_OK &&
              state_db_add_row(&db, &row) == RESULT_OK &&
              state_db_add_row(&db, &large) == RESULT_OK &&
              state_db_finish(&db, &meta, NULL) == RESULT_OK);
}

UNIT_TEST(backup_chains, a_row_differs_if_any_of_its_fields_does)
{
    const struct state_row row = {.slot = 1, .type = STATE_ROW_STRING};
    struct state_row others[] = {row, row, row, row};
    others[0].type = STATE_ROW_RAW;
    others[1].expiry_ms = 1;
    others[2].modified_index = 1;
    others[3].value = SLICE_LITERAL("v");
    fixture_init(&fixture);
    write_with_row(2, row);
    for (size_t i = 0; i < 4; i++) {
        write_with_row(1, others[i]);
        CU_ASSERT_FALSE(backup_file_is_same(path_of(1), path_of(2)));
        CU_ASSERT(shrink(0) == RESULT_OK && is_difference(1));
        CU_ASSERT_EQUAL(verify(path_of(1), 1), RESULT_OK);
    }
    write_with_row(1, row);
    CU_ASSERT(backup_file_is_same(path_of(1), path_of(2)));
    fixture_deinit(&fixture);
}

UNIT_TEST(backup_chains, an_unreadable_file_is_the_same_as_none)
{
    fixture_init(&fixture);
    small_state(&fixture, name_of(1), 1, "a1", 0);
    for (uint32_t skip = 0; skip < 2; skip++) {
        CU_ASSERT(backup_file_is_same(path_of(1), path_of(1)));
        call_faults_arm((struct call_fault){.calls = "open", .error = EIO, .skip = skip});
        CU_ASSERT_FALSE(backup_file_is_same(path_of(1), path_of(1)));
        (void)call_faults_off();
    }
    fixture_deinit(&fixture);
}

UNIT_TEST(backup_chains, a_difference_needs_every_later_backup_up_to_a_whole_one)
{
    make_chain();
    CU_ASSERT_EQUAL(verify(path_of(1), 1), RESULT_OK);
    CU_ASSERT_EQUAL(backup_file_copy(path_of(1), small_path(&fixture, "copy")), RESULT_OK);
    CU_ASSERT(small_state_is(&fixture, "copy", "1:a1" BULK "z1"));
    CU_ASSERT_EQUAL(unlink(path_of(3)), 0);
    call_faults_arm((struct call_fault){.calls = "opendir"});
    CU_ASSERT_EQUAL(verify(path_of(1), 1), RESULT_CORRUPT);
    CU_ASSERT(call_faults_logged("-2.db is a delta"));
    CU_ASSERT_EQUAL(call_faults_report()->calls, 2); /* until the listing stays the same */
    call_faults_arm((struct call_fault){.calls = "opendir", .error = EACCES});
    CU_ASSERT_EQUAL(verify(path_of(1), 1), RESULT_IO);
    (void)call_faults_off();
    CU_ASSERT(unlink(path_of(2)) == 0 && rename(path_of(1), small_path(&fixture, "alone")) == 0);
    CU_ASSERT_EQUAL(verify(small_path(&fixture, "alone"), 1), RESULT_CORRUPT);
    fixture_deinit(&fixture);
}

UNIT_TEST(backup_chains, only_the_files_of_its_chain_are_opened)
{
    make_chain();
    small_write_text(&fixture, name_of(0), "damaged");
    small_write_text(&fixture, name_of(4), "damaged");
    CU_ASSERT(verify(path_of(1), 1) == RESULT_OK && fixture_messages()[0] == '\0');
    CU_ASSERT_EQUAL(unlink(path_of(4)), 0);
    CU_ASSERT_EQUAL(rename(path_of(2), small_path(&fixture, "renamed")), 0);
    CU_ASSERT_EQUAL(verify(small_path(&fixture, "renamed"), 2), RESULT_OK);
    CU_ASSERT_STRING_EQUAL(fixture_messages(), "");
    CU_ASSERT_EQUAL(symlink("nowhere", path_of(4)), 0); /* as one that was removed meanwhile */
    CU_ASSERT_EQUAL(unlink(path_of(0)), 0);
    CU_ASSERT_EQUAL(verify(small_path(&fixture, "renamed"), 2), RESULT_OK);
    CU_ASSERT_STRING_EQUAL(fixture_messages(), "");
    fixture_deinit(&fixture);
}

static void verify_by_name(struct fixture *own)
{
    _exit(chdir(own->directory) == 0 && verify(name_of(1), 1) == RESULT_OK ? 0 : 1);
}

UNIT_TEST(backup_chains, a_bare_name_finds_its_series_in_the_working_directory)
{
    char messages[256];
    make_chain();
    CU_ASSERT_EQUAL(fixture_in_child(&fixture, verify_by_name, messages, sizeof(messages)), 0);
    fixture_deinit(&fixture);
}

UNIT_TEST(backup_chains, a_difference_that_is_built_upon_itself_is_damaged)
{
    fixture_init(&fixture);
    small_state(&fixture, name_of(1), 1, BULK, 0);
    small_state(&fixture, name_of(2), 2, BULK, 0);
    CU_ASSERT(shrink(0) == RESULT_OK && unlink(path_of(2)) == 0);
    CU_ASSERT_EQUAL(verify(path_of(1), 1), RESULT_CORRUPT);
    fixture_deinit(&fixture);
}

UNIT_TEST(backup_chains, a_damaged_row_of_a_later_backup_is_named)
{
    make_chain();
    fixture_sql_on(&fixture, name_of(3), "UPDATE rows SET modified = 7 WHERE key = x'6e'");
    CU_ASSERT_EQUAL(verify(path_of(1), 1), RESULT_CORRUPT);
    CU_ASSERT(fixture_message_has("key 'n'") && !fixture_message_has("does not match the later"));
    fixture_deinit(&fixture);
}

UNIT_TEST(backup_chains, a_backup_stays_whole_if_it_differs_much_or_cannot_be_read)
{
    fixture_init(&fixture);
    small_write_text(&fixture, name_of(0), "damaged");
    small_state(&fixture, name_of(1), 1, BULK "pPqQz1", 0);
    small_state(&fixture, name_of(2), 2, "a2", 0);
    CU_ASSERT_NOT_EQUAL(shrink(0), RESULT_OK);
    fixture_sql_on(&fixture, name_of(1), "UPDATE rows SET modified = 7 WHERE key = x'7a'");
    CU_ASSERT(shrink(1) == RESULT_OK && !is_difference(1)); /* before it gets to that row */
    small_state(&fixture, name_of(1), 1, BULK, 0);
    small_state(&fixture, name_of(2), 2, BULK, 0);
    CU_ASSERT(shrink(1) == RESULT_OK && is_difference(1));
    fixture_deinit(&fixture);
}

UNIT_TEST(backup_chains, a_difference_that_cannot_be_read_back_replaces_nothing)
{
    fixture_init(&fixture);
    small_state(&fixture, name_of(1), 1, BULK, 0);
    small_state(&fixture, name_of(2), 2, BULK, 0);
    call_faults_arm((struct call_fault){.calls = "step"});
    CU_ASSERT_EQUAL(shrink(0), RESULT_OK);
    uint32_t last = call_faults_report()->calls - 1;
    small_state(&fixture, name_of(1), 1, BULK, 0);
    call_faults_arm((struct call_fault){.calls = "step", .error = EIO, .skip = last});
    CU_ASSERT(shrink(0) == RESULT_IO && !is_difference(1));
    CU_ASSERT(call_faults_logged("cannot read"));
    fixture_deinit(&fixture);
}

UNIT_TEST(backup_chains, a_difference_is_kept_only_if_it_has_half_of_the_size)
{
    fixture_init(&fixture);
    small_state(&fixture, name_of(1), 1, BULK, 0);
    small_state(&fixture, name_of(2), 2, BULK, 0);
    CU_ASSERT(shrink(0) == RESULT_OK && shrink(0) == RESULT_OK);
    off_t bytes = fixture_file_size(&fixture, name_of(1));
    small_state(&fixture, name_of(1), 1, "a1", 0);
    small_state(&fixture, name_of(2), 2, "a1", 0);
    CU_ASSERT_EQUAL(truncate(path_of(1), 2 * bytes - 1), 0);
    CU_ASSERT(shrink(0) == RESULT_OK && !is_difference(1));
    CU_ASSERT_EQUAL(truncate(path_of(1), 2 * bytes), 0);
    CU_ASSERT(shrink(0) == RESULT_OK && is_difference(1));
    fixture_deinit(&fixture);
}
