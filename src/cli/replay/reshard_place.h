/* reshard_place.h -- the shard of a new cluster that a restore makes. */
#ifndef QUORUM_CLI_REPLAY_RESHARD_PLACE_H
#define QUORUM_CLI_REPLAY_RESHARD_PLACE_H

#include "base/slot_set.h"

/* One of the shards that a restore makes. */
struct reshard_place {
    uint32_t shard;
    uint32_t count;
};

/* Its even share of the slots. */
static inline struct slot_range reshard_place_slots(struct reshard_place place)
{
    return (struct slot_range){HASH_SLOTS * place.shard / place.count,
                               HASH_SLOTS * (place.shard + 1) / place.count - 1};
}

/* What the new shards agree on although each may have downloaded other shards of an archive's
 * point. With an identity of 0, they have all shards, and compute it from those states. */
struct reshard_point {
    uint64_t identity; /* differs between points */
    uint64_t index;    /* above all fencing tokens */
    uint64_t skipped;  /* a bit for each part of the backup that is only a summary */
};

#endif
