/* offline_salvage.c -- replaces a damaged Raft log with its intact beginning.
 *
 * The files are read from the oldest to the newest, without the checks that found the damage. A row
 * is copied if its checksum is right and its chain continues the rows that were copied before it.
 *
 * The new log first becomes the newest file of the old one. After a crash during the exchange, the
 * next attempt therefore finds every entry again.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/logger.h"
#include "storage/log/log_checksum.h"
#include "storage/log/log_recovery.h"
#include "storage/offline/offline_internal.h"
#include "storage/state/state_db.h"

enum { WAL_BYTES_MAX = 4 * 1024 * 1024, DIRECTORY_MODE = 0700, CHAIN_BYTES = sizeof(uint64_t) };

struct salvage {
    const struct offline_salvage *options;
    char draft[PATH_MAX]; /* the directory of the new log */
    struct state_meta snapshot;
    struct raft_db_owner owner;
    struct raft_db db;
    enum result written; /* the first failure to write db */
    struct buf chains;   /* of the copied rows, as the old files have them */
    /* The chain of a row that has the snapshot's index, but another term. The rows that follow it
     * are from before that snapshot was installed. */
    uint64_t obsolete_chain;
};

/* ---- Reading ---- */

static enum result read_identity(struct raft_db *old, void *context)
{
    struct salvage *salvage = context;
    salvage->owner = old->owner;
    return salvage->snapshot.index > 0
               ? RESULT_OK
               : log_recovery_read_bootstrap(old, &salvage->snapshot.configuration);
}

static enum result read_owner_of_state(struct salvage *salvage)
{
    char path[PATH_MAX];
    struct state_db db;
    (void)snprintf(path, sizeof(path), "%s/state.db", salvage->options->directory);
    enum result result = state_db_open_still(&db, path);
    if (result == RESULT_OK) {
        result = state_db_read_owner(&db, salvage->owner.node_name, &salvage->owner.node_id);
    }
    state_db_close(&db, false);
    return result;
}

static bool continues(const struct salvage *salvage, const struct raft_entry *entry,
                      uint64_t checksum, uint64_t chain)
{
    const uint64_t position = entry->index - salvage->snapshot.index - 1;
    if (position == 0) {
        return entry->term >= salvage->snapshot.term &&
               chain != log_checksum_chain(salvage->obsolete_chain, checksum);
    }
    const struct slice chains = buf_slice(&salvage->chains);
    return position <= chains.size / CHAIN_BYTES &&
           chain == log_checksum_chain(bytes_read_u64(chains.bytes + (position - 1) * CHAIN_BYTES),
                                       checksum);
}

static enum result copy_row(sqlite3_stmt *row, void *context)
{
    struct salvage *salvage = context;
    struct raft_entry entry;
    if (!damaged_log_read_row(row, &entry)) {
        return RESULT_OK;
    }
    const uint64_t chain = (uint64_t)sqlite3_column_int64(row, 4);
    if (entry.index == salvage->snapshot.index) {
        salvage->obsolete_chain = entry.term == salvage->snapshot.term ? 0 : chain;
    } else if (continues(salvage, &entry, (uint64_t)sqlite3_column_int64(row, 3), chain)) {
        const struct raft_persist unit = {.hard_state_changed =
                                              entry.term > salvage->db.state.hard_state.term,
                                          .hard_state = {.term = entry.term},
                                          .truncate_from = entry.index,
                                          .entries = &entry,
                                          .entries_count = 1};
        buf_truncate(&salvage->chains, (entry.index - salvage->snapshot.index - 1) * CHAIN_BYTES);
        bytes_put_u64(&salvage->chains, chain);
        salvage->written = raft_db_put_unit(&salvage->db, &unit);
    }
    blob_release(entry.payload);
    return salvage->written;
}

static enum result copy_file(struct raft_db *old, void *context)
{
    struct salvage *salvage = context;
    if (salvage->written != RESULT_OK) {
        return salvage->written;
    }
    return raft_db_each_row(&old->file, salvage->snapshot.index, INT64_MAX, copy_row, salvage);
}

