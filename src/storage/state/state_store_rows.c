/* state_store_rows.c -- the threads that read single rows: see state_store_order_row.
 *
 * They start with the first order. Each has its own queue, and an order goes to the shortest one.
 * Some take only urgent orders, so that those never wait behind many others.
 */
#include <unistd.h>

#include "base/mem.h"
#include "storage/file/storage_fatal.h"
#include "storage/state/state_reader.h"
#include "storage/state/state_store_internal.h"

enum { TRIES_MAX = 20, RETRY_MS = 100, STACK_BYTES = 256 * 1024 };

struct row_job {
    struct worker_job job;
    struct row_thread *thread;
    struct state_store_row row;
    struct row_name name;
    uint8_t key[];
};

/* A failure to open the file may come from a passing lack of descriptors. */
static enum result read_patiently(struct row_thread *thread, struct row_job *job)
{
    enum result result = RESULT_IO;
    for (uint32_t i = 0;
         result == RESULT_IO && i < TRIES_MAX && (i == 0 || worker_pause(thread->worker, RETRY_MS));
         i++) {
        result = state_reader_read(thread->store->reader, &job->name, &job->row.value);
    }
    return result;
}

static void read_rows(struct worker_job *first, void *context)
{
    struct row_thread *thread = context;
    struct state_store *store = thread->store;
    while (first != NULL) {
        struct row_job *job = (struct row_job *)first;
        first = first->next;
        job->row.result = read_patiently(thread, job);
        worker_lock(store->worker);
        const bool is_first = store->read_rows == NULL;
        job->job.next = store->read_rows;
        store->read_rows = &job->job;
        worker_unlock(store->worker);
        if (is_first) {
            worker_wake(store->worker);
        }
    }
}

static struct row_thread *choose_thread(struct state_store *store, bool is_urgent)
{
    struct row_thread *best = &store->row_threads[0];
    for (uint32_t i = 1; i < ROW_THREADS + (is_urgent ? URGENT_THREADS : 0); i++) {
        best = store->row_threads[i].count < best->count ? &store->row_threads[i] : best;
    }
    if (best->worker == NULL) {
        const struct worker_calls calls = {.name = "state-read",
                                           .stack_bytes = STACK_BYTES,
                                           .on_jobs = read_rows,
                                           .context = best};
        best->store = store;
        if (worker_start(&calls, store->directory, &best->worker) != RESULT_OK) {
            storage_fatal("read cold values in", store->directory, "see the previous message",
                          "raise the limit of threads or open files, and restart the node");
        }
    }
    return best;
}

void state_store_order_row(struct state_store *store, uint64_t number, const struct row_name *name,
                           bool is_urgent)
{
    struct row_job *job = mem_alloc(sizeof(*job) + name->key.size);
    *job = (struct row_job){
        .thread = choose_thread(store, is_urgent), .row.number = number, .name = *name};
    if (name->key.size > 0) {
        memcpy(job->key, name->key.bytes, name->key.size);
    }
    job->name.key.bytes = job->key;
    job->thread->count++;
    worker_submit(job->thread->worker, &job->job);
}

bool state_store_take_row(struct state_store *store, struct state_store_row *out)
{
    if (store->taken_rows == NULL) {
        worker_lock(store->worker);
        struct worker_job *newest = store->read_rows;
        store->read_rows = NULL;
        worker_unlock(store->worker);
        while (newest != NULL) {
            struct worker_job *next = newest->next;
            newest->next = store->taken_rows;
            store->taken_rows = newest;
            newest = next;
        }
    }
    struct row_job *job = (struct row_job *)store->taken_rows;
    if (job == NULL) {
        return false;
    }
    store->taken_rows = job->job.next;
    job->thread->count--;
    *out = job->row;
    mem_free(job);
    return true;
}

void state_store_leave_rows(struct state_store *store)
{
    worker_wake(store->worker);
}

enum result state_store_read_row(struct state_store *store, const struct row_name *name,
                                 struct buf *out)
{
    if (getpid() == store->process) {
        return state_reader_read(store->reader, name, out);
    }
    /* A child has neither the threads that may hold the locks, nor news of later merges. It lists
     * the files again if a merge replaces them during the read. */
    enum result result = RESULT_IO;
    for (uint32_t i = 0; result != RESULT_OK && i < TRIES_MAX; i++) {
        struct state_files files;
        result = state_files_open(&files, store->directory, NULL);
        if (result == RESULT_OK) {
            struct state_reader *reader = state_reader_create(&files, 0);
            result = state_reader_read(reader, name, out);
            state_reader_destroy(reader);
        }
        state_files_close(&files);
    }
    return result;
}

void state_rows_stop(struct state_store *store)
{
    for (uint32_t i = 0; i < ROW_THREADS + URGENT_THREADS; i++) {
        if (store->row_threads[i].worker != NULL) {
            worker_stop(store->row_threads[i].worker);
            worker_destroy(store->row_threads[i].worker);
        }
    }
    for (struct state_store_row row; state_store_take_row(store, &row);) {
        buf_deinit(&row.value);
    }
}
