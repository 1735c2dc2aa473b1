/* reshard_place.h -- the shard of a new cluster that a restore makes. */
#ifndef QUORUM_CLI_REPLAY_RESHARD_PLACE_H
#define QUORUM_CLI_REPLAY_RESHARD_PLACE_H

#include "base/min_max.h"
#include "base/slot_set.h"

/* One of the shards that a restore makes. */
struct reshard_place {
    uint32_t shard;
    uint32_t count;
};

/* Its even share of the slots. A point with an identity is divided as rebalance divides, so that no
 * new shard downloads an old one for a single slot. Other data is divided as in version 0.4.0. */
static inline struct slot_range reshard_place_slots(struct reshard_place place, bool has_identity)
{
    uint32_t bounds[2];
    for (uint32_t i = 0; i < 2; i++) {
        const uint32_t at = place.shard + i;
        bounds[i] = has_identity
                        ? HASH_SLOTS / place.count * at + min_u32(at, HASH_SLOTS % place.count)
                        : HASH_SLOTS * at / place.count;
    }
    return (struct slot_range){bounds[0], bounds[1] - 1};
}

/* What the new shards agree on although each may have downloaded other shards of an archive's
 * point. With an identity of 0, they have all shards, and compute it from those states. */
struct reshard_point {
    uint64_t identity; /* differs between points */
    uint64_t index;    /* above all fencing tokens */
    uint64_t skipped;  /* a bit for each part of the backup that is only a summary */
};

#endif
