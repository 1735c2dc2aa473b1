/* command_growth.h -- estimates the data that a command adds beyond its own arguments.
 *
 * The estimate is equal on all nodes, and is part of the replicated behaviour. It covers no
 * scripts, and assumes that a filter at most doubles when it scales.
 */
#ifndef QUORUM_COMMAND_COMMAND_GROWTH_H
#define QUORUM_COMMAND_COMMAND_GROWTH_H

#include "command/command.h"

/* More than any node has, and small enough to be added up. */
#define COMMAND_GROWTH_UNKNOWN (UINT64_C(1) << 48)

/* Whether a command can add much more data than its arguments have. */
bool command_can_amplify(const struct command *command);

/* At most COMMAND_GROWTH_UNKNOWN. The argument count was checked. In a transaction, earlier_bytes
 * is the size of the largest value that earlier commands may have created. */
uint64_t command_estimate_growth(const struct command_context *context, uint64_t earlier_bytes);

#endif
