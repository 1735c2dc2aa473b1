/* test_state_pruning.c -- merges and pruning on a disk of a fixed size, against a model. */
#include <errno.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/unit.h"
#include "storage/file/disk_reserve.h"
#include "storage/file/file_copy.h"
#include "storage/state/state_save.h"
#include "unit/storage/call_faults.h"
#include "unit/storage/small_data.h"

enum { KEYS = 600, VALUE_BYTES = 3000, DATA_BYTES = KEYS * VALUE_BYTES, PARTS_FROM = 560 };

static struct fixture fixture;
static struct state_store_options options;
static struct state_files files;
static struct state_tidy tidy;
static uint64_t versions[KEYS]; /* 0: the key does not exist */
static uint64_t disk_bytes;
static unsigned prunings;

static void begin(uint64_t bytes)
{
    fixture_init(&fixture);
    small_state(&fixture, "state.db", 1, "", 0);
    options = small_owner(&fixture);
    options.slack_bytes_max = 64 * 1024;
    CU_ASSERT_EQUAL_FATAL(state_files_open(&files, fixture.directory, NULL), RESULT_OK);
    state_tidy_init(&tidy, &files, &options);
    memset(versions, 0, sizeof(versions));
    disk_bytes = bytes;
    prunings = 0;
}

static void end(void)
{
    call_faults_set_free_bytes(-1);
    state_tidy_stop(&tidy);
    state_files_close(&files);
    fixture_deinit(&fixture);
}

static uint64_t used_bytes(void)
{
    return state_files_bytes(&files, 0, files.count) + file_bytes(small_path(&fixture, "reserve")) +
           file_bytes(small_path(&fixture, "state.merged.part"));
}

/* Reads the directory as a start after a crash would. */
static void check_directory(void)
{
    uint64_t found[KEYS] = {0};
    struct state_files again;
    struct state_merge *merge = NULL;
    const struct state_row *row = NULL;
    enum result result;
    CU_ASSERT_EQUAL_FATAL(state_files_open(&again, fixture.directory, NULL), RESULT_OK);
    CU_ASSERT_EQUAL_FATAL(state_merge_open(&again, 0, again.count - 1, &merge), RESULT_OK);
    while ((result = state_merge_next(merge, &row)) == RESULT_OK && row != NULL) {
        found[bytes_read_u32(row->key.bytes)] = row->modified_index;
    }
    CU_ASSERT(result == RESULT_OK && memcmp(found, versions, sizeof(found)) == 0);
    state_merge_close(merge);
    state_files_close(&again);
}

static void tidy_all(void)
{
    for (bool goes_on = true; goes_on;) {
        CU_ASSERT_FATAL(used_bytes() <= disk_bytes);
        call_faults_set_free_bytes((int64_t)(disk_bytes - used_bytes()));
        const bool was_writing = tidy.merge != NULL;
        goes_on = state_tidy_step(&tidy);
        if (was_writing && tidy.merge == NULL) {
            prunings += tidy.pruned != NULL;
            check_directory();
        }
    }
}

static void change(struct buf *rows, uint32_t key, bool removes)
{
    static const uint8_t value[VALUE_BYTES];
    uint8_t name[4];
    bytes_set_u32(name, key);
    versions[key] = removes ? 0 : files.meta.index + 1;
    state_row_encode(&(struct state_row){.slot = key < PARTS_FROM ? 1 : STATE_ROW_PARTS_SLOT_MIN,
                                         .type = removes ? STATE_ROW_REMOVED : STATE_ROW_STRING,
                                         .modified_index = versions[key],
                                         .key = slice_of(name, sizeof(name)),
                                         .value = slice_of(value, sizeof(value))},
                     rows);
}

/* Saves one snapshot in two files, and frees the rows. */
static void save_rows(struct buf rows[2])
{
    struct state_save save;
    struct state_meta meta = small_meta(&fixture, files.meta.index + 1);
    meta.layout = STATE_LAYOUT_PACKED;
    for (uint32_t key = 0; key < KEYS; key++) {
        meta.data_bytes += versions[key] == 0 ? 0 : VALUE_BYTES;
    }
    state_save_init(&save, &files, &tidy, &options);
    state_save_begin(&save);
    state_save_put(&save, buf_slice(&rows[0]));
    CU_ASSERT_EQUAL_FATAL(state_save_write(&save), RESULT_OK);
    state_save_put(&save, buf_slice(&rows[1]));
    CU_ASSERT_EQUAL_FATAL(state_save_end(&save, &meta), RESULT_OK);
    state_save_deinit(&save);
    buf_deinit(&rows[0]);
    buf_deinit(&rows[1]);
}

static void overwrite_at_random(unsigned saves)
{
    for (unsigned i = 0, seed = 1; i < saves; i++) {
        struct buf rows[2] = {{0}, {0}};
        if (i % 10 == 9) {
            state_row_encode(&(struct state_row){.slot = STATE_ROW_PARTS_SLOT_MIN,
                                                 .type = STATE_ROW_SLOT_REMOVED},
                             &rows[0]);
            memset(&versions[PARTS_FROM], 0, (KEYS - PARTS_FROM) * sizeof(versions[0]));
        }
        for (uint32_t key = 0; key < KEYS; key++) {
            if (rand_r(&seed) % 8 == 0) {
                change(&rows[key % 2], key, rand_r(&seed) % 8 == 0);
            }
        }
        save_rows(rows);
        tidy_all();
    }
}

