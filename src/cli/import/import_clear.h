/* import_clear.h -- FLUSHALL or FLUSHDB on one master of a Redis Cluster: the keys of that master's
 * slots are removed from the target, and the keys of the other masters stay.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_CLEAR_H
#define QUORUM_CLI_IMPORT_IMPORT_CLEAR_H

#include "base/slot_set.h"
#include "cli/import/import_target.h"

/* Sends the current batch, and then removes the keys of the slots from each database whose bit is
 * set in databases. Returns as import_target_flush. */
enum ctl_exit import_clear(struct import_target *target, const struct slot_set *slots,
                           uint32_t databases);

#endif
