/* test_state_tidy_choice.c -- when files of the state are merged, and which ones.
 *
 * The files are tiny; the tests give each the size that the choice is to be made with.
 */
#include <errno.h>

#include "lib/unit.h"
#include "storage/state/state_save.h"
#include "storage/state/state_scrub.h"
#include "unit/storage/call_faults.h"
#include "unit/storage/small_data.h"
#include "unit/storage/state/state_fixture.h"

enum { MANY = 17 }; /* files of changes, from which on the newest are merged */

static struct fixture fixture;
static struct state_store_options options;
static struct state_files files;
static struct state_tidy tidy;

static void open_files(void)
{
    options = small_owner(&fixture);
    CU_ASSERT_EQUAL_FATAL(state_files_open(&files, fixture.directory, NULL), RESULT_OK);
    state_tidy_init(&tidy, &files, &options);
}

static void begin(unsigned changes)
{
    fixture_init(&fixture);
    small_state(&fixture, "state.db", 1, "a1b1", 0);
    for (unsigned i = 1; i <= changes; i++) {
        char name[32];
        (void)snprintf(name, sizeof(name), "state.db.%u-%u", i, i);
        small_state(&fixture, name, i + 1, "a2", i);
    }
    open_files();
}

static void end(void)
{
    (void)call_faults_off();
    call_faults_set_free_bytes(-1);
    state_tidy_stop(&tidy);
    state_files_close(&files);
    fixture_deinit(&fixture);
}

/* The position of the first file of the merge that begins, or -1. */
static int first_merged(void)
{
    state_tidy_wake(&tidy, tidy.data_bytes);
    int from = state_tidy_step(&tidy) && tidy.merge != NULL ? (int)tidy.from : -1;
    state_tidy_stop(&tidy);
    CU_ASSERT_FALSE(small_exists(&fixture, "state.merged.part"));
    return from;
}

UNIT_TEST(state_tidy_choice, all_is_merged_when_changes_exceed_the_slack_and_twice_the_base)
{
    static const struct {
        uint64_t base, changes, slack;
        int first;
    } cases[] = {{100, 200, 10, -1}, {100, 201, 10, 0}, {100, 500, 500, -1}, {100, 501, 500, 0}};
    begin(1);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        files.parts[0].bytes = cases[i].base;
        files.parts[1].bytes = cases[i].changes;
        options.slack_bytes_max = cases[i].slack;
        CU_ASSERT_EQUAL(first_merged(), cases[i].first);
    }
    end();
}

UNIT_TEST(state_tidy_choice, a_file_is_damaged_if_it_stays_unreadable)
{
    static const struct call_fault faults[] = {
        {.calls = "connect pread", .error = EIO},
        {.calls = "connect pread", .error = ENOMEM, .is_lasting = true},
        {.calls = "connect pread", .error = EIO, .is_lasting = true}};
    begin(MANY);
    for (size_t i = 0; i < sizeof(faults) / sizeof(faults[0]); i++) {
        struct state_scrub scrub = {.last_us = 1};
        files.is_damaged = false;
        call_faults_arm(faults[i]);
        (void)state_scrub_step(&scrub, &files, 1, 2);
        CU_ASSERT(call_faults_logged("cannot ") && files.is_damaged == (i == 2));
        files.is_damaged = false;
        call_faults_arm(faults[i]);
        (void)first_merged();
        CU_ASSERT(call_faults_logged("cannot ") && files.is_damaged == (i == 2));
    }
    end();
}

UNIT_TEST(state_tidy_choice, files_of_new_data_stay_as_they_are)
{
    begin(MANY);
    uint64_t bytes = 0;
    for (uint32_t i = 1; i <= MANY; i++) {
        bytes += files.parts[i].bytes = UINT64_C(64) << 20;
    }
    state_tidy_wake(&tidy, bytes * 6 / 10);
    CU_ASSERT_EQUAL(first_merged(), -1);
    state_tidy_wake(&tidy, bytes * 4 / 10);
    CU_ASSERT_EQUAL(first_merged(), 0);
    end();
}

