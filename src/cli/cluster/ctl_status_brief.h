/* ctl_status_brief.h -- quorumctl status on a terminal: the verdict, the problems and one table. */
#ifndef QUORUM_CLI_CLUSTER_CTL_STATUS_BRIEF_H
#define QUORUM_CLI_CLUSTER_CTL_STATUS_BRIEF_H

#include "cli/cluster/ctl_survey.h"

/* survey: of the shard of the node at asked. Returns whether all shards can serve. */
bool ctl_status_brief(const struct ctl_target *asked, const struct ctl_survey *survey);

#endif
