/* lent_files.c -- see lent_files.h.
 *
 * Each bundle is its own job, so it has one step under way at most. Its first step begins in the
 * state store's thread, which makes the links.
 */
#include "storage/transfer/lent_files.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/hash.h"
#include "base/logger.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "storage/file/file_copy.h"
#include "storage/file/worker.h"
#include "storage/state/state_bundle.h"

enum { HASH_PIECE_BYTES = 1024 * 1024, ROWS_BETWEEN_CHECKS = 4096 };

enum step { STEP_UNUSED, STEP_DESCRIBE, STEP_READ, STEP_REMOVE };

struct lent_bundle {
    struct worker_job job;
    struct lent_files *files;
    char path[PATH_MAX];
    bool is_away;  /* another thread has it, and owns the fields from step on */
    bool is_ended; /* written under the worker's mutex */
    enum step step;
    enum result result;
    struct lent_contents contents;
    uint64_t offset;
    uint32_t bytes;
    struct buf piece;
};

struct lent_files {
    struct worker *worker;
    struct lent_bundle bundles[LENT_BUNDLES_MAX];
    uint64_t *verified; /* the thread's: the hashes of the files of the last bundle */
    uint32_t verified_count;
};

static void path_of(const char *directory, uint32_t number, char out[PATH_MAX])
{
    (void)snprintf(out, PATH_MAX, "%s/archive.%u" STATE_FILE_TEMPORARY, directory, number);
}

void lent_files_clean(const char *directory)
{
    char path[PATH_MAX];
    for (uint32_t i = 0; i < LENT_BUNDLES_MAX; i++) {
        path_of(directory, i, path);
        state_bundle_remove(path);
    }
}

/* ---- The state store's thread ---- */

static void link_files(const struct state_files *state, void *context)
{
    struct lent_bundle *bundle = context;
    struct lent_contents *contents = &bundle->contents;
    *contents = (struct lent_contents){
        .index = state->meta.index,
        .term = state->meta.term,
        .files_count = state->count,
        .file_bytes = mem_alloc_zeroed(state->count + 1, sizeof(uint64_t)),
        .file_hashes = mem_alloc_zeroed(state->count + 1, sizeof(uint64_t)),
    };
    bundle->result = state_bundle_link(state, bundle->path);
    worker_submit(bundle->files->worker, &bundle->job);
}

/* ---- The thread ---- */

static enum result unless_ended(const struct lent_bundle *bundle)
{
    worker_lock(bundle->files->worker);
    bool is_ended = bundle->is_ended;
    worker_unlock(bundle->files->worker);
    return is_ended ? RESULT_CLOSED : RESULT_OK;
}

static enum result read_piece(struct lent_bundle *bundle, uint64_t offset, uint64_t bytes)
{
    struct state_bundle *open = state_bundle_open(bundle->path);
    buf_clear(&bundle->piece);
    bool is_read =
        open != NULL && state_bundle_read(open, offset, buf_reserve(&bundle->piece, bytes), bytes);
    if (is_read) {
        buf_commit(&bundle->piece, bytes);
    } else {
        logger_log(LOGGER_ERROR, "cannot read %s: %s", bundle->path, strerror(errno));
    }
    state_bundle_close(open);
    return is_read ? RESULT_OK : RESULT_IO;
}

static enum result hash_file(struct lent_bundle *bundle, uint32_t number, struct hash_stream *all)
{
    struct lent_contents *contents = &bundle->contents;
    struct hash_stream *one = hash_stream_create(0);
    uint64_t end = contents->bytes + contents->file_bytes[number];
    enum result result = RESULT_OK;
    while (contents->bytes < end && result == RESULT_OK) {
        result =
            read_piece(bundle, contents->bytes, min_u64(end - contents->bytes, HASH_PIECE_BYTES));
        hash_stream_add(one, buf_slice(&bundle->piece));
        hash_stream_add(all, buf_slice(&bundle->piece));
        contents->bytes += buf_size(&bundle->piece);
        result = result == RESULT_OK ? unless_ended(bundle) : result;
    }
    contents->file_hashes[number] = hash_stream_finish(one);
    return result;
}

/* A hash alone would certify a file that the disk has damaged. */
static enum result verify_file(const struct lent_bundle *bundle, const char *path, uint64_t hash)
{
    for (uint32_t i = 0; i < bundle->files->verified_count; i++) {
        if (bundle->files->verified[i] == hash) {
            return RESULT_OK;
        }
    }
    struct state_db db;
    struct state_cursor cursor;
    enum result result = state_db_open_still(&db, path);
    if (result == RESULT_OK) {
        result = state_cursor_begin(&cursor, &db);
        for (uint64_t rows = 1; result == RESULT_OK && cursor.is_at_row; rows++) {
            result = rows % ROWS_BETWEEN_CHECKS == 0 ? unless_ended(bundle) : RESULT_OK;
            result = result == RESULT_OK ? state_cursor_next(&cursor) : result;
        }
        state_cursor_end(&cursor);
    }
    state_db_close(&db, true);
    return result;
}

static enum result describe(struct lent_bundle *bundle)
{
    struct lent_files *files = bundle->files;
    struct lent_contents *contents = &bundle->contents;
    struct hash_stream *all = hash_stream_create(0);
    enum result result = bundle->result;
    for (uint32_t i = 0; i < contents->files_count && result == RESULT_OK; i++) {
        char other[PATH_MAX];
        const char *path = state_bundle_path(bundle->path, i, other);
        contents->file_bytes[i] = file_bytes(path);
        result = hash_file(bundle, i, all);
        result = result == RESULT_OK ? verify_file(bundle, path, contents->file_hashes[i]) : result;
    }
    contents->hash = hash_stream_finish(all);
    if (result == RESULT_OK) {
        size_t size = contents->files_count * sizeof(uint64_t);
        files->verified = memcpy(mem_realloc(files->verified, size), contents->file_hashes, size);
        files->verified_count = contents->files_count;
    }
    return result;
}

