/* replay_file.c -- see replay_file.h.
 *
 * A replay yields the changed rows in no order. They are sorted into files of changes, which are
 * then merged with the snapshot, as a node does with its own. With maxdata, a replay saves many
 * times, and reads cold values from the snapshot and from those files.
 */
#include "cli/replay/replay_file.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/logger.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "base/slab.h"
#include "base/state_meta_convert.h"
#include "kv/keyspace/keyspace_cost.h"
#include "storage/file/file_copy.h"
#include "storage/state/state_bundle.h"
#include "storage/state/state_reader.h"
#include "storage/state/state_save.h"

enum {
    STEP_BYTES = 256 * 1024,
    /* Files of changes grow with the data, so that there are about this many at most. */
    CHANGE_FILES_MAX = 32,
    NAME_BYTES = PATH_MAX + 32,
};

struct replay_file {
    const struct shard_replay *source;
    const char *path;
    struct state_reader *reader;
    struct state_spans snapshot;
    uint64_t snapshot_index;
    uint64_t *indexes; /* for each file of changes: that of its save */
    uint32_t files_count;
    uint32_t files_capacity;
    uint64_t file_bytes_max;
    struct buf rows;
};

static const struct state_store_options owner = {.node_name = "backup"};

enum result replay_file_open(const struct shard_replay *source, struct state_merge **out)
{
    *out = NULL;
    enum result result = state_bundle_open_rows(&source->snapshot_path, 1, out);
    if (result == RESULT_OK && (state_merge_built_on(*out) != NULL ||
                                (state_merge_meta(*out)->index == 0 && !source->may_be_empty))) {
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

/* ---- The files of changes ---- */

static void name_changes(const struct replay_file *file, uint32_t number, char out[NAME_BYTES])
{
    (void)snprintf(out, NAME_BYTES, "%s.changes-%u", file->path, number);
}

static void forget_changes(struct replay_file *file)
{
    state_reader_destroy(file->reader);
    file->reader = NULL;
    while (file->files_count > 0) {
        char name[NAME_BYTES];
        name_changes(file, --file->files_count, name);
        (void)remove(name);
    }
}

struct replay_file *replay_file_create(const struct shard_replay *source, const char *path)
{
    struct replay_file *file = mem_alloc_zeroed(1, sizeof(*file));
    file->source = source;
    file->path = path;
    return file;
}

void replay_file_destroy(struct replay_file *file)
{
    forget_changes(file);
    buf_deinit(&file->rows);
    mem_free(file->indexes);
    mem_free(file->snapshot.items);
    mem_free(file);
}

/* The order is that of a node (storage/state/state_reader.h). */
static void read_row(void *context, const struct row_name *name, struct buf *out)
{
    struct replay_file *file = context;
    const struct state_spans *snapshot = &file->snapshot;
    enum result result = RESULT_NOT_FOUND;
    for (uint32_t i = name->modified_index <= file->snapshot_index ? 0 : snapshot->count;
         i < snapshot->count && result == RESULT_NOT_FOUND; i++) {
        result = state_reader_read_in(file->reader, i, &snapshot->items[i], name, out);
    }
    for (uint32_t i = 0; i < file->files_count && result == RESULT_NOT_FOUND; i++) {
        if (file->indexes[i] >= name->modified_index) {
            char path[NAME_BYTES];
            name_changes(file, i, path);
            result = state_reader_read_in(file->reader, snapshot->count + i,
                                          &(struct state_span){.path = path}, name, out);
        }
    }
    if (state_reader_conclude(result, out) != RESULT_OK) {
        logger_log(LOGGER_ERROR,
                   "a value that was saved beside %s cannot be read back; check that disk, and run "
                   "the command again",
                   file->path);
        forget_changes(file);
        exit(EXIT_FAILURE);
    }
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

enum result replay_file_load(struct replay_file *file, struct replica_restore **out)
{
    struct loading loading = {.source = file->source};
    struct state_merge *merge;
    forget_changes(file);
    file->reader = state_reader_create(NULL, 0);
    file->snapshot.count = 0;
    enum result result = replay_file_open(file->source, &merge);
    if (result == RESULT_OK &&
        state_merge_meta(merge)->index == 0) { /* The node has never saved. */
        state_merge_close(merge);
        *out = NULL;
        return state_bundle_find_spans(file->source->snapshot_path, &file->snapshot);
    }
    if (result == RESULT_OK) {
        struct replica_state_meta meta;
        STATE_META_CONVERT(&meta, state_merge_meta(merge));
        file->snapshot_index = meta.index;
        result = replica_restore_begin(&meta, &loading.restore);
    }
    if (result == RESULT_OK) {
        replay_allow_cold(loading.restore);
        result = state_bundle_find_spans(file->source->snapshot_path, &file->snapshot);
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

/* The merge takes the meta of the last file, and does not check what a file is built on. */
static enum result write_changes(struct replay_file *file, const struct state_meta *meta)
{
    char name[NAME_BYTES];
    struct row_batch batch = {.count = 0};
    struct state_db db;
    file->indexes =
        mem_grow(file->indexes, file->files_count, &file->files_capacity, sizeof(*file->indexes));
    file->indexes[file->files_count] = 0;
    name_changes(file, file->files_count++, name);
    row_batch_add(&batch, buf_slice(&file->rows));
    row_batch_sort(&batch);
    enum result result = state_db_create(&db, name, &owner, meta->layout, buf_size(&file->rows));
    for (size_t i = 0; i < batch.count && result == RESULT_OK; i++) {
        const struct state_row row = row_batch_at(&batch, i);
        result = state_db_add_row(&db, &row);
    }
    result = result == RESULT_OK ? state_db_finish(&db, meta, &(uint64_t){0}) : result;
    state_db_close(&db, false);
    row_batch_deinit(&batch);
    buf_clear(&file->rows);
    return result;
}

static enum result gather_rows(void *context, struct slice rows)
{
    struct replay_file *file = context;
    buf_append_slice(&file->rows, rows);
    return buf_size(&file->rows) < file->file_bytes_max
               ? RESULT_OK
               : write_changes(file, &(struct state_meta){.index = 0});
}

static enum result merge_files(const struct replay_file *file)
{
    const uint32_t count = file->files_count + 1;
    const char **paths = mem_alloc(count * sizeof(*paths));
    char(*names)[NAME_BYTES] = mem_alloc(count * sizeof(*names));
    struct state_merge *merge = NULL;
    paths[0] = file->source->snapshot_path;
    uint64_t bytes = file_bytes(paths[0]);
    for (uint32_t i = 1; i < count; i++) {
        name_changes(file, i - 1, names[i]);
        paths[i] = names[i];
        bytes += file_bytes(names[i]);
    }
    enum result result = state_bundle_open_rows(paths, count, &merge);
    const struct state_progress progress = {file->source->on_progress, file->source->context};
    result =
        result == RESULT_OK ? state_bundle_write_rows(merge, file->path, bytes, progress) : result;
    state_merge_close(merge);
    mem_free(names);
    mem_free(paths);
    return result;
}

static enum result save_changes(void *context, struct replay *replay)
{
    struct replay_file *file = context;
    const uint32_t first = file->files_count;
    const struct replica_state_meta *saved = NULL;
    file->file_bytes_max = max_u64(SAVE_GATHERED_BYTES_MAX,
                                   keyspace_data_bytes(replay_keyspace(replay)) / CHANGE_FILES_MAX);
    enum result result = replay_save(replay, gather_rows, file, &saved);
    if (result == RESULT_OK) {
        struct state_meta meta;
        STATE_META_CONVERT(&meta, saved);
        result = write_changes(file, &meta);
        for (uint32_t i = first; i < file->files_count; i++) {
            file->indexes[i] = meta.index;
        }
    }
    return result;
}

struct replay_store replay_file_store(struct replay_file *file)
{
    return (struct replay_store){file, save_changes, read_row};
}

enum result replay_file_save(struct replay_file *file, struct replay *replay)
{
    const enum result result = save_changes(file, replay);
    buf_deinit(&file->rows);
    replay_destroy(replay);
    slab_trim_all(); /* the page cache of the new file can then reuse the keyspace's memory */
    return result == RESULT_OK ? merge_files(file) : result;
}
