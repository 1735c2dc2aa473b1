/* test_snapshot_files.c -- the copy that is read in pieces, and the file that is received. */
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/bytes.h"
#include "lib/unit.h"
#include "storage/offline/offline.h"
#include "storage/state/state_bundle.h"
#include "storage/state/state_db.h"
#include "storage/transfer/snapshot_files.h"
#include "unit/storage/state/state_fixture.h"

enum { PIECE_BYTES = 10000 };

struct transfer {
    struct state_fixture state;
    struct snapshot_files *files;
    struct snapshot_files_outcome outcome;
    struct buf sent;
};

static void prepare(struct transfer *transfer)
{
    *transfer = (struct transfer){.files = NULL};
    state_fixture_init(&transfer->state);
    CU_ASSERT_EQUAL_FATAL(state_fixture_open(&transfer->state), RESULT_OK);
    state_fixture_work(&transfer->state, 1);
    state_fixture_commit(&transfer->state, 1);
    CU_ASSERT_EQUAL_FATAL(snapshot_files_open(transfer->state.base.directory, &transfer->files),
                          RESULT_OK);
    CU_ASSERT_EQUAL_FATAL(state_fixture_copy(&transfer->state, "snapshot.copy"), RESULT_OK);
    CU_ASSERT_STRING_EQUAL(fixture_path(&transfer->state.base, "snapshot.copy"),
                           snapshot_files_copy_path(transfer->files));
}

static void finish(struct transfer *transfer)
{
    snapshot_files_close(transfer->files);
    buf_deinit(&transfer->sent);
    CU_ASSERT_EQUAL(fixture_file_size(&transfer->state.base, "snapshot.copy"), -1);
    state_fixture_deinit(&transfer->state);
}

static void next(struct transfer *transfer)
{
    struct pollfd descriptor = {.fd = snapshot_files_descriptor(transfer->files), .events = POLLIN};
    while (!snapshot_files_next(transfer->files, &transfer->outcome)) {
        CU_ASSERT_EQUAL_FATAL(poll(&descriptor, 1, FIXTURE_WAIT_MS_MAX), 1);
    }
}

/* Calls are done in order. */
static void wait_written(struct transfer *transfer)
{
    snapshot_files_read(transfer->files, 1, 0, 1);
    next(transfer);
    blob_release(transfer->outcome.bytes);
}

static struct snapshot_kept name_of(const struct transfer *transfer)
{
    const struct state_store_outcome *outcome = &transfer->state.outcome;
    return (struct snapshot_kept){.index = outcome->copy_index,
                                  .term = outcome->copy_term,
                                  .bytes = outcome->copy_bytes,
                                  .hash = outcome->copy_hash};
}

/* Reads the copy in pieces and writes them to the receiving end. */
static void send(struct transfer *transfer, uint64_t from, uint64_t bytes)
{
    for (uint64_t at = from; at < bytes; at += PIECE_BYTES) {
        uint32_t size = bytes - at < PIECE_BYTES ? (uint32_t)(bytes - at) : PIECE_BYTES;
        snapshot_files_read(transfer->files, at + 1, at, size);
        next(transfer);
        CU_ASSERT_EQUAL_FATAL(transfer->outcome.type, SNAPSHOT_FILES_READ_DONE);
        CU_ASSERT_EQUAL(transfer->outcome.number, at + 1);
        CU_ASSERT_PTR_NOT_NULL_FATAL(transfer->outcome.bytes);
        snapshot_files_receive_write(transfer->files, blob_slice(transfer->outcome.bytes));
        blob_release(transfer->outcome.bytes);
    }
}

static void send_all(struct transfer *transfer)
{
    struct snapshot_kept name = name_of(transfer);
    snapshot_files_receive_begin(transfer->files, &name);
    send(transfer, 0, name.bytes);
}

