/* log_store_groups.c -- group commit: what is done with the units that the store was given.
 *
 * DESIGN. All that is queued when the thread comes round is written in one transaction (a group):
 * begin, put every unit, commit (fsync); then the group is handed back, the loop woken, and the WAL
 * checkpointed if it has grown too long. The queue needs no bound of its own: the core bounds what
 * it has appended and not committed (LIMIT_UNCOMMITTED_BYTES), and a follower's acknowledgements,
 * which wait for this thread, bound what a leader sends.
 *
 * A full disk: the group is rolled back whole and made again, exactly as it was, until it fits;
 * what makes room is a checkpoint (the WAL is written from its start again), then files that are
 * only kept, then the reserve, then whoever frees some. Nothing is reported meanwhile. A store that
 * is closed while the disk is full gives up what was not durable, which nobody has been told of.
 * Failures other than a full disk have ended the process before any function here sees them.
 *
 * Compaction moves the log's base, in the next group's transaction or, while nothing is queued, in
 * one of its own. What lies before it goes with whole files, each behind a commit.
 *
 * What a full WAL holds decides what becomes of it. Small commits write a page again and again:
 * then it is folded into its file, which takes a fraction of it. Large ones hardly write a page
 * twice: then it stays as it is, and the log goes on in another file (raft_db.h), so that it is
 * written once.
 *
 * A flush costs twice where the WAL grows. One that small commits go round in is made as long as it
 * will get before it is written to. For larger ones those zeros would cost more than they save:
 * their WALs grow once, and are used again by later files.
 */
#include "base/assert.h"
#include "base/logger.h"
#include "base/min_max.h"
#include "storage/file/disk_reserve.h"
#include "storage/log/log_store_internal.h"

enum {
    FILE_WALS = 4,    /* a file of the log is full with so many times the bytes of wal_bytes_max */
    DENSE_FACTOR = 3, /* a WAL with more bytes than so many times its rows is worth folding */
    FIRST_WAL_DIVISOR = 16,
    SMALL_COMMIT_BYTES = 32 * 1024,
    /* Commits wait for a fold, and its time follows the bytes of its rows. It also takes three
     * flushes, which so many commits must share. */
    FOLD_ROW_BYTES = 256 * 1024,
    FOLD_COMMITS_MIN = 48,
    /* A WAL with more row data holds large commits. Small commits that follow them must not wait
     * for a checkpoint that copies this data. */
    FOLD_ROW_BYTES_MAX = 2 * 1024 * 1024,
    /* A slow disk must show progress within a backlog. A larger unit is a group of its own. */
    GROUP_BYTES_MAX = 4 * 1024 * 1024,
    GROUP_BYTES_MIN = 256 * 1024,
    GROUP_US = 400 * 1000,
    FULL_PAUSE_MS = 100, /* between two tries on a full disk */
    /* What a commit may take on a disk that the loop thread waits for. After one that took longer
     * it does not wait for so many times as long, or until so many were quick one after the other.
     */
    QUICK_COMMIT_US_MAX = 2000,
    SLOW_DISK_FACTOR = 10,
    QUICK_COMMITS_MIN = 8,
    /* Commits wait for a flush of the evidence, so such flushes get 1 % of the time. */
    END_REST_FACTOR = 100,
    END_REST_US_MAX = 1000 * 1000,
};

/* A group: jobs first..last of a chain, written in one transaction. */
struct group {
    struct worker_job *first;
    struct worker_job *last;
    uint64_t units; /* of persistence */
    uint64_t bytes;
    uint64_t begun_us;
    uint64_t commit_microseconds;
};

/* Whether a unit is part of a transaction. */
static bool is_written(const struct unit *unit)
{
    return unit->kind == UNIT_PERSIST || unit->kind == UNIT_RESET;
}

/* Limits later groups to what the disk writes in GROUP_US. Smaller groups do not help a disk whose
 * flushes are slow at any size, so a group may always take 2.5 times as long as a small one. */
