/* snapshot_files.c -- the thread that reads the copy and writes, verifies and loads what is
 * received.
 *
 * DESIGN. Calls are jobs (worker.h); outcomes are items of a bounded queue, so that a load waits
 * for whoever takes its rows. Dropping what is received interrupts a load that waits.
 *
 * The copy is opened by the loop thread at the first read, and renamed by it when it is dropped:
 * the name is free for the next copy at once, and a read that was queued before reads what it was
 * meant to, or fails. Only removing it, which takes long for a large file, is the thread's.
 *
 * Several files that were received as one (state_bundle.h) are read together, as at a start. They
 * stay as they are until the rows are loaded: a restart before that need not fetch them again.
 */
#include "storage/transfer/snapshot_files.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/logger.h"
#include "base/mem.h"
#include "storage/file/bounded_queue.h"
#include "storage/file/worker.h"
#include "storage/state/state_bundle.h"
#include "storage/transfer/received_file.h"
#include "storage/transfer/snapshot_note.h"

enum { OUTCOMES_MAX = 8, LOAD_BLOB_BYTES = 256 * 1024 };

enum job_kind {
    JOB_READ,
    JOB_NOTE_COPY,
    JOB_DROP_COPY,
    JOB_RELEASE,
    JOB_BEGIN,
    JOB_WRITE,
    JOB_VERIFY,
    JOB_LOAD,
    JOB_DROP,
};

struct job {
    struct worker_job job;
    enum job_kind kind;
    struct state_bundle *copy;     /* READ, DROP_COPY, RELEASE; NULL: it could not be opened */
    uint64_t number;               /* READ */
    uint64_t offset;               /* READ */
    uint64_t bytes;                /* READ */
    struct snapshot_kept snapshot; /* NOTE_COPY, BEGIN; VERIFY: bytes and hash */
    struct blob *piece;            /* WRITE */
    bool checks_rows;              /* VERIFY */
};

struct verified {
    struct state_meta meta;
    uint8_t replica_state[STATE_REPLICA_STATE_BYTES_MAX];
};

struct item {
    struct bounded_item item;
    struct snapshot_files_outcome outcome;
    struct verified *verified; /* what outcome.meta points into */
};

struct snapshot_files {
    char *copy_path;
    char *copy_note_path;
    char *dropped_path;
    struct snapshot_kept kept_copy; /* when it was opened, as is the next */
    struct snapshot_kept kept_received;
    struct worker *worker;
    struct bounded_queue *outcomes;
    struct state_bundle *copy;     /* loop thread only, as are the next three; NULL: not open */
    struct state_bundle *held;     /* a dropped copy that a backup reads; NULL: none */
    struct verified *verified;     /* of the outcome taken last */
    uint64_t unwritten_bytes;      /* of pieces that are not known to be written */
    struct received_file received; /* the thread's, but for its path */
    _Atomic uint64_t verified_bytes;
    bool is_closing; /* under the worker's mutex */
};

/* ---- The thread ---- */

static struct job *job_of(struct worker_job *job)
{
    return (struct job *)job;
}

static enum result failed(const char *what, const char *path)
{
    bool is_full = errno == ENOSPC || errno == EDQUOT;
    logger_log(LOGGER_WARNING, "cannot %s %s: %s", what, path, strerror(errno));
    return is_full ? RESULT_FULL : RESULT_IO;
}

/* Returns whether whoever makes outcomes is to go on. */
static bool report(struct snapshot_files *files, struct item values)
{
    struct item *item = mem_alloc(sizeof(*item));
    *item = values;
    bool is_to_go_on = bounded_queue_put(files->outcomes, &item->item);
    worker_wake(files->worker);
    return is_to_go_on;
}

static void read_piece(struct snapshot_files *files, const struct job *job)
{
    struct snapshot_files_outcome outcome = {
        .type = SNAPSHOT_FILES_READ_DONE, .result = RESULT_IO, .number = job->number};
    struct blob *bytes = blob_create((uint32_t)job->bytes);
    if (job->copy != NULL && state_bundle_read(job->copy, job->offset, bytes->bytes, job->bytes)) {
        outcome.result = RESULT_OK;
        outcome.bytes = bytes;
    } else {
        if (job->copy != NULL) {
            (void)failed("read", files->copy_path);
        }
        blob_release(bytes); /* No other thread has seen it. */
    }
    (void)report(files, (struct item){.outcome = outcome});
}

