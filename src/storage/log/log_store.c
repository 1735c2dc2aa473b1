/* log_store.c -- the loop thread's side: opening, units on their way and back, figures, closing.
 * What is done with the units: log_store_groups.c. */
#include "storage/log/log_store.h"

#include <time.h>

#include "base/assert.h"
#include "base/logger.h"
#include "base/mem.h"
#include "storage/file/disk_reserve.h"
#include "storage/log/log_recovery.h"
#include "storage/log/log_store_internal.h"

enum {
    WAL_BYTES_MAX_DEFAULT = 4 * 1024 * 1024,
    HERE_BYTES_MAX = 64 * 1024, /* of payloads that the loop thread writes itself */
    MICROSECONDS_IN_SECOND = 1000000,
    /* 4 MB a second: what a disk may take for its bytes without being slow. */
    BYTES_A_MICROSECOND = 4,
};

uint64_t log_store_now_us(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * MICROSECONDS_IN_SECOND + (uint64_t)now.tv_nsec / 1000;
}

/* places: entries that there is to be room for, which may be more than persist has. */
static struct unit *unit_create(const struct raft_persist *persist, uint32_t places)
{
    struct unit *unit = mem_alloc(sizeof(*unit) + places * sizeof(unit->entries[0]));
    unit->job.next = NULL;
    unit->kind = UNIT_PERSIST;
    unit->persist = *persist;
    unit->persist.entries = unit->entries;
    unit->bytes = 0;
    unit->wait_from_us = log_store_now_us();
    unit->newer = NULL;
    for (uint32_t i = 0; i < persist->entries_count; i++) {
        unit->entries[i] = persist->entries[i];
        (void)blob_retain(unit->entries[i].payload);
        unit->bytes += blob_slice(unit->entries[i].payload).size;
    }
    unit->wait_from_us += unit->bytes / BYTES_A_MICROSECOND;
    return unit;
}

/* Loop thread only, as it releases payloads. */
static void unit_destroy(struct unit *unit)
{
    for (uint32_t i = 0; unit != NULL && i < unit->persist.entries_count; i++) {
        blob_release(unit->entries[i].payload);
    }
    mem_free(unit);
}

/* Destroys units that came back, but for one that has read something, which takes the place of the
 * one before. Persist units come back in order. */
static void take_back(struct log_store *store, struct worker_job *job)
{
    unit_destroy(store->read);
    store->read = NULL;
    while (job != NULL) {
        struct worker_job *next = job->next;
        struct unit *unit = unit_of(job);
        if (unit->kind == UNIT_PERSIST) {
            ASSERT(unit == store->oldest);
            store->oldest = unit->newer;
        }
        if (unit->kind == UNIT_FETCH) {
            log_fetch_take_back(unit->fetch);
        }
        if (unit->kind == UNIT_READ) {
            ASSERT(store->read == NULL);
            store->read = unit;
        } else {
            unit_destroy(unit);
        }
        job = next;
    }
}

/* ---- The loop thread ---- */

static enum result put_promise(struct raft_db *db, uint32_t promise_ms)
{
    db->promise_ms = promise_ms;
    return raft_db_put_mark(db, RAFT_DB_PROMISE, promise_ms);
}

/* Records that the node runs, and for the how-many-th time. The first checkpoint writes and flushes
 * the WAL's content again: after a failed fsync before the last end, what was just read may have
 * come from memory alone. The second puts the new state row into the database itself. */
static enum result record_start(struct raft_db *db, const struct log_store_options *options)
{
    enum result result = sqlite_file_checkpoint(&db->file, SQLITE_CHECKPOINT_TRUNCATE);
    if (result == RESULT_OK) {
        result = raft_db_begin(db);
    }
    if (db->state.incarnation < options->incarnation_min) {
        db->state.incarnation = options->incarnation_min;
    } else {
        db->state.incarnation += options->incarnation_step == 0 ? 1 : options->incarnation_step;
    }
    db->state.running = true;
    if (result == RESULT_OK && options->promise_ms > db->promise_ms) {
        result = put_promise(db, options->promise_ms);
    }
    if (result == RESULT_OK) {
        result = raft_db_commit(db);
    }
    if (result == RESULT_OK) {
        result = sqlite_file_checkpoint(&db->file, SQLITE_CHECKPOINT_TRUNCATE);
    }
    db->wal_commits = 0;
    return result == RESULT_OK ? log_end_open(db) : result;
}

/* The copy may be missing or old, as after an upgrade or a recovery. */
static enum result copy_members(struct raft_db *db, const struct log_recovery *found)
{
    for (uint64_t i = found->entries_count; i-- > 0;) {
        if (found->entries[i].type == RAFT_ENTRY_CONFIGURATION) {
            return log_end_write_members(db, &found->entries[i]);
        }
    }
    return RESULT_OK;
}

