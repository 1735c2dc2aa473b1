/* doctor_shards.h -- quorumctl doctor: every shard of a sharded cluster, and how they differ. */
#ifndef QUORUM_CLI_DOCTOR_DOCTOR_SHARDS_H
#define QUORUM_CLI_DOCTOR_DOCTOR_SHARDS_H

#include "cli/cluster/ctl_findings.h"
#include "cli/cluster/ctl_survey.h"

/* The checks of an unsharded cluster, or of one shard. */
typedef void doctor_examine(const struct ctl_survey *survey, struct ctl_findings *out);

/* Sets is_replacing for the offline shards that any other shard's leader reports so. An interrupted
 * quorumctl shard replace may have reached only some shards. */
void doctor_find_replacements(struct ctl_shards *shards);

/* Examines each shard, whose lines then begin with its number, and compares the shards' nodes. It
 * sets their sight. It watches running moves and overdue reports for a few seconds. */
void doctor_examine_shards(struct ctl_shards *shards, doctor_examine *examine,
                           struct ctl_findings *out);

#endif
