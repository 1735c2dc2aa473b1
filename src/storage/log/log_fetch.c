/* log_fetch.c -- see log_fetch.h.
 *
 * A fetch is a unit of the store, so it sees everything that was submitted before it. The store's
 * thread answers it, or passes it to the reader's thread with a view of the files. Either thread
 * hands the unit back to the store's worker. On a full disk, a fetch overtakes the waiting writes.
 */
#include "storage/log/log_fetch.h"

#include <string.h>

#include "base/mem.h"
#include "base/min_max.h"
#include "storage/log/log_past.h"
#include "storage/log/log_store_internal.h"

struct log_fetch {
    uint64_t index;
    uint64_t committed_index;
    /* For the reader's thread: a range of one full file, if upto_index is not 0, or else a view. */
    struct log_range range;
    uint32_t full_number;
    struct log_past_view view;
    struct log_fetched fetched;
    bool is_back; /* loop thread only, as is the next */
    bool is_ended;
};

static void hand_back(struct log_store *store, struct worker_job *job)
{
    worker_lock(store->worker);
    worker_hand_back(store->worker, job, job);
    worker_unlock(store->worker);
    worker_wake(store->worker);
}

/* ---- The reader's thread ---- */

static void read_past(struct worker_job *first, void *context)
{
    struct log_store *store = context;
    while (first != NULL) {
        struct worker_job *next = first->next;
        struct log_fetch *fetch = unit_of(first)->fetch;
        struct log_past *past = store->reader.past;
        if (fetch->range.upto_index != 0) {
            log_past_read_full(past, fetch->full_number, fetch->range, &fetch->fetched);
        } else {
            log_past_read(past, &fetch->view, fetch->index, &fetch->fetched);
        }
        hand_back(store, first);
        first = next;
    }
}

static bool close_idle_files(void *context)
{
    struct log_store *store = context;
    worker_lock(store->worker);
    bool is_due = store->reader.is_tick_due;
    store->reader.is_tick_due = false;
    worker_unlock(store->worker);
    if (is_due) {
        log_past_close_idle(store->reader.past);
    }
    return false;
}

/* ---- The store's thread ---- */

/* For an index up to the log's base, where a row may be stale. */
static enum result view_all(struct log_store *store, struct log_past_view *view)
{
    struct raft_db *db = &store->db;
    for (uint32_t i = 0; i < store->kept.files.count; i++) {
        raft_db_numbers_add(&view->kept, store->kept.files.numbers[i]);
    }
    view->full = mem_alloc_zeroed(db->full_count + 1, sizeof(*view->full));
    for (uint32_t i = 0; i < db->full_count; i++) {
        const struct raft_db_full *full = &db->full[i];
        view->full[view->full_count++] = (struct log_past_file){.number = full->number,
                                                                .is_known = true,
                                                                .after_index = full->after_index,
                                                                .commit_index = full->commit_index};
    }
    view->current = (struct log_past_file){.after_index = db->state.after_index,
                                           .commit_index = db->state.commit_index};
    memcpy(view->cluster_id, db->state.cluster_id, RAFT_CLUSTER_ID_BYTES);
    view->has_first_row = db->state.last_index > db->state.after_index;
    view->first_row.chain = db->state.last_chain;
    return view->has_first_row
               ? log_rows_read_link(&db->file, db->state.after_index + 1, &view->first_row)
               : RESULT_OK;
}

static enum result read_here(struct sqlite_file *file, struct log_range range,
                             struct log_fetch *fetch)
{
    bool was_fatal = file->failures_are_fatal;
    file->failures_are_fatal = false;
    enum result result = log_rows_read(file, range, &fetch->fetched);
    file->failures_are_fatal = was_fatal;
    return result;
}

/* RESULT_LIMIT: the reader's thread has to do it. */
static enum result read_full(struct raft_db *db, struct log_range range, struct log_fetch *fetch)
{
    struct raft_db_full *full = raft_db_find_full(db, range.from_index);
    range.upto_index = min_u64(range.upto_index, raft_db_full_end(db, (uint32_t)(full - db->full)));
    fetch->range = range;
    fetch->full_number = full->number;
    range.refuses_large = true;
    return full->file.connection != NULL && !full->is_uncached
               ? read_here(&full->file, range, fetch)
               : RESULT_LIMIT;
}

