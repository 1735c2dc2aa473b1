/* ctl_reshard.h -- makes the state of one shard of a new cluster from the shards of a backup.
 *
 * The state has the keys of its share of the slots, shard 0's users, functions, scripts and
 * options, and the stored replies of all shards. It uses shard 0's log clock, and its feature level
 * unless the type of a key needs a higher one. Its index is the
 * highest fencing token of the backup, so later tokens are higher. Rows are streamed: memory grows
 * only with the largest row, and by a few bytes for each value that is stored in parts.
 *
 * Parts that are only summaries (struct reshard_point) give no rows. The first other part then
 * takes the place of shard 0. The stored replies still suffice, as after a move: a numbered write
 * is checked by the owner of its first key, or without keys by shard 0.
 */
#ifndef QUORUM_CLI_DATA_CTL_RESHARD_H
#define QUORUM_CLI_DATA_CTL_RESHARD_H

#include "cli/data/ctl_parts.h"
#include "cli/data/reshard_values.h"

/* The ID of the new sharded cluster. It depends only on the backup and on the number of shards, so
 * shards that are restored on different machines recognize each other, and no other cluster. */
struct shard_id ctl_reshard_cluster(const struct ctl_parts *parts, uint32_t count);

/* Writes a state file. With a count of 1, it is that of an unsharded cluster. A failure is reported
 * on standard error, and the caller removes the file. */
MUST_CHECK enum result ctl_reshard_write(struct ctl_parts *parts, struct reshard_place place,
                                         const char *path);

#endif
