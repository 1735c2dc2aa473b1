/* replay_file.c -- see replay_file.h.
 *
 * A replay yields the changed rows in no order. They are sorted into files of changes, which are
 * then merged with the snapshot, as a node does with its own.
 */
#include "cli/replay/replay_file.h"

#include <limits.h>
#include <stdio.h>

#include "base/logger.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "base/slab.h"
#include "base/state_meta_convert.h"
#include "kv/keyspace/keyspace_cost.h"
#include "storage/file/file_copy.h"
#include "storage/state/state_bundle.h"
#include "storage/state/state_save.h"

enum {
    STEP_BYTES = 256 * 1024,
    /* Files of changes grow with the data, so that there are about this many at most. */
    CHANGE_FILES_MAX = 32,
    NAME_BYTES = PATH_MAX + 32,
};

static const struct state_store_options owner = {.node_name = "backup"};

enum result replay_file_open(const struct shard_replay *source, struct state_merge **out)
{
    *out = NULL;
    enum result result = state_bundle_open_rows(&source->snapshot_path, 1, out);
    if (result == RESULT_OK &&
        (state_merge_built_on(*out) != NULL || state_merge_meta(*out)->index == 0)) {
        logger_log(LOGGER_ERROR, "%s is not a whole snapshot; use another one",
                   source->snapshot_path);
        return RESULT_INVALID;
    }
    return result;
}

enum result replay_file_change_meta(const char *path,
                                    void (*change)(struct state_meta *, const void *),
                                    const void *context)
{
    struct state_db db;
    enum result result = state_db_open_file(&db, path);
    if (result == RESULT_OK) {
        struct state_meta meta = db.meta;
        change(&meta, context);
        result = state_db_put_meta(&db, &meta);
    }
    state_db_close(&db, true);
    return result;
}

/* ---- Loading ---- */

struct loading {
    const struct shard_replay *source;
    struct replica_restore *restore;
    struct buf rows;
};

static enum result restore_rows(struct loading *loading)
{
    const enum result result = replica_restore_rows(loading->restore, buf_slice(&loading->rows));
    replay_file_note_progress(loading->source, buf_size(&loading->rows));
    buf_clear_and_shrink(&loading->rows, 4 * STEP_BYTES);
    return result;
}

static enum result load_rows(struct loading *loading, struct state_merge *merge)
{
    const struct state_row *row = NULL;
    enum result result = RESULT_OK;
    while (result == RESULT_OK && (result = state_merge_next(merge, &row)) == RESULT_OK &&
           row != NULL) {
        state_row_encode(row, &loading->rows);
        result = buf_size(&loading->rows) < STEP_BYTES ? RESULT_OK : restore_rows(loading);
    }
    return result;
}

enum result replay_file_load(const struct shard_replay *source, struct replica_restore **out)
{
    struct loading loading = {.source = source};
    struct state_merge *merge;
    enum result result = replay_file_open(source, &merge);
    if (result == RESULT_OK) {
        struct replica_state_meta meta;
        STATE_META_CONVERT(&meta, state_merge_meta(merge));
        result = replica_restore_begin(&meta, &loading.restore);
    }
    result = result == RESULT_OK ? load_rows(&loading, merge) : result;
    result = result == RESULT_OK ? restore_rows(&loading) : result;
    result = result == RESULT_OK ? replica_restore_end(loading.restore) : result;
    state_merge_close(merge);
    buf_deinit(&loading.rows);
    *out = loading.restore;
    return result;
}

/* ---- Saving ---- */

struct saving {
    const struct shard_replay *source;
    const char *path;
    uint64_t file_bytes_max;
    struct buf rows;
    uint32_t files_count;
};

static void name_changes(const struct saving *saving, uint32_t number, char out[NAME_BYTES])
{
    (void)snprintf(out, NAME_BYTES, "%s.changes-%u", saving->path, number);
}

/* The merge takes the meta of the last file, and does not check what a file is built on. */
static enum result write_changes(struct saving *saving, const struct state_meta *meta)
{
    char name[NAME_BYTES];
    struct row_batch batch = {.count = 0};
    struct state_db db;
    name_changes(saving, saving->files_count++, name);
    row_batch_add(&batch, buf_slice(&saving->rows));
    row_batch_sort(&batch);
    enum result result = state_db_create(&db, name, &owner, buf_size(&saving->rows));
    for (size_t i = 0; i < batch.count && result == RESULT_OK; i++) {
        const struct state_row row = row_batch_at(&batch, i);
        result = state_db_add_row(&db, &row);
    }
    result = result == RESULT_OK ? state_db_finish(&db, meta, &(uint64_t){0}) : result;
    state_db_close(&db, false);
    row_batch_deinit(&batch);
    buf_clear(&saving->rows);
    return result;
}

static enum result gather_rows(void *context, struct slice rows)
{
    struct saving *saving = context;
    buf_append_slice(&saving->rows, rows);
    return buf_size(&saving->rows) < saving->file_bytes_max
               ? RESULT_OK
               : write_changes(saving, &(struct state_meta){.index = 0});
}

static enum result merge_files(const struct saving *saving)
{
    const uint32_t count = saving->files_count + 1;
    const char **paths = mem_alloc(count * sizeof(*paths));
    char(*names)[NAME_BYTES] = mem_alloc(count * sizeof(*names));
    struct state_merge *merge = NULL;
    paths[0] = saving->source->snapshot_path;
    uint64_t bytes = file_bytes(paths[0]);
    for (uint32_t i = 1; i < count; i++) {
        name_changes(saving, i - 1, names[i]);
        paths[i] = names[i];
        bytes += file_bytes(names[i]);
    }
    enum result result = state_bundle_open_rows(paths, count, &merge);
    const struct state_progress progress = {saving->source->on_progress, saving->source->context};
    result = result == RESULT_OK ? state_bundle_write_rows(merge, saving->path, bytes, progress)
                                 : result;
    state_merge_close(merge);
    mem_free(names);
    mem_free(paths);
    return result;
}

enum result replay_file_save(const struct shard_replay *source, struct replay *replay,
                             const char *path)
{
    const uint64_t data_bytes = keyspace_data_bytes(replay_keyspace(replay));
    struct saving saving = {.source = source,
                            .path = path,
                            .file_bytes_max =
                                max_u64(SAVE_GATHERED_BYTES_MAX, data_bytes / CHANGE_FILES_MAX)};
    const struct replica_state_meta *saved = NULL;
    enum result result = replay_save(replay, gather_rows, &saving, &saved);
    if (result == RESULT_OK) {
        struct state_meta meta;
        STATE_META_CONVERT(&meta, saved);
        result = write_changes(&saving, &meta);
    }
    buf_deinit(&saving.rows);
    replay_destroy(replay);
    slab_trim_all(); /* the page cache of the new file can then reuse the keyspace's memory */
    result = result == RESULT_OK ? merge_files(&saving) : result;
    for (uint32_t i = 0; i < saving.files_count; i++) {
        char name[NAME_BYTES];
        name_changes(&saving, i, name);
        (void)remove(name);
    }
    return result;
}
