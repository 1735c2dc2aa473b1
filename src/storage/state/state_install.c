/* state_install.c -- state files from elsewhere become the state of a directory.
 *
 * A bundle keeps its files, and the ordinary merges join them later. A crash must leave the old
 * state or the whole new one. So the incremental files are renamed first. A restart ignores them,
 * because they build on no old file, until renaming the base commits them. The first incremental
 * file is named like a merge of all old ones, which hides those from the new base. It is renamed
 * after the others, because that rename is the commit if both states have the same empty base.
 * This relies on every merge of a base covering all its files (state_choice.c).
 * A bundle that check_chain rejects is merged into one file first.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/logger.h"
#include "storage/file/data_dir.h"
#include "storage/file/file_copy.h"
#include "storage/state/state_bundle.h"
#include "storage/state/state_files.h"
#include "storage/state/state_store.h"

enum { PATH_BYTES = 4096, BESIDE_BYTES = PATH_BYTES + 16 };

static enum result failed(const char *what, const char *path)
{
    logger_log(LOGGER_ERROR, "cannot %s %s: %s", what, path, strerror(errno));
    return RESULT_IO;
}

static enum result sync_file(const char *path)
{
    int descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (descriptor < 0) {
        return failed("open", path);
    }
    enum result result = fsync(descriptor) == 0 ? RESULT_OK : failed("flush", path);
    (void)close(descriptor);
    return result;
}

/* The file may be another name of a state that is in use, which stays as it is. */
static enum result make_own(const char *path)
{
    struct stat status;
    if (stat(path, &status) != 0 || status.st_nlink <= 1) {
        return RESULT_OK;
    }
    char own[BESIDE_BYTES];
    (void)snprintf(own, sizeof(own), "%s.own" STATE_FILE_TEMPORARY, path);
    enum result result = file_copy(path, own);
    return result == RESULT_OK ? state_file_put_in_place(own, path) : result;
}

/* Gives the file its new owner, outside of WAL mode, so that nothing is left beside it. */
static enum result adopt(const struct state_store_options *options, const char *path)
{
    static const struct sqlite_file_pragma alone = {"journal_mode", "DELETE", "delete"};
    struct state_db db;
    enum result result = state_db_open_file(&db, path);
    if (result == RESULT_OK) {
        result = sqlite_file_set_pragma(&db.file, &alone);
    }
    if (result == RESULT_OK) {
        result = state_db_put_identity(&db, options);
    }
    state_db_close(&db, true);
    return result == RESULT_OK ? sync_file(path) : result;
}

/* A WAL left beside the old file would be taken for the new one's. Folding it in keeps the old file
 * whole for the case that the rename does not come to be. The directory is flushed even when there
 * is none: its removal, when the store was closed, must not come after the rename. */
static enum result settle_wal(const char *path)
{
    char wal[BESIDE_BYTES];
    struct sqlite_file old;
    (void)snprintf(wal, sizeof(wal), "%s-wal", path);
    sqlite_file_init(&old, path, "it is about to be replaced");
    old.access = SQLITE_FILE_CREATE;
    if (!sqlite_file_has_wal(&old)) {
        sqlite_file_close(&old, false);
        return data_dir_sync_parent(path);
    }
    enum result result = sqlite_file_connect(&old);
    if (result == RESULT_OK) {
        result = sqlite_file_checkpoint(&old, SQLITE_CHECKPOINT_TRUNCATE);
    }
    sqlite_file_close(&old, result == RESULT_OK);
    if (result == RESULT_CORRUPT) {
        logger_log(LOGGER_WARNING, "%s is unusable, so its write-ahead log is discarded", path);
    } else if (result != RESULT_OK) {
        return result;
    }
    result = state_file_remove(wal);
    return result == RESULT_OK ? data_dir_sync_parent(path) : result;
}

/* ---- Bundles ---- */

/* Whether a new file could be taken for one of the old state, so that their changes would mix. */
static bool is_ambiguous(const struct state_files *old, const struct state_db *db)
{
    if (db->meta.index == 0) {
        return !db->holds_changes && db->totals.rows_count > 0;
    }
    /* Later changes are tried at the end of the old state. The first one is tried at its base,
     * which a merge can advance to any of its indexes. */
    for (uint32_t i = db->holds_changes ? old->count - 1 : 0; i < old->count; i++) {
        if (old->parts[i].index == db->meta.index) {
            return true;
        }
    }
    return false;
}

