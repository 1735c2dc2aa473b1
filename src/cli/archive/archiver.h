/* archiver.h -- quorumctl backup --follow, which keeps an archive up to date, and --forget.
 *
 * It uploads each changed shard's log once in each upload interval. An idle shard beside busy ones
 * uploads only its marks, once they fill 256 KB. Between full sets, incremental snapshots shorten
 * the restore of a long log. After SIGTERM or SIGINT, it uploads what is left for three seconds at
 * most.
 *
 * After damage, it takes a full set of snapshots. If the damage recurs, the pause before each
 * further repair doubles, from one second to an hour. An hour without damage ends the pauses, and
 * so does a restart.
 */
#ifndef QUORUM_CLI_ARCHIVE_ARCHIVER_H
#define QUORUM_CLI_ARCHIVE_ARCHIVER_H

#include "cli/ctl_options.h"

/* Runs until SIGINT or SIGTERM, or until it meets an error at its start that needs a person. */
enum ctl_exit archiver_run(const struct ctl_options *options);

/* Tells the leaders of all shards that no archive needs their logs. */
enum ctl_exit archiver_forget(const struct ctl_options *options);

#endif
