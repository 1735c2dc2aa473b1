/* test_store_upkeep.c -- what the threads of the two stores decide between commits. */
#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "lib/unit.h"
#include "storage/file/disk_reserve.h"
#include "storage/file/storage_fatal.h"
#include "unit/storage/call_faults.h"
#include "unit/storage/small_data.h"
#include "unit/storage/state/state_fixture.h"

enum { KIB = 1024, WAL_BYTES = 128 * KIB };

/* ---- The log ---- */

/* Commits entries one by one, and returns the figures after the upkeep that follows the last. */
static struct log_store_stats append(struct fixture *fixture, unsigned count, size_t bytes)
{
    static char text[64 * KIB + 1];
    struct log_store_stats stats;
    const struct raft_entry *entries;
    uint32_t entries_count;
    memset(text, 'x', bytes);
    text[bytes] = '\0';
    for (unsigned i = 0; i < count; i++) {
        fixture_append(fixture, text);
        fixture_wait(fixture);
    }
    log_store_read(fixture->store, fixture->last_index);
    struct pollfd descriptor = {.fd = log_store_descriptor(fixture->store), .events = POLLIN};
    do {
        CU_ASSERT_EQUAL_FATAL(poll(&descriptor, 1, FIXTURE_WAIT_MS_MAX), 1);
        (void)log_store_completed(fixture->store);
    } while (!log_store_get_read(fixture->store, &entries, &entries_count));
    log_store_get_stats(fixture->store, &stats);
    return stats;
}

static void open_log(struct fixture *fixture, bool is_in_one_file)
{
    fixture_init(fixture);
    fixture->options.wal_bytes_max = WAL_BYTES;
    fixture->options.is_in_one_file = is_in_one_file;
    fixture_reopen(fixture);
}

static void open_second_file(struct fixture *fixture)
{
    fixture_init(fixture);
    small_log(fixture, "a|b");
    fixture->options.wal_bytes_max = WAL_BYTES;
    fixture_reopen(fixture);
}

UNIT_TEST(store_upkeep, small_commits_after_a_bulk_load_do_not_copy_it)
{
    static char large[1024 * 1024];
    struct fixture fixture;
    struct log_store_stats stats;
    memset(large, 'l', sizeof(large) - 1);
    fixture_init(&fixture);
    CU_ASSERT_EQUAL_FATAL(fixture_open(&fixture), RESULT_OK);
    for (int i = 0; i < 400; i++) {
        fixture_append(&fixture, i < 7 ? large : "small");
        fixture_wait(&fixture);
    }
    log_store_get_stats(fixture.store, &stats);
    CU_ASSERT_EQUAL(stats.checkpoints, 0);
    fixture_reopen(&fixture);
    CU_ASSERT_EQUAL(fixture.recovery.entries_count, 400);
    fixture_deinit(&fixture);
}

UNIT_TEST(store_upkeep, the_first_file_leaves_no_long_checkpoint_for_its_removal)
{
    struct fixture fixture;
    open_log(&fixture, false);
    CU_ASSERT_EQUAL(append(&fixture, 7, 56 * KIB).checkpoints, 0);
    CU_ASSERT(fixture_file_size(&fixture, "raft.db-wal") < 2 * WAL_BYTES);
    fixture_deinit(&fixture);
}

UNIT_TEST(store_upkeep, commits_as_large_as_a_file_need_no_checkpoint)
{
    struct fixture fixture;
    fixture_init(&fixture);
    fixture.options.wal_bytes_max = 16 * KIB;
    fixture_reopen(&fixture);
    CU_ASSERT_EQUAL(append(&fixture, 12, 60 * KIB).checkpoints, 0);
    fixture_deinit(&fixture);
}

UNIT_TEST(store_upkeep, a_wal_of_small_commits_is_folded_in_once_it_is_long)
{
    struct fixture fixture;
    open_log(&fixture, false);
    CU_ASSERT_EQUAL(append(&fixture, 3, 12 * KIB).checkpoints, 0);
    CU_ASSERT_FALSE(small_exists(&fixture, "raft.db.1"));
    CU_ASSERT_EQUAL(append(&fixture, 6, 12 * KIB).checkpoints, 1);
    fixture_deinit(&fixture);
}

UNIT_TEST(store_upkeep, a_wal_of_large_commits_stays_until_its_file_is_full)
{
    struct fixture fixture;
    open_second_file(&fixture);
    struct log_store_stats stats = append(&fixture, 7, 56 * KIB);
    CU_ASSERT(stats.checkpoints == 0 && stats.wal_bytes > 7 * 56 * KIB);
    CU_ASSERT(small_exists(&fixture, "raft.db.2"));
    stats = append(&fixture, 4, 56 * KIB);
    CU_ASSERT(stats.checkpoints == 0 && stats.wal_bytes < 4 * 56 * KIB);
    fixture_deinit(&fixture);
}

