/* acl_lost_rules.h -- the denials that a level below LEVEL_LASTING_DENIALS may have dropped.
 *
 * Versions 0.3.0 and 0.4.0 stored "+@timeseries -@write" as "+@timeseries". Nothing shows whether a
 * stored rule had such a denial, so only the possibility can be found.
 */
#ifndef QUORUM_COMMAND_ACL_ACL_LOST_RULES_H
#define QUORUM_COMMAND_ACL_ACL_LOST_RULES_H

#include "command/acl/acl_users.h"

/* Whether a level may have dropped the denial of a category, such as "@write", from a user. */
bool acl_may_have_lost(const struct acl_user *user, const char *name, uint32_t level);

/* Denies the writes of time series to each selector that may have lost "-@write", unless a rule
 * names the command. Returns whether a user has changed. This is replicated behaviour. */
bool acl_withhold_series_writes(struct acl_users *users, struct keyspace *keyspace);

#endif
