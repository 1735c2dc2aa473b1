/* archiver.h -- quorumctl backup --follow, which keeps an archive up to date, and --forget. */
#ifndef QUORUM_CLI_ARCHIVE_ARCHIVER_H
#define QUORUM_CLI_ARCHIVE_ARCHIVER_H

#include "cli/ctl_options.h"

/* Runs until SIGINT or SIGTERM, or until it meets an error at its start that needs a person. */
enum ctl_exit archiver_run(const struct ctl_options *options);

/* Tells the leaders of all shards that no archive needs their logs. */
enum ctl_exit archiver_forget(const struct ctl_options *options);

#endif
