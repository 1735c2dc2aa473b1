/* data_owner.h -- lets root write a data directory as the node's user. */
#ifndef QUORUM_CLI_DATA_DATA_OWNER_H
#define QUORUM_CLI_DATA_DATA_OWNER_H

#include "cli/ctl_options.h"

/* Runs a command. If root runs it on another user's directory, the command writes as that user, so
 * that even a crash leaves no file that the node cannot open. It can still read root's files.
 * The process must have only one thread. */
enum ctl_exit data_owner_run(const char *directory,
                             enum ctl_exit (*run)(const struct ctl_options *options),
                             const struct ctl_options *options);

#endif
