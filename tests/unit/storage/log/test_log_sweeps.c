/* test_log_sweeps.c -- operations on the log and on a directory at rest, with each call failing in
 * turn. */
#include "lib/unit.h"
#include "storage/file/data_dir.h"
#include "storage/log/kept_log.h"
#include "storage/offline/damaged_dir.h"
#include "storage/offline/offline.h"
#include "storage/offline/offline_past.h"
#include "unit/storage/fault_sweep.h"
#include "unit/storage/small_data.h"

/* Opening looks for the first row even if the state row could not be read. */
enum { LATER_CALLS = 2 };

static enum result start(struct fixture *fixture)
{
    fixture->options.promise_ms = 500;
    enum result result = fixture_open(fixture);
    (void)call_faults_off();
    fixture_close(fixture);
    return result;
}

static bool starts_empty(struct fixture *fixture, bool has_succeeded)
{
    return (has_succeeded || start(fixture) == RESULT_OK) && small_log_is(fixture->directory, "");
}

UNIT_TEST(log_sweeps, a_failed_first_start_can_be_repeated)
{
    sweep_all(
        &(struct sweep){.run = start, .is_right = starts_empty, .later_calls_max = LATER_CALLS});
}

static void make_three_files(struct fixture *fixture)
{
    small_log(fixture, "a#|bc|");
}

static bool is_unchanged(struct fixture *fixture, bool has_succeeded)
{
    (void)has_succeeded;
    return small_log_is(fixture->directory, "a#bc");
}

UNIT_TEST(log_sweeps, a_failed_start_keeps_every_entry)
{
    sweep_all(&(struct sweep){.prepare = make_three_files,
                              .run = start,
                              .is_right = is_unchanged,
                              .later_calls_max = LATER_CALLS});
}

static void make_closed_log(struct fixture *fixture)
{
    small_log(fixture, "a#bc");
    CU_ASSERT_EQUAL(start(fixture), RESULT_OK);
}

static enum result read_log(struct fixture *fixture)
{
    struct offline_summary summary;
    uint64_t good_index = 0;
    enum result result = offline_read_log(fixture->directory, &summary, &good_index, NULL, NULL);
    CU_ASSERT(result != RESULT_OK || good_index == 4);
    return result;
}

UNIT_TEST(log_sweeps, a_log_that_cannot_be_read_is_not_called_whole_or_damaged)
{
    sweep_all(&(struct sweep){.prepare = make_closed_log,
                              .run = read_log,
                              .optional = "unlink",
                              .later_calls_max = LATER_CALLS});
}

static void open_log(struct fixture *fixture, struct raft_db *db)
{
    (void)call_faults_off();
    CU_ASSERT_EQUAL(small_log_open(fixture, db), RESULT_OK);
    call_faults_on();
}

static enum result overwrite(struct fixture *fixture)
{
    struct raft_db db;
    struct raft_entry entries[4];
    uint32_t count = 4;
    open_log(fixture, &db);
    raft_db_full_close(&db.full[1]);
    enum result result = raft_db_read_some(&db, 1, UINT64_MAX, entries, &count);
    CU_ASSERT_EQUAL(count == 4, result == RESULT_OK);
    while (count > 0) {
        blob_release(entries[--count].payload);
    }
    raft_db_full_close(&db.full[1]);
    result = result == RESULT_OK ? small_log_put(fixture, &db, 4, "xy") : result;
    raft_db_close(&db, false);
    return result;
}

static bool is_overwritten(struct fixture *fixture, bool has_succeeded)
{
    return small_log_is(fixture->directory, has_succeeded ? "a#bxy" : "a#bc");
}

UNIT_TEST(log_sweeps, entries_of_a_full_file_are_replaced_in_one_transaction)
{
    struct sweep sweep = {.prepare = make_three_files,
                          .run = overwrite,
                          .is_right = is_overwritten,
                          .fails_every_call = true};
    sweep_calls(&sweep, CALLS_OF_SQLITE, EIO);
}

/* ---- From file to file ---- */

static void make_log_with_spare_wal(struct fixture *fixture)
{
    small_log(fixture, "a#bc");
    small_write_text(fixture, "raft.db.9-wal", "the frames of a file that is gone");
}

