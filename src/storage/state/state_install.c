/* state_install.c -- a state file from elsewhere becomes the state of a directory. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/logger.h"
#include "storage/file/data_dir.h"
#include "storage/file/file_copy.h"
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

/* They belong to what was there before. Durable before anybody goes on from the new state: else
 * they could come back after a crash, and be taken for what follows it. */
static enum result remove_changes(const char *name, void *context)
{
    char path[PATH_BYTES];
    const struct state_store_options *options = context;
    (void)snprintf(path, sizeof(path), "%s/%s", options->directory, name);
    return state_file_remove(path);
}

enum result state_file_install(const struct state_store_options *options, const char *path)
{
    char place[PATH_BYTES];
    struct state_store_options of_directory = *options;
    (void)snprintf(place, sizeof(place), "%s/state.db", options->directory);
    enum result result = state_file_check_alone(path);
    if (result == RESULT_OK) {
        result = make_own(path);
    }
    if (result == RESULT_OK) {
        result = adopt(options, path);
    }
    if (result == RESULT_OK) {
        result = settle_wal(place);
    }
    if (result == RESULT_OK) {
        result = state_file_put_in_place(path, place);
    }
    if (result == RESULT_OK) {
        result = state_files_each(options->directory, remove_changes, &of_directory);
    }
    return result == RESULT_OK ? data_dir_sync(options->directory) : result;
}
