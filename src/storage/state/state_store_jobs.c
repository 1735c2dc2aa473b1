/* state_store_jobs.c -- what the state store's thread does: loading, saves in order, copies, and
 * other files in their place.
 *
 * While nothing is queued, the thread serves copies and visits (state_store_readers.c), or else
 * merges files (state_tidy.h).
 *
 * Loading reads and verifies ahead of the loop thread by a few blobs of rows. A save that finds the
 * disk full is given up and what is left of it is passed over, up to the next begin. Other
 * failures, but those of a copy and of an install, have ended the process before any function here
 * sees them.
 */
#include <time.h>

#include "base/logger.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "storage/file/disk_reserve.h"
#include "storage/file/file_copy.h"
#include "storage/file/storage_fatal.h"
#include "storage/state/state_members.h"
#include "storage/state/state_store_internal.h"

enum {
    LOAD_BLOB_BYTES = 256 * 1024,
    /* Rows of this size hold a long value, of which no needless copy may exist. */
    LONG_BLOB_BYTES = 8 * 1024 * 1024,
    /* While merging is behind, a save pays for this much of it, plus a multiple of its own size. */
    OWED_BYTES_MIN = 64 * 1024 * 1024,
    OWED_FACTOR = 4,
    /* While disk space is short, a save pays up to this long for each file. Saves get smaller as
     * the space shrinks (log_debt.h), so writes slow down until merging keeps up. */
    SHORT_OF_SPACE_US = 1500 * 1000,
    /* Otherwise the thread rests this many times as long as a step has taken. */
    REST_FACTOR = 3,
    REST_MS_MAX = 100,
    SCRUB_REST_MS_MAX = 1000, /* its period may change */
};

/* ---- Loading ---- */

/* Encoded rows that make the next blob. */
struct load {
    struct state_store *store;
    struct buf rows;
    uint64_t count; /* of all rows, as is the next */
    uint64_t bytes;
};

/* RESULT_CLOSED: nobody will take it. */
static enum result hand_over(struct state_store *store, struct blob *rows, enum result result)
{
    struct state_loaded *loaded = mem_alloc(sizeof(*loaded));
    *loaded = (struct state_loaded){.rows = rows, .result = result};
    return bounded_queue_put(store->loaded, &loaded->item) ? RESULT_OK : RESULT_CLOSED;
}

static enum result hand_over_rows(struct load *load)
{
    struct slice bytes = buf_slice(&load->rows);
    struct blob *rows =
        bytes.size >= LONG_BLOB_BYTES ? blob_take(&load->rows, bytes) : blob_copy(bytes);
    load->bytes += bytes.size;
    buf_clear_and_shrink(&load->rows, (size_t)LOAD_BLOB_BYTES * 2);
    return hand_over(load->store, rows, RESULT_OK);
}

static enum result load_rows(struct load *load)
{
    struct state_merge *merge = NULL;
    const struct state_row *row = NULL;
    const struct state_files *files = &load->store->files;
    enum result result = state_merge_open(files, 0, files->count - 1, &merge);
    while (result == RESULT_OK && (result = state_merge_next(merge, &row)) == RESULT_OK &&
           row != NULL) {
        state_row_encode(row, &load->rows);
        load->count++;
        if (buf_size(&load->rows) >= LOAD_BLOB_BYTES) {
            result = hand_over_rows(load);
        }
    }
    state_merge_close(merge);
    return result;
}

static void load(struct state_store *store)
{
    struct load load = {.store = store};
    enum result result = load_rows(&load);
    if (result == RESULT_OK && buf_size(&load.rows) > 0) {
        result = hand_over_rows(&load);
    }
    if (result == RESULT_OK) {
        state_tidy_note_live(&store->tidy, load.count, load.bytes);
    }
    buf_deinit(&load.rows);
    (void)hand_over(store, NULL, result);
}

/* ---- Saves ---- */

/* The jobs whose rows were gathered are the loop thread's again. */
static void let_go(struct state_store *store)
{
    worker_lock(store->worker);
    while (store->gathered != NULL) {
        struct worker_job *job = store->gathered;
        store->gathered = job->next;
        worker_hand_back(store->worker, job, job);
    }
    worker_unlock(store->worker);
    worker_wake(store->worker);
}

static void give_up(struct state_store *store)
{
    state_save_give_up(&store->save);
    let_go(store);
}

/* Whether a step of a save was done; else it was given up, and the state stays as of the one
 * before. */
static bool is_done(struct state_store *store, enum result result)
{
    if (result == RESULT_OK) {
        return true;
    }
    logger_log(LOGGER_WARNING,
               "%s in %s: this snapshot is abandoned, and the one at index %llu is kept%s",
               result == RESULT_FULL ? "no space left for the snapshot"
                                     : "cannot create a file for the snapshot",
               store->directory, (unsigned long long)store->files.meta.index,
               result == RESULT_FULL ? "; free up space on that file system" : "");
    give_up(store);
    store->passes_over = true;
    worker_lock(store->worker);
    store->outcome.is_given_up = true;
    worker_unlock(store->worker);
    worker_wake(store->worker);
    return false;
}

