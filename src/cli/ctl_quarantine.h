/* ctl_quarantine.h -- the finding of status and doctor about a quarantined node. */
#ifndef QUORUM_CLI_CTL_QUARANTINE_H
#define QUORUM_CLI_CTL_QUARANTINE_H

#include "cli/ctl_findings.h"
#include "cli/ctl_survey.h"

/* The entry at which a node is quarantined; 0: it is not, or it has not answered. */
uint64_t ctl_quarantine_index(const struct ctl_node *node);

/* Appends a line with the remedy for each quarantined node. */
void ctl_quarantine_write(const struct ctl_survey *survey, struct buf *out);

/* Adds a problem and returns true if a node that has answered is quarantined. */
bool ctl_quarantine_judge(const struct ctl_node *node, struct ctl_findings *out);

#endif