UNIT_TEST(store_upkeep, a_log_that_must_stay_in_one_file_folds_large_commits_too)
{
    struct fixture fixture;
    open_log(&fixture, true);
    CU_ASSERT(append(&fixture, 4, 56 * KIB).checkpoints > 0);
    (void)append(&fixture, 4, 56 * KIB);
    CU_ASSERT_FALSE(small_exists(&fixture, "raft.db.1"));
    fixture_deinit(&fixture);
}

UNIT_TEST(store_upkeep, a_log_that_has_several_files_goes_on_making_them)
{
    struct fixture fixture;
    fixture_init(&fixture);
    small_log(&fixture, "a|b");
    fixture.options.wal_bytes_max = WAL_BYTES;
    fixture.options.is_in_one_file = true;
    fixture_reopen(&fixture);
    CU_ASSERT(append(&fixture, 5, 56 * KIB).checkpoints == 0 &&
              small_exists(&fixture, "raft.db.2"));
    fixture_deinit(&fixture);
}

UNIT_TEST(store_upkeep, without_room_for_another_file_a_very_long_wal_is_folded_in)
{
    struct fixture fixture;
    open_second_file(&fixture);
    call_faults_arm((struct call_fault){
        .calls = "rename", .error = ENOSPC, .is_lasting = true, .in_any_thread = true});
    CU_ASSERT_EQUAL(append(&fixture, 12, 56 * KIB).checkpoints, 0);
    CU_ASSERT(append(&fixture, 8, 56 * KIB).checkpoints > 0);
    fixture_deinit(&fixture);
}

/* ---- The state ---- */

static void open_state(struct state_fixture *fixture)
{
    CU_ASSERT_EQUAL_FATAL(state_fixture_open(fixture), RESULT_OK);
}

/* The number of blobs that loading hands over. */
static unsigned load(struct state_fixture *fixture, enum result expected)
{
    struct blob *rows = NULL;
    enum result result;
    unsigned count = 0;
    state_store_load_begin(fixture->store);
    while ((result = state_store_load_next(fixture->store, &rows)) == RESULT_OK && rows != NULL) {
        blob_release(rows);
        count++;
    }
    CU_ASSERT_EQUAL(result, expected);
    return count;
}

UNIT_TEST(store_upkeep, loading_hands_over_pieces_and_ends_at_the_first_failure)
{
    struct state_fixture fixture;
    state_fixture_init(&fixture);
    open_state(&fixture);
    CU_ASSERT_EQUAL(load(&fixture, RESULT_OK), 0);
    state_fixture_close(&fixture);
    small_state(&fixture.base, "state.db", 1, "aAbBcCdDeEfFgGhHiIjJkKlLmMnNoOpPqQrRz1", 0);
    open_state(&fixture);
    CU_ASSERT_EQUAL(load(&fixture, RESULT_OK), 2);
    fixture_sql_on(&fixture.base, "state.db", "UPDATE rows SET modified = 7 WHERE key = x'62'");
    CU_ASSERT_EQUAL(load(&fixture, RESULT_CORRUPT), 0);
    CU_ASSERT_EQUAL(unlink(small_path(&fixture.base, "state.db")), 0);
    CU_ASSERT_EQUAL(load(&fixture, RESULT_IO), 0);
    state_fixture_deinit(&fixture);
}

UNIT_TEST(store_upkeep, a_state_that_is_mostly_gone_is_merged_after_it_was_loaded)
{
    struct state_fixture fixture;
    state_fixture_init(&fixture);
    small_state_in_three_files(&fixture.base);
    fixture.options.slack_bytes_max = 1;
    state_fixture_reload(&fixture);
    while (small_exists(&fixture.base, "state.db.2-2")) { /* The runner ends an endless wait. */
        (void)usleep(1000);
    }
    state_fixture_close(&fixture);
    CU_ASSERT(small_state_is(&fixture.base, "state.db", SMALL_STATE));
    state_fixture_deinit(&fixture);
}

UNIT_TEST(store_upkeep, a_save_is_reported_although_there_is_no_room_for_an_urgent_merge)
{
    struct state_fixture fixture;
    state_fixture_init(&fixture);
    small_state_in_three_files(&fixture.base);
    fixture.options.slack_bytes_max = 1;
    call_faults_arm((struct call_fault){
        .calls = "statvfs", .error = EIO, .is_lasting = true, .in_any_thread = true});
    state_fixture_reload(&fixture);
    state_fixture_set(&fixture, 1, "z", "4");
    state_fixture_commit(&fixture, 4);
    CU_ASSERT(small_exists(&fixture.base, "state.db.1-1"));
    state_fixture_deinit(&fixture);
}

static void wait_for_outcome(struct state_fixture *fixture)
{
    struct pollfd descriptor = {.fd = state_store_descriptor(fixture->store), .events = POLLIN};
    CU_ASSERT_EQUAL_FATAL(poll(&descriptor, 1, FIXTURE_WAIT_MS_MAX), 1);
    state_store_completed(fixture->store, &fixture->outcome);
}

