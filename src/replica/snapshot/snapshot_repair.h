/* snapshot_repair.h -- a node replaces damaged state files by a snapshot of all its memory. */
#ifndef QUORUM_REPLICA_SNAPSHOT_SNAPSHOT_REPAIR_H
#define QUORUM_REPLICA_SNAPSHOT_SNAPSHOT_REPAIR_H

#include <stdbool.h>

#include "base/result.h"

struct replica;

/* Reports that a state file is damaged. It does nothing while a snapshot runs, so call it again
 * whenever one ends, until the files are sound. The repair is a STATE_BEGIN with is_whole. False:
 * some values are only in those files, so the node has to stop. */
MUST_CHECK bool snapshot_repair(struct replica *replica);

#endif