UNIT_TEST(state_tidy_choice, it_is_urgent_when_more_than_the_slack_and_than_half_is_gone)
{
    static const struct {
        uint64_t live, slack;
        bool is_urgent;
    } cases[] = {
        {500, 10, false}, {499, 10, true}, {100, 900, false}, {100, 899, true}, {2000, 10, false}};
    begin(0);
    files.parts[0].bytes = 1000;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        options.slack_bytes_max = cases[i].slack;
        state_tidy_note_live(&tidy, 0, cases[i].live);
        CU_ASSERT_EQUAL(state_tidy_is_behind(&tidy), cases[i].is_urgent);
        CU_ASSERT_EQUAL(first_merged(), cases[i].is_urgent ? 0 : -1);
    }
    state_tidy_note_removals(&tidy, 1); /* of two rows */
    CU_ASSERT_FALSE(state_tidy_is_behind(&tidy));
    state_tidy_note_removals(&tidy, 1);
    CU_ASSERT(state_tidy_is_behind(&tidy));
    end();
}

UNIT_TEST(state_tidy_choice, a_slot_that_is_gone_counts_with_its_rows_in_every_file)
{
    static const uint32_t slots[] = {2, 1};
    begin(1);
    call_faults_arm((struct call_fault){.calls = CALLS_OF_SQLITE});
    state_tidy_note_slots_gone(&tidy, slots, 0);
    CU_ASSERT_EQUAL(call_faults_report()->calls, 0);
    state_tidy_note_slots_gone(&tidy, slots, 1);
    CU_ASSERT_EQUAL(tidy.gone_bytes, 0);
    state_tidy_note_slots_gone(&tidy, slots, 2);
    uint64_t of_three_rows = tidy.gone_bytes;
    CU_ASSERT(of_three_rows > 0 && of_three_rows % 3 == 0 && call_faults_report()->log[0] == '\0');
    call_faults_arm((struct call_fault){.calls = "step"});
    state_tidy_note_slots_gone(&tidy, slots, 2);
    uint32_t calls = call_faults_report()->calls;
    for (uint32_t skip = 0; skip < calls; skip++) {
        tidy.gone_bytes = 0;
        call_faults_arm((struct call_fault){.calls = "step", .error = EIO, .skip = skip});
        state_tidy_note_slots_gone(&tidy, slots, 2);
        CU_ASSERT(call_faults_logged("cannot ") && tidy.gone_bytes < of_three_rows);
    }
    end();
}

UNIT_TEST(state_tidy_choice, of_many_changes_the_newest_are_merged_up_to_a_larger_one)
{
    begin(MANY);
    for (uint32_t i = 0; i <= MANY; i++) {
        files.parts[i].bytes = UINT64_C(1) << (MANY + 2 - i); /* more than all newer ones */
    }
    CU_ASSERT_EQUAL(first_merged(), MANY - 1);
    files.parts[MANY - 2].bytes = files.parts[MANY - 1].bytes + files.parts[MANY].bytes;
    CU_ASSERT_EQUAL(first_merged(), MANY - 2);
    files.count--;
    CU_ASSERT_EQUAL(first_merged(), -1);
    end();
}

UNIT_TEST(state_tidy_choice, a_merge_needs_room_for_the_live_data_and_an_allowance)
{
    begin(1);
    options.slack_bytes_max = 10;
    files.parts[0].bytes = 100;
    files.parts[1].bytes = 900;
    CU_ASSERT_FALSE(state_tidy_step(&tidy)); /* No row was read yet. */
    call_faults_set_free_bytes(1039);
    CU_ASSERT_EQUAL(first_merged(), -1);
    call_faults_set_free_bytes(1040);
    CU_ASSERT_EQUAL(first_merged(), 0);
    state_tidy_note_live(&tidy, 0, 600); /* What is gone needs no room. */
    state_tidy_wake(&tidy, 0);
    call_faults_set_free_bytes(640);
    CU_ASSERT_EQUAL(first_merged(), 0);
    state_tidy_wake(&tidy, 80); /* Neither do overwritten rows. */
    call_faults_set_free_bytes(130);
    CU_ASSERT_EQUAL(first_merged(), 0);
    call_faults_arm((struct call_fault){.calls = "statvfs", .error = EIO});
    CU_ASSERT_EQUAL(first_merged(), -1);
    end();
}

