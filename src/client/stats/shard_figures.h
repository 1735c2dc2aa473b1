/* shard_figures.h -- private: what INFO and /metrics report about a node of a sharded cluster. */
#ifndef QUORUM_CLIENT_STATS_SHARD_FIGURES_H
#define QUORUM_CLIENT_STATS_SHARD_FIGURES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/limits.h"
#include "client/forward/forward.h"
#include "replica/call/calls.h"
#include "wire/shard/shard_catalog.h"

struct executor;

enum shard_reach { REACH_NO_OTHER_SHARD, REACH_HEARD, REACH_SILENT };

struct shard_figures {
    bool is_joining; /* shard-of is set, and has not had its effect */
    /* The fields below are zero unless the shard is a member. */
    bool is_member;
    uint32_t slots_owned; /* frozen ones included */
    uint32_t slots_frozen;
    uint32_t slots_importing;
    uint32_t slots_purging;
    uint32_t shards;
    uint32_t unreachable;
    enum shard_reach reach[LIMIT_SHARDS];
    uint64_t catalog_version;
    uint64_t memory_bytes;
    uint64_t memory_limit_bytes;
    const struct catalog_move *move; /* this shard's running move, or NULL; borrowed */
    uint64_t move_keys;              /* as the source has last reported them */
    uint64_t move_keys_sent;
    enum move_phase move_phase;
    struct forward_figures forwarded;
    struct call_figures calls;
};

/* False: the cluster is not sharded and is not meant to become a shard, so nothing is reported. */
bool shard_figures_get(const struct executor *executor, struct shard_figures *out);

/* MOVED and WRONGSHARD replies since the node started. */
uint64_t shard_figures_redirects(const struct executor *executor);

/* The shard's fields of INFO's section Cluster. */
void shard_figures_write_info(const struct executor *executor, struct buf *out);

#endif