static enum result try_here(struct log_store *store, struct log_fetch *fetch)
{
    struct raft_db *db = &store->db;
    uint64_t committed_index =
        max_u64(max_u64(fetch->committed_index, db->state.commit_index), store->compact_index);
    struct log_range range = {.from_index = fetch->index,
                              .upto_index = min_u64(committed_index, db->state.last_index)};
    if (range.from_index > range.upto_index) {
        return RESULT_BUSY;
    }
    if (range.from_index > db->state.after_index) {
        return read_here(&db->file, range, fetch);
    }
    if (range.from_index > db->state.base_index) {
        return read_full(db, range, fetch);
    }
    return view_all(store, &fetch->view) == RESULT_OK ? RESULT_LIMIT : RESULT_NOT_FOUND;
}

static bool start_reader(struct log_store *store)
{
    struct worker *worker = NULL;
    struct worker_calls calls = {.name = "raft-db-reader",
                                 .on_jobs = read_past,
                                 .on_idle = close_idle_files,
                                 .context = store};
    if (store->reader.past == NULL) {
        store->reader.past = log_past_create(store->db.directory);
    }
    if (worker_start(&calls, store->db.directory, &worker) != RESULT_OK) {
        return false;
    }
    worker_lock(store->worker);
    store->reader.worker = worker;
    worker_unlock(store->worker);
    return true;
}

void log_fetch_run(struct log_store *store, struct worker_job *job)
{
    struct log_fetch *fetch = unit_of(job)->fetch;
    enum result result = try_here(store, fetch);
    if (result == RESULT_LIMIT && (store->reader.worker != NULL || start_reader(store))) {
        job->next = NULL;
        worker_submit(store->reader.worker, job);
        return;
    }
    fetch->fetched.result = result == RESULT_LIMIT ? RESULT_IO : result;
    hand_back(store, job);
}

/* ---- The loop thread ---- */

struct log_fetch *log_fetch_begin(struct log_store *store, uint64_t index, uint64_t committed_index)
{
    struct log_fetch *fetch = mem_alloc(sizeof(*fetch));
    struct unit *unit = mem_alloc_zeroed(1, sizeof(*unit));
    *fetch = (struct log_fetch){
        .index = index, .committed_index = committed_index, .fetched.result = RESULT_BUSY};
    unit->kind = UNIT_FETCH;
    unit->fetch = fetch;
    worker_submit(store->worker, &unit->job);
    return fetch;
}

const struct log_fetched *log_fetch_outcome(const struct log_fetch *fetch)
{
    return fetch->is_back ? &fetch->fetched : NULL;
}

static void destroy_if_unused(struct log_fetch *fetch)
{
    if (!fetch->is_back || !fetch->is_ended) {
        return;
    }
    for (uint32_t i = 0; i < fetch->fetched.count; i++) {
        blob_release(fetch->fetched.entries[i].payload);
    }
    mem_free(fetch->fetched.entries);
    raft_db_numbers_deinit(&fetch->view.kept);
    mem_free(fetch->view.full);
    mem_free(fetch);
}

void log_fetch_end(struct log_fetch *fetch)
{
    if (fetch != NULL) {
        fetch->is_ended = true;
        destroy_if_unused(fetch);
    }
}

void log_fetch_take_back(struct log_fetch *fetch)
{
    fetch->is_back = true;
    destroy_if_unused(fetch);
}

void log_fetch_tick(struct log_store *store)
{
    worker_lock(store->worker);
    struct worker *reader = store->reader.worker;
    store->reader.is_tick_due = true;
    worker_unlock(store->worker);
    if (reader != NULL) {
        worker_rouse(reader);
    }
}

void log_fetch_close(struct log_store *store)
{
    if (store->reader.worker != NULL) {
        worker_stop(store->reader.worker);
        worker_destroy(store->reader.worker);
    }
    if (store->reader.past != NULL) {
        log_past_destroy(store->reader.past);
    }
}
