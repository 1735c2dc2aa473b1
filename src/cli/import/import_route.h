/* import_route.h -- which shards get a command of a replication stream or an append-only file.
 *
 * A command goes to the shard of its keys. DEL, UNLINK, MSET, MSETNX and JSON.MSET are split by
 * key if they have to be. FLUSHALL and FLUSHDB go to every shard. Other commands without keys go to
 * shard 0, which passes functions, scripts and messages on.
 *
 * Any other command that needs several shards begins a batch across shards (import_across.c),
 * except SWAPDB. That needs feature level 7, and nodes without cluster-enabled.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_ROUTE_H
#define QUORUM_CLI_IMPORT_IMPORT_ROUTE_H

#include "cli/import/import_target.h"
#include "wire/resp_parser.h"

/* Adds a command to the batches. Returns false, after printing the cause and the remedy, if the
 * shards cannot give it the effect that it had on the source. The import must then end. */
bool import_route_add(struct import_target *target, uint64_t database,
                      const struct resp_command *command);

/* Reads the commands of an append-only file, and fails as import_route_add would. */
enum ctl_exit import_route_check(struct import_target *target, struct slice commands);

#endif
