/* backup_time.h -- the position and the time (log_time.h) of a backup, and the one for a time. */
#ifndef QUORUM_CLI_REPLAY_BACKUP_TIME_H
#define QUORUM_CLI_REPLAY_BACKUP_TIME_H

#include "archive/archive_backups.h"
#include "archive/log_time.h"
#include "storage/state/state_store.h"

struct backup_time {
    uint64_t index;   /* in the log of shard 0 */
    int64_t stamp_ms; /* of that entry */
    int64_t epoch_ms; /* of that log */
    int64_t time_ms;  /* the latest backup_time_of_state of any shard */
};

/* The time of a state by the log's clock, or the date of its latest write if that is later. A state
 * below LEVEL_DATED_SNAPSHOTS lacks that date, so its time may precede its last writes. */
int64_t backup_time_of_state(const struct state_meta *meta);
/* That time in its parts, for following the log after the state. */
struct log_time backup_time_position(const struct state_meta *meta);

/* Reads no rows. The file may be a delta, a set or a single state. Failures are logged. */
MUST_CHECK enum result backup_time_read(const char *path, struct backup_time *out);

/* Warns on standard error if the chosen backup follows one that is dated after until_ms, or if the
 * next one is dated after a backup with newer data. */
void backup_time_warn(const int64_t *times_ms, uint32_t count, uint32_t chosen, int64_t until_ms);

#endif
