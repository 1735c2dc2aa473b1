/* ctl_cut.h -- has the leaders of all shards fix their states of one instant, for a backup.
 *
 * replica/shard/shard_cut.h explains why the cut is consistent. The list of shards needs no lock:
 * if a shard that is not listed has slots, the others lack them, and the cut is taken again.
 */
#ifndef QUORUM_CLI_DATA_CTL_CUT_H
#define QUORUM_CLI_DATA_CTL_CUT_H

#include <stdbool.h>
#include <stdint.h>

#include "cli/ctl.h"

/* How a node's error begins while it serves another backup. */
#define CTL_BACKUP_BUSY "ERR another client is taking a backup"

struct ctl_cut_shard {
    uint32_t number;
    uint64_t index;
    struct ctl_target leader;
    redisContext *context; /* on which QUORUM BACKUP BEGIN now gives the copy of the cut */
};

struct ctl_cut {
    uint64_t excluded;
    bool is_unsettled; /* the copies may have half-done transactions */
    uint32_t count;
    struct ctl_cut_shard shards[LIMIT_SHARDS]; /* by ascending number */
};

/* asked is any node. is_patient: it waits while a leader serves another backup. excluded has a bit
 * for each shard to leave out. The cut is unsettled if it has any, or if a shard is full. The
 * caller frees the connections. A failure is reported on standard error, and leaves none. */
enum ctl_exit ctl_cut_take(const struct ctl_target *asked, bool is_patient, uint64_t excluded,
                           struct ctl_cut *out);

#endif
