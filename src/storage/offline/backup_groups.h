/* backup_groups.h -- the Raft groups that identify the cluster of a backup. */
#ifndef QUORUM_STORAGE_OFFLINE_BACKUP_GROUPS_H
#define QUORUM_STORAGE_OFFLINE_BACKUP_GROUPS_H

#include "base/limits.h"
#include "raft/raft.h"

/* The ID of each shard's Raft group, or zeros if a backup lacks the shard. An unsharded cluster is
 * shard 0. A group gets a new ID when it is bootstrapped, restored or recovered. */
struct backup_groups {
    uint8_t ids[LIMIT_SHARDS][RAFT_CLUSTER_ID_BYTES];
};

/* Whether two backups are of the same cluster. */
bool backup_groups_agree(const struct backup_groups *a, const struct backup_groups *b);

#endif
