/* shard_drains.h -- which shards an operator has drained, so that the next drain leaves them empty.
 *
 * From feature level 6 on, the catalog records it. For older nodes, and for shards that were
 * emptied before an upgrade, it follows from the recent moves as far as it can.
 *
 * By that inference, an emptied shard was drained, unless it only ever held less than a quarter of
 * an even share. A recorded drain counts from its start, even if it is interrupted, until the shard
 * gets slots again.
 */
#ifndef QUORUM_CLI_SHARD_SHARD_DRAINS_H
#define QUORUM_CLI_SHARD_SHARD_DRAINS_H

#include "cli/ctl_shards.h"

struct drain_verdict {
    bool is_drained;
    bool is_assumed; /* the cluster does not tell for certain */
};

/* shard is one of shards. The verdict depends only on the arguments. */
struct drain_verdict shard_drains_judge(const struct ctl_shards *shards,
                                        const struct ctl_shard *shard);

#endif
