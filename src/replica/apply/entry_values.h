/* entry_values.h -- private: orders the cold values of entries before they are applied.
 *
 * The disk then works while an entry is replicated, and on many values at once. Applying waits
 * between entries for these loads, so that reads go on meanwhile. This is only an optimization: a
 * command that still meets a cold value pauses for it.
 */
#ifndef QUORUM_REPLICA_APPLY_ENTRY_VALUES_H
#define QUORUM_REPLICA_APPLY_ENTRY_VALUES_H

#include "kv/keyspace/keyspace_cold.h"
#include "wire/entry_payload.h"

struct load_wait;
struct replica;

/* Zeroed memory has looked at nothing. */
struct entry_values {
    uint64_t done_index;  /* the values of the entries up to here were ordered */
    uint64_t ahead_bytes; /* of those, since applying last caught up */
    uint32_t done_count;  /* commands of the next entry */
};

/* Looks at the entries that are new in the log. */
void entry_values_order(struct replica *replica);

/* Whether the entry after the applied one has to wait for a value. */
bool entry_values_are_awaited(const struct replica *replica);

/* For a call from another shard: orders the values of commands as batch_put_command writes them.
 * False: there was no room for all of them. */
bool entry_values_prefetch(struct replica *replica, struct slice commands, enum load_rank rank);

/* As entry_values_prefetch, for a read that could run now. Returns whether the read should wait for
 * a later turn. If its values are dropped again as fast as they come, it runs instead, and pauses
 * for them. */
bool entry_values_await(struct replica *replica, struct slice commands, struct load_wait *wait);

#endif
