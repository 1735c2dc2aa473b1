/* offline_restore.c -- a new cluster of one out of a backup, and perhaps of the log behind it.
 *
 * The directory is marked until all is in place, so a crash half-way cannot start an empty node, or
 * one that has a part of its past.
 *
 * Entries that are added must do what they once did. So the old members stay in them and in the
 * snapshot, under the new cluster's name: nodes pass over what comes from others (sequences.h). The
 * last entry makes the new node the only member.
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
#include "storage/offline/log_history.h"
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
    struct raft_configuration configuration = *alone;
    if (options->log_directory != NULL) {
        configuration = meta->configuration;
        memcpy(configuration.cluster_id, options->cluster_id, RAFT_CLUSTER_ID_BYTES);
    }
    if (result == RESULT_OK) {
        result = put_configuration(path, &configuration);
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

struct adding {
    const struct offline_restore *options;
    struct raft_db *db;
    uint32_t later_added;
};

static enum result add_entry(const struct offline_past_entry *past, void *context)
{
    struct adding *adding = context;
    const struct offline_restore *options = adding->options;
    struct raft_entry entry = past->entry;
    if (entry.index > options->until_index) {
        if (adding->later_added == options->later_count) {
            return RESULT_CLOSED;
        }
        if (entry.index != options->later_indexes[adding->later_added]) {
            return RESULT_OK;
        }
        entry.index = options->until_index + ++adding->later_added;
    }
    (void)blob_retain(entry.payload);
    enum result result = entry.type == RAFT_ENTRY_CONFIGURATION
                             ? raft_db_rename_in(adding->db, &entry, options->cluster_id)
                             : RESULT_OK;
    struct raft_persist persist = {
        .hard_state_changed = true,
        .hard_state = {.term = entry.term},
        .entries = &entry,
        .entries_count = 1,
    };
    if (result == RESULT_OK) {
        result = raft_db_put_unit(adding->db, &persist);
    }
    blob_release(entry.payload);
    bool is_last = entry.index == options->until_index + options->later_count;
    return result == RESULT_OK && is_last ? RESULT_CLOSED : result;
}

static enum result add_log(const struct offline_restore *options, struct raft_db *db,
                           const struct raft_configuration *alone)
{
    struct adding adding = {.options = options, .db = db};
    struct data_dir_lock lock;
    struct log_history history;
    uint64_t from_index = db->state.last_index + 1;
    enum result result = offline_lock(options->log_directory, &lock);
    if (result != RESULT_OK) {
        return result;
    }
    result = log_history_open(&history, options->log_directory, from_index);
    if (result == RESULT_OK) {
        result = log_history_read(&history, from_index, add_entry, &adding);
    }
    log_history_close(&history);
    data_dir_unlock(&lock);
    if (result != RESULT_OK && result != RESULT_CLOSED) {
        return result;
    }
    ASSERT(db->state.last_index == options->until_index + options->later_count);
    return offline_append_configuration(db, alone, db->state.hard_state.term + 1);
}

static enum result fill_log(const struct offline_restore *options, struct raft_db *db,
                            const struct raft_configuration *alone, const struct state_meta *meta)
{
    enum result result = raft_db_begin(db);
    if (result == RESULT_OK) {
        result = raft_db_reset(db, meta->index, meta->term);
    }
    if (result == RESULT_OK && options->log_directory != NULL) {
        result = add_log(options, db, alone);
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
        result = fill_log(options, &db, alone, meta);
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
