/* log_store_kept.c -- how long files of the log are kept that it no longer begins in.
 *
 * The loop thread says what is wanted, the store's thread does it: removing a large file may take a
 * while.
 */
#include "base/logger.h"
#include "base/min_max.h"
#include "storage/log/log_store_internal.h"

enum {
    LOOK_EVERY_US = 60 * 1000000, /* for files that are too old */
    /* At once so many, or that part: more than is written in the second until the next time. */
    GIVE_UP_FILES = 4,
    GIVE_UP_PART = 4,
};

/* ---- The store's thread ---- */

static void publish_count(struct log_store *store)
{
    worker_lock(store->worker);
    store->keeping.count = store->kept.files.count;
    store->stats.kept_bytes = store->kept.bytes;
    worker_unlock(store->worker);
}

bool log_kept_give_up(struct log_store *store)
{
    uint32_t count = 0;
    uint32_t part = store->kept.files.count / GIVE_UP_PART;
    while (count < (part > GIVE_UP_FILES ? part : GIVE_UP_FILES) &&
           kept_log_remove_oldest(&store->kept)) {
        count++;
    }
    if (count > 0) {
        logger_log(LOGGER_WARNING,
                   "keep-log: the disk is nearly full: the oldest %u files in %s were removed, %u "
                   "are left",
                   count, store->kept.directory, store->kept.files.count);
        publish_count(store);
    }
    return count > 0;
}

/* Files that wait in the log count towards the bound of the kept files. The answer changes little
 * until a file is added or removed, and this runs after every commit. */
static bool may_wait(struct log_store *store)
{
    const struct raft_db *db = &store->db;
    if (store->waiting.first != db->full[0].number || store->waiting.last != db->number) {
        uint64_t bytes = store->kept.bytes;
        for (uint32_t i = 0; i < db->full_count; i++) {
            bytes += db->full[i].bytes;
        }
        store->waiting.first = db->full[0].number;
        store->waiting.last = db->number;
        store->waiting.fits = !kept_log_exceeds_bound(db->directory, bytes);
    }
    return store->waiting.fits;
}

bool log_kept_releases_file(struct log_store *store)
{
    if (!raft_db_has_old_file(&store->db)) {
        return false;
    }
    worker_lock(store->worker);
    struct log_archives archives = store->archives;
    worker_unlock(store->worker);
    store->kept.needed_after = archives.needed_after;
    uint64_t held_after = max_u64(archives.needed_after, archives.base_indexes[archives.oldest]);
    bool is_wanted = archives.is_unknown || raft_db_full_end(&store->db, 0) > held_after;
    return !is_wanted || archives.is_room_short || !may_wait(store);
}

bool log_kept_tend(struct log_store *store)
{
    worker_lock(store->worker);
    uint32_t days = store->keeping.days;
    bool is_due = store->keeping.is_due;
    bool is_urgent = store->keeping.is_urgent;
    store->keeping.is_due = false;
    store->keeping.is_urgent = false;
    bool has_changed = store->keeping.count != store->kept.files.count ||
                       store->stats.kept_bytes != store->kept.bytes;
    bool is_unknown = store->archives.is_unknown;
    store->kept.needed_after = store->archives.needed_after;
    worker_unlock(store->worker);
    store->kept.is_on = days > 0;
    if (is_urgent) {
        (void)log_kept_give_up(store);
    }
    if (is_due && days > 0) {
        kept_log_remove_older(&store->kept, days);
    }
    bool has_released = !is_unknown && kept_log_release_archived(&store->kept);
    if (is_due || has_changed || has_released) {
        publish_count(store);
    }
    return has_released;
}

/* ---- The loop thread ---- */

void log_kept_open(struct log_store *store, const struct log_store_options *options)
{
    uint32_t days = options->keep_days;
    kept_log_open(&store->kept, store->db.directory);
    store->kept.is_on = days > 0;
    store->keeping.days = days;
    store->db.kept = &store->kept;
    store->keeping.count = store->kept.files.count;
    store->stats.kept_bytes = store->kept.bytes;
    store->archives.needed_after = UINT64_MAX;
    store->archives.is_unknown = options->awaits_archives;
    for (uint32_t i = 0; i < store->kept.needs_count; i++) {
        struct kept_need *need = &store->kept.needs[i];
        need->last_index = min_u64(need->last_index, store->db.state.base_index);
    }
}

void log_kept_close(struct log_store *store)
{
    kept_log_close(&store->kept);
}

void log_store_keep_for_archives(struct log_store *store, uint64_t needed_after)
{
    struct log_archives *archives = &store->archives;
    worker_lock(store->worker);
    bool has_changed = archives->is_unknown || archives->needed_after != needed_after;
    archives->is_unknown = false;
    archives->needed_after = needed_after;
    worker_unlock(store->worker);
    if (has_changed) {
        worker_rouse(store->worker);
    }
}

/* With the worker's mutex. Returns whether a file may have waited long enough. */
static bool tick_archives(struct log_store *store, bool is_room_short)
{
    struct log_archives *archives = &store->archives;
    uint64_t old_base = archives->base_indexes[archives->oldest];
    bool runs_short = is_room_short && !archives->is_room_short;
    archives->is_room_short = is_room_short;
    archives->base_indexes[archives->oldest] = store->stats.base_index;
    archives->oldest = (archives->oldest + 1) % HOLD_WINDOW;
    return runs_short ||
           archives->base_indexes[archives->oldest] > max_u64(old_base, archives->needed_after);
}

bool log_store_keep(struct log_store *store, uint32_t days, bool is_room_short)
{
    log_fetch_tick(store);
    log_spares_tick(store, is_room_short);
    uint64_t now_us = log_store_now_us();
    worker_lock(store->worker);
    bool has_any = store->keeping.count > 0;
    bool is_old = has_any && now_us - store->keeping.looked_at_us >= LOOK_EVERY_US;
    bool is_due = days != store->keeping.days || is_old || (has_any && is_room_short);
    store->keeping.days = days;
    store->keeping.is_due = store->keeping.is_due || is_due;
    store->keeping.is_urgent = has_any && is_room_short;
    store->keeping.looked_at_us = is_due ? now_us : store->keeping.looked_at_us;
    bool may_release = tick_archives(store, is_room_short);
    worker_unlock(store->worker);
    if (is_due || may_release) {
        worker_rouse(store->worker);
    }
    return has_any && is_room_short;
}
