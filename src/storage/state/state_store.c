/* state_store.c -- the loop thread's side: opening, jobs on their way and back, closing. What is
 * done with them: state_store_jobs.c.
 */
#include "storage/state/state_store.h"

#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/mem.h"
#include "storage/sqlite/gentle_vfs.h"
#include "storage/state/state_store_internal.h"

/* Jobs that are freed in one turn of the loop. */
enum { JOBS_FREED_MAX = 64 };

/* How far loading reads ahead. */
/* A blob can hold one large value, so a process with little memory reads fewer of them ahead. */
enum { LOAD_BLOBS_MAX = 8, LOAD_BLOBS_FEW = 2, LITTLE_MEMORY_BYTES = 1024 * 1024 * 1024 };

/* Loop thread only, as it releases rows. Returns what is left of the chain after so many. */
static struct worker_job *jobs_destroy(struct worker_job *first, uint32_t count_max)
{
    for (; first != NULL && count_max > 0; count_max--) {
        struct worker_job *next = first->next;
        struct state_job *job = state_job_of(first);
        blob_release(job->rows);
        mem_free(job->meta);
        mem_free(job->path);
        mem_free(job);
        first = next;
    }
    return first;
}

static struct state_store *create(const struct state_store_options *options)
{
    struct state_store *store = mem_alloc_zeroed(1, sizeof(*store));
    store->options = *options;
    store->directory = mem_copy_string(options->directory);
    store->node_name = mem_copy_string(options->node_name);
    store->options.directory = store->directory;
    store->options.node_name = store->node_name;
    bool is_small = options->memory_bytes != 0 && options->memory_bytes < LITTLE_MEMORY_BYTES;
    store->loaded = bounded_queue_create(is_small ? LOAD_BLOBS_FEW : LOAD_BLOBS_MAX);
    store->process = getpid();
    store->reader = state_reader_create(&store->files, options->memory_bytes);
    return store;
}

static void destroy(struct state_store *store)
{
    state_jobs_close(store);
    state_reader_destroy(store->reader);
    bounded_queue_destroy(store->loaded);
    buf_deinit(&store->found_replica_state);
    mem_free(store->directory);
    mem_free(store->node_name);
    mem_free(store);
}

enum result state_store_open(const struct state_store_options *options, struct state_meta *meta,
                             struct state_store **out)
{
    struct state_store *store = create(options);
    state_file_clean(options->directory);
    enum result result = state_jobs_open(store);
    struct worker_calls calls = {.name = "state-db",
                                 .yields = true,
                                 .on_jobs = state_jobs_run,
                                 .on_idle = state_jobs_tidy,
                                 .context = store};
    if (result == RESULT_OK) {
        store->outcome.index = store->files.meta.index;
        store->found_bytes = state_files_bytes(&store->files, 0, store->files.count);
        result = worker_start(&calls, store->directory, &store->worker);
    }
    if (result != RESULT_OK) {
        destroy(store);
        return result;
    }
    *meta = store->files.meta;
    buf_append_slice(&store->found_replica_state, meta->replica_state);
    meta->replica_state = buf_slice(&store->found_replica_state);
    *out = store;
    return RESULT_OK;
}

uint64_t state_store_found_bytes(const struct state_store *store)
{
    return store->found_bytes;
}

static void submit(struct state_store *store, struct state_job values)
{
    struct state_job *job = mem_alloc(sizeof(*job));
    *job = values;
    worker_submit(store->worker, &job->job);
}

enum result state_store_read_meta(struct state_store *store, struct state_meta *meta)
{
    struct blob *none = NULL;
    submit(store, (struct state_job){.kind = JOB_READ_META});
    enum result result = state_store_load_next(store, &none);
    if (result == RESULT_OK) {
        *meta = store->files.meta; /* the thread changes nothing of it now */
    }
    return result;
}

void state_store_load_begin(struct state_store *store)
{
    submit(store, (struct state_job){.kind = JOB_LOAD});
}

enum result state_store_load_next(struct state_store *store, struct blob **rows)
{
    struct state_loaded *loaded = (struct state_loaded *)bounded_queue_take(store->loaded);
    enum result result = loaded->result;
    *rows = loaded->rows;
    mem_free(loaded);
    return result;
}

void state_store_note_damage(struct state_store *store)
{
    submit(store, (struct state_job){.kind = JOB_NOTE_DAMAGE});
}

void state_store_set_scrub(struct state_store *store, uint64_t period_s)
{
    if (store->scrub_period_s != period_s) {
        store->scrub_period_s = period_s;
        worker_rouse(store->worker);
    }
}

