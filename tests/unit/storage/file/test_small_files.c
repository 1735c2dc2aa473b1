/* test_small_files.c -- copies and bundles of files, received snapshots and the names of backups,
 * when something is missing, damaged or in the way. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/hash.h"
#include "lib/unit.h"
#include "lib/unit_log.h"
#include "storage/file/file_copy.h"
#include "storage/offline/backup_series.h"
#include "storage/state/state_bundle.h"
#include "storage/transfer/received_file.h"
#include "storage/transfer/snapshot_note.h"
#include "unit/storage/fixture.h"

static struct fixture fixture;

static void make_file(const char *name, const char *text)
{
    FILE *file = fopen(fixture_path(&fixture, name), "we");
    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    (void)fputs(text, file);
    CU_ASSERT_EQUAL(fclose(file), 0);
}

static enum result copy(const char *from, const char *to)
{
    char from_path[PATH_MAX];
    (void)snprintf(from_path, sizeof(from_path), "%s", fixture_path(&fixture, from));
    fixture_clear_messages();
    return file_copy(from_path, fixture_path(&fixture, to));
}

UNIT_TEST(file_copy, names_the_step_that_failed)
{
    uint8_t bytes[4];
    fixture_init(&fixture);
    make_file("a", "abc");
    CU_ASSERT(copy("none", "b") == RESULT_IO && fixture_message_has("cannot open"));
    CU_ASSERT(copy("a", "none/b") == RESULT_IO && fixture_message_has("cannot create"));
    CU_ASSERT_EQUAL(copy("a", "b"), RESULT_OK);
    int file = open(fixture_path(&fixture, "b"), O_RDONLY);
    CU_ASSERT(file_read_at(file, 1, bytes, 2) && memcmp(bytes, "bc", 2) == 0);
    CU_ASSERT(!file_read_at(file, 1, bytes, 3) && errno == ENODATA);
    (void)close(file);
    CU_ASSERT(!file_read_at(-1, 0, bytes, 1) && errno == EBADF);
    CU_ASSERT_EQUAL(file_copy_open(-1, "closed", fixture_path(&fixture, "c")), RESULT_IO);
    CU_ASSERT(fixture_message_has("cannot read closed"));
    fixture_deinit(&fixture);
}

UNIT_TEST(snapshot_note, is_not_trusted_with_any_byte_damaged)
{
    const struct snapshot_kept kept = {.index = 9, .term = 2, .bytes = 100, .have = 50};
    fixture_init(&fixture);
    unit_log_keep(LOGGER_WARNING);
    snapshot_note_write(fixture_path(&fixture, "note"), &kept);
    snapshot_note_write(fixture_path(&fixture, "none/note"), &kept);
    CU_ASSERT_EQUAL(unit_log_count_kept("cannot write"), 1);
    CU_ASSERT_EQUAL(snapshot_note_read(fixture_path(&fixture, "note")).have, 50);
    for (off_t offset = 0; offset < fixture_file_size(&fixture, "note"); offset++) {
        fixture_flip_byte(&fixture, "note", offset);
        CU_ASSERT_EQUAL(snapshot_note_read(fixture_path(&fixture, "note")).index, 0);
        fixture_flip_byte(&fixture, "note", offset);
    }
    fixture_deinit(&fixture);
}

UNIT_TEST(backup_series, sorts_by_time_and_then_by_index)
{
    static const uint64_t indexes[] = {9, 10, 100, 11, 8};
    struct backup_series series;
    fixture_init(&fixture);
    for (size_t i = 0; i < sizeof(indexes) / sizeof(indexes[0]); i++) {
        make_file(backup_name_of(60, indexes[i]).text, "");
    }
    make_file(backup_name_of(59, 200).text, "");
    CU_ASSERT_EQUAL(backup_series_open(&series, fixture_path(&fixture, "/")), RESULT_OK);
    CU_ASSERT_STRING_EQUAL(series.directory, fixture.directory);
    CU_ASSERT_EQUAL_FATAL(series.count, 6);
    CU_ASSERT_EQUAL(series.names[0].index, 200);
    for (uint32_t i = 2; i < series.count; i++) {
        CU_ASSERT(series.names[i - 1].index < series.names[i].index);
    }
    backup_series_close(&series);
    CU_ASSERT_EQUAL(backup_series_open(&series, fixture_path(&fixture, "none")), RESULT_IO);
    backup_series_close(&series);
    fixture_deinit(&fixture);
}

/* Receives bytes of a snapshot of 16 bytes, and stops. */
static void receive(const char *bytes)
{
    struct received_file file;
    received_file_open(&file, fixture.directory);
    received_file_begin(&file, &(struct snapshot_kept){.index = 9, .term = 2, .bytes = 16});
    received_file_write(&file, slice_of_string(bytes));
    received_file_close(&file);
}