static void verify_with(struct transfer *transfer, bool checks_rows)
{
    snapshot_files_receive_verify(transfer->files, transfer->state.outcome.copy_bytes,
                                  transfer->state.outcome.copy_hash, checks_rows);
    next(transfer);
    CU_ASSERT_EQUAL_FATAL(transfer->outcome.type, SNAPSHOT_FILES_VERIFIED);
}

static void verify(struct transfer *transfer)
{
    verify_with(transfer, true);
}

/* Loads what was received; returns how many rows it had. */
static uint32_t load(struct transfer *transfer)
{
    uint32_t count = 0;
    snapshot_files_receive_load(transfer->files);
    for (;;) {
        next(transfer);
        CU_ASSERT_EQUAL_FATAL(transfer->outcome.type, SNAPSHOT_FILES_ROWS);
        struct bytes_reader reader = bytes_reader_of(blob_slice(transfer->outcome.bytes));
        struct state_row row;
        while (bytes_left(&reader) > 0) {
            CU_ASSERT_EQUAL_FATAL(state_row_decode(&reader, &row), RESULT_OK);
            count++;
        }
        blob_release(transfer->outcome.bytes);
        if (transfer->outcome.is_last) {
            return count;
        }
    }
}

/* Faults X4, X6: end to end, by the hash made with the copy. */
UNIT_TEST(snapshot_files, a_copy_arrives_whole_and_is_installed)
{
    struct transfer transfer;
    prepare(&transfer);
    uint64_t bytes = 0;
    uint64_t hash = 0;
    CU_ASSERT_EQUAL(state_file_hash(snapshot_files_copy_path(transfer.files), &bytes, &hash),
                    RESULT_OK);
    CU_ASSERT_EQUAL(bytes, transfer.state.outcome.copy_bytes);
    CU_ASSERT_EQUAL(hash, transfer.state.outcome.copy_hash);
    CU_ASSERT_EQUAL(transfer.state.outcome.copy_index, 1);
    send_all(&transfer);
    verify(&transfer);
    CU_ASSERT_EQUAL(transfer.outcome.result, RESULT_OK);
    CU_ASSERT_PTR_NOT_NULL_FATAL(transfer.outcome.meta);
    CU_ASSERT_EQUAL(transfer.outcome.meta->index, 1);
    CU_ASSERT_EQUAL(load(&transfer), WORKLOAD_KEYS);
    CU_ASSERT_EQUAL(transfer.outcome.result, RESULT_OK);
    state_fixture_work(&transfer.state, 2);
    state_fixture_commit(&transfer.state, 2);
    state_store_install(transfer.state.store, snapshot_files_received_path(transfer.files));
    struct pollfd descriptor = {.fd = state_store_descriptor(transfer.state.store),
                                .events = POLLIN};
    do {
        CU_ASSERT_EQUAL_FATAL(poll(&descriptor, 1, FIXTURE_WAIT_MS_MAX), 1);
        state_store_completed(transfer.state.store, &transfer.state.outcome);
    } while (!transfer.state.outcome.is_install_done);
    CU_ASSERT_EQUAL(transfer.state.outcome.install_result, RESULT_OK);
    CU_ASSERT_EQUAL(transfer.state.outcome.index, 1);
    CU_ASSERT_EQUAL(state_fixture_copy(&transfer.state, "copy-2"), RESULT_OK); /* Goes on. */
    state_fixture_reload(&transfer.state);
    CU_ASSERT(state_fixture_worked(&transfer.state, 1));
    CU_ASSERT_EQUAL(fixture_file_size(&transfer.state.base, "snapshot.received.part"), -1);
    CU_ASSERT_EQUAL(fixture_file_size(&transfer.state.base, "snapshot.received.note.part"), -1);
    finish(&transfer);
}

