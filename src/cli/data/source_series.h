/* source_series.h -- what --cluster and --until select in a series of backups.
 *
 * As in an archive, a cluster is named by the Raft group of its shard 0. An unreadable file may
 * belong to any cluster. It stays a candidate, so that older data never replaces it unnoticed.
 */
#ifndef QUORUM_CLI_DATA_SOURCE_SERIES_H
#define QUORUM_CLI_DATA_SOURCE_SERIES_H

#include "cli/data/source.h"
#include "storage/offline/backup_series.h"

/* Lists the backups that --cluster allows, and fails if there is none. The caller closes the
 * series, also after a failure. */
enum ctl_exit source_series_list(const struct source_request *request, struct backup_series *out);

/* Finds the newest of them whose data is not after the time that --until names. */
enum ctl_exit source_series_choose(const struct source_request *request, char path[PATH_MAX]);

/* Whether --cluster is absent, or is the beginning of this ID. */
bool source_series_allows(const struct source_request *request,
                          const uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES]);

#endif
