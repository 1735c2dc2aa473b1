/* live_log.h -- brings a fetched snapshot up to date with the Raft log of a running node. */
#ifndef QUORUM_CLI_DATA_LIVE_LOG_H
#define QUORUM_CLI_DATA_LIVE_LOG_H

#include "cli/data/ctl_copy.h"
#include "cli/replay/shard_replay.h"

/* Runs shard_replay_write with the log of copy->target. A last_index of 0 stands for all that the
 * node has applied. The copy's index and term describe the snapshot before the call, and the result
 * after it. Failures are reported. */
MUST_CHECK enum result live_log_replay(struct ctl_copy *copy, struct shard_replay replay,
                                       const char *path);

#endif
