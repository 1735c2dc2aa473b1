/* lab_copy.h -- what operators do with all disks of a Raft group: copy, wipe and recover them.
 *
 * The group then has another history than its oracle has seen, so the lab stops judging it.
 */
#ifndef QUORUM_TESTS_SIM_LAB_COPY_H
#define QUORUM_TESTS_SIM_LAB_COPY_H

#include "sim/lab.h"

/* Stops all nodes of to, and gives them copies of the disks of from, which keeps running. */
void lab_copy_disks(const struct lab *from, struct lab *to);

/* Starts the nodes that are down and have data. A node whose log has another address for it
 * reports a move, as the server does. */
void lab_copy_start(struct lab *lab);

/* All disks are lost, and the nodes bootstrap a new group at the same addresses. */
void lab_copy_wipe(struct lab *lab);

/* quorumctl recover, for a node that is down. It is cut off from its former members. */
void lab_copy_recover(struct lab_node *node);

#endif
