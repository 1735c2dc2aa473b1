/* test_state_names.c -- which files make a state, and the second names that they get. */
#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/unit.h"
#include "storage/state/state_bundle.h"
#include "storage/state/state_merge.h"
#include "storage/state/state_store.h"
#include "unit/storage/fault_sweep.h"
#include "unit/storage/small_data.h"

static struct fixture fixture;

static const char *at(const char *name)
{
    return small_path(&fixture, name);
}

static enum result count_name(const char *name, void *context)
{
    (void)name;
    ++*(int *)context;
    return RESULT_OK;
}

UNIT_TEST(state_names, only_the_exact_name_of_changes_counts)
{
    static const char *const others[] = {"state.db",     "state.db.0-0",  "state.db.0-1",
                                         "state.db.3-2", "state.db.01-2", "state.db.1-2.part",
                                         "state.db.1",   "state.db.1-"};
    int count = 0;
    fixture_init(&fixture);
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        small_write_text(&fixture, others[i], "");
    }
    small_write_text(&fixture, "state.db.1-1", "");
    small_write_text(&fixture, "state.db.2-9", "");
    CU_ASSERT_EQUAL(state_files_each(fixture.directory, count_name, &count), RESULT_OK);
    CU_ASSERT_EQUAL(count, 2);
    fixture_deinit(&fixture);
}

UNIT_TEST(state_names, a_merged_file_hides_those_that_it_was_made_from)
{
    static const char *const hidden[] = {"state.db.1-1", "state.db.1-2", "state.db.3-3"};
    for (int merged_first = 0; merged_first < 2; merged_first++) {
        struct state_files files;
        fixture_init(&fixture);
        small_state(&fixture, "state.db", 1, "a1", 0);
        small_state(&fixture, merged_first ? "state.db.1-3" : "merged", 4, "a4", 1);
        for (size_t i = 0; i < 3; i++) {
            small_write_text(&fixture, hidden[i], "never read");
        }
        CU_ASSERT(merged_first || rename(at("merged"), at("state.db.1-3")) == 0);
        small_state(&fixture, "state.db.4-4", 5, "b5", 4);
        small_state(&fixture, "state.db.5-5", 9, "c9", 8);
        CU_ASSERT_EQUAL(state_files_open(&files, fixture.directory, NULL), RESULT_OK);
        CU_ASSERT(files.count == 3 && files.stale_count == 4 && files.next_number == 6);
        CU_ASSERT_EQUAL(state_files_remove_stale(&files), RESULT_OK);
        CU_ASSERT(!small_exists(&fixture, "state.db.3-3") &&
                  small_state_is(&fixture, NULL, "5:a4b5"));
        state_files_close(&files);
        fixture_deinit(&fixture);
    }
}

UNIT_TEST(state_names, changes_in_the_place_of_the_base_are_damage)
{
    struct state_files files;
    struct state_meta meta;
    uint8_t replica_state[STATE_REPLICA_STATE_BYTES_MAX];
    fixture_init(&fixture);
    small_state(&fixture, "state.db", 2, "a1", 1);
    CU_ASSERT_EQUAL(state_files_open(&files, fixture.directory, NULL), RESULT_CORRUPT);
    CU_ASSERT(fixture_message_has("it holds only incremental changes"));
    state_files_close(&files);
    CU_ASSERT_EQUAL(state_file_verify(at("state.db"), &meta, replica_state), RESULT_CORRUPT);
    CU_ASSERT(fixture_message_has("changes, not a full snapshot"));
    fixture_deinit(&fixture);
}

UNIT_TEST(state_names, a_file_is_copied_where_it_cannot_be_linked)
{
    static const int errors[] = {EPERM, EOPNOTSUPP, EXDEV, EMLINK, ENOSYS};
    fixture_init(&fixture);
    small_write_text(&fixture, "from", "text");
    for (size_t i = 0; i < sizeof(errors) / sizeof(errors[0]); i++) {
        call_faults_arm((struct call_fault){.calls = "link", .error = errors[i]});
        CU_ASSERT_EQUAL(state_file_link(at("from"), at("to")), RESULT_OK);
        CU_ASSERT_STRING_EQUAL(small_read_text(&fixture, "to"), "text");
        CU_ASSERT_EQUAL(state_file_link(at("from"), at("to")), RESULT_EXISTS);
        CU_ASSERT_EQUAL(unlink(at("to")), 0);
    }
    static const char *const calls[] = {"link write", "link rename"};
    for (size_t i = 0; i < 2; i++) {
        call_faults_arm((struct call_fault){.calls = calls[i], .error = EPERM, .is_lasting = true});
        CU_ASSERT_EQUAL(state_file_link(at("from"), at("to")), RESULT_IO);
        CU_ASSERT(!small_exists(&fixture, "to") && !small_exists(&fixture, "to.part"));
    }
    (void)call_faults_off();
    fixture_deinit(&fixture);
}

