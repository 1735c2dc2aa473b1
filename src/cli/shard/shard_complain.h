/* shard_complain.h -- the error messages of the commands for shards. */
#ifndef QUORUM_CLI_SHARD_SHARD_COMPLAIN_H
#define QUORUM_CLI_SHARD_SHARD_COMPLAIN_H

#include "cli/ctl.h"

/* Prints "quorumctl: " and a line on standard error. Returns CTL_NO. */
enum ctl_exit shard_complain(const char *format, ...) PRINTF_LIKE(1, 2);

#endif