UNIT_TEST(snapshot_files, what_is_not_what_was_sent_is_rejected)
{
    struct transfer transfer;
    prepare(&transfer);
    send_all(&transfer);
    snapshot_files_receive_write(transfer.files, slice_of_string("x"));
    verify(&transfer);
    CU_ASSERT_EQUAL(transfer.outcome.result, RESULT_CORRUPT);
    CU_ASSERT_PTR_NULL(transfer.outcome.meta);
    send_all(&transfer);
    wait_written(&transfer);
    int descriptor = open(snapshot_files_received_path(transfer.files), O_WRONLY | O_CLOEXEC);
    CU_ASSERT_EQUAL(pwrite(descriptor, "?", 1, 5000), 1);
    (void)close(descriptor);
    verify(&transfer);
    CU_ASSERT_EQUAL(transfer.outcome.result, RESULT_CORRUPT);
    verify(&transfer); /* There is nothing any more that could be verified. */
    CU_ASSERT_NOT_EQUAL(transfer.outcome.result, RESULT_OK);
    finish(&transfer);
}

UNIT_TEST(snapshot_files, a_copy_that_was_dropped_makes_room_for_the_next_at_once)
{
    struct transfer transfer;
    prepare(&transfer);
    snapshot_files_read(transfer.files, 1, 0, 16);
    snapshot_files_drop_copy(transfer.files);
    CU_ASSERT_EQUAL(access(snapshot_files_copy_path(transfer.files), F_OK), -1);
    CU_ASSERT_EQUAL(state_fixture_copy(&transfer.state, "snapshot.copy"), RESULT_OK);
    snapshot_files_read(transfer.files, 2, 0, 16);
    snapshot_files_drop_copy(transfer.files);
    snapshot_files_read(transfer.files, 3, 0, 16);
    for (uint64_t number = 1; number <= 3; number++) {
        next(&transfer);
        CU_ASSERT_EQUAL(transfer.outcome.number, number);
        CU_ASSERT_EQUAL(transfer.outcome.bytes != NULL, number < 3);
        blob_release(transfer.outcome.bytes);
    }
    snapshot_files_drop_copy(transfer.files);
    finish(&transfer);
}

/* More rows than may wait: nobody takes them, and neither dropping nor closing may hang. */
static void put_many_rows(struct transfer *transfer)
{
    char value[2000];
    memset(value, 'v', sizeof(value));
    value[sizeof(value) - 1] = '\0';
    for (int i = 0; i < 3000; i++) {
        char key[32];
        (void)snprintf(key, sizeof(key), "many-%d", i);
        state_fixture_set(&transfer->state, 1, key, value);
    }
    state_fixture_commit(&transfer->state, 2);
    snapshot_files_drop_copy(transfer->files);
    CU_ASSERT_EQUAL_FATAL(state_fixture_copy(&transfer->state, "snapshot.copy"), RESULT_OK);
}

UNIT_TEST(snapshot_files, a_single_pass_finds_damage_from_the_link_and_from_the_disk)
{
    struct transfer transfer;
    prepare(&transfer);
    put_many_rows(&transfer);
    const struct snapshot_kept name = name_of(&transfer);
    snapshot_files_receive_begin(transfer.files, &name);
    send(&transfer, 0, name.bytes - 4);
    snapshot_files_receive_write(transfer.files, SLICE_LITERAL("link"));
    verify_with(&transfer, false);
    CU_ASSERT_EQUAL(transfer.outcome.result, RESULT_CORRUPT);
    static const char zeros[128 * 1024];
    for (size_t size = 0; size <= sizeof(zeros); size += sizeof(zeros)) {
        send_all(&transfer);
        wait_written(&transfer);
        int descriptor = open(snapshot_files_received_path(transfer.files), O_WRONLY | O_CLOEXEC);
        CU_ASSERT_EQUAL(pwrite(descriptor, zeros, size, (off_t)name.bytes / 2), (ssize_t)size);
        (void)close(descriptor);
        verify_with(&transfer, false);
        CU_ASSERT_EQUAL_FATAL(transfer.outcome.result, RESULT_OK); /* No row was read yet. */
        (void)load(&transfer);
        CU_ASSERT_EQUAL(transfer.outcome.result, size == 0 ? RESULT_OK : RESULT_CORRUPT);
    }
    finish(&transfer);
}

