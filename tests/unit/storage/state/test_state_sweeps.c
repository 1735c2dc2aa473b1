/* test_state_sweeps.c -- operations on state files and backups, with each call failing in turn. */
#include <unistd.h>

#include "lib/unit.h"
#include "storage/offline/backup_file.h"
#include "storage/offline/offline.h"
#include "storage/state/state_bundle.h"
#include "storage/state/state_db.h"
#include "storage/state/state_save.h"
#include "unit/storage/fault_sweep.h"
#include "unit/storage/small_data.h"
#include "unit/storage/state/state_fixture.h"

static struct state_meta meta;
static uint8_t replica_state[STATE_REPLICA_STATE_BYTES_MAX];

static enum result write_changes(struct fixture *fixture)
{
    return small_state_write(fixture, "file", 2, "aAb1", 1);
}

static bool is_written(struct fixture *fixture, bool has_succeeded)
{
    return small_state_is(fixture, "file", "2:aAb1") == has_succeeded;
}

UNIT_TEST(state_sweeps, a_file_is_readable_only_if_all_of_it_was_written)
{
    struct sweep sweep = {.run = write_changes, .is_right = is_written, .fails_every_call = true};
    sweep_calls(&sweep, CALLS_OF_SQLITE, EIO);
}

static void make_file(struct fixture *fixture)
{
    small_state(fixture, "file", 5, "xXy1", 0);
}

static enum result verify_file(struct fixture *fixture)
{
    uint64_t bytes = 0;
    uint64_t hash = 0;
    enum result result = state_file_verify(small_path(fixture, "file"), &meta, replica_state);
    if (result == RESULT_OK) {
        result = state_file_hash(small_path(fixture, "file"), &bytes, &hash);
    }
    CU_ASSERT_EQUAL((off_t)bytes, result == RESULT_OK ? fixture_file_size(fixture, "file") : 0);
    return result;
}

UNIT_TEST(state_sweeps, a_file_that_cannot_be_read_is_not_called_whole_or_damaged)
{
    struct sweep sweep = {.prepare = make_file, .run = verify_file, .fails_every_call = true};
    sweep_all(&sweep);
    sweep_calls(&sweep, "read", EINTR);
}

static enum result verify_state(struct fixture *fixture)
{
    return offline_verify_state(fixture->directory, &meta, replica_state);
}

UNIT_TEST(state_sweeps, an_unreadable_file_of_changes_fails_the_whole_state)
{
    struct sweep sweep = {.prepare = small_state_in_three_files, .run = verify_state};
    sweep_all(&sweep);
}

static enum result settle(struct fixture *fixture)
{
    struct state_store_options owner = small_owner(fixture);
    return state_db_settle(&owner);
}

static bool is_empty_state(struct fixture *fixture, bool has_succeeded)
{
    return (has_succeeded || settle(fixture) == RESULT_OK) && small_state_is(fixture, NULL, "0:");
}

UNIT_TEST(state_sweeps, a_failed_first_start_can_be_repeated)
{
    sweep_all(
        &(struct sweep){.run = settle, .is_right = is_empty_state, .optional = "open unlink"});
}

static void make_state_with_wal(struct fixture *fixture)
{
    small_state(fixture, "state.db", 1, "a1", 0);
    small_state_with_wal(fixture, 2);
}

static bool keeps_the_wal_or_its_content(struct fixture *fixture, bool has_succeeded)
{
    return !(has_succeeded && small_exists(fixture, "state.db-wal")) &&
           small_state_is(fixture, NULL, "2:a1");
}

UNIT_TEST(state_sweeps, the_wal_of_an_old_version_is_folded_in_or_kept)
{
    sweep_all(&(struct sweep){
        .prepare = make_state_with_wal, .run = settle, .is_right = keeps_the_wal_or_its_content});
}

static void make_old_and_new_state(struct fixture *fixture)
{
    make_state_with_wal(fixture);
    small_state(fixture, "state.db.1-1", 3, "b3", 2);
    small_state(fixture, "state.db.2-2", 4, "c4", 3);
    make_file(fixture);
}

