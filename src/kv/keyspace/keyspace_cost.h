/* keyspace_cost.h -- what the data and its changes cost, in units that are equal on every node.
 *
 * Memory use differs between nodes, with their allocators and their restart history. Budgets decide
 * the results of applied commands, so they use these figures instead (command/meter.h).
 */
#ifndef QUORUM_KV_KEYSPACE_KEYSPACE_COST_H
#define QUORUM_KV_KEYSPACE_KEYSPACE_COST_H

#include <stdint.h>

struct item;
struct keyspace;

/* The bytes of all keys and values, plus a fixed amount for each key and element: close to the
 * memory that they take. It depends on the contents alone. */
uint64_t keyspace_data_bytes(const struct keyspace *keyspace);
/* One key's share of keyspace_data_bytes. */
uint64_t keyspace_item_data_bytes(const struct item *item);

/* A counter of the work that changes have cost. Only differences are equal on every node. */
uint64_t keyspace_steps(const struct keyspace *keyspace);

/* Taking an expired field out of its hash takes as long as removing this many keys. */
#define KEYSPACE_FIELD_COST 4u

/* A counter, in keys, that grows by at least what keyspace_remove_due will need for the changes. */
uint64_t keyspace_expiry_work(const struct keyspace *keyspace);

/* Call this before allocating bytes in the middle of an entry. If much removed data still waits for
 * housekeeping, some is freed now, so that a loop of writes and deletes cannot pile it up. */
void keyspace_reclaim(struct keyspace *keyspace, uint64_t bytes);
/* Frees removed data, however little waits, in at most so many small steps. */
void keyspace_free_garbage(struct keyspace *keyspace, uint32_t steps_max);

#endif
