/* offline.c -- looking into a data directory whose node is not running. */
#include "storage/offline/offline.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/logger.h"
#include "storage/file/data_dir.h"
#include "storage/log/log_recovery.h"
#include "storage/log/raft_db.h"
#include "storage/offline/offline_internal.h"
#include "storage/state/state_merge.h"

/* Taking the lock makes a directory that is not there, which nobody wants who only looks. */
enum result offline_lock(const char *directory, struct data_dir_lock *lock)
{
    struct stat status;
    if (stat(directory, &status) != 0 || !S_ISDIR(status.st_mode)) {
        logger_log(LOGGER_ERROR, "there is no data directory %s", directory);
        return RESULT_NOT_FOUND;
    }
    if (geteuid() != 0 || status.st_uid == 0) {
        return data_dir_lock(directory, lock);
    }
    /* Root may read any node's directory. A new lock file must belong to the node's user. SQLite
     * does that for its own files. */
    enum result result = data_dir_lock_other(directory, "data directory", lock);
    if (result == RESULT_OK && fchown(lock->descriptor, status.st_uid, status.st_gid) != 0) {
        logger_log(LOGGER_WARNING,
                   "cannot change the owner of the lock file; run: chown %u %s/lock",
                   (unsigned)status.st_uid, directory);
    }
    return result;
}

enum result offline_summarize(struct raft_db *db, struct offline_summary *out)
{
    const struct raft_db_state *state = &db->state;
    *out = (struct offline_summary){.node_id = db->owner.node_id,
                                    .disk_id = state->disk_id,
                                    .cluster_index = state->cluster_index,
                                    .hard_state = state->hard_state,
                                    .commit_index = state->commit_index,
                                    .base_index = state->base_index,
                                    .base_term = state->base_term,
                                    .last_index = state->last_index,
                                    .incarnation = state->incarnation,
                                    .was_running = state->running};
    memcpy(out->node_name, db->owner.node_name, sizeof(out->node_name));
    memcpy(out->cluster_id, state->cluster_id, sizeof(out->cluster_id));
    return log_recovery_read_bootstrap(db, &out->bootstrap);
}

static enum result open_log(const char *directory, struct raft_db *db, struct offline_summary *out)
{
    enum result result = raft_db_open_as_is(db, directory);
    return result == RESULT_OK ? offline_summarize(db, out) : result;
}

enum result offline_read_summary(const char *directory, struct offline_summary *out)
{
    struct data_dir_lock lock;
    enum result result = offline_lock(directory, &lock);
    if (result != RESULT_OK) {
        return result;
    }
    struct raft_db db;
    result = open_log(directory, &db, out);
    raft_db_close(&db, false);
    data_dir_unlock(&lock);
    return result;
}

enum result offline_read_log(const char *directory, struct offline_summary *summary,
                             uint64_t *good_index, offline_on_entry *on_entry, void *context)
{
    struct data_dir_lock lock;
    enum result result = offline_lock(directory, &lock);
    if (result != RESULT_OK) {
        return result;
    }
    struct raft_db db;
    *good_index = 0;
    result = open_log(directory, &db, summary);
    if (result == RESULT_OK) {
        result = log_recovery_read(&db, good_index, on_entry, context);
    }
    if (result == RESULT_OK) {
        result = log_end_check(&db, &summary->is_short);
    }
    raft_db_close(&db, false);
    data_dir_unlock(&lock);
    return result;
}

enum result offline_check_state(const char *directory, struct state_meta *meta,
                                uint8_t *replica_state)
{
    struct state_files files;
    enum result result = state_files_open(&files, directory, NULL);
    if (result == RESULT_OK) {
        result = files.count == 0 ? RESULT_NOT_FOUND : state_merge_verify(&files);
    }
    if (result == RESULT_OK) {
        state_meta_copy(&files.meta, meta, replica_state);
    }
    state_files_close(&files);
    return result;
}

enum result offline_verify_state(const char *directory, struct state_meta *meta,
                                 uint8_t *replica_state)
{
    struct data_dir_lock lock;
    enum result result = offline_lock(directory, &lock);
    if (result == RESULT_OK) {
        result = offline_check_state(directory, meta, replica_state);
        data_dir_unlock(&lock);
    }
    return result;
}