static enum result change_file(struct fixture *fixture)
{
    struct raft_db db;
    open_log(fixture, &db);
    db.promise_ms = 500;
    enum result result = small_log_next_file(&db, 10000);
    if (result == RESULT_FULL && !raft_db_has_next(&db)) {
        CU_ASSERT(!small_exists(fixture, "raft.db.1") && !small_exists(fixture, "raft.db.1.new") &&
                  !small_exists(fixture, "raft.db.1-wal"));
    }
    raft_db_close(&db, false);
    return result;
}

static bool goes_on_unchanged(struct fixture *fixture, bool has_succeeded)
{
    return (!has_succeeded || fixture_file_size(fixture, "raft.db.1-wal") >= 10000) &&
           is_unchanged(fixture, has_succeeded);
}

static const struct sweep change_of_file = {
    .prepare = make_log_with_spare_wal, .run = change_file, .is_right = goes_on_unchanged};

UNIT_TEST(log_sweeps, without_room_the_next_file_is_given_up)
{
    sweep_calls(&change_of_file, CALLS_OF_SQLITE, ENOSPC);
}

UNIT_TEST(log_sweeps, nothing_more_is_written_to_a_next_file_that_found_no_room)
{
    struct sweep sweep = change_of_file;
    sweep.ends_at_once = true;
    sweep_calls(&sweep, "pwrite rename", ENOSPC);
    sweep_calls(&sweep, "pwrite", EDQUOT);
}

UNIT_TEST(log_sweeps, the_next_file_is_made_despite_interrupted_writes)
{
    sweep_calls(&change_of_file, "pwrite", EINTR);
    sweep_calls(&change_of_file, "open", CALL_GETS_ZERO);
}

UNIT_TEST(log_sweeps, an_error_of_the_disk_under_the_next_file_stops_the_process)
{
    struct sweep sweep = change_of_file;
    sweep.may_stop = true;
    sweep.optional = "open";
    sweep_calls(&sweep, CALLS_ON_FILES, EIO);
}

static enum result compact(struct fixture *fixture)
{
    struct raft_db db;
    open_log(fixture, &db);
    enum result result = small_log_compact(&db, 4);
    CU_ASSERT_EQUAL(db.full_count, result == RESULT_OK ? 0 : 2);
    raft_db_close(&db, false);
    return result;
}

static bool is_compacted_or_not(struct fixture *fixture, bool has_succeeded)
{
    bool has_old_files = small_exists(fixture, "raft.db.1") || small_exists(fixture, "raft.db-wal");
    return !(has_succeeded && has_old_files) && (small_log_is(fixture->directory, "") ||
                                                 (!has_succeeded && is_unchanged(fixture, false)));
}

UNIT_TEST(log_sweeps, old_files_go_or_the_log_stays_readable)
{
    struct sweep sweep = {
        .prepare = make_three_files, .run = compact, .is_right = is_compacted_or_not};
    sweep_calls(&sweep, CALLS_OF_SQLITE, ENOSPC);
    sweep_calls(&sweep, "rename", ENOSPC);
    sweep.may_stop = true;
    sweep_calls(&sweep, CALLS_ON_FILES, EIO);
}

/* ---- Directories at rest ---- */

static void make_past(struct fixture *fixture)
{
    small_log(fixture, "ab|c|d<#|e|f!");
    small_state(fixture, "backup", 1, "a1", 0);
}

static enum result check_span(struct fixture *fixture)
{
    struct state_meta meta = small_meta(fixture, 1);
    return offline_check_span(&(struct offline_span){fixture->directory, &meta, 7});
}

UNIT_TEST(log_sweeps, an_unreadable_past_is_not_taken_for_a_gap)
{
    struct sweep sweep = {.prepare = make_past, .run = check_span, .later_calls_max = LATER_CALLS};
    sweep_calls(&sweep, CALLS_OF_SQLITE, EIO);
    sweep_calls(&sweep, "flock", EIO);
}

static void make_backup(struct fixture *fixture)
{
    small_state(fixture, "backup", 1, "a1", 0);
}

static enum result restore(struct fixture *fixture)
{
    char directory[FIXTURE_PATH_BYTES + 8];
    struct state_meta meta;
    (void)snprintf(directory, sizeof(directory), "%s/new", fixture->directory);
    struct offline_restore options = {.directory = directory,
                                      .state_path = small_path(fixture, "backup"),
                                      .member = fixture->bootstrap.members[0],
                                      .cluster_id = {9}};
    options.member.disk_id = 5;
    return offline_restore(&options, &meta);
}

