/* patience.h -- decides when a test has waited long enough for a condition.
 *
 *     struct patience patience = patience_begin(cluster, PATIENCE_IDLE_MS);
 *     while (!condition()) {
 *         CHECK(patience_lasts(&patience));
 *     }
 *
 * The limit counts only time in which no node is running or waiting for a CPU or a disk. It is
 * therefore as strict on a busy machine as on an idle one. Nodes that never rest get three times
 * the limit, and at least CLUSTER_PATIENCE_MS.
 */
#ifndef QUORUM_TESTS_LIB_PATIENCE_H
#define QUORUM_TESTS_LIB_PATIENCE_H

#include "lib/cluster.h"

/* Nodes retry some work after 30 s. The limit is shorter, so no retry hides a lost wake-up. */
enum { PATIENCE_IDLE_MS = 20000 };

struct patience {
    const struct cluster *cluster;
    const struct cluster_node *only_node; /* If the caller sets it, other nodes may be busy. */
    uint32_t limit_ms;
    uint64_t progress;
    uint64_t begin_ms, sampled_ms, idle_ms;
};

struct patience patience_begin(const struct cluster *cluster, uint32_t limit_ms);

/* Begins the wait again if this count is higher than every earlier one. */
void patience_note_progress(struct patience *patience, uint64_t count);

bool patience_lasts(struct patience *patience);

/* The state letter in a stat file of /proc. A process or thread that is gone counts as 'Z'. */
int patience_read_state(const char *path);

#endif
