/* ctl_quarantine.h -- the findings of status and doctor about nodes that cannot apply the log. */
#ifndef QUORUM_CLI_CLUSTER_CTL_QUARANTINE_H
#define QUORUM_CLI_CLUSTER_CTL_QUARANTINE_H

#include "cli/cluster/ctl_findings.h"
#include "cli/cluster/ctl_survey.h"

/* The entry at which a node is quarantined; 0: it is not, or it has not answered. */
uint64_t ctl_quarantine_index(const struct ctl_node *node);

/* Appends a line with the remedy for each quarantined node, and for a state that is lost. */
void ctl_quarantine_write(const struct ctl_survey *survey, struct buf *out);

/* Adds a problem and returns true if a node that has answered is quarantined. */
bool ctl_quarantine_judge(const struct ctl_node *node, struct ctl_findings *out);

/* Whether a node has answered that it has no state, and waits for a snapshot. */
bool ctl_quarantine_lacks_state(const struct ctl_node *node);

/* Whether voters have answered, and none of them has a state that the others could fetch. */
bool ctl_quarantine_is_state_lost(const struct ctl_survey *survey);

/* Whether every voter that responds is quarantined or lacks its state. One healthy voter is enough
 * to serve clients, because quarantined voters replicate the log and hand it the leadership. */
bool ctl_quarantine_stops_service(const struct ctl_survey *survey);

/* Adds a problem if ctl_quarantine_stops_service holds. */
void ctl_quarantine_judge_state(const struct ctl_survey *survey, struct ctl_findings *out);

#endif
