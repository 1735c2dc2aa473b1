/* import_replay.h -- replays JSON commands for a cluster below feature level 6, which cannot.
 *
 * Before a batch is sent, quorumctl reads the documents that its replayed commands depend on, and
 * runs the commands that concern them on a keyspace of its own. Each replayed command is replaced
 * by its effects, which are the same at every level, or is reported as not taken. Expiry is paused
 * and only the import writes, so the documents do not change in between.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_REPLAY_H
#define QUORUM_CLI_IMPORT_IMPORT_REPLAY_H

#include "cli/import/import_target.h"

/* Rewrites the batch of one shard. It sends the first part if the rest depends on a script or on
 * a command for another type, or if the effects may exceed one write. Answers as
 * import_target_flush. */
enum ctl_exit import_replay(struct import_target *shard);

#endif
