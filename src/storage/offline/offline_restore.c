/* offline_restore.c -- a new single-node cluster from a backup.
 *
 * The directory is marked until all files are in place, so that no node starts on a half-made one.
 */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/logger.h"
#include "storage/log/raft_db.h"
#include "storage/offline/backup_file.h"
#include "storage/offline/offline_internal.h"
#include "storage/state/state_db.h"

enum { WAL_BYTES_MAX = 4 * 1024 * 1024, DIRECTORY_MODE = 0700 };

static enum result check_is_empty(const char *directory)
{
    static const char *const names[] = {"raft.db", "raft.db-wal", "state.db", "state.db-wal"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        char path[PATH_MAX];
        struct stat status;
        (void)snprintf(path, sizeof(path), "%s/%s", directory, names[i]);
        if (lstat(path, &status) == 0) {
            logger_log(LOGGER_ERROR,
                       "%s exists: a backup can be restored only into an empty data directory; "
                       "move the existing files away (keep them)",
                       path);
            return RESULT_EXISTS;
        }
    }
    return RESULT_OK;
}

/* ---- The file ---- */

/* Outside of WAL mode, as state_file_install wants it. */
static enum result put_configuration(const char *path,
                                     const struct raft_configuration *configuration)
{
    static const struct sqlite_file_pragma alone = {"journal_mode", "DELETE", "delete"};
    struct state_db db;
    enum result result = state_db_open_file(&db, path);
    if (result == RESULT_OK) {
        result = sqlite_file_set_pragma(&db.file, &alone);
    }
    if (result == RESULT_OK) {
        struct state_meta meta = db.meta;
        meta.configuration = *configuration;
        result = state_db_put_meta(&db, &meta);
    }
    state_db_close(&db, true);
    return result;
}

static enum result install_state(const struct offline_restore *options,
                                 const struct raft_configuration *alone, struct state_meta *meta)
{
    char path[PATH_MAX];
    uint8_t replica_state[STATE_REPLICA_STATE_BYTES_MAX];
    struct state_store_options owner = {.directory = options->directory,
                                        .node_name = options->member.name,
                                        .node_id = options->member.id};
    (void)snprintf(path, sizeof(path), "%s/restored" STATE_FILE_TEMPORARY, options->directory);
    enum result result = options->write_state != NULL ? options->write_state(options->context, path)
                                                      : backup_file_copy(options->state_path, path);
    if (result == RESULT_OK) {
        result = state_file_verify(path, meta, replica_state);
    }
    meta->replica_state = slice_of(NULL, 0); /* Of no use to the caller, and ours. */
    if (result == RESULT_OK && meta->index == 0) {
        logger_log(LOGGER_ERROR, "%s holds no snapshot", options->state_path);
        result = RESULT_INVALID;
    }
    if (result == RESULT_OK) {
        result = put_configuration(path, alone);
    }
    if (result == RESULT_OK) {
        result = state_file_install(&owner, path);
    }
    if (result != RESULT_OK) {
        (void)unlink(path);
    }
    return result;
}

/* ---- The log ---- */

static enum result fill_log(struct raft_db *db, const struct state_meta *meta)
{
    enum result result = raft_db_begin(db);
    if (result == RESULT_OK) {
        result = raft_db_reset(db, meta->index, meta->term);
    }
    if (result == RESULT_OK) {
        result = raft_db_commit(db);
    }
    return result == RESULT_OK ? sqlite_file_checkpoint(&db->file, SQLITE_CHECKPOINT_TRUNCATE)
                               : result;
}

static enum result put_in_place(const char *from, const char *directory)
{
    char made[PATH_MAX];
    char path[PATH_MAX];
    raft_db_path(from, 0, made);
    raft_db_path(directory, 0, path);
    if (rename(made, path) != 0 || rmdir(from) != 0) {
        logger_log(LOGGER_ERROR, "cannot move %s to %s: %s", made, path, strerror(errno));
        return RESULT_IO;
    }
    return data_dir_sync(directory);
}

/* In a directory of its own until it is whole. */
static enum result make_log(const struct offline_restore *options,
                            const struct raft_configuration *alone, const struct state_meta *meta)
{
    char directory[PATH_MAX];
    (void)snprintf(directory, sizeof(directory), "%s/restored-log", options->directory);
    if (mkdir(directory, DIRECTORY_MODE) != 0) {
        logger_log(LOGGER_ERROR, "cannot create directory %s: %s", directory, strerror(errno));
        return RESULT_IO;
    }
    struct log_store_options log_options = {.directory = directory,
                                            .node_name = options->member.name,
                                            .node_id = options->member.id,
                                            .bootstrap = alone,
                                            .wal_bytes_max = WAL_BYTES_MAX,
                                            .new_disk_id = options->member.disk_id};
    struct raft_db db;
    bool created;
    enum result result = raft_db_open(&db, &log_options, &created);
    if (result == RESULT_OK) {
        result = fill_log(&db, meta);
    }
    raft_db_close(&db, result == RESULT_OK);
    return result == RESULT_OK ? put_in_place(directory, options->directory) : result;
}

static enum result fill(const struct offline_restore *options,
                        const struct raft_configuration *alone, struct state_meta *meta)
{
    enum result result = data_dir_set_mark(options->directory, DATA_DIR_RESTORING);
    if (result != RESULT_OK) {
        return result;
    }
    result = install_state(options, alone, meta);
    if (result != RESULT_OK) { /* Nothing is left of it, and another backup may be tried. */
        enum result cleared = data_dir_clear_mark(options->directory, DATA_DIR_RESTORING);
        return cleared == RESULT_OK ? result : cleared;
    }
    result = make_log(options, alone, meta);
    return result == RESULT_OK ? data_dir_clear_mark(options->directory, DATA_DIR_RESTORING)
                               : result;
}

enum result offline_restore(const struct offline_restore *options, struct state_meta *meta)
{
    ASSERT(raft_db_cluster_id_is_set(options->cluster_id));
    ASSERT(options->member.disk_id != 0);
    struct raft_configuration alone = {.members_count = 0};
    struct raft_member member = options->member;
    member.role = RAFT_VOTER;
    memcpy(alone.cluster_id, options->cluster_id, RAFT_CLUSTER_ID_BYTES);
    enum result result = raft_configuration_put(&alone, &member);
    ASSERT(result == RESULT_OK); /* There is room for one. */
    struct data_dir_lock lock;
    result = data_dir_lock(options->directory, &lock);
    if (result != RESULT_OK) {
        return result;
    }
    struct state_meta found = {.index = 0};
    result = check_is_empty(options->directory);
    if (result == RESULT_OK) {
        result = fill(options, &alone, &found);
    }
    data_dir_unlock(&lock);
    if (result == RESULT_OK) {
        *meta = found;
    }
    return result;
}