UNIT_TEST(received_file, resumes_only_if_the_file_has_what_the_note_says)
{
    static const struct {
        off_t size; /* that the file is given, of the 4 bytes that were received */
        uint64_t kept;
    } cases[] = {{0, 0}, {3, 0}, {4, 4}, {9, 4}};
    char path[PATH_MAX];
    struct received_file file;
    fixture_init(&fixture);
    received_file_open(&file, fixture.directory);
    (void)snprintf(path, sizeof(path), "%s", file.path);
    received_file_close(&file);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        receive("abcd");
        CU_ASSERT_EQUAL(truncate(path, cases[i].size), 0);
        received_file_open(&file, fixture.directory);
        CU_ASSERT_EQUAL(file.kept.have, cases[i].kept);
        CU_ASSERT_EQUAL(received_file_finish(&file, 4, hash_bytes(0, SLICE_LITERAL("abcd"))),
                        cases[i].kept == 0 ? RESULT_NOT_FOUND : RESULT_OK);
        received_file_close(&file);
    }
    receive("12345678901234567"); /* more than the snapshot has */
    received_file_open(&file, fixture.directory);
    CU_ASSERT_EQUAL(file.kept.index, 0);
    received_file_close(&file);
    receive("abcd");
    received_file_open(&file, fixture.directory);
    CU_ASSERT_EQUAL(received_file_finish(&file, 5, hash_bytes(0, SLICE_LITERAL("abcd"))),
                    RESULT_CORRUPT);
    received_file_close(&file);
    fixture_deinit(&fixture);
}

UNIT_TEST(state_bundle, a_read_fails_when_a_closed_file_was_replaced_or_removed)
{
    static const char *const names[] = {"b", "b.1", "b.2", "b.3", "b.4", "b.5"};
    char path[PATH_MAX];
    uint8_t bytes[8];
    fixture_init(&fixture);
    (void)snprintf(path, sizeof(path), "%s", fixture_path(&fixture, "b"));
    CU_ASSERT(state_bundle_open(path) == NULL && errno == ENOENT);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        make_file(names[i], (const char[]){(char)('0' + i), '\0'});
    }
    struct state_bundle *bundle = state_bundle_open(path);
    CU_ASSERT(state_bundle_read(bundle, 0, bytes, 6) && memcmp(bytes, "012345", 6) == 0);
    CU_ASSERT(!state_bundle_read(bundle, 0, bytes, 7) && errno == ENODATA);
    make_file("b.4", "");
    CU_ASSERT(!state_bundle_read(bundle, 4, bytes, 1) && errno == ENODATA);
    CU_ASSERT_EQUAL(rename(path, fixture_path(&fixture, "b.5")), 0);
    CU_ASSERT(!state_bundle_read(bundle, 5, bytes, 1) && errno == ESTALE);
    make_file("b.9", "");
    make_file("b.0", "");
    make_file("b.tmp", "");
    state_bundle_unlink_changes(path);
    CU_ASSERT(!state_bundle_read(bundle, 5, bytes, 1) && errno == ENOENT);
    CU_ASSERT(state_bundle_read(bundle, 0, bytes, 4)); /* these are open */
    CU_ASSERT_EQUAL(fixture_file_size(&fixture, "b.9"), -1);
    CU_ASSERT(fixture_file_size(&fixture, "b.0") == 0 && fixture_file_size(&fixture, "b.tmp") == 0);
    state_bundle_close(bundle);
    fixture_deinit(&fixture);
}
