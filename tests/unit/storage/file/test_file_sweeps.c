/* test_file_sweeps.c -- locks, marks, copies and small files, with each call failing in turn. */
#include <sched.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/hash.h"
#include "lib/unit.h"
#include "storage/file/data_dir.h"
#include "storage/file/file_copy.h"
#include "storage/file/file_rewrite.h"
#include "storage/transfer/received_file.h"
#include "storage/transfer/snapshot_note.h"
#include "unit/storage/fault_sweep.h"
#include "unit/storage/small_data.h"

#define TEXT "0123456789abcdef"

static void make_open_directory(struct fixture *fixture)
{
    CU_ASSERT_EQUAL(mkdir(small_path(fixture, "open"), 0700), 0);
}

static enum result lock_directories(struct fixture *fixture)
{
    struct data_dir_lock data = {.descriptor = -1};
    struct data_dir_lock other = {.descriptor = -1};
    enum result result = data_dir_check(small_path(fixture, "open"));
    result = result == RESULT_OK ? data_dir_lock(small_path(fixture, "a/b"), &data) : result;
    if (result == RESULT_OK) {
        result = data_dir_lock_other(small_path(fixture, "c"), "backups", &other);
    }
    data_dir_unlock(&data);
    data_dir_unlock(&other);
    return result;
}

UNIT_TEST(file_sweeps, a_lock_is_taken_only_if_every_step_works)
{
    sweep_all(&(struct sweep){.prepare = make_open_directory, .run = lock_directories});
}

static enum result set_and_clear_mark(struct fixture *fixture)
{
    enum result result = data_dir_set_mark(fixture->directory, "mark");
    return result == RESULT_OK ? data_dir_clear_mark(fixture->directory, "mark") : result;
}

UNIT_TEST(file_sweeps, a_mark_that_may_not_be_durable_is_a_failure)
{
    sweep_all(&(struct sweep){.run = set_and_clear_mark});
}

static void make_text(struct fixture *fixture)
{
    small_write_text(fixture, "from", TEXT);
}

static enum result copy(struct fixture *fixture)
{
    return file_copy(small_path(fixture, "from"), small_path(fixture, "to"));
}

static bool is_copied(struct fixture *fixture, bool has_succeeded)
{
    return !has_succeeded || strcmp(small_read_text(fixture, "to"), TEXT) == 0;
}

UNIT_TEST(file_sweeps, a_copy_tells_a_full_disk_from_a_broken_one)
{
    struct sweep sweep = {
        .prepare = make_text, .run = copy, .is_right = is_copied, .optional = "unlink"};
    sweep_all(&sweep);
    sweep_calls(&sweep, "open write fsync", ENOSPC);
    sweep_calls(&sweep, "write", EDQUOT);
    sweep_calls(&sweep, "pread", EINTR);
    sweep_calls(&sweep, "pread", CALL_IS_SHORT);
    sweep.ends_at_once = true;
    sweep_calls(&sweep, "pread write fsync", EIO);
}

static enum result read_middle(struct fixture *fixture)
{
    uint8_t bytes[8];
    int descriptor = file_ownership_open(small_path(fixture, "from"));
    bool is_read = file_read_at(descriptor, 4, bytes, sizeof(bytes));
    file_ownership_release(descriptor);
    return is_read && memcmp(bytes, "456789ab", sizeof(bytes)) == 0 ? RESULT_OK : RESULT_IO;
}

UNIT_TEST(file_sweeps, an_interrupted_or_short_read_goes_on)
{
    struct sweep sweep = {.prepare = make_text, .run = read_middle};
    sweep_calls(&sweep, "pread", EINTR);
    sweep_calls(&sweep, "pread", CALL_IS_SHORT);
}

static void add_plus(struct slice content, void *context, struct buf *out)
{
    (void)context;
    buf_append_slice(out, content);
    buf_append(out, "+", 1);
}

