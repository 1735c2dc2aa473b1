/* test_state_tidy.c -- state.db gives back the room of what was deleted. */
#include <dirent.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "lib/unit.h"
#include "storage/state/state_merge.h"
#include "unit/storage/state/state_fixture.h"

/* Gathers many rows of a kilobyte in a slot. */
static void add_kilobytes(struct state_fixture *fixture, uint32_t slot, int count)
{
    char value[1024];
    memset(value, 'v', sizeof(value));
    for (int i = 0; i < count; i++) {
        char key[32];
        (void)snprintf(key, sizeof(key), "kilobyte-%d", i);
        struct state_row row = {.slot = slot,
                                .type = STATE_ROW_STRING,
                                .expiry_ms = INT64_MAX,
                                .modified_index = 1,
                                .key = slice_of_string(key),
                                .value = slice_of(value, sizeof(value))};
        state_fixture_add(fixture, &row);
    }
}

/* More than the store lets them become, for the next save may be quicker than its merge. */
enum { FILES_MAX = 24 };

struct sizes {
    uint32_t files;
    off_t bytes;
};

/* Of all files of the state. */
static struct sizes sizes_of(const struct state_fixture *fixture)
{
    struct sizes sizes = {.files = 0};
    DIR *stream = opendir(fixture->base.directory);
    for (struct dirent *entry = readdir(stream); entry != NULL; entry = readdir(stream)) {
        if (strncmp(entry->d_name, "state.", 6) == 0) {
            sizes.files++;
            sizes.bytes += fixture_file_size(&fixture->base, entry->d_name);
        }
    }
    (void)closedir(stream);
    return sizes;
}

/* FLUSHALL, and then SAVE: the files are small when that is answered, and the store goes on. */
UNIT_TEST(state_tidy, room_of_deleted_data_is_given_back)
{
    struct state_fixture fixture;
    state_fixture_init(&fixture);
    fixture.options.slack_bytes_max = 64 * 1024;
    CU_ASSERT_EQUAL_FATAL(state_fixture_open(&fixture), RESULT_OK);
    add_kilobytes(&fixture, 1, 1000);
    state_fixture_set(&fixture, 2, "stays", "value");
    state_fixture_commit(&fixture, 1);
    CU_ASSERT(sizes_of(&fixture).bytes > 1000 * 1024);
    fixture.meta.slots[0] = fixture.meta.next_slot++;
    state_fixture_commit(&fixture, 2);
    CU_ASSERT(sizes_of(&fixture).bytes < 64 * 1024);
    add_kilobytes(&fixture, fixture.meta.slots[0], 10);
    state_fixture_commit(&fixture, 3);
    CU_ASSERT_EQUAL(state_fixture_copy(&fixture, "copy"), RESULT_OK);
    state_fixture_reload(&fixture);
    CU_ASSERT_EQUAL(fixture.found.index, 3);
    CU_ASSERT_EQUAL(fixture.kept_count, 11);
    CU_ASSERT(state_fixture_has(&fixture, 2, "stays", "value"));
    CU_ASSERT_EQUAL(fixture_file_size(&fixture.base, "state.merged.part"), -1);
    state_fixture_deinit(&fixture);
}

/* The removed rows count with the size of an average row, which is too small here. */
UNIT_TEST(state_tidy, space_of_a_few_large_rows_is_given_back)
{
    static const uint8_t large[4 * 1024 * 1024];
    struct state_fixture fixture;
    state_fixture_init(&fixture);
    fixture.options.slack_bytes_max = 64 * 1024;
    CU_ASSERT_EQUAL_FATAL(state_fixture_open(&fixture), RESULT_OK);
    add_kilobytes(&fixture, 1, 100);
    state_fixture_add(&fixture, &(struct state_row){.slot = 1,
                                                    .type = STATE_ROW_STRING,
                                                    .expiry_ms = INT64_MAX,
                                                    .modified_index = 1,
                                                    .key = SLICE_LITERAL("large"),
                                                    .value = slice_of(large, sizeof(large))});
    state_fixture_commit(&fixture, 1);
    state_fixture_remove(&fixture, 1, "large");
    fixture.meta.gone_percent = 97;
    state_fixture_commit(&fixture, 2);
    CU_ASSERT(sizes_of(&fixture).bytes < 1024 * 1024);
    state_fixture_reload(&fixture);
    CU_ASSERT_EQUAL(fixture.kept_count, 100);
    state_fixture_deinit(&fixture);
}