static void remove_bundle(struct lent_bundle *bundle)
{
    state_bundle_remove(bundle->path);
    mem_free(bundle->contents.file_bytes);
    mem_free(bundle->contents.file_hashes);
    bundle->contents = (struct lent_contents){0};
    buf_deinit(&bundle->piece);
}

static void run_jobs(struct worker_job *first, void *context)
{
    struct lent_files *files = context;
    while (first != NULL) {
        struct lent_bundle *bundle = (struct lent_bundle *)first;
        first = first->next;
        if (bundle->step == STEP_DESCRIBE) {
            bundle->result = describe(bundle);
        } else if (bundle->step == STEP_READ) {
            bundle->result = read_piece(bundle, bundle->offset, bundle->bytes);
        } else {
            remove_bundle(bundle);
        }
        worker_lock(files->worker);
        worker_hand_back(files->worker, &bundle->job, &bundle->job);
        worker_unlock(files->worker);
        worker_wake(files->worker);
    }
}

/* ---- The loop thread ---- */

enum result lent_files_open(const char *directory, struct lent_files **out)
{
    struct lent_files *files = mem_alloc_zeroed(1, sizeof(*files));
    for (uint32_t i = 0; i < LENT_BUNDLES_MAX; i++) {
        files->bundles[i].files = files;
        path_of(directory, i, files->bundles[i].path);
    }
    struct worker_calls calls = {
        .name = "lent-files", .niceness = 10, .on_jobs = run_jobs, .context = files};
    enum result result = worker_start(&calls, directory, &files->worker);
    if (result != RESULT_OK) {
        mem_free(files);
        return result;
    }
    *out = files;
    return RESULT_OK;
}

static void send_away(struct lent_bundle *bundle, enum step step)
{
    bundle->step = step;
    bundle->is_away = true;
    bundle->job.next = NULL;
}

static void submit(struct lent_bundle *bundle, enum step step)
{
    send_away(bundle, step);
    worker_submit(bundle->files->worker, &bundle->job);
}

static void set_ended(struct lent_bundle *bundle, bool is_ended)
{
    worker_lock(bundle->files->worker);
    bundle->is_ended = is_ended;
    worker_unlock(bundle->files->worker);
}

int lent_files_descriptor(const struct lent_files *files)
{
    return worker_descriptor(files->worker);
}

static struct worker_job *take_done(struct lent_files *files)
{
    worker_clear(files->worker);
    worker_lock(files->worker);
    struct worker_job *done = worker_collect(files->worker);
    worker_unlock(files->worker);
    return done;
}

void lent_files_collect(struct lent_files *files)
{
    for (struct worker_job *done = take_done(files); done != NULL;) {
        struct lent_bundle *bundle = (struct lent_bundle *)done;
        done = done->next;
        bundle->is_away = false;
        if (bundle->step == STEP_REMOVE) {
            bundle->step = STEP_UNUSED;
        } else if (bundle->is_ended) {
            submit(bundle, STEP_REMOVE);
        }
    }
}

void lent_files_close(struct lent_files *files)
{
    if (files == NULL) {
        return;
    }
    for (uint32_t i = 0; i < LENT_BUNDLES_MAX; i++) {
        set_ended(&files->bundles[i], true);
    }
    worker_stop(files->worker);
    (void)take_done(files);
    for (uint32_t i = 0; i < LENT_BUNDLES_MAX; i++) {
        remove_bundle(&files->bundles[i]);
    }
    worker_destroy(files->worker);
    mem_free(files->verified);
    mem_free(files);
}

struct lent_bundle *lent_bundle_begin(struct lent_files *files, struct state_store *store,
                                      bool merges)
{
    for (uint32_t i = 0; i < LENT_BUNDLES_MAX; i++) {
        struct lent_bundle *bundle = &files->bundles[i];
        if (!bundle->is_away && bundle->step == STEP_UNUSED) {
            set_ended(bundle, false);
            send_away(bundle, STEP_DESCRIBE);
            state_store_visit(store, merges, link_files, bundle);
            return bundle;
        }
    }
    return NULL;
}

enum result lent_bundle_describe(const struct lent_bundle *bundle, const struct lent_contents **out)
{
    *out = &bundle->contents;
    return bundle->is_away ? RESULT_BUSY : bundle->result;
}

enum result lent_bundle_read(struct lent_bundle *bundle, uint64_t offset, uint32_t bytes,
                             struct slice *out)
{
    if (bundle->is_away || bundle->result != RESULT_OK) {
        return bundle->is_away ? RESULT_BUSY : bundle->result;
    }
    offset = min_u64(offset, bundle->contents.bytes);
    bytes = (uint32_t)min_u64(bytes, bundle->contents.bytes - offset);
    if (bundle->step == STEP_READ && bundle->offset == offset && bundle->bytes == bytes) {
        *out = buf_slice(&bundle->piece);
        return RESULT_OK;
    }
    bundle->offset = offset;
    bundle->bytes = bytes;
    submit(bundle, STEP_READ);
    return RESULT_BUSY;
}

void lent_bundle_end(struct lent_bundle *bundle)
{
    if (bundle != NULL) {
        set_ended(bundle, true);
        if (!bundle->is_away) {
            submit(bundle, STEP_REMOVE);
        }
    }
}
