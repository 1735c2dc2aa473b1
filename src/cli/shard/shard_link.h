/* shard_link.h -- former names, for the callers in cli/replace. */
#ifndef QUORUM_CLI_SHARD_SHARD_LINK_H
#define QUORUM_CLI_SHARD_SHARD_LINK_H

#include "cli/ctl_link.h"
#include "cli/shard/shard_complain.h"

#define shard_link_pause ctl_link_pause
#define SHARD_LINK_PATIENCE_MS CTL_LINK_PATIENCE_MS

#endif
