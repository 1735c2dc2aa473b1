/* lab_level.h -- nodes of an earlier version in a simulated cluster (base/level.h).
 *
 * A node with a lower level reports it when it greets, and as a leader does not raise the cluster's
 * level above it. When a leader proposes a level, the lab checks that every member knows it; in a
 * cluster without data, every member that is connected.
 */
#ifndef QUORUM_TESTS_SIM_LAB_LEVEL_H
#define QUORUM_TESTS_SIM_LAB_LEVEL_H

struct lab_node;

/* After a turn. */
void lab_level_observe(struct lab_node *node);

#endif