static bool is_restored_or_cannot_start(struct fixture *fixture, bool has_succeeded)
{
    bool is_marked = small_exists(fixture, "new/" DATA_DIR_RESTORING);
    if (!has_succeeded && (is_marked || !small_exists(fixture, "new/raft.db"))) {
        return true;
    }
    return !is_marked && small_log_is(small_path(fixture, "new"), "") &&
           small_state_is(fixture, "new/state.db", "1:a1");
}

UNIT_TEST(log_sweeps, a_restore_is_complete_or_leaves_no_log_to_start_from)
{
    struct sweep sweep = {.prepare = make_backup,
                          .run = restore,
                          .is_right = is_restored_or_cannot_start,
                          .later_calls_max = LATER_CALLS};
    sweep_calls(&sweep, "connect exec checkpoint step", EIO);
    sweep_calls(&sweep, "fsync rename mkdir rmdir flock", EIO);
}

static void make_node(struct fixture *fixture)
{
    small_log(fixture, "a#|bc");
    small_state(fixture, "state.db", 1, "a1", 0);
}

static enum result recover(struct fixture *fixture)
{
    static const uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES] = {9};
    struct offline_recovered recovered = {.index = 0};
    enum result result = offline_recover(fixture->directory, cluster_id, &recovered);
    CU_ASSERT_EQUAL(recovered.index, result == RESULT_OK ? 5 : 0);
    return result;
}

static bool is_old_or_new_log(struct fixture *fixture, bool has_succeeded)
{
    return small_log_is(fixture->directory, "a#bc#") ||
           (!has_succeeded && is_unchanged(fixture, false));
}

UNIT_TEST(log_sweeps, a_recovery_leaves_the_old_log_or_the_new_one)
{
    struct sweep sweep = {.prepare = make_node,
                          .run = recover,
                          .is_right = is_old_or_new_log,
                          .later_calls_max = LATER_CALLS};
    sweep_calls(&sweep, CALLS_OF_SQLITE, ENOSPC);
}

static enum result set_aside(struct fixture *fixture)
{
    struct raft_configuration bootstrap = {.members_count = 0};
    enum result result = damaged_dir_recover(&fixture->options, &bootstrap);
    CU_ASSERT_EQUAL(bootstrap.members_count, result == RESULT_OK ? 3 : 0);
    return result;
}

/* raft.db has the newest membership. */
static bool moves_the_membership_last(struct fixture *fixture, bool has_succeeded)
{
    bool has_others = small_exists(fixture, "state.db") || small_exists(fixture, "raft.db.1") ||
                      small_exists(fixture, "raft.db.2");
    return small_exists(fixture, "raft.db") ? !has_succeeded : !has_others;
}

static void make_node_of_three_files(struct fixture *fixture)
{
    make_three_files(fixture);
    small_state(fixture, "state.db", 1, "a1", 0);
}

UNIT_TEST(log_sweeps, the_file_with_the_membership_is_set_aside_last)
{
    struct sweep sweep = {.prepare = make_node_of_three_files,
                          .run = set_aside,
                          .is_right = moves_the_membership_last,
                          .optional = "opendir",
                          .fails_every_call = true};
    sweep_calls(&sweep, "opendir mkdir rename fsync", EIO);
}

static enum result keep(struct fixture *fixture)
{
    struct kept_log kept;
    kept_log_open(&kept, fixture->directory);
    kept.is_on = true;
    kept_log_take(&kept, fixture->directory, 1);
    enum result result = kept.files.count == 1 ? RESULT_OK : RESULT_IO;
    kept_log_close(&kept);
    return result;
}

static bool is_never_kept_without_wal(struct fixture *fixture, bool has_succeeded)
{
    return small_exists(fixture, "kept-log/raft.db.1")
               ? small_exists(fixture, "kept-log/raft.db.1-wal")
               : !has_succeeded;
}

UNIT_TEST(log_sweeps, a_file_counts_as_kept_only_if_it_and_its_wal_are_durable)
{
    sweep_all(&(struct sweep){
        .prepare = make_three_files, .run = keep, .is_right = is_never_kept_without_wal});
}
