/* conditions.c -- the shortages that a script learns of through its entry (service.h). */
#include "replica/members/replicas_up.h"
#include "replica/replica_internal.h"
#include "replica/resources/disk_full.h"
#include "replica/resources/eviction.h"

uint32_t replica_conditions(const struct replica *replica)
{
    char text[EVICTION_REFUSAL_BYTES];
    char disk[DISK_REFUSAL_BYTES];
    return (disk_full_refuses(replica, COMMAND_FLAG_DENYOOM, disk) ? BATCH_DISK_IS_LOW : 0) |
           (eviction_is_full(replica, text) ? BATCH_IS_FULL : 0) |
           (replicas_up_are_few(replica) ? BATCH_LACKS_REPLICAS : 0);
}