static void adapt_group_size(struct log_store *store, const struct group *group)
{
    const uint64_t took_us = max_u64(log_store_now_us() - group->begun_us, 1);
    if (group->bytes <= GROUP_BYTES_MIN || group->units == 1) {
        store->small_group_us = took_us;
    }
    const uint64_t target_us = max_u64(GROUP_US, store->small_group_us * 5 / 2);
    /* A disk's cache can make one group look fast, so the limit rises in steps. */
    const uint64_t bytes = min_u64(group->bytes * target_us / took_us, 3 * group->bytes);
    store->group_bytes = took_us > target_us ? bytes : max_u64(store->group_bytes, bytes);
    if (group->bytes < SMALL_COMMIT_BYTES && took_us > GROUP_US) {
        store->group_bytes = GROUP_BYTES_MAX;
    } else if (store->db.number == 0 && !store->is_in_one_file) {
        store->group_bytes = GROUP_BYTES_MIN; /* leaves_first_file says why. */
    }
}

static struct group cut_group(const struct log_store *store, struct worker_job *first)
{
    const uint64_t bytes_max =
        min_u64(max_u64(store->group_bytes, GROUP_BYTES_MIN), GROUP_BYTES_MAX);
    struct group group = {.first = first, .last = first, .begun_us = log_store_now_us()};
    for (struct worker_job *job = first; job != NULL; job = job->next) {
        struct unit *unit = unit_of(job);
        if (job != first && (group.bytes + unit->bytes > bytes_max || !is_written(unit))) {
            break;
        }
        group.bytes += unit->bytes;
        group.last = job;
        group.units += unit->kind == UNIT_PERSIST;
    }
    return group;
}

/* The index up to which rows are there and may go; 0: none. */
static uint64_t compactable_index(const struct log_store *store)
{
    uint64_t last_index = store->db.state.last_index;
    uint64_t index = store->compact_index < last_index ? store->compact_index : last_index;
    return index > store->db.state.base_index ? index : 0;
}

static enum result compact(struct log_store *store)
{
    uint64_t index = compactable_index(store);
    return index == 0 ? RESULT_OK : raft_db_compact(&store->db, index);
}

static enum result put_unit(struct raft_db *db, const struct unit *unit)
{
    return unit->kind == UNIT_RESET ? raft_db_reset(db, unit->index, unit->term)
                                    : raft_db_put_unit(db, &unit->persist);
}

/* ---- What becomes of a WAL ---- */

static bool has_small_commits(const struct log_store *store)
{
    return raft_db_commit_bytes(&store->db) < SMALL_COMMIT_BYTES;
}

static bool wal_is_long(const struct log_store *store)
{
    return sqlite_file_wal_bytes(&store->db.file) > store->wal_bytes_max ||
           (store->db.row_bytes >= FOLD_ROW_BYTES && store->db.wal_commits >= FOLD_COMMITS_MIN &&
            has_small_commits(store));
}

static bool is_worth_folding(const struct log_store *store)
{
    return store->db.row_bytes <= FOLD_ROW_BYTES_MAX &&
           (has_small_commits(store) ||
            sqlite_file_wal_bytes(&store->db.file) > DENSE_FACTOR * store->db.row_bytes);
}

static bool is_larger_than(const struct log_store *store, uint64_t bytes)
{
    return store->file_bytes + sqlite_file_wal_bytes(&store->db.file) > bytes;
}

/* Unlike the later files, raft.db needs a checkpoint before it is emptied, and commits wait for
 * that. With large commits, the log therefore switches files while raft.db's WAL is still short. */
static bool leaves_first_file(const struct log_store *store)
{
    return store->db.number == 0 && !is_worth_folding(store) &&
           sqlite_file_wal_bytes(&store->db.file) > store->wal_bytes_max / FIRST_WAL_DIVISOR;
}

/* The steps begin when the file is half full. Commits wait for each of them, so they are spread
 * over the file's next quarter. */
static bool next_is_due(const struct log_store *store)
{
    uint64_t passed_bytes = store->wal_bytes_max / 100 * raft_db_next_percent(&store->db);
    return !store->is_in_one_file && !raft_db_has_next(&store->db) && !store->is_full &&
           (leaves_first_file(store) ||
            is_larger_than(store, store->wal_bytes_max * (FILE_WALS / 2) + passed_bytes));
}