/* It is not worth writing the rest again. */
UNIT_TEST(state_tidy, a_little_room_of_deleted_data_is_kept)
{
    struct state_fixture fixture;
    state_fixture_init(&fixture);
    CU_ASSERT_EQUAL_FATAL(state_fixture_open(&fixture), RESULT_OK);
    add_kilobytes(&fixture, 1, 1000);
    state_fixture_commit(&fixture, 1);
    fixture.meta.slots[0] = fixture.meta.next_slot++;
    state_fixture_commit(&fixture, 2);
    CU_ASSERT(sizes_of(&fixture).bytes > 1000 * 1024);
    state_fixture_deinit(&fixture);
}

/* Whether there comes a time at which the thread has left no more than so many files, and a base of
 * so many bytes. */
static bool comes_down_to(const struct state_fixture *fixture, uint32_t files, off_t base_bytes)
{
    struct timespec pause = {.tv_nsec = 10 * 1000000};
    for (int i = 0; i < FIXTURE_WAIT_MS_MAX / 10; i++) {
        if (sizes_of(fixture).files <= files &&
            fixture_file_size(&fixture->base, "state.db") >= base_bytes) {
            return true;
        }
        (void)nanosleep(&pause, NULL);
    }
    return false;
}

/* While a store only saves, its files stay few, and each state is the one that was saved. */
UNIT_TEST(state_tidy, many_saves_leave_few_files)
{
    enum { SAVES = 60 };
    struct state_fixture fixture;
    state_fixture_init(&fixture);
    fixture.options.slack_bytes_max = (uint64_t)1024 * 1024 * 1024; /* The base stays as it is. */
    CU_ASSERT_EQUAL_FATAL(state_fixture_open(&fixture), RESULT_OK);
    state_fixture_work(&fixture, 1);
    state_fixture_commit(&fixture, 1);
    state_fixture_close(&fixture);
    state_fixture_merge(&fixture); /* So that the base has what will be removed. */
    CU_ASSERT_EQUAL_FATAL(state_fixture_open(&fixture), RESULT_OK);
    for (uint64_t index = 2; index <= SAVES; index++) {
        state_fixture_work(&fixture, index);
        state_fixture_commit(&fixture, index);
        CU_ASSERT_FATAL(comes_down_to(&fixture, FILES_MAX, 0));
        if (index % 7 == 0) {
            state_fixture_reload(&fixture);
            CU_ASSERT_EQUAL_FATAL(fixture.found.index, index);
            CU_ASSERT_FATAL(state_fixture_worked(&fixture, index));
        }
    }
    state_fixture_deinit(&fixture);
}

/* Changes as large as the base become part of it. */
UNIT_TEST(state_tidy, the_base_takes_over_what_has_changed)
{
    struct state_fixture fixture;
    state_fixture_init(&fixture);
    fixture.options.slack_bytes_max = 1;
    CU_ASSERT_EQUAL_FATAL(state_fixture_open(&fixture), RESULT_OK);
    for (uint64_t index = 1; index <= 5; index++) {
        state_fixture_work(&fixture, index);
        state_fixture_commit(&fixture, index);
    }
    CU_ASSERT(comes_down_to(&fixture, FILES_MAX, 1024 * 1024));
    state_fixture_reload(&fixture);
    CU_ASSERT(state_fixture_worked(&fixture, 5));
    state_fixture_deinit(&fixture);
}

