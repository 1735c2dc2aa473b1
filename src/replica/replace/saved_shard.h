/* saved_shard.h -- reads the saved state of a shard in bounded memory.
 *
 * Some thousands of rows at a time become a small keyspace. A value that is stored in parts gets a
 * keyspace of its own, so the reader needs memory for the largest value.
 */
#ifndef QUORUM_REPLICA_REPLACE_SAVED_SHARD_H
#define QUORUM_REPLICA_REPLACE_SAVED_SHARD_H

#include "base/slot_set.h"
#include "base/state_row.h"
#include "kv/keyspace/keyspace_snapshot.h"
#include "wire/shard/shard_state.h"

/* Any result but RESULT_OK ends the reading with that result. */
typedef enum result saved_on_row(const struct state_row *row, void *context);

struct saved_shard {
    /* Passes all rows in order. It reports its own failures. */
    enum result (*read)(void *context, saved_on_row *on_row, void *row_context);
    void *context;
    struct keyspace_meta meta;
    uint64_t index;
    uint64_t hash_seed;
    uint32_t level;
    int64_t epoch_ms;
    struct shard_state state; /* only the keys of the owned slots are data */
};

struct saved_visitor {
    void *context;
    /* The keyspace has keys and stored replies. None is due, and it is destroyed afterwards. */
    enum result (*on_keys)(void *context, struct keyspace *keyspace);
    /* A row CALL_ROW_LOCK or CALL_ROW_DECISION. It may be NULL. */
    void (*on_call_row)(void *context, const struct state_row *row);
};

/* Reduces target->owned to the slots that the target has accepted in that move, and returns whether
 * there are any. Its copy of them is newer than the source's. */
MUST_CHECK bool saved_shard_keep_accepted(struct shard_state *target, uint64_t move,
                                          const struct slot_set *slots);

/* Visits the keys of these slots. RESULT_CORRUPT, not reported: the rows do not fit together. */
MUST_CHECK enum result saved_shard_visit(const struct saved_shard *shard,
                                         const struct slot_set *slots,
                                         const struct saved_visitor *visitor);

#endif