/* A few large commits can fill a file, so one preparation step per commit would not be enough. */
static enum result prepare_next(struct log_store *store)
{
    const uint64_t ready_bytes = has_small_commits(store) ? store->wal_bytes_max : 0;
    enum result result;
    do {
        result = raft_db_prepare_next(&store->db, (uint32_t)store->wal_bytes_max, ready_bytes);
    } while (result == RESULT_OK && ready_bytes == 0 && next_is_due(store));
    return result;
}

static bool file_is_full(const struct log_store *store)
{
    return raft_db_has_next(&store->db) &&
           (leaves_first_file(store) ||
            (wal_is_long(store) && is_larger_than(store, store->wal_bytes_max * FILE_WALS)));
}

/* A WAL must not keep growing if there is no space for another file. */
static bool fold_is_due(const struct log_store *store)
{
    return wal_is_long(store) && !file_is_full(store) &&
           (store->is_in_one_file || is_worth_folding(store) ||
            is_larger_than(store, store->wal_bytes_max * (2 * FILE_WALS)));
}

/* RESULT_OK or RESULT_FULL, after which the transaction has to be rolled back. */
static enum result try_transaction(struct log_store *store, struct group *group)
{
    enum result result = raft_db_begin(&store->db);
    struct worker_job *end = group->last == NULL ? NULL : group->last->next;
    for (struct worker_job *job = group->first; job != end && result == RESULT_OK;
         job = job->next) {
        result = put_unit(&store->db, unit_of(job));
    }
    if (result == RESULT_OK) {
        result = compact(store);
    }
    bool is_last = file_is_full(store);
    if (result == RESULT_OK && is_last) {
        result = raft_db_end_file(&store->db);
    } else if (fold_is_due(store)) {
        /* This transaction records the log's end, so that a checkpoint may follow it. */
        (void)raft_db_end_is_recorded(&store->db);
    }
    uint64_t start = log_store_now_us();
    if (result == RESULT_OK) {
        result = raft_db_commit(&store->db);
    }
    group->commit_microseconds = log_store_now_us() - start;
    if (result == RESULT_OK && is_last) {
        raft_db_go_on(&store->db);
        store->file_bytes = 0;
    }
    return result;
}

static enum result try_group(struct log_store *store, struct group *group)
{
    enum result result = try_transaction(store, group);
    ASSERT(result == RESULT_OK || result == RESULT_FULL);
    if (result == RESULT_FULL) {
        enum result rolled_back = raft_db_rollback(&store->db);
        ASSERT(rolled_back == RESULT_OK);
    }
    return result;
}

static void note_full(struct log_store *store, bool is_full)
{
    if (store->is_full == is_full) {
        return;
    }
    store->is_full = is_full;
    if (is_full) {
        logger_log(LOGGER_ERROR,
                   "no space left for %s: no write is acknowledged until you free up space on that "
                   "file system",
                   store->db.file.path);
    } else {
        logger_log(LOGGER_NOTICE, "there is space for %s again", store->db.file.path);
    }
    worker_lock(store->worker);
    store->stats.is_full = is_full;
    worker_unlock(store->worker);
}

static void count_files(struct log_store *store, uint64_t checkpoints)
{
    store->file_bytes = sqlite_file_file_bytes(&store->db.file);
    uint64_t database_bytes = store->file_bytes;
    for (uint32_t i = 0; i < store->db.full_count; i++) {
        database_bytes += store->db.full[i].bytes;
    }
    worker_lock(store->worker);
    store->stats.checkpoints += checkpoints;
    store->stats.wal_bytes = sqlite_file_wal_bytes(&store->db.file);
    store->stats.database_bytes = database_bytes;
    worker_unlock(store->worker);
}

/* PASSIVE is enough, as nobody reads: the next commit writes the WAL from its start. RESULT_FULL
 * leaves everything as it was, in the WAL. */
static enum result checkpoint(struct log_store *store)
{
    enum result result = sqlite_file_checkpoint(&store->db.file, SQLITE_CHECKPOINT_PASSIVE);
    ASSERT(result == RESULT_OK || result == RESULT_FULL);
    if (result == RESULT_OK) {
        store->db.row_bytes = 0;
        store->db.wal_commits = 0;
        count_files(store, 1);
    }
    return result;
}

/* What can be done about a full disk, before a group is tried again. Returns false when the store
 * is to stop instead. */
