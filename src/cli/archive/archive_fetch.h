/* archive_fetch.h -- makes ordinary files from a continuous archive.
 *
 * The functions show their progress, and report failures on standard error.
 */
#ifndef QUORUM_CLI_ARCHIVE_ARCHIVE_FETCH_H
#define QUORUM_CLI_ARCHIVE_ARCHIVE_FETCH_H

#include <limits.h>

#include "cli/archive/archive_choice.h"

/* Writes the choice as an ordinary backup. The caller has created the directory of
 * cli/ctl_scratch.h, and path is a file in it. */
enum ctl_exit archive_fetch_backup(struct archive_choice *choice, char path[PATH_MAX]);

/* One shard as far as its log is archived, which may be beyond the newest point. */
struct archived_shard {
    uint32_t number;
    struct shard_id group; /* the ID of its Raft group; all zero: the last one with that number */
    bool has_until;        /* take the newest state not after until_ms, of any group, instead */
    int64_t until_ms;
    /* The results: */
    uint64_t index;          /* 0: the archive has no such state, so no file was written */
    int64_t time_ms;         /* of its last change or mark */
    struct shard_id found;   /* the group */
    struct shard_id cluster; /* the folder that has it */
    int64_t point_ms;        /* with has_until: that folder's newest point not after it, or 0 */
    int64_t earlier_ms;      /* without: where the log of the group before it ends, or 0 */
};

/* Finds that state, and writes it as one whole state file, with its locks and records. Without
 * --cluster, it searches all clusters, unless neither a group nor a time is given.
 * It needs room for temporary files beside path, and leaves none of them behind. */
enum ctl_exit archive_fetch_shard(const struct archive_source *source, struct archived_shard *shard,
                                  const char *path);

#endif
