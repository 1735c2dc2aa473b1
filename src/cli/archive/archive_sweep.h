/* archive_sweep.h -- deletes what interrupted uploads of an archiver have left in an archive. */
#ifndef QUORUM_CLI_ARCHIVE_ARCHIVE_SWEEP_H
#define QUORUM_CLI_ARCHIVE_ARCHIVE_SWEEP_H

#include "cli/archive/archive.h"

/* Deletes the pieces that no manifest names, in from_set and all later sets. from_set is a complete
 * set, or 0 for all sets. The caller must not be uploading a snapshot. A shard whose manifests are
 * damaged keeps its pieces for a repair. Unfinished uploads of pieces are always aborted, and those
 * of the log if they began at least log_age_seconds ago. */
MUST_CHECK bool archive_sweep(struct archive *archive, uint64_t from_set, uint64_t log_age_seconds);

#endif
