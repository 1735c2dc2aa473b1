/* indexes.h -- private: gives the search indexes (command/search/search_node.h) time and memory.
 *
 * They work for a few slices in every turn, but never while a command is paused. When indexing
 * falls behind, apply_committed waits for it. That slows the writers and delays no heartbeat.
 */
#ifndef QUORUM_REPLICA_RESOURCES_INDEXES_H
#define QUORUM_REPLICA_RESOURCES_INDEXES_H

#include <stdbool.h>
#include <stdint.h>

struct replica;

/* Sets replica->search, which has no keyspace yet. */
void indexes_create(struct replica *replica, uint64_t seed);

/* Both return whether another turn should follow at once. */
bool indexes_turn(struct replica *replica);
bool indexes_have_work(const struct replica *replica);

/* UINT64_MAX: none. */
uint64_t indexes_deadline_ms(const struct replica *replica);

#endif