UNIT_TEST(state_names, a_second_name_that_cannot_be_flushed_is_removed)
{
    fixture_init(&fixture);
    small_write_text(&fixture, "from", "text");
    call_faults_arm((struct call_fault){.calls = "fsync", .error = EIO});
    CU_ASSERT_EQUAL(state_file_link(at("from"), at("to")), RESULT_IO);
    CU_ASSERT_FALSE(small_exists(&fixture, "to"));
    CU_ASSERT_EQUAL(state_file_link(at("from"), at("to")), RESULT_OK);
    fixture_deinit(&fixture);
}

UNIT_TEST(state_names, an_install_drops_the_wal_of_a_damaged_state)
{
    fixture_init(&fixture);
    struct state_store_options owner = small_owner(&fixture);
    small_write_text(&fixture, "state.db", "this is no database, however long its text may be");
    small_write_text(&fixture, "state.db-wal", "nor is this a write-ahead log");
    small_state(&fixture, "new", 5, "x1", 0);
    CU_ASSERT_EQUAL(state_file_install(&owner, at("new")), RESULT_OK);
    CU_ASSERT(!small_exists(&fixture, "state.db-wal") && small_state_is(&fixture, NULL, "5:x1"));
    fixture_deinit(&fixture);
}

UNIT_TEST(state_names, a_start_leaves_a_settled_file_untouched)
{
    struct stat before;
    struct stat after;
    fixture_init(&fixture);
    struct state_store_options owner = small_owner(&fixture);
    small_state(&fixture, "state.db", 5, "x1", 0);
    CU_ASSERT_EQUAL(utimensat(0, at("state.db"), (struct timespec[]){{1, 0}, {1, 0}}, 0), 0);
    CU_ASSERT_EQUAL(stat(at("state.db"), &before), 0);
    CU_ASSERT_EQUAL(state_db_settle(&owner), RESULT_OK);
    CU_ASSERT(stat(at("state.db"), &after) == 0 && after.st_mtime == before.st_mtime);
    fixture_deinit(&fixture);
}

/* ---- Bundles ---- */

static void write_bundle(void)
{
    static const char *const names[] = {"b", "b.1", "b.2", "b.3", "b.4", "b.5"};
    static const char *const texts[] = {"ab", "cd", "ef", "gh", "ij", "kl"};
    fixture_init(&fixture);
    for (size_t i = 0; i < 6; i++) {
        small_write_text(&fixture, names[i], texts[i]);
    }
}

UNIT_TEST(state_names, a_bundle_reads_as_one_file_up_to_its_end)
{
    uint8_t bytes[16];
    write_bundle();
    int descriptors = sweep_open_descriptors();
    struct state_bundle *bundle = state_bundle_open(at("b"));
    CU_ASSERT_PTR_NOT_NULL_FATAL(bundle);
    CU_ASSERT(sweep_open_descriptors() - descriptors <= 4);
    CU_ASSERT_EQUAL(state_bundle_bytes(at("b")), 12);
    for (uint64_t offset = 0; offset < 12; offset++) {
        CU_ASSERT(state_bundle_read(bundle, offset, bytes, 12 - offset));
        CU_ASSERT_EQUAL(memcmp(bytes, &"abcdefghijkl"[offset], 12 - offset), 0);
        CU_ASSERT(!state_bundle_read(bundle, offset, bytes, 13 - offset) && errno == ENODATA);
    }
    call_faults_arm((struct call_fault){.calls = "open", .error = CALL_GETS_ZERO});
    CU_ASSERT(state_bundle_read(bundle, 8, bytes, 2));
    call_faults_arm((struct call_fault){.calls = "fstat", .error = EIO});
    CU_ASSERT(!state_bundle_read(bundle, 8, bytes, 2) && errno == EIO);
    (void)call_faults_off();
    state_bundle_close(bundle);
    fixture_deinit(&fixture);
}