static enum result open_database(struct raft_db *db, const struct log_store_options *options,
                                 struct log_recovery *recovery)
{
    bool created = false;
    struct log_recovery found = {0};
    enum result result = raft_db_open(db, options, &created);
    if (result == RESULT_OK) {
        result = log_recovery_load(db, options, &found);
    }
    if (result == RESULT_OK) {
        result = raft_db_load_mark(db, RAFT_DB_PROMISE, &db->promise_ms);
    }
    found.promised_ms = db->promise_ms;
    if (result == RESULT_OK) {
        result = record_start(db, options);
    }
    if (result == RESULT_OK) {
        result = copy_members(db, &found);
    }
    if (result != RESULT_OK) {
        log_recovery_deinit(&found);
        raft_db_close(db, false);
        return result;
    }
    found.created = created;
    found.incarnation = db->state.incarnation;
    *recovery = found;
    return RESULT_OK;
}

/* A start writes little, and that has to fit: what the reserve is for. */
static enum result open_with_reserve(struct raft_db *db, const struct log_store_options *options,
                                     struct log_recovery *recovery)
{
    enum result result = open_database(db, options, recovery);
    if (result == RESULT_FULL && options->reserve != NULL &&
        disk_reserve_release(options->reserve)) {
        result = open_database(db, options, recovery);
    }
    return result;
}

static enum result start_worker(struct log_store *store)
{
    struct worker_calls calls = {.name = "raft-db",
                                 .on_jobs = log_groups_write,
                                 .on_idle = log_groups_tidy,
                                 .context = store};
    return worker_start(&calls, store->db.file.path, &store->worker);
}

enum result log_store_open(const struct log_store_options *options, struct log_recovery *recovery,
                           struct log_store **out)
{
    struct log_store_options filled = *options;
    if (filled.wal_bytes_max == 0) {
        filled.wal_bytes_max = WAL_BYTES_MAX_DEFAULT;
    }
    struct log_recovery found;
    struct log_store *store = mem_alloc_zeroed(1, sizeof(*store));
    enum result result = open_with_reserve(&store->db, &filled, &found);
    if (result != RESULT_OK) {
        mem_free(store);
        return result;
    }
    store->wal_bytes_max = filled.wal_bytes_max;
    store->reserve = filled.reserve;
    store->is_in_one_file = filled.is_in_one_file && store->db.number == 0;
    store->promise_ms = filled.promise_ms;
    store->opened_us = log_store_now_us();
    store->file_bytes = sqlite_file_file_bytes(&store->db.file);
    store->stats.database_bytes = store->file_bytes;
    store->stats.base_index = store->db.state.base_index;
    raft_db_make_failures_fatal(&store->db);
    log_kept_open(store, &filled);
    log_spares_open(store);
    result = start_worker(store);
    if (result != RESULT_OK) {
        log_kept_close(store);
        raft_db_close(&store->db, false);
        mem_free(store);
        log_recovery_deinit(&found);
        return result;
    }
    *recovery = found;
    *out = store;
    return RESULT_OK;
}

void log_store_add(struct log_store *store, const struct raft_persist *persist)
{
    ASSERT(persist->id > store->submitted_id);
    store->submitted_id = persist->id;
    struct unit *unit = unit_create(persist, persist->entries_count);
    if (store->oldest == NULL) {
        store->oldest = unit;
    } else {
        store->newest->newer = unit;
        if (unit->wait_from_us < store->newest->wait_from_us) {
            unit->wait_from_us = store->newest->wait_from_us;
        }
    }
    store->newest = unit;
    store->added_bytes += unit->bytes;
    worker_add(store->worker, &unit->job);
}

bool log_store_is_for_caller(struct log_store *store)
{
    uint64_t bytes = store->added_bytes;
    store->added_bytes = 0;
    if (bytes <= HERE_BYTES_MAX && worker_is_idle(store->worker) &&
        log_store_now_us() >= store->slow_until_us) {
        return true;
    }
    worker_rouse(store->worker);
    return false;
}

void log_store_write(struct log_store *store)
{
    struct worker_job *first = worker_take(store->worker);
    if (first == NULL) {
        return; /* The thread was woken meanwhile and has the units; it may be using the store. */
    }
    worker_give_back(store->worker, log_groups_write_here(store, first));
}

void log_store_signal(struct log_store *store)
{
    worker_wake(store->worker);
}

