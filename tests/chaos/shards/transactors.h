/* transactors.h -- clients whose transactions span shards. They use the plain ports of all nodes.
 *
 * They append to lists and read them by MULTI, WATCH, scripts and pipelines, and linear/serial.h
 * judges that history. They also transfer amounts between accounts, whose sum must be zero in every
 * read. Most keys are in the slots that mover.h moves. One client uses the cluster ports instead,
 * where it meets the locks of the others.
 */
#ifndef QUORUM_TESTS_CHAOS_SHARDS_TRANSACTORS_H
#define QUORUM_TESTS_CHAOS_SHARDS_TRANSACTORS_H

#include <stdint.h>

struct transactors;

struct transactors_node {
    uint16_t plain_port;
    uint16_t cluster_port;
};

/* Starts the threads. The nodes are borrowed. Scripts declare all their keys at first. */
struct transactors *transactors_start(const struct transactors_node *nodes, uint32_t nodes_count,
                                      uint64_t seed);

/* Lets scripts use other keys too, as soon as every node does. All nodes must be running this
 * version: below feature level 5, such a script can stop halfway. */
void transactors_allow_chases(struct transactors *transactors);

/* Waits until each kind of transaction has committed again, and stops the threads. */
void transactors_stop(struct transactors *transactors);

/* Reads all keys, writes the history to transactions.txt in a directory, judges it, and frees. It
 * fails as check.h describes. No transaction may be under way any more. */
void transactors_judge(struct transactors *transactors, const char *directory);

#endif
