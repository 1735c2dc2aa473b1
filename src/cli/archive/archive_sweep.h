/* archive_sweep.h -- deletes what interrupted uploads of an archiver have left in an archive. */
#ifndef QUORUM_CLI_ARCHIVE_ARCHIVE_SWEEP_H
#define QUORUM_CLI_ARCHIVE_ARCHIVE_SWEEP_H

#include "cli/archive/archive.h"

struct archive_sweep {
    uint64_t from_set;    /* a complete set, or 0 for all sets */
    uint64_t age_seconds; /* Younger unfinished uploads are not aborted. */
    /* Returns whether a request for the lease that began after this call was granted. */
    bool (*confirm_lease)(void *context);
    void *context;
};

/* Deletes the pieces that no manifest names, in from_set and all later sets, and aborts unfinished
 * uploads. The caller must not be uploading a snapshot. A shard whose manifests are damaged keeps
 * its pieces for a repair. Pieces without a tag (archive_snapshot.h) are left to retention, because
 * an older archiver may use their names again. */
MUST_CHECK bool archive_sweep(struct archive *archive, const struct archive_sweep *sweep);

#endif
