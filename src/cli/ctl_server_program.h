/* ctl_server_program.h -- lets the program quorum read a node's configuration for quorumctl. */
#ifndef QUORUM_CLI_CTL_SERVER_PROGRAM_H
#define QUORUM_CLI_CTL_SERVER_PROGRAM_H

#include "base/buf.h"

/* Runs "quorum ACTION PATH" with this environment, and appends all that it prints. The program is
 * the one beside quorumctl, or else the one in $PATH. Returns 0 if it has succeeded, a positive
 * number if it has failed, and -1 with errno if it cannot be started. */
int ctl_server_program_run(const char *action, const char *path, char *const *environment,
                           struct buf *out);

#endif
