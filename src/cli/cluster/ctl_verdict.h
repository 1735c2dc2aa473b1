/* ctl_verdict.h -- what is wrong with a cluster, and what to do, by what its nodes say. */
#ifndef QUORUM_CLI_CLUSTER_CTL_VERDICT_H
#define QUORUM_CLI_CLUSTER_CTL_VERDICT_H

#include "cli/cluster/ctl_findings.h"
#include "cli/cluster/ctl_survey.h"

/* Adds one line on how many failures the cluster tolerates, or why it does not work, and then one
 * for each thing that is wrong with a node. */
void ctl_verdict(const struct ctl_survey *survey, struct ctl_findings *out);

/* Whether the shard has a leader, a majority, and a voter that applies entries. */
bool ctl_verdict_can_serve(const struct ctl_survey *survey);

/* The lag of the shard's slowest archive, as the node with the newest report sees it. CTL_UNKNOWN:
 * there is no archive. */
uint64_t ctl_verdict_archive_lag_ms(const struct ctl_survey *survey);

enum { CTL_ARCHIVE_LAG_MS_MAX = 60 * 1000 };

/* The part of ctl_verdict that reports lagging nodes and the remaining failure tolerance. */
void ctl_verdict_catching_up(const struct ctl_survey *survey, struct ctl_findings *out);

/* The part of ctl_verdict that warns of an archive that lags more. */
void ctl_verdict_archives(const struct ctl_survey *survey, struct ctl_findings *out);

#endif
