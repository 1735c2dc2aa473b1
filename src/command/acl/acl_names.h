/* acl_names.h -- names that ACL rules may use from LEVEL_ACL_NAMES on, and that version 0.2.0
 * refuses: the commands and categories of Redis 7.0 to 8 and of Valkey that Quorum lacks, and the
 * commands that Quorum has added since. A name may be in the command table as well.
 *
 * The list is replicated behaviour. After a release, a further name needs a new feature level.
 */
#ifndef QUORUM_COMMAND_ACL_ACL_NAMES_H
#define QUORUM_COMMAND_ACL_ACL_NAMES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

/* Whether "module", "module|list" or "@json" is such a name, in any case. */
bool acl_names_have(struct slice name);

/* The feature level that a rule, without its sign, needs if it is such a name or names a first
 * argument of such a command; otherwise 0. */
uint32_t acl_names_level(struct slice rule);

#endif
