/* ctl_shard_verdict.h -- what is wrong with the shards as a whole, by one node's list of them. */
#ifndef QUORUM_CLI_CLUSTER_CTL_SHARD_VERDICT_H
#define QUORUM_CLI_CLUSTER_CTL_SHARD_VERDICT_H

#include "cli/cluster/ctl_findings.h"
#include "cli/cluster/ctl_survey.h"

/* Adds a line if the asked node's shard has not registered, or was removed. Of a sharded cluster,
 * it adds one for each shard that is offline or has no slots, and for uneven slots or memory. */
void ctl_shard_verdict(const struct ctl_shards *shards, struct ctl_findings *out);

/* A shard counts as online for some seconds after its last report, and as offline until its first.
 * This settles is_online for the shards with CTL_SIGHT_LEADER. If a report is overdue, it waits up
 * to four seconds for it. */
void ctl_shard_verdict_await_reports(struct ctl_shards *shards);

/* After that: adds a line if the shard has a leader that the asked node does not hear from. */
bool ctl_shard_verdict_cut_off(const struct ctl_shards *shards, const struct ctl_shard *shard,
                               struct ctl_findings *out);

/* For a node that has not listed its shards, as for a user without QUORUM SHARDS. If the INFO of
 * the survey's asked node shows other shards, this adds a problem for each that is offline, and a
 * hint that their nodes were not examined.
 *
 * Returns the same for programs: an object with shard and offline_shards, which the caller owns.
 * NULL: the shards are listed, or there is no other shard. */
json_t *ctl_shard_verdict_unlisted(const struct ctl_shards *shards, const struct ctl_survey *survey,
                                   struct ctl_findings *out);

/* Adds a line for each move that has not advanced between two lists. */
void ctl_shard_verdict_moves(const struct ctl_shards *before, const struct ctl_shards *after,
                             struct ctl_findings *out);

/* Node names repeat among shards, so a command must go to the right one. This adds the address of a
 * surveyed node to each remedy that names a command of quorumctl. */
void ctl_shard_verdict_address(const struct ctl_survey *survey, struct ctl_findings *findings);

#endif
