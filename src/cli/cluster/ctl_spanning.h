/* ctl_spanning.h -- the scripts whose keys span hash slots, gathered from all nodes. */
#ifndef QUORUM_CLI_CLUSTER_CTL_SPANNING_H
#define QUORUM_CLI_CLUSTER_CTL_SPANNING_H

#include "cli/cluster/ctl_findings.h"
#include "cli/cluster/ctl_survey.h"

/* Begins as {0}. */
struct ctl_spanning {
    struct ctl_spanning_script *scripts;
    size_t count;
    bool is_denied; /* a node refuses to tell this user */
};

/* Asks the nodes of one shard. A node that does not answer, or lacks the command, is left out. */
void ctl_spanning_ask(struct ctl_spanning *spanning, const struct ctl_survey *survey);

/* Adds hints about the cost, and about the most called scripts. Adds nothing if there are none.
 * Frees the scripts. */
void ctl_spanning_finish(struct ctl_spanning *spanning, struct ctl_findings *out);

#endif
