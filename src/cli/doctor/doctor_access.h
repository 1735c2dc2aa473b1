/* doctor_access.h -- quorumctl doctor: the nodes whose access options are weaker than others'. */
#ifndef QUORUM_CLI_DOCTOR_DOCTOR_ACCESS_H
#define QUORUM_CLI_DOCTOR_DOCTOR_ACCESS_H

#include "cli/cluster/ctl_findings.h"
#include "cli/cluster/ctl_survey.h"

/* The options of the nodes that were asked. Begins as {0}. */
struct doctor_access {
    struct doctor_access_node *nodes;
    uint32_t count;
    uint32_t capacity;
};

/* Asks the nodes of one shard, whose names get the suffix. A node that does not answer is left out.
 */
void doctor_access_ask(struct doctor_access *access, const struct ctl_survey *survey,
                       const char *suffix);

/* Adds a line for each node and option that is weaker than on another node, and for passwords
 * and secrets that differ. It frees the options. */
void doctor_access_finish(struct doctor_access *access, struct ctl_findings *out);

#endif