UNIT_TEST(snapshot_files, a_load_that_nobody_takes_can_be_dropped_and_closed)
{
    struct transfer transfer;
    prepare(&transfer);
    put_many_rows(&transfer);
    for (int round = 0; round < 2; round++) {
        send_all(&transfer);
        verify(&transfer);
        CU_ASSERT_EQUAL_FATAL(transfer.outcome.result, RESULT_OK);
        CU_ASSERT(load(&transfer) > 3000);
        snapshot_files_receive_load(transfer.files);
        if (round == 0) {
            snapshot_files_receive_drop(transfer.files);
            do {
                next(&transfer);
                blob_release(transfer.outcome.bytes);
            } while (!transfer.outcome.is_last);
        }
    }
    finish(&transfer);
}

/* A copy of which nobody knows what it is is not sent. */
UNIT_TEST(snapshot_files, starts_with_nothing)
{
    struct transfer transfer;
    prepare(&transfer);
    CU_ASSERT(fixture_file_size(&transfer.state.base, "snapshot.copy") > 0);
    struct snapshot_files *second = NULL;
    CU_ASSERT_EQUAL_FATAL(snapshot_files_open(transfer.state.base.directory, &second), RESULT_OK);
    CU_ASSERT_EQUAL(fixture_file_size(&transfer.state.base, "snapshot.copy"), -1);
    CU_ASSERT_EQUAL(snapshot_files_kept_copy(second)->index, 0);
    CU_ASSERT_EQUAL(snapshot_files_kept_received(second)->index, 0);
    snapshot_files_close(second);
    finish(&transfer);
}

static void reopen(struct transfer *transfer)
{
    wait_written(transfer);
    snapshot_files_close(transfer->files);
    state_fixture_reload(&transfer->state); /* What the store finds there it leaves. */
    CU_ASSERT_EQUAL_FATAL(snapshot_files_open(transfer->state.base.directory, &transfer->files),
                          RESULT_OK);
}

/* Fault X4: both ends of a transfer, restarted, go on where it was. */
UNIT_TEST(snapshot_files, a_transfer_goes_on_after_a_restart)
{
    struct transfer transfer;
    prepare(&transfer);
    struct snapshot_kept name = name_of(&transfer);
    uint64_t half = name.bytes / 2 / PIECE_BYTES * PIECE_BYTES;
    snapshot_files_note_copy(transfer.files, &name);
    snapshot_files_receive_begin(transfer.files, &name);
    send(&transfer, 0, half);
    reopen(&transfer);
    CU_ASSERT_EQUAL(snapshot_files_kept_copy(transfer.files)->hash, name.hash);
    const struct snapshot_kept *received = snapshot_files_kept_received(transfer.files);
    CU_ASSERT_EQUAL(received->index, name.index);
    CU_ASSERT_EQUAL(received->term, name.term);
    CU_ASSERT_EQUAL(received->bytes, name.bytes);
    CU_ASSERT_EQUAL(received->hash, name.hash);
    CU_ASSERT_EQUAL_FATAL(received->have, half);
    send(&transfer, half, name.bytes);
    reopen(&transfer);
    CU_ASSERT_EQUAL(snapshot_files_kept_received(transfer.files)->have, name.bytes);
    transfer.state.outcome.copy_bytes = name.bytes;
    transfer.state.outcome.copy_hash = name.hash;
    verify(&transfer);
    CU_ASSERT_EQUAL(transfer.outcome.result, RESULT_OK);
    CU_ASSERT_EQUAL(load(&transfer), WORKLOAD_KEYS);
    reopen(&transfer); /* What was loaded is about to be installed, or of no use any more. */
    CU_ASSERT_EQUAL(snapshot_files_kept_received(transfer.files)->index, 0);
    snapshot_files_drop_copy(transfer.files);
    finish(&transfer);
}