static bool make_room(struct log_store *store)
{
    note_full(store, true);
    (void)raft_db_end_is_recorded(&store->db); /* If not, what is tried again records it. */
    if (sqlite_file_wal_bytes(&store->db.file) > 0 && checkpoint(store) == RESULT_OK) {
        return true;
    }
    if (log_spares_give_up(store) || log_kept_give_up(store)) {
        return true;
    }
    if (raft_db_has_old_file(&store->db) && raft_db_remove_old_file(&store->db) == RESULT_OK) {
        return true; /* It was waiting for an archive. */
    }
    if (store->reserve != NULL && disk_reserve_release(store->reserve)) {
        return true;
    }
    return worker_pause(store->worker, FULL_PAUSE_MS);
}

/* A backup must be able to read the log while a group waits for space. All other queued jobs keep
 * their order after that group. */
static void serve_fetches(struct log_store *store, const struct group *group)
{
    struct worker_job **link = &group->last->next;
    while (*link != NULL || (*link = worker_take_more(store->worker)) != NULL) {
        struct worker_job *job = *link;
        if (unit_of(job)->kind == UNIT_FETCH) {
            *link = job->next;
            log_fetch_run(store, job);
        } else {
            link = &job->next;
        }
    }
}

/* Returns whether the group is durable: false only when the store stops on a full disk. */
static bool write_group(struct log_store *store, struct group *group)
{
    while (try_group(store, group) != RESULT_OK) {
        if (!make_room(store)) {
            return false;
        }
        serve_fetches(store, group);
    }
    note_full(store, false);
    return true;
}

static void count_group(struct log_store *store, const struct group *group)
{
    struct log_store_stats *stats = &store->stats;
    stats->commits++;
    stats->units += group->units;
    stats->fsync_microseconds += group->commit_microseconds;
    histogram_add(&stats->fsync_us, group->commit_microseconds);
    if (group->commit_microseconds > stats->fsync_microseconds_max) {
        stats->fsync_microseconds_max = group->commit_microseconds;
    }
    stats->wal_bytes = sqlite_file_wal_bytes(&store->db.file);
    stats->base_index = store->db.state.base_index;
    if (group->commit_microseconds > QUICK_COMMIT_US_MAX) {
        store->slow_until_us = log_store_now_us() + group->commit_microseconds * SLOW_DISK_FACTOR;
        store->quick_commits = 0;
    } else if (++store->quick_commits == QUICK_COMMITS_MIN) {
        store->slow_until_us = 0;
    }
}

/* From here on the units are the loop thread's. */
static void report_group(struct log_store *store, const struct group *group)
{
    adapt_group_size(store, group);
    worker_lock(store->worker);
    store->durable_id = unit_of(group->last)->persist.id;
    worker_hand_back(store->worker, group->first, group->last);
    count_group(store, group);
    worker_unlock(store->worker);
}

/* ---- Between the groups ---- */

static bool checkpoint_is_due(struct log_store *store)
{
    return fold_is_due(store) && raft_db_end_is_recorded(&store->db);
}

/* After every group, so that constant load cannot put it off. On a full disk it waits for the next
 * group's turn. */
static void checkpoint_if_due(struct log_store *store)
{
    if (!checkpoint_is_due(store)) {
        return;
    }
    if (checkpoint(store) == RESULT_FULL && store->reserve != NULL &&
        disk_reserve_release(store->reserve)) {
        (void)checkpoint(store);
    }
}

static void flush_end_if_due(struct log_store *store)
{
    worker_lock(store->worker);
    const bool is_due = store->end_flush.is_due;
    worker_unlock(store->worker);
    if (!is_due) {
        return;
    }
    const uint64_t begun_us = log_store_now_us();
    log_end_flush(&store->db);
    const uint64_t now_us = log_store_now_us();
    worker_lock(store->worker);
    store->end_flush.is_due = false;
    store->end_flush.commits = store->stats.commits;
    store->end_flush.rest_until_us =
        now_us + min_u64((now_us - begun_us) * END_REST_FACTOR, END_REST_US_MAX);
    worker_unlock(store->worker);
}

static bool upkeep_is_due(struct log_store *store)
{
    return checkpoint_is_due(store) || next_is_due(store) || log_kept_releases_file(store);
}