UNIT_TEST(state_pruning, merges_alone_keep_a_disk_of_three_times_the_data_from_filling)
{
    begin(3 * DATA_BYTES);
    overwrite_at_random(40);
    CU_ASSERT_EQUAL(prunings, 0);
    end();
}

UNIT_TEST(state_pruning, pruning_keeps_a_disk_from_filling_on_which_no_merge_fits)
{
    begin(2 * DATA_BYTES);
    overwrite_at_random(30);
    CU_ASSERT(prunings > 10);
    end();
}

/* Fills eight files, and then removes two of every three keys. */
static void fill_and_remove(uint64_t free_bytes)
{
    struct buf rows[2] = {{0}, {0}};
    begin(0);
    for (uint32_t i = 0; i < 5; i++) {
        for (uint32_t key = 0; key < KEYS; key++) {
            if (i == 4 ? key % 3 != 0 : key / 2 % 4 == i) {
                change(&rows[key % 2], key, i == 4);
            }
        }
        save_rows(rows);
    }
    disk_bytes = used_bytes() + free_bytes;
    tidy_all();
}

UNIT_TEST(state_pruning, the_reported_space_is_enough_to_free_all_removed_rows)
{
    fill_and_remove(1000);
    const uint64_t lacking_bytes = state_tidy_space(&tidy).lacking_bytes;
    CU_ASSERT(prunings == 0 && lacking_bytes > 0 && lacking_bytes < DATA_BYTES / 10);
    disk_bytes += lacking_bytes;
    tidy_all();
    CU_ASSERT(used_bytes() < DATA_BYTES / 2);
    end();
}

static struct disk_space check_space(void)
{
    struct disk_space space;
    CU_ASSERT_FATAL(used_bytes() <= disk_bytes);
    call_faults_set_free_bytes((int64_t)(disk_bytes - used_bytes()));
    disk_reserve_check(options.reserve, &space);
    call_faults_set_free_bytes((int64_t)(disk_bytes - used_bytes())); /* The reserve may be back. */
    return space;
}

/* Pruning a file needs about 130 kB here, which is more than the threshold. */
UNIT_TEST(state_pruning, removed_rows_are_freed_on_both_sides_of_the_threshold)
{
    enum { THRESHOLD = 50000, RESERVE = 150000, STEP = 25000 };
    for (uint64_t free_bytes = STEP; free_bytes <= RESERVE; free_bytes += STEP) {
        fill_and_remove(0);
        call_faults_set_free_bytes(-1);
        const struct disk_reserve_options sizes = {fixture.directory, RESERVE, THRESHOLD};
        CU_ASSERT_EQUAL_FATAL(disk_reserve_open(&sizes, &options.reserve), RESULT_OK);
        disk_bytes += RESERVE + free_bytes;
        bool has_refused_writes = false;
        do {
            has_refused_writes |= check_space().is_low;
        } while (state_tidy_step(&tidy));
        CU_ASSERT(used_bytes() - RESERVE < DATA_BYTES / 2);
        CU_ASSERT_EQUAL(has_refused_writes, free_bytes < THRESHOLD);
        const struct disk_space space = check_space();
        CU_ASSERT(space.has_reserve && !space.is_low);
        check_directory();
        end();
        disk_reserve_close(options.reserve);
    }
}

UNIT_TEST(state_pruning, a_merge_stops_when_another_program_takes_its_space)
{
    fill_and_remove(1000);
    call_faults_set_free_bytes(DATA_BYTES);
    CU_ASSERT(state_tidy_step(&tidy) && tidy.merge != NULL && tidy.pruned == NULL);
    call_faults_set_free_bytes(1000);
    CU_ASSERT(!state_tidy_step(&tidy) && !small_exists(&fixture, "state.merged.part"));
    disk_bytes += DATA_BYTES / 10;
    tidy_all();
    CU_ASSERT(prunings >= 8);
    end();
}

UNIT_TEST(state_pruning, pruned_files_are_no_state_without_the_newer_ones)
{
    char path[PATH_MAX];
    struct state_files again;
    fill_and_remove(1000);
    call_faults_set_free_bytes(DATA_BYTES / 10);
    while (state_tidy_step(&tidy)) {
    }
    state_files_path(&files, &files.parts[files.count - 1], path);
    CU_ASSERT_EQUAL(state_file_remove(path), RESULT_OK);
    CU_ASSERT_EQUAL(state_files_open(&again, fixture.directory, NULL), RESULT_CORRUPT);
    state_files_close(&again);
    end();
}

UNIT_TEST(state_pruning, no_row_is_lost_after_a_merge_whose_directory_cannot_be_flushed)
{
    fill_and_remove(1000);
    const pid_t child = fork();
    if (child == 0) {
        call_faults_set_free_bytes(DATA_BYTES);
        call_faults_arm((struct call_fault){.calls = "fsync", .error = EIO});
        while (state_tidy_step(&tidy)) {
        }
        state_tidy_wake(&tidy, tidy.data_bytes);
        call_faults_set_free_bytes(DATA_BYTES / 10);
        while (state_tidy_step(&tidy)) {
        }
        _exit(0);
    }
    int status = 0;
    CU_ASSERT(waitpid(child, &status, 0) == child && WEXITSTATUS(status) == 74);
    check_directory();
    end();
}
