/* store_prefetch.c -- see store_prefetch.h. */
#include "cli/store/store_prefetch.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>

#include "base/bytes.h"
#include "base/mem.h"
#include "base/min_max.h"

enum { JOBS_MAX = 256, LISTING_BYTES_MAX = 256 << 10 };

enum job_state { JOB_WAITING, JOB_RUNNING, JOB_DONE };

struct job {
    struct job *next;
    char *name;
    uint64_t size;
    enum job_state state;
    atomic_bool is_forgotten; /* while it runs; its thread then frees it */
    /* The results. STORE_STOPPED: there are none, and the caller asks the store itself. */
    enum store_outcome outcome;
    char *error;
    struct buf bytes; /* of a folder: each child's size as a u64, and its name with a NUL */
};

struct store_prefetch {
    struct object_store *store;
    uint64_t bytes_max;
    pthread_t threads[STORE_PREFETCH_THREADS];
    uint32_t threads_count;
    uint32_t threads_max;
    pthread_mutex_t lock; /* for all that follows, and for the states of the jobs */
    pthread_cond_t announced;
    pthread_cond_t finished;
    struct job *first; /* the oldest */
    uint32_t count;
    uint32_t unfinished;
    uint64_t bytes;
    bool is_closing;
};

static _Thread_local const struct job *running;

static bool is_folder(const struct job *job)
{
    return slice_ends_with(slice_of_string(job->name), "/");
}

static void free_job(struct job *job)
{
    buf_deinit(&job->bytes);
    mem_free(job->error);
    mem_free(job->name);
    mem_free(job);
}

/* ---- The other threads ---- */

static bool is_forgotten(void)
{
    return atomic_load(&running->is_forgotten);
}

static bool keep_bytes(void *context, struct slice bytes)
{
    struct job *job = context;
    const bool fits = bytes.size <= job->size - buf_size(&job->bytes);
    buf_append(&job->bytes, bytes.bytes, fits ? bytes.size : 0);
    return fits;
}

static bool keep_child(void *context, const char *child, uint64_t size)
{
    struct job *job = context;
    bytes_put_u64(&job->bytes, size);
    buf_append(&job->bytes, child, strlen(child) + 1);
    return buf_size(&job->bytes) < LISTING_BYTES_MAX;
}

static void run_job(const struct store_prefetch *prefetch, struct job *job,
                    struct object_store **store)
{
    const struct object_listing listing = {job->name, NULL, keep_child, job};
    running = job;
    if (*store == NULL && object_store_clone(prefetch->store, is_forgotten, store) != STORE_OK) {
        object_store_close(*store);
        *store = NULL;
        job->outcome = STORE_STOPPED;
        return;
    }
    (void)buf_reserve(&job->bytes, job->size + 1);
    job->outcome = is_folder(job) ? object_store_list(*store, &listing)
                                  : object_store_get(*store, job->name, keep_bytes, job);
    job->error = job->outcome == STORE_OK ? NULL : mem_copy_string(object_store_error(*store));
}

static void *work(void *context)
{
    struct store_prefetch *prefetch = context;
    struct object_store *store = NULL;
    (void)pthread_mutex_lock(&prefetch->lock);
    while (!prefetch->is_closing) {
        struct job *job = prefetch->first;
        while (job != NULL && job->state != JOB_WAITING) {
            job = job->next;
        }
        if (job == NULL) {
            (void)pthread_cond_wait(&prefetch->announced, &prefetch->lock);
            continue;
        }
        job->state = JOB_RUNNING;
        (void)pthread_mutex_unlock(&prefetch->lock);
        run_job(prefetch, job, &store);
        (void)pthread_mutex_lock(&prefetch->lock);
        job->state = JOB_DONE;
        prefetch->unfinished--;
        if (atomic_load(&job->is_forgotten)) {
            free_job(job);
        }
        (void)pthread_cond_signal(&prefetch->finished);
    }
    (void)pthread_mutex_unlock(&prefetch->lock);
    object_store_close(store);
    return NULL;
}

/* ---- The caller's thread ---- */

struct store_prefetch *store_prefetch_create(struct object_store *store, uint64_t bytes_max)
{
    struct store_prefetch *prefetch = mem_alloc_zeroed(1, sizeof(*prefetch));
    prefetch->store = store;
    prefetch->bytes_max = bytes_max;
    prefetch->threads_max = STORE_PREFETCH_THREADS;
    (void)pthread_mutex_init(&prefetch->lock, NULL);
    (void)pthread_cond_init(&prefetch->announced, NULL);
    (void)pthread_cond_init(&prefetch->finished, NULL);
    return prefetch;
}

void store_prefetch_limit_threads(struct store_prefetch *prefetch, uint32_t count)
{
    prefetch->threads_max = min_u32(count, STORE_PREFETCH_THREADS);
}

/* The next three need the lock. */

static struct job **find_link(struct store_prefetch *prefetch, const char *name)
{
    struct job **link = &prefetch->first;
    while (*link != NULL && strcmp((*link)->name, name) != 0) {
        link = &(*link)->next;
    }
    return link;
}

static struct job *unlink_job(struct store_prefetch *prefetch, struct job **link)
{
    struct job *job = *link;
    *link = job->next;
    prefetch->count--;
    prefetch->bytes -= job->size;
    prefetch->unfinished -= job->state == JOB_WAITING;
    return job;
}

static void forget(struct store_prefetch *prefetch, struct job **link)
{
    struct job *job = unlink_job(prefetch, link);
    if (job->state == JOB_RUNNING) {
        atomic_store(&job->is_forgotten, true);
    } else {
        free_job(job);
    }
}