/* ---- The new log ---- */

static void remove_draft(const struct salvage *salvage)
{
    char path[PATH_MAX];
    raft_db_wal_path(salvage->draft, 0, path);
    (void)unlink(path);
    raft_db_path(salvage->draft, 0, path);
    (void)unlink(path);
    (void)rmdir(salvage->draft);
}

static enum result write_draft(struct salvage *salvage, uint64_t *last_index)
{
    const struct state_meta *snapshot = &salvage->snapshot;
    const struct log_store_options options = {
        .directory = salvage->draft,
        .node_name = salvage->owner.node_name,
        .node_id = salvage->owner.node_id,
        .bootstrap = snapshot->configuration.members_count > 0 ? &snapshot->configuration : NULL,
        .wal_bytes_max = WAL_BYTES_MAX,
        .new_disk_id = salvage->options->disk_id};
    struct raft_db *db = &salvage->db;
    bool created;
    remove_draft(salvage);
    if (mkdir(salvage->draft, DIRECTORY_MODE) != 0 && errno != EEXIST) {
        logger_log(LOGGER_ERROR, "cannot create directory %s: %s", salvage->draft, strerror(errno));
        return RESULT_IO;
    }
    enum result result = raft_db_open(db, &options, &created);
    result = result == RESULT_OK ? raft_db_begin(db) : result;
    if (result == RESULT_OK && snapshot->index > 0) {
        result = raft_db_reset(db, snapshot->index, snapshot->term);
    }
    if (result == RESULT_OK) {
        result = damaged_log_each_file(salvage->options->directory, NULL, copy_file, salvage);
    }
    db->is_row_wanted = true;
    result = result == RESULT_OK ? salvage->written : result;
    result = result == RESULT_OK ? raft_db_commit(db) : result;
    if (result == RESULT_OK) {
        result = sqlite_file_checkpoint(&db->file, SQLITE_CHECKPOINT_TRUNCATE);
    }
    *last_index = db->state.last_index;
    raft_db_close(db, result == RESULT_OK);
    return result;
}

static enum result salvage_log(struct salvage *salvage)
{
    const struct offline_salvage *options = salvage->options;
    uint8_t replica_state[STATE_REPLICA_STATE_BYTES_MAX];
    struct log_end end = {.index = 0};
    uint64_t last_index = 0;
    enum result result = offline_check_state(options->directory, &salvage->snapshot, replica_state);
    salvage->snapshot.replica_state = slice_of(NULL, 0);
    if (result == RESULT_OK || result == RESULT_NOT_FOUND) {
        result = damaged_log_each_file(options->directory, NULL, read_identity, salvage);
    }
    if (result == RESULT_OK && salvage->owner.node_id == RAFT_ID_NONE) {
        result = read_owner_of_state(salvage);
    }
    result = result == RESULT_OK ? log_end_read(options->directory, &end) : result;
    result = result == RESULT_OK ? write_draft(salvage, &last_index) : result;
    if (result != RESULT_OK) {
        return result;
    }
    if (last_index == 0) {
        logger_log(LOGGER_ERROR,
                   "%s has no snapshot and no intact entry; restore a backup, or empty the "
                   "directory to start without data",
                   options->directory);
        return RESULT_CORRUPT;
    }
    return options->accepts(options->context, last_index, end.index)
               ? damaged_log_replace(options->directory, salvage->draft)
               : RESULT_CONFLICT;
}

enum result offline_salvage(const struct offline_salvage *options)
{
    struct data_dir_lock lock;
    enum result result = offline_lock(options->directory, &lock);
    if (result != RESULT_OK) {
        return result;
    }
    struct salvage salvage = {.options = options};
    (void)snprintf(salvage.draft, sizeof(salvage.draft), "%s/salvaged-log", options->directory);
    result = salvage_log(&salvage);
    remove_draft(&salvage);
    buf_deinit(&salvage.chains);
    data_dir_unlock(&lock);
    return result;
}
