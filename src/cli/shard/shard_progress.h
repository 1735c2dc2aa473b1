/* shard_progress.h -- the progress bar of a rebalance. */
#ifndef QUORUM_CLI_SHARD_SHARD_PROGRESS_H
#define QUORUM_CLI_SHARD_SHARD_PROGRESS_H

#include <stdint.h>

#include "base/buf.h"

struct shard_progress {
    double done;   /* from 0 to 1 */
    uint64_t keys; /* that the whole plan moves, as estimated */
    double seconds;
};

/* Appends the bar with keys, rate and time left, in fewer than 80 columns and without a newline. */
void shard_progress_write(const struct shard_progress *progress, struct buf *out);

/* These draw and erase the bar if standard output is a terminal. */
void shard_progress_show(const struct shard_progress *progress);
void shard_progress_hide(void);

#endif
