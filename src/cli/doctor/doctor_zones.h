/* doctor_zones.h -- quorumctl doctor: whether the cluster survives the loss of a zone. */
#ifndef QUORUM_CLI_DOCTOR_DOCTOR_ZONES_H
#define QUORUM_CLI_DOCTOR_DOCTOR_ZONES_H

#include "cli/cluster/ctl_findings.h"
#include "cli/cluster/ctl_survey.h"

/* Adds nothing if no voter has a zone, or if there is only one voter. */
void doctor_judge_zones(const struct ctl_survey *survey, struct ctl_findings *out);

#endif