UNIT_TEST(state_tidy_choice, finishing_ends_a_merge_of_the_base_alone)
{
    begin(0);
    options.slack_bytes_max = 10;
    state_tidy_note_live(&tidy, 0, 0);
    CU_ASSERT(state_tidy_step(&tidy));
    CU_ASSERT_EQUAL(state_fixture_merge_all(&tidy), RESULT_OK);
    CU_ASSERT(!state_tidy_is_behind(&tidy) && !small_exists(&fixture, "state.merged.part"));
    end();
}

UNIT_TEST(state_tidy_choice, damage_that_a_merge_finds_is_noted)
{
    begin(1);
    fixture_sql_on(&fixture, "state.db", "UPDATE rows SET modified = 7");
    CU_ASSERT_EQUAL(state_fixture_merge_all(&tidy), RESULT_CORRUPT);
    CU_ASSERT(files.is_damaged);
    end();
}

UNIT_TEST(state_tidy_choice, an_older_copy_of_a_file_is_not_merged)
{
    begin(1);
    files.parts[0].index++;
    CU_ASSERT_EQUAL(state_fixture_merge_all(&tidy), RESULT_CORRUPT);
    end();
}

UNIT_TEST(state_tidy_choice, a_save_gathers_a_small_share_of_the_memory)
{
    struct state_save save;
    struct buf rows = {0};
    begin(0);
    small_rows("a1", &rows);
    state_save_init(&save, &files, &tidy, &options);
    state_save_begin(&save);
    state_save_put(&save, buf_slice(&rows));
    CU_ASSERT_FALSE(state_save_is_full(&save));
    options.memory_bytes = 48 * (buf_size(&rows) + 2 * sizeof(struct row_place) + 1);
    CU_ASSERT_FALSE(state_save_is_full(&save));
    options.memory_bytes--;
    CU_ASSERT(state_save_is_full(&save));
    options.memory_bytes = 0;
    save.rows_bytes = SAVE_GATHERED_BYTES_MAX - 1;
    CU_ASSERT_FALSE(state_save_is_full(&save));
    save.rows_bytes++;
    CU_ASSERT(state_save_is_full(&save));
    state_save_deinit(&save);
    buf_deinit(&rows);
    end();
}

UNIT_TEST(state_tidy_choice, a_save_that_removes_a_slot_makes_its_rows_count_as_gone)
{
    struct state_save save;
    struct buf rows = {0};
    begin(0);
    struct state_meta meta = small_meta(&fixture, 2);
    state_row_encode(&(struct state_row){.slot = 1, .type = STATE_ROW_SLOT_REMOVED}, &rows);
    state_save_init(&save, &files, &tidy, &options);
    state_save_begin(&save);
    state_save_put(&save, buf_slice(&rows));
    call_faults_arm((struct call_fault){.calls = "fsync"});
    CU_ASSERT(state_save_end(&save, &meta) == RESULT_OK && tidy.gone_bytes > 0);
    /* They are for the directory, and for the file members and its name. SQLite flushes the rest.
     */
    CU_ASSERT_EQUAL(call_faults_report()->calls, 3);
    state_save_deinit(&save);
    buf_deinit(&rows);
    end();
}

UNIT_TEST(state_tidy_choice, a_small_process_has_too_many_files_once_they_can_be_merged)
{
    begin(MANY);
    CU_ASSERT_FALSE(state_tidy_is_behind(&tidy));
    options.memory_bytes = 512 * 1024 * 1024;
    CU_ASSERT_FALSE(state_tidy_is_behind(&tidy));
    options.memory_bytes = 1;
    CU_ASSERT(state_tidy_is_behind(&tidy));
    state_tidy_wake(&tidy, tidy.data_bytes);
    while (state_tidy_is_behind(&tidy) && state_tidy_step(&tidy)) {
    }
    CU_ASSERT(files.count <= MANY);
    end();
}
