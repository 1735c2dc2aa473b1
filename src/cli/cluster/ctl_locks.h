/* ctl_locks.h -- the findings of status and doctor about keys that transactions keep locked. */
#ifndef QUORUM_CLI_CLUSTER_CTL_LOCKS_H
#define QUORUM_CLI_CLUSTER_CTL_LOCKS_H

#include "cli/cluster/ctl_findings.h"
#include "cli/cluster/ctl_survey.h"

/* Asks one node of a surveyed shard, and adds a finding for each shard that old locks wait for. A
 * node that lacks QUORUM LOCKS, or refuses it to this user, yields one finding without keys.
 *
 * Returns the same for programs: an array, or JSON's null if the locks could not be listed. The
 * caller owns it. */
json_t *ctl_locks_examine(const struct ctl_survey *survey, struct ctl_findings *out);

#endif
