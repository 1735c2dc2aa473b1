/* doctor_scripts.h -- quorumctl doctor: what keeps scripts from running alike on all nodes. */
#ifndef QUORUM_CLI_DOCTOR_DOCTOR_SCRIPTS_H
#define QUORUM_CLI_DOCTOR_DOCTOR_SCRIPTS_H

#include "cli/cluster/ctl_findings.h"
#include "cli/cluster/ctl_survey.h"

/* Warns of mixed processor architectures. Adds nothing otherwise. */
void doctor_judge_scripts(const struct ctl_survey *survey, struct ctl_findings *out);

#endif
