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

struct call;
struct load_wait;
struct replica;

/* Zeroed memory has looked at nothing. */
struct entry_values {
    uint64_t done_index;       /* the values of the entries up to here were ordered */
    uint64_t ahead_bytes;      /* of those, since applying last caught up */
    struct entry_counts taken; /* by those */
    uint32_t done_count;       /* commands of the next entry */
};

/* Looks at the entries that are new in the log. */
void entry_values_order(struct replica *replica);

/* Whether the entry after the applied one has to wait for a value. */
bool entry_values_are_awaited(const struct replica *replica);

/* The cold values that a call from another shard reads or lends. */
struct call_values {
    uint64_t count;
    size_t commands_size; /* of the commands that were counted */
};

/* Counts a call's cold values without loading them. With CALL_MAY_STOP and a nonzero count_max, it
 * stops after the command that reaches count_max values, or half of the bytes that may be in
 * flight. */
struct call_values entry_values_count(struct replica *replica, const struct call *call,
                                      uint64_t count_max);

void entry_values_prefetch(struct replica *replica, const struct call *call, enum load_rank rank);

/* Requests the cold values of a call that could run now, and returns whether it should wait for
 * them. If they are dropped as fast as they arrive, the call runs instead, and pauses to load
 * them. taken may be NULL. */
bool entry_values_await(struct replica *replica, const struct call *call, bool is_lone,
                        struct load_wait *wait, struct entry_counts *taken);

#endif