static void drop_copy(struct snapshot_files *files, const struct job *job)
{
    state_bundle_close(job->copy);
    snapshot_note_remove(files->copy_note_path);
    state_bundle_remove(files->dropped_path);
}

/* Copies the meta of the received state to verified, and passes its rows to on_row. Either may be
 * NULL. */
static enum result read_received(const struct snapshot_files *files, struct verified *verified,
                                 enum result (*on_row)(const struct state_row *, void *),
                                 void *context)
{
    struct state_chain chain;
    struct state_merge *merge = NULL;
    enum result result = state_chain_find(&chain, files->received.path);
    if (result == RESULT_OK) {
        result = state_merge_open_spans(chain.spans.items, chain.spans.count,
                                        STATE_MERGE_NODE_DESCRIPTORS, &merge);
    }
    if (result == RESULT_OK && state_merge_built_on(merge) != NULL) {
        logger_log(LOGGER_ERROR, "%s is not a full snapshot; discarding it", files->received.path);
        result = RESULT_CORRUPT;
    }
    if (result == RESULT_OK && verified != NULL) {
        state_meta_copy(state_merge_meta(merge), &verified->meta, verified->replica_state);
    }
    const struct state_row *row = NULL;
    while (result == RESULT_OK && on_row != NULL &&
           (result = state_merge_next(merge, &row)) == RESULT_OK && row != NULL) {
        result = on_row(row, context);
    }
    state_merge_close(merge);
    state_chain_deinit(&chain);
    return result;
}

static enum result count_verified(const struct state_row *row, void *context)
{
    ((struct snapshot_files *)context)->verified_bytes += row->key.size + row->value.size;
    return RESULT_OK;
}

static void verify(struct snapshot_files *files, const struct job *job)
{
    struct verified *verified = mem_alloc_zeroed(1, sizeof(*verified));
    struct snapshot_files_outcome outcome = {.type = SNAPSHOT_FILES_VERIFIED};
    if (job->checks_rows) {
        received_file_forget_hash(&files->received);
    }
    outcome.result =
        received_file_finish(&files->received, job->snapshot.bytes, job->snapshot.hash);
    if (outcome.result == RESULT_OK) {
        outcome.result =
            read_received(files, verified, job->checks_rows ? count_verified : NULL, files);
    }
    files->verified_bytes = 0;
    if (outcome.result == RESULT_OK) {
        outcome.meta = &verified->meta;
    }
    (void)report(files, (struct item){.outcome = outcome, .verified = verified});
}

/* Encoded rows that make the next blob. */
struct load {
    struct snapshot_files *files;
    struct buf rows;
};

static enum result report_rows(struct load *load)
{
    struct snapshot_files_outcome outcome = {.type = SNAPSHOT_FILES_ROWS,
                                             .bytes = blob_copy(buf_slice(&load->rows))};
    buf_clear_and_shrink(&load->rows, (size_t)LOAD_BLOB_BYTES * 2);
    return report(load->files, (struct item){.outcome = outcome}) ? RESULT_OK : RESULT_CLOSED;
}

static enum result load_row(const struct state_row *row, void *context)
{
    struct load *load = context;
    state_row_encode(row, &load->rows);
    return buf_size(&load->rows) < LOAD_BLOB_BYTES ? RESULT_OK : report_rows(load);
}

static void load(struct snapshot_files *files)
{
    struct load load = {.files = files};
    enum result result = read_received(files, NULL, load_row, &load);
    if (result == RESULT_OK && buf_size(&load.rows) > 0) {
        result = report_rows(&load);
    }
    if (result == RESULT_OK) {
        received_file_let_go(&files->received); /* Next it becomes this node's own. */
    }
    buf_deinit(&load.rows);
    struct snapshot_files_outcome end = {
        .type = SNAPSHOT_FILES_ROWS, .result = result, .is_last = true};
    (void)report(files, (struct item){.outcome = end});
}

static void run_job(struct snapshot_files *files, const struct job *job)
{
    switch (job->kind) {
    case JOB_READ:
        read_piece(files, job);
        break;
    case JOB_NOTE_COPY:
        snapshot_note_write(files->copy_note_path, &job->snapshot);
        break;
    case JOB_DROP_COPY:
        drop_copy(files, job);
        break;
    case JOB_RELEASE:
        state_bundle_close(job->copy);
        break;
    case JOB_BEGIN:
        received_file_begin(&files->received, &job->snapshot);
        break;
    case JOB_WRITE:
        received_file_write(&files->received, blob_slice(job->piece));
        break;
    case JOB_VERIFY:
        verify(files, job);
        break;
    case JOB_LOAD:
        load(files);
        break;
    case JOB_DROP:
        received_file_drop(&files->received);
        bounded_queue_resume(files->outcomes);
        break;
    }
}

