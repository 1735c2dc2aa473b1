/* doctor_cluster.h -- quorumctl doctor: what the nodes say of themselves, looked at together. */
#ifndef QUORUM_CLI_DOCTOR_DOCTOR_CLUSTER_H
#define QUORUM_CLI_DOCTOR_DOCTOR_CLUSTER_H

#include "cli/cluster/ctl_findings.h"
#include "cli/cluster/ctl_survey.h"

/* Versions and level, links between the nodes, their disks and their certificates; for each of
 * these a line if all is well, else one for each node where it is not. */
void doctor_judge_cluster(const struct ctl_survey *survey, struct ctl_findings *out);

/* A node's clock, as seen from here: off by offset_ms, give or take error_ms. */
struct doctor_clock {
    const char *id;
    double offset_ms;
    double error_ms;
};

/* Compares the clocks with each other; this machine's does not matter. */
void doctor_judge_clocks(const struct doctor_clock *clocks, int count, struct ctl_findings *out);

#endif
