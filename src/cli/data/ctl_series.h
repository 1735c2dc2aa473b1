/* ctl_series.h -- backups of a running cluster in a directory, one after the other.
 *
 * The newest backup is a full one, as is about every 25th. The others are reverse deltas, unless
 * the cluster has shards. If the data has not changed, only the newest file's modification time is
 * updated. A reader that has opened a file keeps a complete copy while the file is replaced. --keep
 * neither counts nor deletes unreadable files, other clusters' backups, or the files that those
 * need. With --encryption-key, every run adds a full backup.
 */
#ifndef QUORUM_CLI_DATA_CTL_SERIES_H
#define QUORUM_CLI_DATA_CTL_SERIES_H

#include "cli/ctl_options.h"

/* Adds one backup to the series in the directory of --to. */
enum ctl_exit ctl_series_add(const struct ctl_options *options);

/* Calls run_once, and again at the interval of --every if that is given. */
enum ctl_exit ctl_series_repeat(const struct ctl_options *options,
                                enum ctl_exit (*run_once)(const struct ctl_options *options));

#endif