UNIT_TEST(store_upkeep, a_save_whose_last_file_finds_no_room_is_not_reported)
{
    struct state_fixture fixture;
    state_fixture_init(&fixture);
    open_state(&fixture);
    call_faults_arm((struct call_fault){.calls = "exec", .error = ENOSPC, .in_any_thread = true});
    fixture.meta.index = 1;
    state_store_begin(fixture.store);
    state_store_commit(fixture.store, &fixture.meta);
    CU_ASSERT_EQUAL(state_fixture_copy(&fixture, "copy"), RESULT_OK);
    CU_ASSERT(fixture.outcome.index == 0 && call_faults_logged("this snapshot is abandoned"));
    state_fixture_deinit(&fixture);
}

UNIT_TEST(store_upkeep, with_little_memory_rows_are_written_and_released_before_the_commit)
{
    struct state_fixture fixture;
    state_fixture_init(&fixture);
    fixture.options.memory_bytes = KIB;
    open_state(&fixture);
    small_rows("aA", &fixture.rows);
    struct blob *rows = blob_copy(buf_slice(&fixture.rows));
    state_store_begin(fixture.store);
    state_store_put(fixture.store, rows);
    while (rows->references > 1) {
        wait_for_outcome(&fixture);
    }
    CU_ASSERT(small_exists(&fixture.base, "state.db.1-1.part"));
    blob_release(rows);
    state_fixture_deinit(&fixture);
}

UNIT_TEST(store_upkeep, a_copy_of_an_unreadable_base_fails_and_a_damaged_one_is_reported)
{
    struct state_fixture fixture;
    state_fixture_init(&fixture);
    small_state(&fixture.base, "state.db", 1, "a1", 0);
    open_state(&fixture);
    CU_ASSERT(state_fixture_copy(&fixture, "copy") == RESULT_OK && fixture.outcome.copy_hash != 0);
    call_faults_arm((struct call_fault){.calls = "pread", .error = EIO, .in_any_thread = true});
    CU_ASSERT_EQUAL(state_fixture_copy(&fixture, "again"), RESULT_IO);
    state_fixture_close(&fixture);
    fixture_sql_on(&fixture.base, "state.db", "UPDATE rows SET modified = 7");
    open_state(&fixture);
    CU_ASSERT_EQUAL(state_fixture_copy(&fixture, "again"), RESULT_CORRUPT);
    while (!fixture.outcome.is_damaged) {
        wait_for_outcome(&fixture);
    }
    state_fixture_deinit(&fixture);
}

static void install_without_listing(struct fixture *base)
{
    struct state_fixture *fixture = (struct state_fixture *)base;
    open_state(fixture);
    call_faults_arm(
        (struct call_fault){.calls = "opendir", .error = EIO, .skip = 1, .in_any_thread = true});
    state_store_install(fixture->store, small_path(base, "new"));
    while (!fixture->outcome.is_install_done) {
        wait_for_outcome(fixture);
    }
}

UNIT_TEST(store_upkeep, an_installed_state_that_cannot_be_opened_stops_the_process)
{
    struct state_fixture fixture;
    char messages[256];
    state_fixture_init(&fixture);
    small_state(&fixture.base, "new", 5, "a1", 0);
    CU_ASSERT_EQUAL(
        fixture_in_child(&fixture.base, install_without_listing, messages, sizeof(messages)),
        STORAGE_FATAL_EXIT_CODE);
    CU_ASSERT(small_state_is(&fixture.base, NULL, "5:a1"));
    state_fixture_deinit(&fixture);
}

static enum result open_with_fault(struct state_fixture *fixture, int error)
{
    call_faults_arm((struct call_fault){.calls = "exec", .error = error});
    enum result result = state_fixture_open(fixture);
    state_fixture_close(fixture);
    return result;
}

UNIT_TEST(store_upkeep, a_start_gives_up_the_reserve_only_for_want_of_room)
{
    struct state_fixture fixture;
    state_fixture_init(&fixture);
    struct disk_reserve_options options = {fixture.base.directory, 64 * KIB, 0};
    CU_ASSERT_EQUAL(open_with_fault(&fixture, ENOSPC), RESULT_FULL);
    CU_ASSERT_EQUAL_FATAL(disk_reserve_open(&options, &fixture.options.reserve), RESULT_OK);
    CU_ASSERT_EQUAL(open_with_fault(&fixture, EIO), RESULT_IO);
    CU_ASSERT_EQUAL(open_with_fault(&fixture, ENOSPC), RESULT_OK);
    CU_ASSERT_EQUAL(open_with_fault(&fixture, ENOSPC), RESULT_FULL);
    disk_reserve_close(fixture.options.reserve);
    state_fixture_deinit(&fixture);
}
