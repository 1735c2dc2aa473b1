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
    uint16_t first_tag; /* The caller has used tags_count tags, beginning with this one. */
    uint16_t tags_count;
};

/* Deletes the caller's pieces that no manifest names, in from_set and all later sets, and aborts
 * unfinished uploads. The caller must not be uploading a snapshot. A shard whose manifests are
 * damaged keeps its pieces for a repair. The pieces of other archivers are left to retention,
 * because nothing can stop a suspended archiver from committing them later. */
MUST_CHECK bool archive_sweep(struct archive *archive, const struct archive_sweep *sweep);

#endif
