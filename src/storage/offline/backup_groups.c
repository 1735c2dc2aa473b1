/* backup_groups.c -- see backup_groups.h. */
#include "storage/offline/backup_groups.h"

#include <string.h>

/* Shards come and go, so only those in both backups are compared. Shard 0 is in all. */
bool backup_groups_agree(const struct backup_groups *a, const struct backup_groups *b)
{
    static const uint8_t absent[RAFT_CLUSTER_ID_BYTES];
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (memcmp(a->ids[i], absent, sizeof(absent)) != 0 &&
            memcmp(b->ids[i], absent, sizeof(absent)) != 0 &&
            memcmp(a->ids[i], b->ids[i], sizeof(absent)) != 0) {
            return false;
        }
    }
    return true;
}
