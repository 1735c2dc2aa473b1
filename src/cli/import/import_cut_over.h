/* import_cut_over.h -- the moment at which clients can move from the source to the cluster.
 *
 * A cut-over succeeds only if all of this holds:
 *
 *   - The source is a master that no Sentinel monitors, and it has stopped writing.
 *   - The cluster has applied the source's stream up to the position that the source reports: the
 *     same replication ID and at least its offset, with no full sync outstanding.
 *   - The comparison (import_compare.h) finds no difference.
 *   - After the comparison, the second condition holds again, and no write has arrived since.
 *   - No key could expire in the cluster on its own.
 *
 * For a Redis Cluster this must hold for all masters at once, and each must still have its slots.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_CUT_OVER_H
#define QUORUM_CLI_IMPORT_IMPORT_CUT_OVER_H

#include "cli/import/import_live.h"

/* Checks, without changing anything, that the source is a master that no Sentinel monitors.
 * Otherwise prints what to do and returns false. */
bool import_cut_over_is_possible(struct import_live *live);

/* Pauses the source's writes, applies the last of them, compares, and reports that clients can
 * move. The source then stays paused for an hour. After a failure it is unpaused. A source that
 * cannot pause has to receive no write for ten seconds instead. */
enum ctl_exit import_cut_over(struct import_live *live);

#endif