/* What a note does not say, or what is not there, was not received. */
UNIT_TEST(snapshot_files, a_note_that_does_not_fit_is_passed_over)
{
    static const char *const names[] = {"snapshot.received.note.part", "snapshot.received.part"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        struct transfer transfer;
        prepare(&transfer);
        send_all(&transfer);
        snapshot_files_close(transfer.files);
        int descriptor = open(fixture_path(&transfer.state.base, names[i]), O_WRONLY | O_CLOEXEC);
        CU_ASSERT_EQUAL(ftruncate(descriptor, 17), 0);
        (void)close(descriptor);
        CU_ASSERT_EQUAL_FATAL(snapshot_files_open(transfer.state.base.directory, &transfer.files),
                              RESULT_OK);
        CU_ASSERT_EQUAL(snapshot_files_kept_received(transfer.files)->index, 0);
        CU_ASSERT_EQUAL(fixture_file_size(&transfer.state.base, names[0]), -1);
        finish(&transfer);
    }
}

/* A base, and changes with pages of both sizes, as the copy. */
static void prepare_bundle(struct transfer *transfer)
{
    static char large[2 * 1024 * 1024];
    memset(large, 'l', sizeof(large) - 1);
    prepare(transfer);
    snapshot_files_drop_copy(transfer->files);
    for (uint64_t index = 2; index <= 4; index++) {
        state_fixture_work(&transfer->state, index);
        if (index == 2) {
            state_fixture_set(&transfer->state, 1, "large", large);
        } else if (index == 4) {
            state_fixture_remove(&transfer->state, 1, "large");
        }
        state_fixture_commit(&transfer->state, index);
    }
    CU_ASSERT_EQUAL_FATAL(state_fixture_bundle(&transfer->state, "snapshot.copy"), RESULT_OK);
}

static bool is_same_file(struct transfer *transfer, const char *name, const char *other_name)
{
    struct stat one;
    struct stat other;
    return stat(fixture_path(&transfer->state.base, name), &one) == 0 &&
           stat(fixture_path(&transfer->state.base, other_name), &other) == 0 &&
           one.st_ino == other.st_ino;
}

UNIT_TEST(snapshot_files, several_files_are_sent_and_installed_as_they_are)
{
    struct transfer transfer;
    prepare_bundle(&transfer);
    CU_ASSERT(is_same_file(&transfer, "snapshot.copy", "state.db"));
    CU_ASSERT(is_same_file(&transfer, "snapshot.copy.3", "state.db.4-4"));
    /* The node goes on, and its files give way to another. */
    state_fixture_work(&transfer.state, 5);
    state_fixture_commit(&transfer.state, 5);
    struct state_store_outcome bundled = transfer.state.outcome;
    CU_ASSERT_EQUAL(state_fixture_copy(&transfer.state, "merged"), RESULT_OK);
    CU_ASSERT_EQUAL(fixture_file_size(&transfer.state.base, "state.db.4-4"), -1);
    const struct snapshot_kept name = {.index = 4, .bytes = bundled.copy_bytes};
    const uint64_t base_bytes = (uint64_t)fixture_file_size(&transfer.state.base, "snapshot.copy");
    const uint64_t stops[] = {0, base_bytes, base_bytes + 7, name.bytes - 1, name.bytes};
    snapshot_files_note_copy(transfer.files, &name);
    snapshot_files_receive_begin(transfer.files, &name);
    for (size_t i = 1; i < sizeof(stops) / sizeof(stops[0]); i++) {
        send(&transfer, stops[i - 1], stops[i]);
        reopen(&transfer);
        CU_ASSERT_EQUAL(snapshot_files_kept_received(transfer.files)->have, stops[i]);
    }
    transfer.state.outcome = bundled;
    verify(&transfer);
    CU_ASSERT_EQUAL_FATAL(transfer.outcome.result, RESULT_OK);
    CU_ASSERT_EQUAL(transfer.outcome.meta->index, 4);
    CU_ASSERT(load(&transfer) > 0);
    CU_ASSERT_EQUAL(transfer.outcome.result, RESULT_OK);
    state_fixture_close(&transfer.state);
    CU_ASSERT_EQUAL(
        state_bundle_install(&transfer.state.options, snapshot_files_received_path(transfer.files)),
        RESULT_OK);
    CU_ASSERT(fixture_file_size(&transfer.state.base, "state.db.3-3") > 0);
    CU_ASSERT_EQUAL_FATAL(state_fixture_open(&transfer.state), RESULT_OK);
    CU_ASSERT_EQUAL(state_fixture_load(&transfer.state), RESULT_OK);
    CU_ASSERT(state_fixture_worked(&transfer.state, 4));
    snapshot_files_drop_copy(transfer.files);
    CU_ASSERT_EQUAL(fixture_file_size(&transfer.state.base, "snapshot.copy.1"), -1);
    finish(&transfer);
}

