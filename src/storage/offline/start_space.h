/* start_space.h -- frees the disk space that a node needs to start.
 *
 * Opening the log copies its newest WAL, so a node with neither free space nor a reserve could
 * never get as far as merging. The unused parts of WALs can be freed without writing anything, and
 * their space is enough to begin pruning the state files.
 */
#ifndef QUORUM_STORAGE_OFFLINE_START_SPACE_H
#define QUORUM_STORAGE_OFFLINE_START_SPACE_H

#include "storage/state/state_identity.h"

/* Call it before the stores are opened. It stops when wanted_bytes are available, or nothing more
 * can be freed. Opening the stores then reports what is still wrong. */
void start_space_free(const struct state_store_options *options, uint64_t wanted_bytes);

#endif
