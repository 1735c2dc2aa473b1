/* offline_internal.h -- what the files of offline.h share (private to them). */
#ifndef QUORUM_STORAGE_OFFLINE_OFFLINE_INTERNAL_H
#define QUORUM_STORAGE_OFFLINE_OFFLINE_INTERNAL_H

#include "storage/file/data_dir.h"
#include "storage/log/raft_db.h"
#include "storage/offline/offline.h"

/* data_dir_lock on a directory that must exist: RESULT_NOT_FOUND, logged. */
MUST_CHECK enum result offline_lock(const char *directory, struct data_dir_lock *lock);

/* offline_verify_state, with the lock held. */
MUST_CHECK enum result offline_check_state(const char *directory, struct state_meta *meta,
                                           uint8_t *replica_state);

/* What an open log says of itself. */
MUST_CHECK enum result offline_summarize(struct raft_db *db, struct offline_summary *out);

/* ---- damaged_dir.c ---- */

/* Visits each log file whose identity can be read, the oldest first. owner may be NULL. Of the
 * failures in a file, only RESULT_IDENTITY and RESULT_VERSION end the walk. */
typedef enum result damaged_log_visitor(struct raft_db *file, void *context);
MUST_CHECK enum result damaged_log_each_file(const char *directory,
                                             const struct log_store_options *owner,
                                             damaged_log_visitor *visit, void *context);

/* Reads a row of raft_db_on_row. The caller releases the payload. False: the row is damaged. */
MUST_CHECK bool damaged_log_read_row(sqlite3_stmt *row, struct raft_entry *out);

/* Moves the log's files aside, and puts the raft.db of the directory draft in their place. */
MUST_CHECK enum result damaged_log_replace(const char *directory, const char *draft);

#endif
