/* acl_reduce.h -- a user's rules for a shard whose feature level lacks some of their names.
 *
 * Such rules cannot just be left out. Upgraded nodes of that shard may have the command already, so
 * "+@all -quorum|locks" would allow it there. The reduced rules deny the whole container, or all
 * commands, and then allow again each one that has a name at that level and that the user may run.
 *
 * The result never allows more than the original. It allows less only of the commands that the
 * level cannot name, and of their containers when these are called without a subcommand.
 */
#ifndef QUORUM_COMMAND_ACL_ACL_REDUCE_H
#define QUORUM_COMMAND_ACL_ACL_REDUCE_H

#include "base/buf.h"

/* Both take a description, as acl_user_describe writes it. */

/* Whether it has a name that needs a higher level (acl_names.h). */
bool acl_rules_exceed(struct slice rules, uint32_t level);

/* Appends a description without such names. */
void acl_rules_reduce(struct slice rules, uint32_t level, struct buf *out);

#endif
