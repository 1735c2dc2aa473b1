/* saved_settings.h -- the hash seed, the feature level and the times of a saved state. */
#ifndef QUORUM_CLI_REPLAY_SAVED_SETTINGS_H
#define QUORUM_CLI_REPLAY_SAVED_SETTINGS_H

#include "base/bytes.h"
#include "base/result.h"

/* The part of replica/snapshot/replicated_state.h that is needed to read a snapshot's rows. */
struct reshard_settings {
    uint64_t hash_seed;
    uint32_t level;
    size_t level_offset; /* of that u32 in the bytes; 0: their format has none */
    int64_t epoch_ms;    /* what the log clock shows at Unix time 0 */
    int64_t written_ms;  /* the date of the latest write, on that clock; 0: not recorded */
};

/* False: the bytes are malformed, or have a later format. */
MUST_CHECK bool reshard_read_settings(struct slice replica_state, struct reshard_settings *out);
/* Reads only epoch_ms. */
MUST_CHECK bool reshard_read_epoch(struct slice replica_state, int64_t *epoch_ms);

#endif