static enum result rewrite(struct fixture *fixture)
{
    int error = 0;
    struct file_rewrite *job = file_rewrite_begin(small_path(fixture, "from"), add_plus, NULL);
    while (!file_rewrite_end(job, &error)) {
        (void)sched_yield();
    }
    logger_log(LOGGER_NOTICE, "rewritten: %s", strerror(error)); /* as its caller does */
    return error == 0 ? RESULT_OK : RESULT_IO;
}

static bool is_old_or_new_text(struct fixture *fixture, bool has_succeeded)
{
    char temporary[32];
    (void)snprintf(temporary, sizeof(temporary), "from.%d.new", (int)getpid());
    const char *text = small_read_text(fixture, "from");
    return !small_exists(fixture, temporary) &&
           (strcmp(text, TEXT "+") == 0 || (!has_succeeded && strcmp(text, TEXT) == 0));
}

UNIT_TEST(file_sweeps, a_rewritten_file_is_the_old_one_or_the_new_one)
{
    struct sweep sweep = {.prepare = make_text,
                          .run = rewrite,
                          .is_right = is_old_or_new_text,
                          .in_any_thread = true};
    sweep_all(&sweep);
    sweep_calls(&sweep, "read write", CALL_IS_SHORT);
    sweep_calls(&sweep, "fstat", EIO);
}

/* ---- A snapshot that is received ---- */

static const struct snapshot_kept name = {.index = 5, .term = 2, .bytes = 16, .hash = 9};

static enum result write_note(struct fixture *fixture)
{
    snapshot_note_write(small_path(fixture, "note"), &name);
    return call_faults_logged("will start over") ? RESULT_IO : RESULT_OK;
}

static enum result remove_note(struct fixture *fixture)
{
    snapshot_note_remove(small_path(fixture, "from"));
    return call_faults_logged("may reappear") ? RESULT_IO : RESULT_OK;
}

UNIT_TEST(file_sweeps, a_note_that_may_not_be_durable_is_logged)
{
    sweep_all(&(struct sweep){.run = write_note});
    sweep_all(&(struct sweep){.prepare = make_text, .run = remove_note, .optional = "unlink"});
}

static enum result finish(struct received_file *file)
{
    enum result result = received_file_finish(file, 16, hash_bytes(0, SLICE_LITERAL(TEXT)));
    received_file_close(file);
    return result;
}

/* The snapshot is so large that no note is due before its end. */
static enum result receive(struct fixture *fixture)
{
    struct received_file file;
    struct snapshot_kept large = {.index = 5, .bytes = 1000};
    (void)call_faults_off();
    received_file_open(&file, fixture->directory);
    call_faults_on();
    received_file_begin(&file, &large);
    received_file_write(&file, SLICE_LITERAL("01234567"));
    received_file_write(&file, SLICE_LITERAL("89abcdef"));
    enum result result = finish(&file);
    return call_faults_logged("will start over") && result == RESULT_OK ? RESULT_CLOSED : result;
}

static bool notes_only_what_is_flushed(struct fixture *fixture, bool has_succeeded)
{
    bool has_failed_early = call_faults_logged("cannot write") ||
                            call_faults_logged("cannot create") ||
                            call_faults_logged("cannot flush /");
    if (has_failed_early && !call_faults_logged("will start over")) {
        return !has_succeeded && !small_exists(fixture, "snapshot.received.part") &&
               !small_exists(fixture, "snapshot.received.note.part");
    }
    return strcmp(small_read_text(fixture, "snapshot.received.part"), TEXT) == 0;
}

UNIT_TEST(file_sweeps, a_snapshot_that_cannot_be_written_is_not_kept)
{
    struct sweep sweep = {.run = receive,
                          .is_right = notes_only_what_is_flushed,
                          .optional = "opendir unlink",
                          .otherwise = RESULT_CLOSED}; /* only the note has failed */
    sweep_all(&sweep);
    sweep_calls(&sweep, "pwrite fsync", ENOSPC);
    sweep_calls(&sweep, "pwrite", EDQUOT);
    sweep.ends_at_once = true;
    sweep_calls(&sweep, "pwrite fsync", EIO);
}