static enum result check_chain(const struct state_files *old, const struct state_chain *chain,
                               bool *is_usable)
{
    enum result result = RESULT_OK;
    uint64_t stamp = 0;
    *is_usable = old->count > 0 && chain->spans.count == chain->paths_count;
    for (uint32_t i = 0; i < chain->paths_count && *is_usable; i++) {
        struct state_db db;
        result = state_db_open_still(&db, chain->paths[i]);
        *is_usable = result == RESULT_OK && !is_ambiguous(old, &db) &&
                     (i == 0 || (db.holds_changes && db.built_on == stamp));
        stamp = db.stamp;
        state_db_close(&db, false);
    }
    return result;
}

static enum result merge_in_place(const struct state_store_options *options, const char *path)
{
    char merged[PATH_BYTES];
    bool is_merged = false;
    (void)snprintf(merged, sizeof(merged), "%s/state.received" STATE_FILE_TEMPORARY,
                   options->directory);
    logger_log(LOGGER_NOTICE, "merging the files of the received snapshot before installing it");
    enum result result = state_bundle_merge(path, merged, &is_merged);
    if (result == RESULT_OK) {
        state_bundle_unlink_changes(path);
        result = state_file_put_in_place(merged, path);
    }
    (void)unlink(merged);
    return result;
}

static enum result place_changes(const struct state_files *old, const struct state_chain *chain)
{
    enum result result = RESULT_OK;
    for (uint32_t i = chain->paths_count - 1; i > 0 && result == RESULT_OK; i--) {
        char place[PATH_MAX];
        const uint64_t number = old->next_number + i - 1;
        state_files_path(old, &(struct state_part){.first = i == 1 ? 1 : number, .last = number},
                         place);
        result = state_file_put_in_place(chain->paths[i], place);
    }
    return result;
}

/* ---- Installing ---- */

/* They belong to what was there before. Durable before anybody goes on from the new state: else
 * they could come back after a crash, and be taken for what follows it. */
static enum result remove_changes(const char *name, void *context)
{
    char path[PATH_BYTES];
    const struct state_store_options *options = context;
    (void)snprintf(path, sizeof(path), "%s/%s", options->directory, name);
    return state_file_remove(path);
}

static enum result prepare(const struct state_store_options *options, const char *path)
{
    enum result result = state_file_check_alone(path);
    if (result == RESULT_OK) {
        result = make_own(path);
    }
    return result == RESULT_OK ? adopt(options, path) : result;
}

static enum result place_base(const struct state_store_options *options, const char *path)
{
    char place[PATH_BYTES];
    (void)snprintf(place, sizeof(place), "%s/state.db", options->directory);
    const enum result result = settle_wal(place);
    return result == RESULT_OK ? state_file_put_in_place(path, place) : result;
}

enum result state_file_install(const struct state_store_options *options, const char *path)
{
    struct state_store_options of_directory = *options;
    enum result result = prepare(options, path);
    if (result == RESULT_OK) {
        result = place_base(options, path);
    }
    if (result == RESULT_OK) {
        result = state_files_each(options->directory, remove_changes, &of_directory);
    }
    return result == RESULT_OK ? data_dir_sync(options->directory) : result;
}

static enum result install_chain(const struct state_store_options *options, struct state_files *old,
                                 const struct state_chain *chain)
{
    enum result result = state_files_remove_stale(old);
    for (uint32_t i = 0; i < chain->paths_count && result == RESULT_OK; i++) {
        result = prepare(options, chain->paths[i]);
    }
    if (result == RESULT_OK) {
        result = place_changes(old, chain);
    }
    if (result == RESULT_OK) {
        result = place_base(options, chain->paths[0]);
    }
    if (result == RESULT_OK) {
        state_files_start_over(old);
        result = state_files_remove_stale(old);
    }
    return result;
}

enum result state_bundle_install(const struct state_store_options *options, const char *path)
{
    struct state_chain chain;
    struct state_files old = {.count = 0};
    bool keeps_chain = false;
    enum result result = state_chain_find(&chain, path);
    const bool has_changes = result == RESULT_OK && chain.spans.count > 1;
    if (has_changes && state_files_open(&old, options->directory, NULL) == RESULT_OK) {
        result = check_chain(&old, &chain, &keeps_chain);
    }
    if (result == RESULT_OK && has_changes && !keeps_chain) {
        result = merge_in_place(options, path);
    }
    if (result == RESULT_OK) {
        result =
            keeps_chain ? install_chain(options, &old, &chain) : state_file_install(options, path);
    }
    state_files_close(&old);
    state_chain_deinit(&chain);
    return result;
}
