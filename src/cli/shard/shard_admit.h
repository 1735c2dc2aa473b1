/* shard_admit.h -- quorumctl shard admit: makes rejected nodes the next generation of their shard.
 */
#ifndef QUORUM_CLI_SHARD_SHARD_ADMIT_H
#define QUORUM_CLI_SHARD_SHARD_ADMIT_H

#include "cli/ctl_commands.h"

/* Talks only to the node on the command line, because a copy lists the original's addresses. */
enum ctl_exit shard_admit(const struct ctl_options *options);

#endif
