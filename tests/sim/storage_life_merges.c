/* storage_life_merges.c -- overwrites never fill a disk of the size that the manual asks for. */
#include "base/assert.h"
#include "sim/simvfs_disk.h"
#include "sim/storage_life_internal.h"
#include "sim/storage_threads.h"

enum {
    KEYS = 400,
    VALUE_BYTES = 900,
    DATA_BYTES = 416 * 1024, /* as the manual counts it: the size of one file with all rows */
    RESERVE_BYTES = 32 * 1024,
    DISK_BYTES = 5 * DATA_BYTES + 2 * RESERVE_BYTES,
    FILES_BYTES_MAX = 3 * DATA_BYTES,
};

/* The store's thread pauses between the steps of a merge. */
static void finish_merges(void)
{
    for (storage_threads_settle(); storage_threads_are_stalled(); storage_threads_settle()) {
        storage_threads_tick();
    }
}

static struct state_store *open_store(struct state_meta *meta)
{
    const struct disk_reserve_options reserve = {
        .directory = SIMVFS_ROOT, .reserve_bytes = RESERVE_BYTES, .free_bytes_min = RESERVE_BYTES};
    struct state_store *store = NULL;
    enum result result = disk_reserve_open(&reserve, &living.reserve);
    ASSERT(result == RESULT_OK);
    life_set_state_options();
    result = state_store_open(&living.state_options, meta, &store);
    ASSERT(result == RESULT_OK);
    struct blob *rows = NULL;
    state_store_load_begin(store);
    while ((result = state_store_load_next(store, &rows)) == RESULT_OK && rows != NULL) {
        blob_release(rows);
    }
    ASSERT(result == RESULT_OK);
    finish_merges();
    return store;
}

static void save(struct state_store *store, uint64_t index, uint64_t changed_percent)
{
    static const uint8_t value[VALUE_BYTES];
    struct buf bytes = {0};
    for (uint32_t key = 0; key < KEYS; key++) {
        if (prng_below(&living.prng, 100) < changed_percent) {
            state_row_encode(&(struct state_row){.type = STATE_ROW_STRING,
                                                 .expiry_ms = INT64_MAX,
                                                 .modified_index = index,
                                                 .key = slice_of(&key, sizeof(key)),
                                                 .value = slice_of(value, sizeof(value))},
                             &bytes);
        }
    }
    struct blob *rows = blob_copy(buf_slice(&bytes));
    struct state_meta meta;
    model_meta(&(struct model_snapshot){.index = index, .term = 1}, &meta);
    meta.layout = STATE_LAYOUT_PACKED;
    meta.data_bytes = KEYS * VALUE_BYTES;
    storage_threads_hold();
    state_store_begin(store);
    state_store_put(store, rows);
    state_store_commit(store, &meta);
    storage_threads_release();
    finish_merges();
    blob_release(rows);
    buf_deinit(&bytes);
}

void life_overwrite(void)
{
    struct state_meta meta;
    simvfs_disk_plan()->capacity_bytes = DISK_BYTES;
    struct state_store *store = open_store(&meta);
    const uint64_t changed_percent = 5 + prng_below(&living.prng, 96);
    for (uint64_t index = meta.index + 1; index <= meta.index + living.life->steps; index++) {
        struct state_store_outcome outcome;
        struct disk_space space;
        save(store, index, index == 1 ? 100 : changed_percent);
        state_store_completed(store, &outcome);
        disk_reserve_check(living.reserve, &space);
        const uint64_t files_bytes = DISK_BYTES - RESERVE_BYTES - space.free_bytes;
        if (outcome.index != index || space.is_low || files_bytes > FILES_BYTES_MAX) {
            model_fail(living.model, "snapshot %llu %s, and %d bytes of data take %llu bytes",
                       (unsigned long long)index,
                       outcome.index == index ? "is saved" : "has failed", DATA_BYTES,
                       (unsigned long long)files_bytes);
        }
        life_check();
        living.life->snapshots_reported++;
    }
}
