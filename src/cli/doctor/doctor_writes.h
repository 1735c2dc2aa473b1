/* doctor_writes.h -- names the part in which writes spend most of their time. */
#ifndef QUORUM_CLI_DOCTOR_DOCTOR_WRITES_H
#define QUORUM_CLI_DOCTOR_DOCTOR_WRITES_H

#include "cli/cluster/ctl_findings.h"
#include "cli/cluster/ctl_survey.h"

/* A recent write that took longer gets a hint. */
enum { DOCTOR_WRITE_SLOW_MS = 250 };

/* Adds nothing if no node has measured a write. */
void doctor_judge_writes(const struct ctl_survey *survey, struct ctl_findings *out);

#endif