void log_store_submit(struct log_store *store, const struct raft_persist *persist)
{
    log_store_add(store, persist);
    store->added_bytes = 0;
    worker_rouse(store->worker);
}

/* A unit without entries stands under the id of the last one submitted. */
static void submit_index(struct log_store *store, enum unit_kind kind, uint64_t index,
                         uint64_t term)
{
    struct unit *unit = unit_create(&(struct raft_persist){.id = store->submitted_id},
                                    kind == UNIT_READ ? READ_ENTRIES_MAX : 0);
    unit->kind = kind;
    unit->index = index;
    unit->term = term;
    worker_submit(store->worker, &unit->job);
}

void log_store_compact(struct log_store *store, uint64_t index)
{
    submit_index(store, UNIT_COMPACT, index, 0);
}

void log_store_flush_end(struct log_store *store)
{
    worker_lock(store->worker);
    const bool is_due = store->stats.commits != store->end_flush.commits &&
                        log_store_now_us() >= store->end_flush.rest_until_us;
    store->end_flush.is_due = is_due;
    worker_unlock(store->worker);
    if (is_due) {
        worker_rouse(store->worker);
    }
}

void log_store_use_files(struct log_store *store)
{
    if (!store->uses_files) {
        store->uses_files = true;
        submit_index(store, UNIT_USE_FILES, 0, 0);
    }
}

void log_store_reset(struct log_store *store, uint64_t index, uint64_t term)
{
    ASSERT(index > 0);
    submit_index(store, UNIT_RESET, index, term);
}

void log_store_read(struct log_store *store, uint64_t index)
{
    submit_index(store, UNIT_READ, index, 0);
}

bool log_store_get_read(const struct log_store *store, const struct raft_entry **entries,
                        uint32_t *entries_count)
{
    if (store->read == NULL) {
        return false;
    }
    *entries = store->read->entries;
    *entries_count = store->read->persist.entries_count;
    return true;
}

int log_store_descriptor(const struct log_store *store)
{
    return worker_descriptor(store->worker);
}

uint64_t log_store_completed(struct log_store *store)
{
    worker_clear(store->worker);
    return log_store_collect(store);
}

uint64_t log_store_collect(struct log_store *store)
{
    worker_lock(store->worker);
    struct worker_job *done = worker_collect(store->worker);
    uint64_t durable_id = store->durable_id;
    worker_unlock(store->worker);
    take_back(store, done);
    return durable_id;
}

void log_store_get_stats(const struct log_store *store, struct log_store_stats *out)
{
    worker_lock(store->worker);
    *out = store->stats;
    uint64_t durable_id = store->durable_id;
    worker_unlock(store->worker);
    const struct unit *unit = store->oldest;
    while (unit != NULL && unit->persist.id <= durable_id) {
        unit = unit->newer; /* Durable, and not collected yet. */
    }
    uint64_t now_us = log_store_now_us();
    bool is_waiting = unit != NULL && now_us > unit->wait_from_us;
    out->oldest_unit_us = is_waiting ? now_us - unit->wait_from_us : 0;
}

/* Whether a longer promise, of an earlier run, was over before this one ended. */
static bool may_shorten_promise(const struct log_store *store)
{
    return store->promise_ms < store->db.promise_ms &&
           log_store_now_us() - store->opened_us >= store->db.promise_ms * UINT64_C(1000);
}

/* The mark of a clean end goes into the database itself before the WAL file goes away. Returns
 * whether it is there: on a full disk the WAL stays, as after a crash. */
static bool record_end(struct log_store *store)
{
    struct raft_db *db = &store->db;
    enum result result = raft_db_begin(db);
    db->state.running = false;
    if (result == RESULT_OK && may_shorten_promise(store)) {
        result = put_promise(db, store->promise_ms);
    }
    if (result == RESULT_OK) {
        result = raft_db_commit(db);
    }
    if (result == RESULT_OK) {
        result = sqlite_file_checkpoint(&db->file, SQLITE_CHECKPOINT_TRUNCATE);
    }
    ASSERT(result == RESULT_OK || result == RESULT_FULL);
    return result == RESULT_OK;
}

void log_store_close(struct log_store *store)
{
    worker_stop(store->worker);
    log_fetch_close(store);
    take_back(store, worker_collect(store->worker));
    unit_destroy(store->read);
    worker_destroy(store->worker);
    bool is_clean = !store->has_given_up && record_end(store);
    if (!is_clean) {
        enum result result = raft_db_rollback(&store->db);
        ASSERT(result == RESULT_OK);
    }
    log_end_flush(&store->db);
    raft_db_close(&store->db, is_clean);
    log_kept_close(store);
    mem_free(store);
}
