/* test_backup_file.c -- a series of backups: what did not change is stored once, and every state
 * comes back whole, or not at all (fault O6).
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/unit.h"
#include "storage/offline/backup_file.h"
#include "storage/offline/backup_series.h"
#include "storage/state/state_db.h"
#include "unit/storage/state/state_fixture.h"

enum { MINUTE = 60, ROWS = 400, VALUE_BYTES = 1000 };

/* The backups of a test are of index 1, 2, ..., a minute apart. */
static const char *name_of(uint64_t index)
{
    static struct backup_name name;
    name = backup_name_of((int64_t)index * MINUTE, index);
    return name.text;
}

static void path_of(const struct state_fixture *fixture, const char *name, char out[PATH_MAX])
{
    (void)snprintf(out, PATH_MAX, "%s/%s", fixture->base.directory, name);
}

static void set_row(struct state_fixture *fixture, uint32_t slot, int number, char content)
{
    char key[32];
    char value[VALUE_BYTES + 1];
    (void)snprintf(key, sizeof(key), "row-%d", number);
    memset(value, content, VALUE_BYTES);
    value[VALUE_BYTES] = '\0';
    state_fixture_set(fixture, slot, key, value);
}

static void open_with_rows(struct state_fixture *fixture)
{
    state_fixture_init(fixture);
    CU_ASSERT_EQUAL_FATAL(state_fixture_open(fixture), RESULT_OK);
    for (int i = 0; i < ROWS; i++) {
        set_row(fixture, 1, i, 'a');
    }
}

/* Saves what was gathered, and adds a backup of it to the series; "kept-N" is a whole one. */
static void back_up(struct state_fixture *fixture, uint64_t index)
{
    struct backup_series series;
    char kept_name[32];
    char kept[PATH_MAX];
    char path[PATH_MAX];
    (void)snprintf(kept_name, sizeof(kept_name), "kept-%u", (unsigned)index);
    state_fixture_commit(fixture, index);
    CU_ASSERT_EQUAL_FATAL(state_fixture_copy(fixture, kept_name), RESULT_OK);
    path_of(fixture, kept_name, kept);
    path_of(fixture, name_of(index), path);
    CU_ASSERT_EQUAL_FATAL(link(kept, path), 0);
    CU_ASSERT_EQUAL_FATAL(backup_series_open(&series, fixture->base.directory), RESULT_OK);
    if (series.count > 1) {
        CU_ASSERT_EQUAL(backup_file_shrink(&series, series.count - 2), RESULT_OK);
    }
    backup_series_close(&series);
}

static enum result verify(const struct state_fixture *fixture, uint64_t index, uint64_t *found)
{
    static uint8_t replica_state[STATE_REPLICA_STATE_BYTES_MAX];
    struct state_meta meta = {.index = 0};
    char path[PATH_MAX];
    path_of(fixture, name_of(index), path);
    enum result result = backup_file_verify(path, &meta, replica_state);
    *found = meta.index;
    return result;
}

/* The backup of that index verifies, and is the state that was saved then. */
static void check_state(const struct state_fixture *fixture, uint64_t index)
{
    char kept_name[32];
    char kept[PATH_MAX];
    char from[PATH_MAX];
    char to[PATH_MAX];
    uint64_t found;
    (void)snprintf(kept_name, sizeof(kept_name), "kept-%u", (unsigned)index);
    path_of(fixture, kept_name, kept);
    path_of(fixture, name_of(index), from);
    path_of(fixture, "whole", to);
    CU_ASSERT_EQUAL(verify(fixture, index, &found), RESULT_OK);
    CU_ASSERT_EQUAL(found, index);
    CU_ASSERT_EQUAL(backup_file_copy(from, to), RESULT_OK);
    CU_ASSERT(backup_file_is_same(to, kept));
    CU_ASSERT_EQUAL(unlink(to), 0);
}

static off_t size_of(const struct state_fixture *fixture, uint64_t index)
{
    return fixture_file_size(&fixture->base, name_of(index));
}

UNIT_TEST(backup_file, a_series_stores_once_what_did_not_change)
{
    enum { COUNT = 30 };
    struct state_fixture fixture;
    int whole_count = 0;
    open_with_rows(&fixture);
    back_up(&fixture, 1);
    for (uint64_t index = 2; index <= COUNT; index++) {
        char gone[32];
        (void)snprintf(gone, sizeof(gone), "row-%d", ROWS - (int)index);
        set_row(&fixture, 1, (int)index, 'b');
        set_row(&fixture, 2, ROWS + (int)index, 'c');
        state_fixture_remove(&fixture, 1, gone);
        back_up(&fixture, index);
    }
    for (uint64_t index = 1; index <= COUNT; index++) {
        check_state(&fixture, index);
        whole_count += size_of(&fixture, index) > ROWS * VALUE_BYTES;
        CU_ASSERT(size_of(&fixture, index) > ROWS * VALUE_BYTES ||
                  size_of(&fixture, index) < ROWS * VALUE_BYTES / 8);
    }
    CU_ASSERT_EQUAL(whole_count, 2); /* the newest, and one behind 24 others */
    CU_ASSERT_EQUAL(fixture_file_size(&fixture.base, "quorum.part"), -1);
    state_fixture_deinit(&fixture);
}

static uint64_t format_of(const struct state_fixture *fixture, uint64_t index)
{
    struct state_db db;
    char path[PATH_MAX];
    uint64_t version = 0;
    path_of(fixture, name_of(index), path);
    CU_ASSERT_EQUAL(state_db_open_file(&db, path), RESULT_OK);
    CU_ASSERT_EQUAL(
        sqlite_file_read_number(&db.file, "SELECT format_version FROM identity", &version),
        RESULT_OK);
    state_db_close(&db, false);
    return version;
}

