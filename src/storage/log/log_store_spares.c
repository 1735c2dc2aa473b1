/* log_store_spares.c -- decides how many WALs of deleted log files are kept for reuse.
 *
 * A snapshot after a long interval frees many files at once, and the next interval needs as many.
 * So the store keeps one extra WAL for each file that it began recently. A new file takes a spare
 * WAL first, so the spares never raise the log's peak size. The extra ones are removed when the
 * load ends. All go when disk space is short, or after much data was deleted.
 */
#include "storage/log/log_store_internal.h"

void log_spares_open(struct log_store *store)
{
    struct log_spares *spares = &store->spares;
    spares->number = store->db.number;
    spares->count = store->db.spare_wals.count;
    for (uint32_t i = 0; i < SPARES_WINDOW; i++) {
        spares->numbers[i] = spares->number;
    }
}

void log_spares_tick(struct log_store *store, bool is_room_short)
{
    struct log_spares *spares = &store->spares;
    worker_lock(store->worker);
    spares->extra = is_room_short ? 0 : spares->number - spares->numbers[spares->oldest];
    spares->numbers[spares->oldest] = spares->number;
    spares->oldest = (spares->oldest + 1) % SPARES_WINDOW;
    bool has_too_many = spares->count > RAFT_DB_SPARE_WALS + spares->extra;
    worker_unlock(store->worker);
    if (is_room_short) {
        log_store_drop_spares(store);
    } else if (has_too_many) {
        worker_rouse(store->worker);
    }
}

void log_store_drop_spares(struct log_store *store)
{
    worker_lock(store->worker);
    store->spares.none_until = store->spares.number + 2; /* the current file may be nearly full */
    worker_unlock(store->worker);
    worker_rouse(store->worker);
}

bool log_spares_tend(struct log_store *store)
{
    worker_lock(store->worker);
    store->db.extra_spares = store->spares.extra;
    store->db.keeps_no_spares = store->db.number < store->spares.none_until;
    store->spares.number = store->db.number;
    store->spares.count = store->db.spare_wals.count;
    worker_unlock(store->worker);
    return raft_db_remove_extra_spare(&store->db);
}

bool log_spares_give_up(struct log_store *store)
{
    bool has_removed = false;
    store->db.extra_spares = 0;
    while (raft_db_remove_extra_spare(&store->db)) {
        has_removed = true;
    }
    return has_removed;
}
