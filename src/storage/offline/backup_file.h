/* backup_file.h -- backups as files: state files (state_db.h) that are whole, or that hold only
 * what was otherwise than in a later one of their series (backup_series.h).
 *
 * The newest of a series is always whole. The one before it is then left with its difference to the
 * new one: rows that changed or went since, and which came. So what did not change is stored once,
 * and the oldest can be removed at any time, for nothing is built upon it. Every 24 backups one
 * stays whole, so that not all depend on one file.
 *
 * A series may also have backups of sharded clusters (backup_set.h). They always stay whole, and
 * the functions that verify, copy or find rows do not accept them.
 *
 * Errors are logged, with cause and remedy.
 */
#ifndef QUORUM_STORAGE_OFFLINE_BACKUP_FILE_H
#define QUORUM_STORAGE_OFFLINE_BACKUP_FILE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/state_row.h"
#include "storage/offline/backup_groups.h"
#include "storage/offline/backup_series.h"
#include "storage/state/state_store.h"

/* As state_file_verify, for either: a difference is verified with all that it is built upon. */
MUST_CHECK enum result backup_file_verify(const char *path, struct state_meta *meta,
                                          uint8_t *replica_state);

/* Copies it, made whole, to a file that is made, or overwritten, and flushed. RESULT_FULL,
 * RESULT_IO, RESULT_CORRUPT; what was written stays. */
MUST_CHECK enum result backup_file_copy(const char *from, const char *to);

/* As state_db_find_row, for either. A row that a difference has removed is found, and is empty. */
MUST_CHECK enum result backup_file_find_row(const char *path, const struct state_row *wanted,
                                            struct buf *value);

/* Whether two files hold the same data, by what they say of themselves, whatever index they are of.
 */
bool backup_file_is_same(const char *a, const char *b);

/* Reads the ID of the file's cluster, or of its shard 0. */
MUST_CHECK enum result backup_file_read_cluster(const char *path,
                                                uint8_t out[RAFT_CLUSTER_ID_BYTES]);

MUST_CHECK enum result backup_file_read_groups(const char *path, struct backup_groups *out);

/* Whether the file is readable, and its cluster (or its shard 0) has another ID. */
bool backup_file_is_foreign(const char *path, const uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES]);

/* Reduces the list to the backups that the cluster of the backup at own_path may change or delete.
 * That leaves out other clusters' backups, the files that those need, and unreadable files. */
MUST_CHECK enum result backup_file_select_own(struct backup_series *series, const char *own_path);

/* Leaves the backup at that place with its difference to the one behind it, unless that would save
 * less than half of it, or 24 before it are built upon it already. The difference is verified
 * first: after a failure, and at every moment, the backup is what it was. */
MUST_CHECK enum result backup_file_shrink(const struct backup_series *series, uint32_t at);

#endif
