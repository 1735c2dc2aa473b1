/* member_version.h -- what each member runs, as far as this node has heard, and who keeps the
 * cluster from its next level (base/level.h): for INFO, QUORUM MEMBERS and the HTTP API. */
#ifndef QUORUM_REPLICA_MEMBERS_MEMBER_VERSION_H
#define QUORUM_REPLICA_MEMBERS_MEMBER_VERSION_H

#include <stdint.h>

struct replica;

/* What it said last, e.g. "0.2.0+346bc68"; "": it never did. */
const char *member_version_text(const struct replica *replica, uint64_t member);

/* The highest level that it supports and its max-feature-level allows; 0: it is not connected. */
uint32_t member_version_level(const struct replica *replica, uint64_t member);

/* The name of the first member that the next level waits for; "": nobody. */
const char *member_version_awaited(const struct replica *replica);

/* This node's max-feature-level; 0: no cap. It never lowers the cluster's level. */
void member_version_set_level_max(struct replica *replica, uint32_t level_max);
uint32_t member_version_level_max(const struct replica *replica);

#endif