static void run_jobs(struct worker_job *first, void *context)
{
    struct snapshot_files *files = context;
    while (first != NULL) {
        struct worker_job *next = first->next;
        worker_lock(files->worker);
        bool is_closing = files->is_closing;
        worker_unlock(files->worker);
        if (!is_closing || job_of(first)->kind == JOB_DROP_COPY ||
            job_of(first)->kind == JOB_RELEASE) {
            run_job(files, job_of(first));
        }
        worker_lock(files->worker);
        worker_hand_back(files->worker, first, first);
        worker_unlock(files->worker);
        worker_wake(files->worker);
        first = next;
    }
}

/* ---- The loop thread ---- */

static char *path_in(const char *directory, const char *name)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s", directory, name);
    return mem_copy_string(path);
}

static void destroy(struct snapshot_files *files)
{
    worker_destroy(files->worker);
    bounded_queue_destroy(files->outcomes);
    mem_free(files->verified);
    received_file_close(&files->received);
    mem_free(files->copy_path);
    mem_free(files->copy_note_path);
    mem_free(files->dropped_path);
    mem_free(files);
}

/* The copy is of use as long as it is known what it is. Removes anything else. */
static void find_copy(struct snapshot_files *files)
{
    char unfinished[PATH_MAX];
    (void)snprintf(unfinished, sizeof(unfinished), "%s" STATE_FILE_TEMPORARY, files->copy_path);
    (void)unlink(unfinished);
    state_bundle_remove(files->dropped_path);
    files->kept_copy = snapshot_note_read(files->copy_note_path);
    if (files->kept_copy.index == 0 ||
        state_bundle_bytes(files->copy_path) != files->kept_copy.bytes) {
        files->kept_copy = (struct snapshot_kept){.index = 0};
        snapshot_note_remove(files->copy_note_path);
        state_bundle_unlink_changes(files->copy_path);
        (void)unlink(files->copy_path);
    }
}

enum result snapshot_files_open(const char *directory, struct snapshot_files **out)
{
    struct snapshot_files *files = mem_alloc_zeroed(1, sizeof(*files));
    files->copy_path = path_in(directory, STATE_FILE_SNAPSHOT "copy");
    files->copy_note_path =
        path_in(directory, STATE_FILE_SNAPSHOT "copy.note" STATE_FILE_TEMPORARY);
    files->dropped_path =
        path_in(directory, STATE_FILE_SNAPSHOT "copy.dropped" STATE_FILE_TEMPORARY);
    files->outcomes = bounded_queue_create(OUTCOMES_MAX);
    find_copy(files);
    received_file_open(&files->received, directory);
    files->kept_received = files->received.kept;
    struct worker_calls calls = {.name = "snapshot-files", .on_jobs = run_jobs, .context = files};
    enum result result = worker_start(&calls, files->received.path, &files->worker);
    if (result != RESULT_OK) {
        destroy(files);
        return result;
    }
    *out = files;
    return RESULT_OK;
}

const struct snapshot_kept *snapshot_files_kept_copy(const struct snapshot_files *files)
{
    return &files->kept_copy;
}

const struct snapshot_kept *snapshot_files_kept_received(const struct snapshot_files *files)
{
    return &files->kept_received;
}

const char *snapshot_files_copy_path(const struct snapshot_files *files)
{
    return files->copy_path;
}

const char *snapshot_files_received_path(const struct snapshot_files *files)
{
    return files->received.path;
}

static void submit(struct snapshot_files *files, struct job values)
{
    struct job *job = mem_alloc(sizeof(*job));
    *job = values;
    worker_submit(files->worker, &job->job);
}

static bool open_copy(struct snapshot_files *files)
{
    files->copy = files->copy == NULL ? state_bundle_open(files->copy_path) : files->copy;
    return files->copy != NULL;
}

