/* archive_shard.h -- one shard as far as its log is archived, which may be beyond the newest point.
 */
#ifndef QUORUM_CLI_ARCHIVE_ARCHIVE_SHARD_H
#define QUORUM_CLI_ARCHIVE_ARCHIVE_SHARD_H

#include "cli/archive/archive.h"
#include "cli/ctl_moment.h"

struct archived_shard {
    uint32_t number;
    /* The Raft groups that the cluster is known to have had. The search adds to them, and uses only
     * the folders that have one of them. The caller frees items. */
    struct archive_groups relatives;
    struct shard_id group; /* of the wanted state; all zero: any group with that number */
    /* A time selects the newest state that is not after it, and an index that entry of the group.
     * With neither, the whole log of the last such group counts. */
    struct ctl_moment until;
    /* The results: */
    uint64_t index;        /* 0: the archive has no such state, so no file was written */
    int64_t time_ms;       /* if until is a time: that of its last entry */
    bool is_end;           /* The log ends or has a gap before the time, or until is not a time. */
    bool is_ambiguous;     /* The fetch has failed because a clock repeated or skipped the time. */
    struct shard_id found; /* the group */
    struct shard_id cluster; /* the folder that has it */
    int64_t earlier_ms;      /* without until: where the log of the group before it ends, or 0 */
};

void archived_shard_add_relative(struct archived_shard *shard, const struct shard_id *group);

/* Finds that state, and writes it as archive_fetch_part does. It reports failures on standard
 * error. */
enum ctl_exit archived_shard_fetch(const struct archive_source *source,
                                   struct archived_shard *shard, const char *path);

#endif