/* Else what is gone would be there again: the base has it. */
UNIT_TEST(state_tidy, changes_that_are_merged_keep_what_is_gone)
{
    struct state_fixture fixture;
    state_fixture_init(&fixture);
    CU_ASSERT_EQUAL_FATAL(state_fixture_open(&fixture), RESULT_OK);
    state_fixture_set(&fixture, 1, "gone", "value");
    state_fixture_commit(&fixture, 1);
    state_fixture_set(&fixture, 1, "stays", "value");
    state_fixture_commit(&fixture, 2);
    state_fixture_remove(&fixture, 1, "gone");
    state_fixture_commit(&fixture, 3);
    state_fixture_close(&fixture);
    struct state_files files;
    struct state_merge *merge = NULL;
    const struct state_row *row = NULL;
    CU_ASSERT_EQUAL_FATAL(state_files_open(&files, fixture.base.directory, NULL), RESULT_OK);
    CU_ASSERT_EQUAL_FATAL(state_merge_open(&files, 2, 3, &merge), RESULT_OK);
    CU_ASSERT_EQUAL(state_merge_next(merge, &row), RESULT_OK);
    CU_ASSERT_PTR_NOT_NULL_FATAL(row);
    CU_ASSERT_EQUAL(row->type, STATE_ROW_REMOVED);
    CU_ASSERT(slice_equals(row->key, SLICE_LITERAL("gone")));
    CU_ASSERT_EQUAL(state_merge_next(merge, &row), RESULT_OK);
    CU_ASSERT_PTR_NOT_NULL_FATAL(row);
    CU_ASSERT(slice_equals(row->key, SLICE_LITERAL("stays")));
    CU_ASSERT_EQUAL(state_merge_next(merge, &row), RESULT_OK);
    CU_ASSERT_PTR_NULL(row);
    state_merge_close(merge);
    state_files_close(&files);
    state_fixture_deinit(&fixture);
}

enum { MERGED_FILES = 8 };

static sqlite3 *connections[MERGED_FILES];
static uint32_t connections_count;

static int note_connection(sqlite3 *connection, char **error, const sqlite3_api_routines *routines)
{
    (void)error;
    (void)routines;
    connections[connections_count++ % MERGED_FILES] = connection;
    return SQLITE_OK;
}

/* The limit on the number of files, which protects a small node, assumes this. */
UNIT_TEST(state_tidy, a_merge_of_short_values_takes_few_pages_of_each_file)
{
    enum { ROWS = 1200, PAGES_MAX = 5 };
    struct state_fixture fixture;
    state_fixture_init(&fixture);
    CU_ASSERT_EQUAL_FATAL(state_fixture_open(&fixture), RESULT_OK);
    for (uint32_t slot = 1; slot <= MERGED_FILES; slot++) {
        add_kilobytes(&fixture, slot, ROWS);
        state_fixture_commit(&fixture, slot);
    }
    state_fixture_close(&fixture);
    struct state_files files;
    struct state_merge *merge = NULL;
    const struct state_row *row = NULL;
    CU_ASSERT_EQUAL_FATAL(state_files_open(&files, fixture.base.directory, NULL), RESULT_OK);
    (void)sqlite3_auto_extension((void (*)(void))note_connection);
    CU_ASSERT_EQUAL_FATAL(state_merge_open(&files, 1, MERGED_FILES, &merge), RESULT_OK);
    sqlite3_reset_auto_extension();
    CU_ASSERT_EQUAL_FATAL(connections_count, MERGED_FILES);
    for (uint32_t i = 0; i < MERGED_FILES * ROWS; i++) {
        CU_ASSERT_EQUAL_FATAL(state_merge_next(merge, &row), RESULT_OK);
        CU_ASSERT_PTR_NOT_NULL_FATAL(row);
    }
    for (uint32_t i = 0; i < MERGED_FILES; i++) {
        int bytes = 0;
        int unused = 0;
        (void)sqlite3_db_status(connections[i], SQLITE_DBSTATUS_CACHE_USED, &bytes, &unused, 0);
        CU_ASSERT(bytes > 0 && bytes <= PAGES_MAX * STATE_DB_PAGE_BYTES);
    }
    state_merge_close(merge);
    state_files_close(&files);
    state_fixture_deinit(&fixture);
}
