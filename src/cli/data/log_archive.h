/* log_archive.h -- quorumctl log for an archive. */
#ifndef QUORUM_CLI_DATA_LOG_ARCHIVE_H
#define QUORUM_CLI_DATA_LOG_ARCHIVE_H

#include "cli/ctl_options.h"

/* Prints the entries of each shard in turn, or with --key only the commands that name the key.
 * --since and --until select entries by the times that are printed. shown_max is as in struct
 * ctl_entry_reader. */
enum ctl_exit log_archive_print(const struct ctl_options *options, size_t shown_max);

#endif