UNIT_TEST(snapshot_files, several_files_are_kept_over_a_restart_only_if_all_are_there)
{
    struct transfer transfer;
    prepare_bundle(&transfer);
    struct snapshot_kept name = name_of(&transfer);
    snapshot_files_note_copy(transfer.files, &name);
    wait_written(&transfer);
    for (int round = 0; round < 2; round++) {
        snapshot_files_close(transfer.files);
        CU_ASSERT_EQUAL_FATAL(snapshot_files_open(transfer.state.base.directory, &transfer.files),
                              RESULT_OK);
        CU_ASSERT_EQUAL(snapshot_files_kept_copy(transfer.files)->index, round == 0 ? 4 : 0);
        (void)unlink(fixture_path(&transfer.state.base, "snapshot.copy.2"));
    }
    CU_ASSERT_EQUAL(fixture_file_size(&transfer.state.base, "snapshot.copy.3"), -1);
    finish(&transfer);
}

/* A store has this many files after one large save, or when a merge finds no disk space. Here a
 * directory under the name of the merge's output prevents merges. */
UNIT_TEST(snapshot_files, a_state_of_many_files_needs_few_descriptors)
{
    enum { SAVES = 60, DESCRIPTORS = 32 };
    struct transfer transfer;
    struct state_fixture *state = &transfer.state;
    prepare(&transfer);
    snapshot_files_drop_copy(transfer.files);
    CU_ASSERT_EQUAL(mkdir(fixture_path(&state->base, "state.merged.part"), S_IRWXU), 0);
    for (uint64_t index = 2; index <= SAVES; index++) {
        state_fixture_work(state, index);
        state_fixture_commit(state, index);
    }
    uint64_t limit = fixture_limit_descriptors(DESCRIPTORS);
    state_fixture_reload(state);
    CU_ASSERT(state_fixture_worked(state, SAVES));
    CU_ASSERT_EQUAL_FATAL(state_fixture_bundle(state, "snapshot.copy"), RESULT_OK);
    CU_ASSERT(fixture_file_size(&state->base, "snapshot.copy.50") > 0);
    send_all(&transfer);
    verify(&transfer);
    CU_ASSERT_EQUAL_FATAL(transfer.outcome.result, RESULT_OK);
    CU_ASSERT_EQUAL(transfer.outcome.meta->index, SAVES);
    CU_ASSERT_EQUAL(rmdir(fixture_path(&state->base, "state.merged.part")), 0);
    CU_ASSERT_EQUAL(state_fixture_copy(state, "merged"), RESULT_OK);
    snapshot_files_drop_copy(transfer.files);
    wait_written(&transfer);
    CU_ASSERT_EQUAL(fixture_file_size(&state->base, "snapshot.copy.50"), -1);
    CU_ASSERT_EQUAL(fixture_file_size(&state->base, "snapshot.copy.dropped.part.50"), -1);
    fixture_restore_descriptors(limit);
    finish(&transfer);
}
