/* shard_balance.h -- plans that even out the bytes or the operations of the shards. */
#ifndef QUORUM_CLI_SHARD_SHARD_BALANCE_H
#define QUORUM_CLI_SHARD_SHARD_BALANCE_H

#include "cli/shard/shard_plan.h"

enum { SHARD_BALANCE_PERCENT = 10 };

struct shard_balance {
    const struct ctl_shards *shards;
    const struct shard_weights *weights;
    const uint64_t *values; /* what to even out: the bytes or the operations of weights */
    uint64_t excluded;      /* a bit for each shard that neither gives nor takes */
};

/* How even the shards are after a plan. */
struct shard_balance_result {
    uint64_t mean;
    uint64_t totals[LIMIT_SHARDS]; /* by number */
    uint64_t uneven;               /* a bit for each shard beyond SHARD_BALANCE_PERCENT of mean */
    uint64_t full;                 /* a bit for each shard that had no room for some slot */
    struct slot_set heavy;         /* slots that are too heavy to balance */
};

/* Fills an empty plan. Slots go from the heaviest shards to the lightest, as far as those have
 * room, until all are within SHARD_BALANCE_PERCENT of the mean or no slot helps. If a slot is
 * too heavy for that, the other shards share the rest evenly. */
void shard_balance_plan(const struct shard_balance *balance, struct shard_plan *out,
                        struct shard_balance_result *result);

#endif