void snapshot_files_read(struct snapshot_files *files, uint64_t number, uint64_t offset,
                         uint32_t bytes)
{
    if (!open_copy(files)) {
        (void)failed("open", files->copy_path);
    }
    submit(files, (struct job){.kind = JOB_READ,
                               .copy = files->copy,
                               .number = number,
                               .offset = offset,
                               .bytes = bytes});
}

void snapshot_files_release_held(struct snapshot_files *files)
{
    submit(files, (struct job){.kind = JOB_RELEASE, .copy = files->held});
    files->held = NULL;
}

void snapshot_files_hold_copy(struct snapshot_files *files)
{
    snapshot_files_release_held(files);
    if (!open_copy(files)) {
        (void)failed("open", files->copy_path);
    }
    files->held = files->copy;
    files->copy = NULL;
}

void snapshot_files_read_held(struct snapshot_files *files, uint64_t number, uint64_t offset,
                              uint32_t bytes)
{
    submit(files, (struct job){.kind = JOB_READ,
                               .copy = files->held,
                               .number = number,
                               .offset = offset,
                               .bytes = bytes});
}

void snapshot_files_note_copy(struct snapshot_files *files, const struct snapshot_kept *copy)
{
    submit(files, (struct job){.kind = JOB_NOTE_COPY, .snapshot = *copy});
}

void snapshot_files_drop_copy(struct snapshot_files *files)
{
    state_bundle_move(files->copy_path, files->dropped_path);
    submit(files, (struct job){.kind = JOB_DROP_COPY, .copy = files->copy});
    files->copy = NULL;
}

void snapshot_files_receive_begin(struct snapshot_files *files, const struct snapshot_kept *name)
{
    submit(files, (struct job){.kind = JOB_BEGIN, .snapshot = *name});
}

void snapshot_files_receive_write(struct snapshot_files *files, struct slice bytes)
{
    files->unwritten_bytes += bytes.size;
    submit(files, (struct job){.kind = JOB_WRITE, .piece = blob_copy(bytes)});
}

void snapshot_files_receive_verify(struct snapshot_files *files, uint64_t bytes, uint64_t hash,
                                   bool checks_rows)
{
    submit(files, (struct job){.kind = JOB_VERIFY,
                               .snapshot = {.bytes = bytes, .hash = hash},
                               .checks_rows = checks_rows});
}

void snapshot_files_receive_load(struct snapshot_files *files)
{
    submit(files, (struct job){.kind = JOB_LOAD});
}

void snapshot_files_receive_drop(struct snapshot_files *files)
{
    bounded_queue_interrupt(files->outcomes);
    submit(files, (struct job){.kind = JOB_DROP});
}

uint64_t snapshot_files_backlog(const struct snapshot_files *files)
{
    return files->unwritten_bytes;
}

uint64_t snapshot_files_verified_bytes(const struct snapshot_files *files)
{
    return files->verified_bytes;
}

int snapshot_files_descriptor(const struct snapshot_files *files)
{
    return worker_descriptor(files->worker);
}

/* As blobs are released by one thread only. */
static void collect_jobs(struct snapshot_files *files)
{
    worker_lock(files->worker);
    struct worker_job *done = worker_collect(files->worker);
    worker_unlock(files->worker);
    while (done != NULL) {
        struct worker_job *next = done->next;
        files->unwritten_bytes -= blob_slice(job_of(done)->piece).size;
        blob_release(job_of(done)->piece);
        mem_free(job_of(done));
        done = next;
    }
}

bool snapshot_files_next(struct snapshot_files *files, struct snapshot_files_outcome *out)
{
    collect_jobs(files);
    struct item *item = (struct item *)bounded_queue_try_take(files->outcomes);
    if (item == NULL) {
        worker_clear(files->worker);
        item = (struct item *)bounded_queue_try_take(files->outcomes); /* It may just have come. */
    }
    if (item == NULL) {
        return false;
    }
    mem_free(files->verified);
    files->verified = item->verified;
    *out = item->outcome;
    mem_free(item);
    return true;
}

void snapshot_files_close(struct snapshot_files *files)
{
    worker_lock(files->worker);
    files->is_closing = true;
    worker_unlock(files->worker);
    bounded_queue_interrupt(files->outcomes);
    worker_stop(files->worker);
    struct snapshot_files_outcome outcome;
    while (snapshot_files_next(files, &outcome)) {
        blob_release(outcome.bytes);
    }
    collect_jobs(files);
    state_bundle_close(files->copy);
    state_bundle_close(files->held);
    find_copy(files);
    destroy(files);
}
