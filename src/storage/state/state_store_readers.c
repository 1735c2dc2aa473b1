/* state_store_readers.c -- the store's thread serves copies and visits, in steps between saves.
 *
 * A reader that arrives during a save waits for its end. From then on it is owed exactly the files
 * that the state has, whatever is saved later. Readers are served in order, and the only merge that
 * begins meanwhile is that of the first reader's files, so later files never get mixed into them.
 *
 * The exception is a JOB_VISIT that needs no merge, which waits only for a save that replaces
 * damaged files. A full disk can block a save, and a backup then needs the previous files.
 */
#include "base/logger.h"
#include "storage/state/state_store_internal.h"

/* The files that a reader is owed. They borrow everything from the store's. */
static struct state_files files_of(const struct state_store *store, const struct state_job *job)
{
    struct state_files files = store->files;
    while (files.parts[files.count - 1].last > job->last_number) {
        files.count--;
    }
    files.meta = (struct state_meta){.index = job->index, .term = job->term};
    return files;
}

static void finish(struct state_store *store, struct worker_job **link)
{
    struct worker_job *job = *link;
    *link = job->next;
    state_jobs_hand_back(store, state_job_of(job));
}

void state_readers_add(struct state_store *store, struct state_job *job)
{
    struct worker_job **link = &store->readers;
    while (*link != NULL) {
        link = &(*link)->next;
    }
    job->job.next = NULL;
    *link = &job->job;
}

void state_readers_admit(struct state_store *store)
{
    for (struct worker_job **link = &store->readers; *link != NULL && !store->save.is_whole;) {
        struct state_job *job = state_job_of(*link);
        if (job->kind == JOB_VISIT && !job->merges) {
            job->visit(&store->files, job->visit_context);
            finish(store, link);
            continue;
        }
        if (!job->is_admitted && !store->save.is_begun) {
            job->is_admitted = true;
            job->last_number = store->files.parts[store->files.count - 1].last;
            job->index = store->files.meta.index;
            job->term = store->files.meta.term;
        }
        link = &job->job.next;
    }
}

/* RESULT_BUSY until the reader's files are one. A visit does without a merge that has no room. */
static enum result merge_some(struct state_store *store, struct state_job *job)
{
    uint32_t count = files_of(store, job).count;
    bool lacks_room = job->kind == JOB_VISIT && !job->has_merged && count > 1 &&
                      !state_tidy_has_room(&store->tidy, count);
    job->has_merged |= count > 1;
    return lacks_room ? RESULT_FULL : state_tidy_merge_first(&store->tidy, count);
}

/* The hash of a base tells later whether the disk has damaged it. */
static enum result check_base(struct state_store *store, const char *copy_path)
{
    struct state_part *base = &store->files.parts[0];
    if (base->is_hashed && store->copy.hash != base->hash) {
        logger_log(LOGGER_ERROR,
                   "%s/state.db is damaged: its contents differ from what was written",
                   store->directory);
        (void)state_file_remove(copy_path);
        return RESULT_CORRUPT;
    }
    base->hash = store->copy.hash;
    base->is_hashed = true;
    return RESULT_OK;
}

/* A merge has verified the rows of the base that it wrote. */
static enum result begin_copy(struct state_store *store, const struct state_job *job)
{
    struct state_files files = files_of(store, job);
    bool verifies = job->merges && !job->has_merged && !files.parts[0].is_hashed;
    return state_copy_begin(&store->copy, &files, job->path, verifies);
}

static void report_copy(struct state_store *store, const struct state_job *job, enum result result)
{
    if (job->merges && result == RESULT_OK) {
        result = check_base(store, job->path);
    }
    if (result != RESULT_OK) {
        state_files_note_failure(&store->files, result);
    }
    worker_lock(store->worker);
    store->outcome.is_copy_done = true;
    store->outcome.copy_result = result;
    store->outcome.copy_index = job->index;
    store->outcome.copy_term = job->term;
    store->outcome.copy_bytes = store->copy.bytes;
    store->outcome.copy_hash = store->copy.hash;
    worker_unlock(store->worker);
}

static enum result serve(struct state_store *store, struct state_job *job)
{
    if (store->copy.stream != NULL) {
        return state_copy_step(&store->copy);
    }
    if (store->files.is_damaged) {
        return RESULT_CORRUPT;
    }
    enum result result = job->merges ? merge_some(store, job) : RESULT_OK;
    return result == RESULT_OK && job->kind == JOB_COPY ? begin_copy(store, job) : result;
}

bool state_readers_step(struct state_store *store)
{
    struct state_job *job = state_job_of(store->readers);
    if (job == NULL || !job->is_admitted) {
        return false;
    }
    enum result result = serve(store, job);
    if (result == RESULT_BUSY) {
        return true;
    }
    if (job->kind == JOB_COPY) {
        report_copy(store, job, result);
    } else {
        struct state_files files = files_of(store, job);
        job->visit(&files, job->visit_context);
    }
    finish(store, &store->readers);
    return true;
}

void state_readers_finish(struct state_store *store)
{
    state_readers_admit(store);
    while (state_readers_step(store)) {
    }
}
