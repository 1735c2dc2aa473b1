/* ctl_quarantine.h -- recognizes nodes that cannot apply the log. */
#ifndef QUORUM_CLI_CLUSTER_CTL_QUARANTINE_H
#define QUORUM_CLI_CLUSTER_CTL_QUARANTINE_H

#include "cli/cluster/ctl_survey.h"

/* The entry at which a node is quarantined; 0: it is not, or it has not answered. */
uint64_t ctl_quarantine_index(const struct ctl_node *node);

/* Whether a node has answered that it has no state, and waits for a snapshot. */
bool ctl_quarantine_lacks_state(const struct ctl_node *node);

#endif
