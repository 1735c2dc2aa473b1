/* ctl_until.h -- what --until selects in a node's log and its backups (for cli/data/source.c). */
#ifndef QUORUM_CLI_DATA_CTL_UNTIL_H
#define QUORUM_CLI_DATA_CTL_UNTIL_H

#include "cli/data/source.h"

struct ctl_until {
    char backup[PATH_MAX]; /* on which the log is replayed */
    uint64_t backup_index;
    uint64_t index;  /* the last entry that counts */
    int64_t time_ms; /* of it, or of the last one before it that has a time */
};

/* Finds the backup and the last entry, and writes the state after that entry to path. backups is a
 * file, or the directory of a series. It needs the directory of cli/ctl_scratch.h. Failures are
 * reported on standard error. */
enum ctl_exit ctl_until_replay(const struct source_request *request, const char *backups,
                               struct ctl_until *out, const char *path);

#endif
