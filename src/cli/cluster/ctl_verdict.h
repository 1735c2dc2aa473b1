/* ctl_verdict.h -- applies the health rules to a survey of one shard. */
#ifndef QUORUM_CLI_CLUSTER_CTL_VERDICT_H
#define QUORUM_CLI_CLUSTER_CTL_VERDICT_H

#include "cli/cluster/ctl_findings.h"
#include "cli/cluster/ctl_survey.h"

/* Adds one line on how many failures the cluster tolerates, or why it does not work, and then one
 * for each thing that is wrong with a node. */
void ctl_verdict(const struct ctl_survey *survey, struct ctl_findings *out);

/* Adds the findings of some groups of rules (bits of enum health_group). */
void ctl_verdict_apply(const struct ctl_survey *survey, unsigned groups, struct ctl_findings *out);

/* Whether the shard has a leader, a majority, and a voter that applies entries. */
bool ctl_verdict_can_serve(const struct ctl_survey *survey);

/* The lag of the shard's slowest archive, as the node with the newest report sees it. CTL_UNKNOWN:
 * there is no archive. */
uint64_t ctl_verdict_archive_lag_ms(const struct ctl_survey *survey);

/* Appends a line for each finding of some groups of rules (bits of enum health_group). */
void ctl_verdict_write(const struct ctl_survey *survey, unsigned groups, struct buf *out);

#endif
