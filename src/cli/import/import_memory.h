/* import_memory.h -- estimates the memory that an import needs, and compares it with what the
 * cluster, or each of its shards, has left under maxmemory and its safe limit.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_MEMORY_H
#define QUORUM_CLI_IMPORT_IMPORT_MEMORY_H

#include "cli/import/import_check.h"

/* Prints the estimate for the keys of the RDB files on standard error. Returns CTL_NO, after
 * printing the cause and the remedy, if they will not fit and target->ignores_memory is not set.
 * replaces: the cluster's keys will be removed first. The cluster is only read. */
enum ctl_exit import_memory_check(struct import_target *target,
                                  const struct import_content *contents, uint32_t count,
                                  bool replaces);

#endif