static enum result install(struct fixture *fixture)
{
    struct state_store_options owner = small_owner(fixture);
    owner.node_id++;
    CU_ASSERT_EQUAL(linkat(0, small_path(fixture, "file"), 0, small_path(fixture, "new"), 0), 0);
    return state_file_install(&owner, small_path(fixture, "new"));
}

static bool is_old_or_new_state(struct fixture *fixture, bool has_succeeded)
{
    if (small_exists(fixture, "new")) {
        return !has_succeeded && small_state_is(fixture, NULL, "4:a1b3c4");
    }
    struct state_db db;
    struct state_store_options owner = small_owner(fixture);
    bool source_is_unchanged = state_db_open_still(&db, small_path(fixture, "file")) == RESULT_OK &&
                               state_db_check_identity(&db, &owner) == RESULT_OK;
    state_db_close(&db, false);
    bool has_changes =
        small_exists(fixture, "state.db.1-1") || small_exists(fixture, "state.db.2-2");
    return source_is_unchanged && small_state_is(fixture, NULL, "5:xXy1") &&
           !(has_succeeded && has_changes);
}

UNIT_TEST(state_sweeps, an_install_leaves_the_old_state_or_the_new_one)
{
    sweep_all(&(struct sweep){.prepare = make_old_and_new_state,
                              .run = install,
                              .is_right = is_old_or_new_state,
                              .optional = "open unlink"});
}

static void find_files(struct fixture *fixture, struct state_files *files)
{
    (void)call_faults_off();
    CU_ASSERT_EQUAL(state_files_open(files, fixture->directory, NULL), RESULT_OK);
    call_faults_on();
}

static enum result merge(struct fixture *fixture)
{
    struct state_files files;
    struct state_tidy tidy;
    struct state_store_options owner = small_owner(fixture);
    find_files(fixture, &files);
    state_tidy_init(&tidy, &files, &owner);
    enum result result = state_fixture_merge_all(&tidy);
    CU_ASSERT_EQUAL(files.count, result == RESULT_OK ? 1 : 3);
    state_files_close(&files);
    return result;
}

static bool is_same_state(struct fixture *fixture, bool has_succeeded)
{
    return !small_exists(fixture, "state.merged.part") &&
           (call_faults_report()->failed != NULL || !small_exists(fixture, "state.db.2-2")) &&
           small_state_is(fixture, has_succeeded ? "state.db" : NULL, SMALL_STATE);
}

UNIT_TEST(state_sweeps, a_merge_never_changes_the_state)
{
    sweep_all(&(struct sweep){.prepare = small_state_in_three_files,
                              .may_stop = true,
                              .run = merge,
                              .is_right = is_same_state,
                              .optional = "open unlink"});
}

static void make_state_and_stale_files(struct fixture *fixture)
{
    small_state(fixture, "state.db", 1, "a1", 0);
    small_state(fixture, "state.db.1-1", 8, "z8", 7);
    small_state(fixture, "state.db.2-2", 9, "z9", 8);
}

static enum result save_in_two_files(struct fixture *fixture)
{
    struct state_files files;
    struct state_tidy tidy;
    struct state_save save;
    struct buf rows = {0};
    struct state_store_options owner = small_owner(fixture);
    meta = small_meta(fixture, 2);
    find_files(fixture, &files);
    state_tidy_init(&tidy, &files, &owner);
    state_save_init(&save, &files, &tidy, &owner);
    state_save_begin(&save);
    small_rows("c2b2", &rows);
    state_save_put(&save, buf_slice(&rows));
    enum result result = state_save_write(&save);
    result = result == RESULT_OK ? state_save_end(&save, &meta) : result;
    state_save_deinit(&save);
    state_files_close(&files);
    buf_deinit(&rows);
    return result;
}

static bool is_saved_whole_or_not(struct fixture *fixture, bool has_succeeded)
{
    return (small_state_is(fixture, NULL, "2:a1b2c2") && !small_exists(fixture, "state.db.1-1") &&
            !small_exists(fixture, "state.db.2-2")) ||
           (!has_succeeded && small_state_is(fixture, NULL, "1:a1"));
}