UNIT_TEST(state_names, a_bundle_needs_only_the_names_of_the_later_files_that_are_read)
{
    uint8_t bytes[2];
    write_bundle();
    call_faults_arm((struct call_fault){.calls = "open", .error = CALL_GETS_ZERO});
    struct state_bundle *bundle = state_bundle_open(at("b"));
    CU_ASSERT_PTR_NOT_NULL_FATAL(bundle);
    CU_ASSERT(unlink(at("b")) == 0 && rename(at("b.4"), at("away")) == 0);
    CU_ASSERT(state_bundle_read(bundle, 0, bytes, 2) && state_bundle_read(bundle, 6, bytes, 2));
    CU_ASSERT(state_bundle_read(bundle, 10, bytes, 2));
    CU_ASSERT(!state_bundle_read(bundle, 8, bytes, 2) && errno == ENOENT);
    small_write_text(&fixture, "b.4", "xy");
    CU_ASSERT(!state_bundle_read(bundle, 8, bytes, 2) && errno == ESTALE);
    state_bundle_close(bundle);
    CU_ASSERT(state_bundle_open(at("b")) == NULL && errno == ENOENT);
    small_write_text(&fixture, "b", "ab");
    call_faults_arm((struct call_fault){.calls = "open", .error = EMFILE, .skip = 2});
    CU_ASSERT(state_bundle_open(at("b")) == NULL && errno == EMFILE);
    (void)call_faults_off();
    fixture_deinit(&fixture);
}

UNIT_TEST(state_names, unlinking_a_bundle_spares_other_files)
{
    static const char *const others[] = {"b", "c.1", "b-1", "b.0", "b.part", "b."};
    write_bundle();
    small_write_text(&fixture, "b.9", "");
    for (size_t i = 0; i < 6; i++) {
        small_write_text(&fixture, others[i], "");
    }
    state_bundle_unlink_changes(at("none/b"));
    state_bundle_unlink_changes(at("b"));
    CU_ASSERT(!small_exists(&fixture, "b.1") && !small_exists(&fixture, "b.9"));
    for (size_t i = 0; i < 6; i++) {
        CU_ASSERT(small_exists(&fixture, others[i]));
    }
    fixture_deinit(&fixture);
}

UNIT_TEST(state_names, moving_a_bundle_frees_its_names_even_if_a_rename_fails)
{
    write_bundle();
    state_bundle_move(at("b"), at("c"));
    CU_ASSERT(state_bundle_bytes(at("c")) == 12 && fixture_messages()[0] == '\0');
    state_bundle_move(at("c"), at("none/d"));
    CU_ASSERT(!small_exists(&fixture, "c") && !small_exists(&fixture, "c.5"));
    small_write_text(&fixture, "e", "ab");
    call_faults_arm((struct call_fault){.calls = "rename", .error = EIO});
    state_bundle_move(at("e"), at("f"));
    CU_ASSERT(call_faults_logged("cannot rename") && !small_exists(&fixture, "e"));
    (void)call_faults_off();
    fixture_deinit(&fixture);
}

UNIT_TEST(state_names, a_bundle_does_not_replace_a_file_of_its_name)
{
    struct state_files files;
    fixture_init(&fixture);
    small_state_in_three_files(&fixture);
    small_write_text(&fixture, "b", "text");
    CU_ASSERT_EQUAL(state_files_open(&files, fixture.directory, NULL), RESULT_OK);
    CU_ASSERT_EQUAL(state_bundle_link(&files, at("b")), RESULT_EXISTS);
    CU_ASSERT_STRING_EQUAL(small_read_text(&fixture, "b"), "text");
    state_files_close(&files);
    fixture_deinit(&fixture);
}

UNIT_TEST(state_names, a_bundle_of_one_state_file_needs_no_merge)
{
    bool is_merged = true;
    fixture_init(&fixture);
    small_state(&fixture, "one", 1, "a1", 0);
    FILE *file = fopen(at("one"), "a");
    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    CU_ASSERT(fputs("these bytes follow it, and are no file of SQLite", file) >= 0);
    CU_ASSERT_EQUAL(fclose(file), 0);
    small_write_text(&fixture, "whole", "left over");
    call_faults_arm((struct call_fault){.calls = CALLS_OF_SQLITE, .error = EIO});
    CU_ASSERT_EQUAL(state_bundle_merge(at("one"), at("whole"), &is_merged), RESULT_OK);
    (void)call_faults_off();
    CU_ASSERT(!is_merged && !small_exists(&fixture, "whole"));
    fixture_deinit(&fixture);
}

/* ---- Files without a descriptor of their own ---- */

static void make_many_files(void)
{
    fixture_init(&fixture);
    small_state(&fixture, "state.db", 1, "a1", 0);
    for (unsigned i = 1; i < 11; i++) {
        char name[32];
        (void)snprintf(name, sizeof(name), "state.db.%u-%u", i, i);
        small_state(&fixture, name, i + 1, "bB", i);
    }
}

UNIT_TEST(state_names, a_merge_of_many_files_keeps_only_the_first_eight_open)
{
    struct state_files files;
    struct state_merge *merge = NULL;
    make_many_files();
    CU_ASSERT_EQUAL(state_files_open(&files, fixture.directory, NULL), RESULT_OK);
    int descriptors = sweep_open_descriptors();
    CU_ASSERT_EQUAL_FATAL(state_merge_open(&files, 0, 10, &merge), RESULT_OK);
    CU_ASSERT_EQUAL(sweep_open_descriptors() - descriptors, 8);
    state_merge_close(merge);
    CU_ASSERT_EQUAL(unlink(at("state.db.10-10")), 0);
    CU_ASSERT_EQUAL(state_merge_verify(&files), RESULT_IO);
    CU_ASSERT(fixture_message_has(strerror(ENOENT)));
    state_files_close(&files);
    fixture_deinit(&fixture);
}