static void receive_half(struct fixture *fixture)
{
    struct received_file file;
    received_file_open(&file, fixture->directory);
    received_file_begin(&file, &name);
    received_file_write(&file, SLICE_LITERAL("01234567"));
    received_file_close(&file);
}

static enum result take_up(struct fixture *fixture)
{
    struct received_file file;
    received_file_open(&file, fixture->directory);
    if (file.kept.index == 0) {
        CU_ASSERT_FALSE(small_exists(fixture, "snapshot.received.part"));
    }
    enum result result = file.kept.have == 8 ? RESULT_OK : RESULT_NOT_FOUND;
    (void)call_faults_off();
    logger_log(LOGGER_NOTICE, "taken up: %u bytes", (unsigned)file.kept.have);
    if (result == RESULT_OK) {
        received_file_write(&file, SLICE_LITERAL("89abcdef"));
    }
    CU_ASSERT_EQUAL(finish(&file), result);
    return result;
}

UNIT_TEST(file_sweeps, a_transfer_that_cannot_be_taken_up_starts_over)
{
    sweep_all(&(struct sweep){.prepare = receive_half,
                              .run = take_up,
                              .optional = "opendir",
                              .otherwise = RESULT_NOT_FOUND});
}

UNIT_TEST(file_sweeps, an_interrupted_or_short_write_of_a_snapshot_goes_on)
{
    static const int faults[] = {EINTR, CALL_IS_SHORT};
    for (size_t i = 0; i < 2; i++) {
        struct fixture fixture;
        fixture_init(&fixture);
        call_faults_arm((struct call_fault){.calls = "pwrite", .error = faults[i]});
        CU_ASSERT_EQUAL(receive(&fixture), RESULT_OK);
        (void)call_faults_off();
        fixture_deinit(&fixture);
    }
}

UNIT_TEST(file_sweeps, a_received_snapshot_is_noted_with_every_eighth_and_at_the_close)
{
    struct fixture fixture;
    struct received_file file;
    fixture_init(&fixture);
    const char *note = small_path(&fixture, "snapshot.received.note.part");
    received_file_open(&file, fixture.directory);
    call_faults_arm((struct call_fault){.calls = "open", .error = CALL_GETS_ZERO});
    received_file_begin(&file, &name);
    received_file_write(&file, SLICE_LITERAL("0"));
    CU_ASSERT_EQUAL(snapshot_note_read(note).have, 0);
    received_file_write(&file, SLICE_LITERAL("1"));
    CU_ASSERT_EQUAL(snapshot_note_read(note).have, 2);
    received_file_write(&file, SLICE_LITERAL("2"));
    received_file_close(&file);
    CU_ASSERT_EQUAL(snapshot_note_read(note).have, 3);
    received_file_open(&file, fixture.directory);
    call_faults_arm((struct call_fault){.calls = "pwrite"});
    received_file_close(&file);
    CU_ASSERT_EQUAL(call_faults_report()->calls, 0); /* There is nothing new to note. */
    CU_ASSERT_EQUAL(truncate(note, fixture_file_size(&fixture, "snapshot.received.note.part") - 1),
                    0);
    CU_ASSERT_EQUAL(snapshot_note_read(note).index, 0);
    fixture_deinit(&fixture);
}

UNIT_TEST(file_sweeps, the_end_of_a_file_is_no_interruption)
{
    struct fixture fixture;
    uint8_t byte;
    fixture_init(&fixture);
    make_text(&fixture);
    int descriptor = file_ownership_open(small_path(&fixture, "from"));
    errno = EINTR; /* left over from another call */
    CU_ASSERT(!file_read_at(descriptor, 16, &byte, 1) && errno == ENODATA);
    file_ownership_release(descriptor);
    fixture_deinit(&fixture);
}
