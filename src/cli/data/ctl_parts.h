/* ctl_parts.h -- an open backup as the states of its shards. An unsharded backup has one. */
#ifndef QUORUM_CLI_DATA_CTL_PARTS_H
#define QUORUM_CLI_DATA_CTL_PARTS_H

#include <stdbool.h>
#include <stdint.h>

#include "cli/replay/reshard_place.h"
#include "storage/offline/backup_set.h"
#include "wire/shard/shard_state.h"

struct ctl_parts {
    struct held_file file;
    struct backup_set set; /* count 0: the file is a single state file */
    uint32_t count;
    struct state_db dbs[LIMIT_SHARDS]; /* by ascending shard */
    /* As shard_owners_settle leaves them: only the keys of the owned slots are data. */
    struct shard_state states[LIMIT_SHARDS];
    struct slot_set missing;  /* the slots that --exclude has left out, or a recovery has lost */
    struct slot_set disputed; /* the slots that had two owners */
    struct reshard_point point;
};

/* All of these report on standard error why they fail. */

/* Opens a backup that is no delta, and checks that it has every slot exactly once. A set may lack
 * slots, which a warning names, and is verified row by row. The result borrows path. */
MUST_CHECK enum result ctl_parts_open(const char *path, struct ctl_parts **out);
/* As ctl_parts_open, for a file that a replay has just written, and a caller that reads every row
 * through a cursor. The cursor verifies the rows, so this function does not. Slots may have two
 * owners, which a warning names: see shard_owners_resolve. */
MUST_CHECK enum result ctl_parts_open_replayed(const char *path, struct reshard_point point,
                                               struct ctl_parts **out);
/* NULL is allowed. */
void ctl_parts_close(struct ctl_parts *parts);

/* The slots and the move of one open state. path is for messages. */
MUST_CHECK enum result ctl_parts_read_state(struct state_db *db, const char *path,
                                            struct shard_state *out);

/* For a backup that is no set, and may be a delta: whether it is the state of a shard.
 * RESULT_CONFLICT: it is, and lacks the other shards' data. */
MUST_CHECK enum result ctl_parts_check_single(const char *path, bool *is_shard);

#endif