void store_prefetch_destroy(struct store_prefetch *prefetch)
{
    if (prefetch == NULL) {
        return;
    }
    (void)pthread_mutex_lock(&prefetch->lock);
    prefetch->is_closing = true;
    while (prefetch->first != NULL) {
        forget(prefetch, &prefetch->first);
    }
    (void)pthread_cond_broadcast(&prefetch->announced);
    (void)pthread_mutex_unlock(&prefetch->lock);
    for (uint32_t i = 0; i < prefetch->threads_count; i++) {
        (void)pthread_join(prefetch->threads[i], NULL);
    }
    (void)pthread_cond_destroy(&prefetch->finished);
    (void)pthread_cond_destroy(&prefetch->announced);
    (void)pthread_mutex_destroy(&prefetch->lock);
    mem_free(prefetch);
}

/* Signal handlers expect the caller's thread. A failure only leaves fewer threads. */
static void start_thread(struct store_prefetch *prefetch)
{
    sigset_t all;
    sigset_t before;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    if (pthread_create(&prefetch->threads[prefetch->threads_count], NULL, work, prefetch) == 0) {
        prefetch->threads_count++;
    }
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
}

void store_prefetch_announce(struct store_prefetch *prefetch, const char *name, uint64_t size)
{
    (void)pthread_mutex_lock(&prefetch->lock);
    if (size <= prefetch->bytes_max && *find_link(prefetch, name) == NULL) {
        while (prefetch->count == JOBS_MAX || prefetch->bytes + size > prefetch->bytes_max) {
            forget(prefetch, &prefetch->first);
        }
        struct job *job = mem_alloc_zeroed(1, sizeof(*job));
        job->name = mem_copy_string(name);
        job->size = size;
        *find_link(prefetch, name) = job;
        prefetch->count++;
        prefetch->bytes += size;
        if (++prefetch->unfinished > prefetch->threads_count &&
            prefetch->threads_count < prefetch->threads_max) {
            start_thread(prefetch);
        }
        (void)pthread_cond_signal(&prefetch->announced);
    }
    (void)pthread_mutex_unlock(&prefetch->lock);
}

void store_prefetch_forget_folders(struct store_prefetch *prefetch)
{
    (void)pthread_mutex_lock(&prefetch->lock);
    for (struct job **link = &prefetch->first; *link != NULL;) {
        if (is_folder(*link)) {
            forget(prefetch, link);
        } else {
            link = &(*link)->next;
        }
    }
    (void)pthread_mutex_unlock(&prefetch->lock);
}

/* Waits for a job that a thread has begun. NULL: there is no result. The caller frees the job. */
static struct job *take(struct store_prefetch *prefetch, const char *name)
{
    enum { POLL_NS = 100 * 1000 * 1000, SECOND_NS = 1000 * 1000 * 1000 };
    struct job *job = NULL;
    (void)pthread_mutex_lock(&prefetch->lock);
    struct job **link = find_link(prefetch, name);
    while (*link != NULL && (*link)->state == JOB_RUNNING &&
           !object_store_is_stopping(prefetch->store)) {
        struct timespec until;
        (void)clock_gettime(CLOCK_MONOTONIC, &until);
        until.tv_sec += (until.tv_nsec + POLL_NS) / SECOND_NS;
        until.tv_nsec = (until.tv_nsec + POLL_NS) % SECOND_NS;
        (void)pthread_cond_clockwait(&prefetch->finished, &prefetch->lock, CLOCK_MONOTONIC, &until);
    }
    if (*link != NULL && (*link)->state == JOB_DONE && (*link)->outcome != STORE_STOPPED &&
        ((*link)->outcome != STORE_UNAVAILABLE || !object_store_handles_outages(prefetch->store))) {
        job = unlink_job(prefetch, link);
    } else if (*link != NULL) {
        forget(prefetch, link);
    }
    (void)pthread_mutex_unlock(&prefetch->lock);
    return job;
}

static enum store_outcome conclude(struct store_prefetch *prefetch, struct job *job, bool is_taken)
{
    const enum store_outcome outcome = is_taken ? job->outcome : STORE_STOPPED;
    if (outcome != STORE_OK) {
        object_store_set_error(prefetch->store, is_taken ? job->error : "the work was stopped");
    }
    free_job(job);
    return outcome;
}

enum store_outcome store_prefetch_get(struct store_prefetch *prefetch, const char *name,
                                      object_sink *sink, void *context)
{
    struct job *job = take(prefetch, name);
    if (job == NULL) {
        return object_store_get(prefetch->store, name, sink, context);
    }
    return conclude(prefetch, job,
                    job->outcome != STORE_OK || buf_size(&job->bytes) == 0 ||
                        sink(context, buf_slice(&job->bytes)));
}

enum store_outcome store_prefetch_list(struct store_prefetch *prefetch,
                                       const struct object_listing *listing)
{
    struct job *job = take(prefetch, listing->folder);
    if (job == NULL) {
        return object_store_list(prefetch->store, listing);
    }
    struct bytes_reader reader = bytes_reader_of(buf_slice(&job->bytes));
    bool is_taken = true;
    while (job->outcome == STORE_OK && is_taken && bytes_left(&reader) > 0) {
        const uint64_t size = bytes_get_u64(&reader);
        const char *child = (const char *)reader.at;
        (void)bytes_get_bytes(&reader, strlen(child) + 1);
        is_taken = (listing->after != NULL && strcmp(child, listing->after) <= 0) ||
                   listing->visit(listing->context, child, size);
    }
    return conclude(prefetch, job, is_taken);
}
