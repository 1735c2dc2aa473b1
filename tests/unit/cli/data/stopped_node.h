/* stopped_node.h -- the data directory of a stopped node, written entry by entry, and backups.
 *
 * While it exists, the current directory is a temporary one in which "data" is the data directory.
 * Times are milliseconds after STOPPED_BEGIN_MS. Entries have term 3.
 */
#ifndef QUORUM_TESTS_UNIT_CLI_DATA_STOPPED_NODE_H
#define QUORUM_TESTS_UNIT_CLI_DATA_STOPPED_NODE_H

#include "storage/state/state_store.h"
#include "wire/entry_payload.h"

#define STOPPED_BEGIN_MS INT64_C(1797872400000) /* 2026-12-21T17:00:00Z */

/* The members are node-1 to node-3, with ids 11 to 13; the first voters_count of them vote. The
 * directory is node-1's, and entry 1 is their configuration. */
void stopped_create(uint32_t voters_count);
/* Closes the log, so that commands can read it. */
void stopped_close(void);
void stopped_remove(void);

/* Runs SQL on raft.db, after stopped_close. */
void stopped_run_sql(const char *sql);

/* Entries after this index are not known to be committed; at first all are. */
void stopped_commit_until(uint64_t index);

/* Each appends an entry. stopped_append empties the payload. */
void stopped_append(enum raft_entry_type type, struct buf *payload);
void stopped_append_batch(int64_t ms, uint64_t origin, const struct buf *commands, uint32_t count);
void stopped_append_set(int64_t ms, const char *key); /* SET key 1, from node-2 */
void stopped_append_skip(int64_t ms, uint64_t skipped_index);
void stopped_append_script_end(int64_t ms, uint64_t script_index);

/* Drops the log as the installation of a snapshot does; the next entry is index + 1. */
void stopped_reset(uint64_t index);

/* What a backup of this cluster at an index and time has; stopped_back_up writes one. */
struct state_meta stopped_meta(uint64_t index, int64_t ms);
void stopped_back_up(const char *path, const struct state_meta *meta);

/* Whether the snapshot in a data directory has the key in database 0. */
bool stopped_has_key(const char *directory, const char *key);

#endif