static void begin(struct state_store *store, bool is_whole)
{
    give_up(store);
    store->passes_over = false;
    if (is_whole) {
        state_readers_finish(store);
        state_tidy_stop(&store->tidy);
        state_save_begin_whole(&store->save);
    } else {
        state_save_begin(&store->save);
    }
}

static bool awaits_rewrite(const struct state_store *store)
{
    return store->files.is_damaged || store->save.is_whole;
}

static void report_damage(struct state_store *store)
{
    if (store->files.is_damaged && !store->outcome.is_damaged) {
        worker_lock(store->worker);
        store->outcome.is_damaged = true;
        worker_unlock(store->worker);
        worker_wake(store->worker);
    }
}

void state_jobs_hand_back(struct state_store *store, struct state_job *job)
{
    worker_lock(store->worker);
    worker_hand_back(store->worker, &job->job, &job->job);
    worker_unlock(store->worker);
    worker_wake(store->worker);
}

static void lower_backlog(struct state_store *store, const struct state_job *job)
{
    worker_lock(store->worker);
    store->backlog -= job->rows->size;
    worker_unlock(store->worker);
}

static uint64_t now_us(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

static void publish_space(struct state_store *store)
{
    const struct state_space space = state_tidy_space(&store->tidy);
    worker_lock(store->worker);
    store->space = space;
    worker_unlock(store->worker);
}

/* Saves that follow each other without a pause must not put off merging for ever. They pay after
 * each file, because one long pause would look like a hung disk. */
static void catch_up(struct state_store *store, uint64_t owed_bytes)
{
    const uint64_t begun_us = now_us();
    for (uint64_t bytes = 0;
         bytes < owed_bytes && !awaits_rewrite(store) && state_tidy_is_behind(&store->tidy) &&
         (state_readers_step(store) || state_tidy_step(&store->tidy));
         bytes += STATE_TIDY_STEP_BYTES) {
    }
    while (!awaits_rewrite(store) &&
           (double)(now_us() - begun_us) < SHORT_OF_SPACE_US * state_tidy_shortage(&store->tidy) &&
           (state_readers_step(store) || state_tidy_step(&store->tidy))) {
    }
    publish_space(store);
}

/* The job stays here until its rows are written. */
static void put(struct state_store *store, struct state_job *job)
{
    if (store->passes_over) {
        lower_backlog(store, job);
        state_jobs_hand_back(store, job);
        return;
    }
    state_save_put(&store->save, blob_slice(job->rows));
    job->job.next = store->gathered;
    store->gathered = &job->job;
    bool is_full = state_save_is_full(&store->save);
    /* The next long value is not encoded until this one is written. */
    bool holds_back = is_full && job->rows->size >= LONG_BLOB_BYTES;
    if (!holds_back) {
        lower_backlog(store, job);
    }
    if (!is_full) {
        worker_wake(store->worker); /* The backlog fell. */
        return;
    }
    const uint64_t rows_bytes = store->save.rows_bytes;
    enum result result = state_save_write(&store->save);
    if (holds_back) {
        lower_backlog(store, job);
    }
    if (is_done(store, result)) {
        let_go(store);
        catch_up(store, OWED_FACTOR * rows_bytes);
    }
}

static void commit(struct state_store *store, const struct state_job *job)
{
    const uint64_t rows_bytes = store->save.rows_bytes;
    const bool is_whole = store->save.is_whole;
    if (store->passes_over || !is_done(store, state_save_end(&store->save, job->meta))) {
        return;
    }
    let_go(store);
    /* Their memory has served; a large save's is not kept for the small ones behind it. */
    row_batch_deinit(&store->save.rows);
    /* A small state has its disk space back before its save is reported. */
    catch_up(store, OWED_BYTES_MIN + OWED_FACTOR * rows_bytes);
    worker_lock(store->worker);
    store->outcome.index = job->meta->index;
    store->outcome.is_damaged = store->files.is_damaged;
    store->outcome.is_rewritten |= is_whole;
    worker_unlock(store->worker);
}

/* ---- The files ---- */

static enum result settle(const struct state_store_options *options)
{
    enum result result = state_db_settle(options);
    if (result == RESULT_FULL && options->reserve != NULL &&
        disk_reserve_release(options->reserve)) {
        result = state_db_settle(options); /* A start writes little, and that has to fit. */
    }
    return result;
}

/* Files that were replaced by older copies must not overwrite the newer membership. */
static enum result update_members(const struct state_store *store)
{
    struct state_meta members;
    state_members_read(store->directory, &members);
    return members.index <= store->files.meta.index
               ? state_members_write(store->directory, &store->files.meta)
               : RESULT_OK;
}

enum result state_jobs_open(struct state_store *store)
{
    enum result result = settle(&store->options);
    if (result == RESULT_OK) {
        result = state_files_open(&store->files, store->directory, &store->options);
    }
    if (result == RESULT_OK) {
        result = update_members(store);
    }
    store->files.lock = state_reader_lock(store->reader);
    state_tidy_init(&store->tidy, &store->files, &store->options);
    state_save_init(&store->save, &store->files, &store->tidy, &store->options);
    return result;
}

void state_jobs_close(struct state_store *store)
{
    state_tidy_stop(&store->tidy);
    state_scrub_stop(&store->scrub);
    state_save_deinit(&store->save);
    state_files_close(&store->files);
}

/* Deletes the state files. It then updates the file members, which keeps the log usable after a
 * restart, because the full disk may have prevented that file's last update. */
static void discard(struct state_store *store)
{
    give_up(store);
    store->files.is_damaged = true;
    state_readers_finish(store);
    state_tidy_stop(&store->tidy);
    state_scrub_stop(&store->scrub);
    if (state_files_discard(&store->files) != RESULT_OK || update_members(store) != RESULT_OK) {
        storage_fatal("delete the state in", store->directory, "see the previous message",
                      "check the disk and the kernel's messages (dmesg) before starting again");
    }
    publish_space(store);
}

/* Which of the two states is in use after a failed rename or flush of the directory, only reading
 * it again can tell. */
static void install(struct state_store *store, const struct state_job *job)
{
    give_up(store);
    store->passes_over = false;
    state_readers_finish(store);
    state_tidy_stop(&store->tidy);
    (void)pthread_rwlock_wrlock(state_reader_lock(store->reader));
    const uint64_t old_index = store->files.meta.index;
    const bool may_be_older = store->files.is_damaged;
    state_jobs_close(store);
    enum result result = state_bundle_install(&store->options, job->path);
    bool is_moved = file_bytes(job->path) == 0;
    if ((result != RESULT_OK && is_moved) || state_jobs_open(store) != RESULT_OK ||
        (result != RESULT_OK && store->files.meta.index != old_index &&
         !(may_be_older && store->files.meta.index < old_index))) {
        storage_fatal("open the installed", job->path, "see the previous message",
                      "restart the node, and it will continue with the existing file");
    }
    (void)pthread_rwlock_unlock(state_reader_lock(store->reader));
    worker_lock(store->worker);
    store->outcome.is_install_done = true;
    store->outcome.is_damaged = false;
    store->outcome.install_result = result;
    store->outcome.index = store->files.meta.index;
    worker_unlock(store->worker);
}

static void run_job(struct state_store *store, struct state_job *job)
{
    switch (job->kind) {
    case JOB_READ_META:
        (void)hand_over(store, NULL, RESULT_OK);
        break;
    case JOB_LOAD:
        load(store);
        break;
    case JOB_NOTE_DAMAGE:
        state_files_note_failure(&store->files, RESULT_CORRUPT);
        break;
    case JOB_BEGIN:
        begin(store, job->is_whole);
        break;
    case JOB_PUT:
        put(store, job);
        return;
    case JOB_COMMIT:
        commit(store, job);
        break;
    case JOB_COPY:
    case JOB_VISIT:
        state_readers_add(store, job);
        return;
    case JOB_DISCARD:
        discard(store);
        break;
    case JOB_INSTALL:
        install(store, job);
        break;
    }
    state_jobs_hand_back(store, job);
}

/* A stop does not wait for a save's rows: those not gathered yet are passed over, and with them its
 * commit. */
static bool is_passed_over(struct state_store *store, struct state_job *job)
{
    worker_lock(store->worker);
    bool is_closing = store->is_closing;
    worker_unlock(store->worker);
    if (!is_closing || job->kind != JOB_PUT) {
        return false;
    }
    store->passes_over = true;
    lower_backlog(store, job);
    state_jobs_hand_back(store, job);
    return true;
}

void state_jobs_run(struct worker_job *first, void *context)
{
    struct state_store *store = context;
    while (first != NULL) {
        struct worker_job *next = first->next;
        if (!is_passed_over(store, state_job_of(first))) {
            run_job(store, state_job_of(first));
            state_readers_admit(store);
        }
        first = next;
    }
}

static bool tidy_some(struct state_store *store)
{
    uint64_t begun_us = now_us();
    if (state_readers_step(store)) {
        publish_space(store);
        return true;
    }
    if (awaits_rewrite(store)) {
        publish_space(store);
        return false;
    }
    bool goes_on = state_tidy_step(&store->tidy);
    publish_space(store);
    if (goes_on && !state_tidy_is_pressed(&store->tidy)) {
        worker_rest(store->worker,
                    (unsigned)min_u64((now_us() - begun_us) * REST_FACTOR / 1000, REST_MS_MAX));
    }
    const uint64_t period_s = store->scrub_period_s;
    if (goes_on || period_s == 0) {
        return goes_on;
    }
    const uint64_t rest_ms = state_scrub_step(&store->scrub, &store->files, period_s, now_us());
    if (!store->files.is_damaged) {
        worker_rest(store->worker, (unsigned)min_u64(rest_ms, SCRUB_REST_MS_MAX));
    }
    return true;
}

bool state_jobs_tidy(void *context)
{
    const bool goes_on = tidy_some(context);
    report_damage(context);
    return goes_on;
}

void state_jobs_end(struct state_store *store)
{
    give_up(store);
    state_readers_finish(store);
}
