/* module_check.h -- private: a node confirms that json-and-search is not yes before it says so.
 *
 * Programs ask once whether JSON exists, and store their data accordingly. A stale "no" would make
 * them overwrite documents, so a node first completes a read round. A node of a further shard asks
 * shard 0 instead. "Yes" needs no confirmation. A rejected node (shard_identity.h) confirms
 * neither answer, because its option may not be the cluster's.
 *
 * Without a confirmation, JSON commands and MODULE LIST fail. HELLO, INFO and COMMAND must work
 * without a leader, so they wait briefly and then show this node's state.
 */
#ifndef QUORUM_CLIENT_REQUEST_MODULE_CHECK_H
#define QUORUM_CLIENT_REQUEST_MODULE_CHECK_H

#include "command/command.h"

struct session;

enum module_verdict {
    MODULE_PASSES,
    MODULE_HOLDS,       /* offer the command again */
    MODULE_UNKNOWN,     /* answer as for an unknown command */
    MODULE_UNCONFIRMED, /* answer with ERROR_MODULES_UNCONFIRMED */
    MODULE_REJECTED,    /* answer with the reason why this node serves nothing */
};

#define ERROR_MODULES_UNCONFIRMED                                                                  \
    "CLUSTERDOWN This node could not confirm the option json-and-search, because it or shard 0 "   \
    "has no leader or lags; nothing was done: try again"

/* named: the command of the first words, whatever their count. */
enum module_verdict module_check(struct session *session, const struct command *named,
                                 const struct slice *arguments, uint32_t arguments_count);

#endif