void state_store_begin(struct state_store *store)
{
    submit(store, (struct state_job){.kind = JOB_BEGIN});
}

void state_store_begin_whole(struct state_store *store)
{
    submit(store, (struct state_job){.kind = JOB_BEGIN, .is_whole = true});
}

void state_store_put(struct state_store *store, struct blob *rows)
{
    ASSERT(rows != NULL);
    worker_lock(store->worker);
    store->backlog += rows->size;
    worker_unlock(store->worker);
    submit(store, (struct state_job){.kind = JOB_PUT, .rows = blob_retain(rows)});
}

void state_store_commit(struct state_store *store, const struct state_meta *meta)
{
    size_t size = meta->replica_state.size;
    ASSERT(size <= STATE_REPLICA_STATE_BYTES_MAX);
    ASSERT(meta->index > 0);
    struct state_meta *copied = mem_alloc(sizeof(*copied) + size);
    *copied = *meta;
    uint8_t *replica_state = (uint8_t *)(copied + 1);
    if (size > 0) {
        memcpy(replica_state, meta->replica_state.bytes, size);
    }
    copied->replica_state = slice_of(replica_state, size);
    submit(store, (struct state_job){.kind = JOB_COMMIT, .meta = copied});
}

void state_store_yield_disk(void)
{
    gentle_vfs_yield();
}

uint64_t state_store_progress(void)
{
    return gentle_vfs_count_flushes();
}

uint64_t state_store_backlog(const struct state_store *store)
{
    worker_lock(store->worker);
    uint64_t backlog = store->backlog;
    worker_unlock(store->worker);
    return backlog;
}

struct state_space state_store_review_space(struct state_store *store)
{
    worker_lock(store->worker);
    const struct state_space space = store->space;
    worker_unlock(store->worker);
    worker_rouse(store->worker);
    return space;
}

static void submit_copy(struct state_store *store, const char *path, bool merges)
{
    ASSERT(!store->is_copying);
    store->is_copying = true;
    submit(store,
           (struct state_job){.kind = JOB_COPY, .path = mem_copy_string(path), .merges = merges});
}

void state_store_copy(struct state_store *store, const char *path)
{
    submit_copy(store, path, true);
}

void state_store_bundle(struct state_store *store, const char *path)
{
    submit_copy(store, path, false);
}

void state_store_visit(struct state_store *store, bool merges, state_store_visitor *visit,
                       void *context)
{
    submit(store,
           (struct state_job){
               .kind = JOB_VISIT, .merges = merges, .visit = visit, .visit_context = context});
}

void state_store_discard(struct state_store *store)
{
    submit(store, (struct state_job){.kind = JOB_DISCARD});
}

void state_store_install(struct state_store *store, const char *path)
{
    submit(store, (struct state_job){.kind = JOB_INSTALL, .path = mem_copy_string(path)});
}

int state_store_descriptor(const struct state_store *store)
{
    return worker_descriptor(store->worker);
}

void state_store_completed(struct state_store *store, struct state_store_outcome *outcome)
{
    worker_clear(store->worker);
    bool is_behind = store->spent != NULL;
    worker_lock(store->worker);
    if (!is_behind) {
        store->spent = worker_collect(store->worker);
    }
    *outcome = store->outcome;
    store->outcome.is_copy_done = false;
    store->outcome.is_given_up = false;
    store->outcome.is_rewritten = false;
    store->outcome.is_install_done = false;
    worker_unlock(store->worker);
    if (outcome->is_copy_done) {
        store->is_copying = false;
    }
    /* A whole snapshot may come back at once. */
    store->spent = jobs_destroy(store->spent, JOBS_FREED_MAX);
    if (is_behind || store->spent != NULL) {
        worker_wake(store->worker);
    }
}

static void drop_loaded(struct state_store *store)
{
    struct bounded_item *item = bounded_queue_try_take(store->loaded);
    for (; item != NULL; item = bounded_queue_try_take(store->loaded)) {
        struct state_loaded *loaded = (struct state_loaded *)item;
        blob_release(loaded->rows);
        mem_free(loaded);
    }
}

/* A copy that waited for a commit is made of what there is. */
void state_store_close(struct state_store *store)
{
    worker_lock(store->worker);
    store->is_closing = true;
    worker_unlock(store->worker);
    bounded_queue_interrupt(store->loaded);
    state_rows_stop(store);
    worker_stop(store->worker);
    state_jobs_end(store);
    (void)jobs_destroy(store->spent, UINT32_MAX);
    (void)jobs_destroy(worker_collect(store->worker), UINT32_MAX);
    worker_destroy(store->worker);
    drop_loaded(store);
    destroy(store);
}
