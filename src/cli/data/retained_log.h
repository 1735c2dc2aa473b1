/* retained_log.h -- replays the log of a stopped node on a backup, with cli/replay. */
#ifndef QUORUM_CLI_DATA_RETAINED_LOG_H
#define QUORUM_CLI_DATA_RETAINED_LOG_H

#include "storage/offline/offline_past.h"

/* Writes the state after the span's last entry as a whole state file at path. base is the span's
 * backup as a whole file, and offline_check_span has accepted the span. Failures and warnings go to
 * standard error.
 *
 * RESULT_CONFLICT: the outcome of an entry depends on a later one that may not be committed. */
MUST_CHECK enum result retained_log_replay(const struct offline_span *span, const char *base,
                                           const char *path);

/* Returns the index of the last entry such that none after the given index changes data. Returns
 * the given index if the log cannot be read. */
uint64_t retained_log_skip_idle(const char *directory, uint64_t index);

#endif