/* One step of each kind. Returns whether there may be more. What finds no room is tried again
 * behind a later group. */
static bool keep_up(struct log_store *store)
{
    flush_end_if_due(store);
    /* A WAL needs no checkpoint if the next file is ready to take over. */
    bool goes_on = next_is_due(store) && prepare_next(store) == RESULT_OK;
    checkpoint_if_due(store);
    goes_on = log_kept_tend(store) || goes_on;
    raft_db_uncache_old_file(&store->db);
    goes_on = log_spares_tend(store) || goes_on;
    if (log_kept_releases_file(store)) {
        enum result result = raft_db_remove_old_file(&store->db);
        ASSERT(result == RESULT_OK || result == RESULT_FULL);
        goes_on = goes_on || result == RESULT_OK;
        count_files(store, 0);
    }
    return goes_on;
}

/* Hands units back that never became durable, without reporting them. */
static void give_up(struct log_store *store, struct worker_job *first)
{
    if (!store->has_given_up) {
        store->has_given_up = true;
        logger_log(LOGGER_ERROR,
                   "stopping while there is no space for %s: unacknowledged writes are dropped",
                   store->db.file.path);
    }
    struct worker_job *last = first;
    while (last->next != NULL) {
        last = last->next;
    }
    worker_lock(store->worker);
    worker_hand_back(store->worker, first, last);
    worker_unlock(store->worker);
}

static void read_entries(struct log_store *store, struct worker_job *job)
{
    struct unit *unit = unit_of(job);
    unit->persist.entries_count = READ_ENTRIES_MAX;
    enum result result = raft_db_read_some(&store->db, unit->index, READ_BYTES_MAX, unit->entries,
                                           &unit->persist.entries_count);
    ASSERT(result == RESULT_OK); /* Failures are fatal. */
    worker_lock(store->worker);
    worker_hand_back(store->worker, job, job);
    worker_unlock(store->worker);
    worker_wake(store->worker);
}

/* What makes nothing durable: it only says what later transactions may do. */
static void take_word(struct log_store *store, struct worker_job *job)
{
    const struct unit *unit = unit_of(job);
    if (unit->kind == UNIT_USE_FILES) {
        store->is_in_one_file = false;
    } else if (unit->index > store->compact_index) {
        store->compact_index = unit->index;
    }
    worker_lock(store->worker);
    worker_hand_back(store->worker, job, job);
    worker_unlock(store->worker);
}

void log_groups_write(struct worker_job *first, void *context)
{
    struct log_store *store = context;
    while (first != NULL) {
        if (store->has_given_up) {
            give_up(store, first);
            return;
        }
        if (!is_written(unit_of(first))) {
            struct worker_job *next = first->next;
            if (unit_of(first)->kind == UNIT_READ) {
                read_entries(store, first);
            } else if (unit_of(first)->kind == UNIT_FETCH) {
                log_fetch_run(store, first);
            } else {
                take_word(store, first);
            }
            first = next;
            continue;
        }
        struct group group = cut_group(store, first);
        if (!write_group(store, &group)) {
            give_up(store, first);
            return;
        }
        first = group.last->next;
        report_group(store, &group);
        worker_wake(store->worker);
        (void)keep_up(store);
    }
}

struct worker_job *log_groups_write_here(struct log_store *store, struct worker_job *first)
{
    while (first != NULL) {
        struct group group = cut_group(store, first);
        if (try_group(store, &group) != RESULT_OK) {
            return first;
        }
        first = group.last->next;
        report_group(store, &group);
    }
    if (upkeep_is_due(store)) {
        worker_rouse(store->worker);
    }
    return NULL;
}

/* Nothing is queued: what the loop thread left to do, or a compaction in a transaction of its own.
 * On a full disk it rests until the next unit comes. */
bool log_groups_tidy(void *context)
{
    struct log_store *store = context;
    if (compactable_index(store) == 0) {
        return keep_up(store);
    }
    struct group none = {.first = NULL};
    if (try_group(store, &none) != RESULT_OK) {
        return false;
    }
    worker_lock(store->worker);
    count_group(store, &none);
    worker_unlock(store->worker);
    (void)keep_up(store);
    return true;
}