/* Programs of version 0.2 take a backup of format 2 for whole, and refuse a later format. */
UNIT_TEST(backup_file, what_is_not_whole_has_a_later_format)
{
    struct state_fixture fixture;
    open_with_rows(&fixture);
    back_up(&fixture, 1);
    set_row(&fixture, 1, 1, 'b');
    back_up(&fixture, 2);
    CU_ASSERT_EQUAL(format_of(&fixture, 1), 3);
    CU_ASSERT_EQUAL(format_of(&fixture, 2), 2);
    state_fixture_deinit(&fixture);
}

/* A database that was flushed has another slot, and in another cluster any number may come again.
 */
UNIT_TEST(backup_file, slots_that_go_and_come_again_keep_their_rows)
{
    struct state_fixture fixture;
    open_with_rows(&fixture);
    state_fixture_set(&fixture, 5, "old", "value");
    back_up(&fixture, 1);
    fixture.meta.slots[4] = 40;
    state_fixture_set(&fixture, 40, "middle", "value");
    back_up(&fixture, 2);
    fixture.meta.slots[4] = 5;
    state_fixture_set(&fixture, 5, "new", "value");
    back_up(&fixture, 3);
    CU_ASSERT(size_of(&fixture, 1) < ROWS * VALUE_BYTES / 8);
    CU_ASSERT(size_of(&fixture, 2) < ROWS * VALUE_BYTES / 8);
    for (uint64_t index = 1; index <= 3; index++) {
        check_state(&fixture, index);
    }
    state_fixture_deinit(&fixture);
}

UNIT_TEST(backup_file, what_differs_much_stays_whole)
{
    struct state_fixture fixture;
    open_with_rows(&fixture);
    back_up(&fixture, 1);
    for (int i = 0; i < ROWS; i++) {
        set_row(&fixture, 1, i, 'b');
    }
    back_up(&fixture, 2);
    CU_ASSERT(size_of(&fixture, 1) > ROWS * VALUE_BYTES);
    check_state(&fixture, 1);
    state_fixture_deinit(&fixture);
}

/* The log goes on, and nothing changes: either backup is as good as the other. */
UNIT_TEST(backup_file, the_same_data_of_a_later_index_is_the_same)
{
    struct state_fixture fixture;
    char path[PATH_MAX];
    char later[PATH_MAX];
    open_with_rows(&fixture);
    back_up(&fixture, 1);
    set_row(&fixture, 1, 1, 'b');
    back_up(&fixture, 2);
    state_fixture_commit(&fixture, 7);
    CU_ASSERT_EQUAL_FATAL(state_fixture_copy(&fixture, name_of(7)), RESULT_OK);
    path_of(&fixture, name_of(7), later);
    path_of(&fixture, name_of(2), path);
    CU_ASSERT(backup_file_is_same(path, later));
    CU_ASSERT_EQUAL(unlink(path), 0);
    check_state(&fixture, 1);
    path_of(&fixture, "kept-1", path);
    CU_ASSERT_FALSE(backup_file_is_same(path, later));
    state_fixture_deinit(&fixture);
}

UNIT_TEST(backup_file, a_later_backup_is_found_by_what_it_holds_and_missed_by_name)
{
    struct state_fixture fixture;
    char from[PATH_MAX];
    char to[PATH_MAX];
    uint64_t found;
    open_with_rows(&fixture);
    back_up(&fixture, 1);
    for (uint64_t index = 2; index <= 3; index++) {
        set_row(&fixture, 1, 1, (char)('b' + index));
        back_up(&fixture, index);
    }
    path_of(&fixture, name_of(2), from);
    path_of(&fixture, name_of(9), to);
    CU_ASSERT_EQUAL(rename(from, to), 0);
    CU_ASSERT_EQUAL(verify(&fixture, 1, &found), RESULT_OK);
    CU_ASSERT_EQUAL(found, 1);
    CU_ASSERT_EQUAL(unlink(to), 0);
    fixture_clear_messages();
    CU_ASSERT_EQUAL(verify(&fixture, 1, &found), RESULT_CORRUPT);
    CU_ASSERT(fixture_message_has("a later backup of its series, which is missing"));
    check_state(&fixture, 3);
    state_fixture_deinit(&fixture);
}

/* Each file is sound in itself, but a row that changed is in neither. */
UNIT_TEST(backup_file, rows_that_do_not_add_up_to_the_state_are_refused)
{
    struct state_fixture fixture;
    struct state_db db;
    struct state_db empty;
    char path[PATH_MAX];
    char part[PATH_MAX];
    uint64_t found;
    open_with_rows(&fixture);
    back_up(&fixture, 1);
    set_row(&fixture, 1, 1, 'b');
    back_up(&fixture, 2);
    CU_ASSERT_EQUAL(verify(&fixture, 1, &found), RESULT_OK);

    path_of(&fixture, name_of(1), path);
    path_of(&fixture, "empty", part);
    CU_ASSERT_EQUAL_FATAL(state_db_open_file(&db, path), RESULT_OK);
    CU_ASSERT_EQUAL_FATAL(state_db_create(&empty, part, &fixture.options, STATE_LAYOUT_ROWS, 0),
                          RESULT_OK);
    empty.whole = db.whole;
    CU_ASSERT_EQUAL(state_db_finish(&empty, &db.meta, &db.built_on), RESULT_OK);
    state_db_close(&db, false);
    CU_ASSERT_EQUAL(rename(part, path), 0);
    fixture_clear_messages();
    CU_ASSERT_EQUAL(verify(&fixture, 1, &found), RESULT_CORRUPT);
    CU_ASSERT(fixture_message_has("does not match the later backups"));
    state_fixture_deinit(&fixture);
}
