/* sim_space.h -- gives a simulated disk a size, and measures what a node uses. */
#ifndef QUORUM_TESTS_SIM_SIM_SPACE_H
#define QUORUM_TESTS_SIM_SIM_SPACE_H

#include "sim/lab.h"

/* The size of the log, the saved state and a snapshot that is arriving. A copy for a follower takes
 * no space, because a real one consists of hard links. */
uint64_t sim_space_files_bytes(const struct lab_node *node);

/* The memory of a running node's data, pending writes and cached log entries. */
uint64_t sim_space_memory_bytes(const struct lab_node *node);

/* Reports the free space to a running node, as the server does. If there is none, its snapshots
 * fail, and its log stands still until the next call, which is due in interval_ms. */
void sim_space_review(struct lab_node *node, uint64_t disk_bytes, uint64_t interval_ms);

#endif