UNIT_TEST(state_names, every_file_must_be_of_this_node)
{
    static const char *const names[] = {"state.db", "state.db.1-1"};
    for (size_t i = 0; i < 2; i++) {
        struct state_db db;
        struct state_files files;
        fixture_init(&fixture);
        small_state_in_three_files(&fixture);
        struct state_store_options owner = small_owner(&fixture);
        owner.node_id++;
        CU_ASSERT(state_db_open_file(&db, at(names[i])) == RESULT_OK &&
                  state_db_put_identity(&db, &owner) == RESULT_OK);
        state_db_close(&db, true);
        owner.node_id--;
        CU_ASSERT_EQUAL(state_files_open(&files, fixture.directory, &owner), RESULT_IDENTITY);
        CU_ASSERT(files.count == i && files.stale_count == 0);
        state_files_close(&files);
        fixture_deinit(&fixture);
    }
}

static enum result refuse_name(const char *name, void *context)
{
    (void)count_name(name, context);
    return RESULT_IO;
}

UNIT_TEST(state_names, a_failure_ends_the_walk_over_the_changes)
{
    int count = 0;
    fixture_init(&fixture);
    small_write_text(&fixture, "state.db.1-1", "");
    small_write_text(&fixture, "state.db.2-2", "");
    CU_ASSERT(state_files_each(fixture.directory, refuse_name, &count) == RESULT_IO && count == 1);
    fixture_deinit(&fixture);
}

UNIT_TEST(state_names, a_file_with_one_name_is_installed_without_a_copy)
{
    struct stat before;
    struct stat after;
    fixture_init(&fixture);
    struct state_store_options owner = small_owner(&fixture);
    small_state(&fixture, "new", 5, "x1", 0);
    fixture_sql_on(&fixture, "new", "PRAGMA journal_mode = WAL");
    CU_ASSERT_EQUAL(stat(at("new"), &before), 0);
    CU_ASSERT_EQUAL(state_file_install(&owner, at("new")), RESULT_OK);
    CU_ASSERT(stat(at("state.db"), &after) == 0 && after.st_ino == before.st_ino);
    CU_ASSERT_EQUAL(small_read_text(&fixture, "state.db")[18], 1); /* SQLite's mark: no WAL */
    fixture_deinit(&fixture);
}

UNIT_TEST(state_names, a_replaced_file_is_freed_in_steps_or_closed)
{
    fixture_init(&fixture);
    small_write_text(&fixture, "new", "text");
    small_write_text(&fixture, "old", "");
    CU_ASSERT_EQUAL(truncate(at("old"), 3 * 1024 * 1024), 0);
    call_faults_arm((struct call_fault){.calls = "open", .error = CALL_GETS_ZERO});
    CU_ASSERT_EQUAL(state_file_put_in_place(at("none"), at("old")), RESULT_IO);
    CU_ASSERT_FALSE(call_faults_report()->holds_zero);
    bool has_leases = file_ownership_may_reuse(at("old"));
    call_faults_arm((struct call_fault){.calls = "ftruncate"});
    CU_ASSERT_EQUAL(state_file_put_in_place(at("new"), at("old")), RESULT_OK);
    CU_ASSERT_EQUAL(call_faults_report()->calls > 0, has_leases);
    fixture_deinit(&fixture);
}

UNIT_TEST(state_names, a_file_that_is_opened_for_each_read_may_be_a_part_of_another)
{
    struct state_db db;
    struct state_cursor cursor;
    fixture_init(&fixture);
    small_state(&fixture, "file", 5, "x1", 0);
    struct still_span span = {0, (uint64_t)fixture_file_size(&fixture, "file")};
    CU_ASSERT_EQUAL(state_db_open_per_read(&db, at("file"), span), RESULT_OK);
    CU_ASSERT_EQUAL(rename(at("file"), at("away")), 0);
    CU_ASSERT_EQUAL(state_cursor_begin(&cursor, &db), RESULT_IO);
    CU_ASSERT(fixture_message_has(strerror(ENOENT)));
    state_cursor_end(&cursor);
    state_db_close(&db, false);
    span.bytes /= 2;
    CU_ASSERT_EQUAL(state_db_open_per_read(&db, at("away"), span), RESULT_CORRUPT);
    state_db_close(&db, false);
    fixture_deinit(&fixture);
}