UNIT_TEST(state_sweeps, a_save_counts_whole_or_not_at_all)
{
    struct sweep sweep = {.prepare = make_state_and_stale_files,
                          .run = save_in_two_files,
                          .is_right = is_saved_whole_or_not,
                          .optional = "unlink"};
    sweep_calls(&sweep, CALLS_OF_SQLITE, ENOSPC);
    sweep.may_stop = true;
    sweep_calls(&sweep, "rename fsync unlink", EIO);
}

/* ---- Bundles ---- */

static enum result link_bundle(struct fixture *fixture)
{
    struct state_files files;
    struct state_copy copy;
    find_files(fixture, &files);
    enum result result = state_copy_begin(&copy, &files, small_path(fixture, "sent"), false);
    while (result == RESULT_BUSY) {
        result = state_copy_step(&copy);
    }
    state_files_close(&files);
    return result;
}

static bool has_all_names_or_none(struct fixture *fixture, bool has_succeeded)
{
    return small_exists(fixture, "sent") == has_succeeded &&
           small_exists(fixture, "sent.1") == has_succeeded &&
           small_exists(fixture, "sent.2") == has_succeeded;
}

UNIT_TEST(state_sweeps, a_bundle_gets_all_of_its_names_or_none)
{
    struct sweep sweep = {.prepare = small_state_in_three_files,
                          .run = link_bundle,
                          .is_right = has_all_names_or_none,
                          .fails_every_call = true};
    sweep_calls(&sweep, "link pread", EIO);
    sweep_calls(&sweep, "open", CALL_GETS_ZERO);
}

static void make_received_bundle(struct fixture *fixture)
{
    static const char *const names[] = {"state.db", "state.db.1-1", "state.db.2-2"};
    static char bytes[128 * 1024];
    small_state_in_three_files(fixture);
    FILE *out = fopen(small_path(fixture, "received"), "w");
    CU_ASSERT_PTR_NOT_NULL_FATAL(out);
    for (size_t i = 0; i < 3; i++) {
        size_t size = (size_t)fixture_file_size(fixture, names[i]);
        int descriptor = file_ownership_open(small_path(fixture, names[i]));
        CU_ASSERT(size <= sizeof(bytes) && read(descriptor, bytes, size) == (ssize_t)size &&
                  fwrite(bytes, 1, size, out) == size);
        file_ownership_release(descriptor);
    }
    CU_ASSERT_EQUAL(fclose(out), 0);
}

/* The indexes of the old base and of the received one. */
static uint64_t old_base;
static uint64_t new_base;

static void write_base(struct fixture *fixture, const char *name, uint64_t index)
{
    small_state(fixture, name, index, index == 0 ? "" : "a1", 0);
}

static void write_first_changes(struct fixture *fixture, const char *name, uint64_t index,
                                uint64_t base)
{
    const struct state_store_options owner = small_owner(fixture);
    const struct state_meta before = small_meta(fixture, base);
    const struct state_meta after = small_meta(fixture, index);
    const uint64_t stamp = state_meta_stamp(&before);
    struct state_db db;
    CU_ASSERT_EQUAL_FATAL(state_db_create(&db, small_path(fixture, name), &owner, after.layout, 0),
                          RESULT_OK);
    CU_ASSERT_EQUAL(state_db_finish(&db, &after, &stamp), RESULT_OK);
}

static void make_two_chains(struct fixture *fixture)
{
    write_base(fixture, "state.db", old_base);
    write_first_changes(fixture, "state.db.1-1", 2, old_base);
    small_state(fixture, "state.db.2-2", 3, "a3b3", 2);
    write_base(fixture, "new", new_base);
    write_first_changes(fixture, "new.1", 6, new_base);
    small_state(fixture, "new.2", 7, "a7c7", 6);
}

static enum result install_bundle(struct fixture *fixture)
{
    const struct state_store_options owner = small_owner(fixture);
    return state_bundle_install(&owner, small_path(fixture, "new"));
}

static bool has_either_chain(struct fixture *fixture, bool has_succeeded)
{
    const bool is_merged = new_base == 3; /* Its changes would also fit the old state. */
    if (!small_exists(fixture, "new") || (new_base == 0 && !small_exists(fixture, "new.1"))) {
        return small_state_is(fixture, NULL, "7:a7c7") &&
               small_exists(fixture, "state.db.4-4") != is_merged &&
               !(has_succeeded && small_exists(fixture, "state.db.2-2"));
    }
    return !has_succeeded && small_state_is(fixture, NULL, "3:a3b3");
}

