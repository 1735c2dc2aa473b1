/* archive_fetch.h -- makes ordinary files from a continuous archive.
 *
 * The functions show their progress, and report failures on standard error. They need room for
 * temporary files beside the path that they write, and leave none of them behind.
 */
#ifndef QUORUM_CLI_ARCHIVE_ARCHIVE_FETCH_H
#define QUORUM_CLI_ARCHIVE_ARCHIVE_FETCH_H

#include <stdbool.h>
#include <stdint.h>

#include "cli/ctl.h"
#include "wire/shard/shard_state.h"

struct archive_source {
    const char *location;
    const char *key_file; /* --encryption-key, or NULL */
    const char *cluster;  /* --cluster, or NULL if there is only one */
};

/* Whether a SOURCE of the command line is an archive, and not a file or a series of backups. */
bool archive_is_at(const char *location);

/* One shard as far as its log is archived, which may be beyond the newest point. */
struct archived_shard {
    uint32_t number;
    struct shard_id group; /* the ID of its Raft group; all zero: the last one with that number */
    /* The results: */
    uint64_t index;
    int64_t time_ms; /* of its last change or mark */
};

/* Finds how far the shard is archived. If path is not NULL, it also writes that state as one whole
 * state file, with its locks and records. Without --cluster, it uses the cluster that has group. */
enum ctl_exit archive_fetch_shard(const struct archive_source *source, struct archived_shard *shard,
                                  const char *path);

#endif