UNIT_TEST(state_sweeps, an_installed_bundle_never_mixes_with_the_old_files)
{
    static const uint64_t bases[][2] = {{1, 5}, {0, 0}, {1, 3}};
    const struct sweep sweep = {.prepare = make_two_chains,
                                .run = install_bundle,
                                .is_right = has_either_chain,
                                .optional = "unlink",
                                .fails_every_call = true};
    for (size_t i = 0; i < sizeof(bases) / sizeof(bases[0]); i++) {
        old_base = bases[i][0];
        new_base = bases[i][1];
        sweep_calls(&sweep, "rename fsync unlink", EIO);
    }
}

static enum result merge_bundle(struct fixture *fixture)
{
    bool is_merged = false;
    enum result result = state_bundle_merge(small_path(fixture, "received"),
                                            small_path(fixture, "whole"), &is_merged);
    CU_ASSERT_EQUAL(is_merged, result == RESULT_OK);
    return result;
}

static bool is_whole_or_gone(struct fixture *fixture, bool has_succeeded)
{
    return has_succeeded ? small_state_is(fixture, "whole", SMALL_STATE)
                         : !small_exists(fixture, "whole");
}

UNIT_TEST(state_sweeps, a_received_bundle_is_merged_whole_or_leaves_nothing)
{
    struct sweep sweep = {.prepare = make_received_bundle,
                          .run = merge_bundle,
                          .is_right = is_whole_or_gone,
                          .optional = "open unlink",
                          .fails_every_call = true};
    sweep_calls(&sweep, CALLS_ON_FILES, EIO);
    sweep.fails_every_call = false;
    sweep_calls(&sweep, CALLS_OF_SQLITE, EIO);
    sweep_calls(&sweep, "open", CALL_GETS_ZERO);
}

/* ---- Backups ---- */

#define OLDER "quorum-1970-01-01T00-00-01Z-1.db"
#define NEWER "quorum-1970-01-01T00-00-02Z-2.db"

static void make_backups(struct fixture *fixture)
{
    small_state(fixture, OLDER, 1, "a1b1d1xXyY", 0);
    small_state(fixture, NEWER, 2, "a2c2d1xXyY", 0);
}

static enum result shrink(struct fixture *fixture)
{
    struct backup_series series;
    enum result result = backup_series_open(&series, fixture->directory);
    result = result == RESULT_OK ? backup_file_shrink(&series, 0) : result;
    backup_series_close(&series);
    return result;
}

static enum result copy_older(struct fixture *fixture)
{
    return backup_file_copy(small_path(fixture, OLDER), small_path(fixture, "copy"));
}

static bool is_copied(struct fixture *fixture, bool has_succeeded)
{
    return !has_succeeded || small_state_is(fixture, "copy", "1:a1b1d1xXyY");
}

static bool is_same_backup(struct fixture *fixture, bool has_succeeded)
{
    bool is_small = fixture_file_size(fixture, OLDER) < fixture_file_size(fixture, NEWER);
    if (!is_small) {
        return !has_succeeded && small_state_is(fixture, OLDER, "1:a1b1d1xXyY");
    }
    return copy_older(fixture) == RESULT_OK && is_copied(fixture, true);
}

/* A later backup that cannot be read counts as missing, and is looked for once more. */
UNIT_TEST(state_sweeps, a_backup_keeps_its_data_when_shrinking_fails)
{
    sweep_all(&(struct sweep){.prepare = make_backups,
                              .run = shrink,
                              .is_right = is_same_backup,
                              .optional = "open unlink",
                              .otherwise = RESULT_CORRUPT,
                              .later_calls_max = UINT32_MAX});
}

static void make_difference(struct fixture *fixture)
{
    make_backups(fixture);
    CU_ASSERT_EQUAL(shrink(fixture), RESULT_OK);
}

UNIT_TEST(state_sweeps, a_difference_is_copied_whole_or_the_copy_fails)
{
    sweep_all(&(struct sweep){.prepare = make_difference,
                              .run = copy_older,
                              .is_right = is_copied,
                              .optional = "open unlink",
                              .otherwise = RESULT_CORRUPT});
}
