/* keyspace_history.h -- changes that leave no trace in a key's modification index, for WATCH.
 *
 * Replicated state from LEVEL_WATCH_ABSENT on: snapshots contain it, and every node gives the same
 * answers. It is not part of the state hash.
 */
#ifndef QUORUM_KV_KEYSPACE_KEYSPACE_HISTORY_H
#define QUORUM_KV_KEYSPACE_KEYSPACE_HISTORY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

struct keyspace;

/* For a key that was absent after the entry with that index, and is absent now: whether it may have
 * existed in between. False is certain. True can be wrong if thousands of other keys were both
 * written and removed in that time, or if a large database was flushed or swapped. */
bool keyspace_may_have_existed(const struct keyspace *keyspace, uint32_t database, struct slice key,
                               uint64_t after_index);

/* Any absent key may have existed until now, because it was in another shard. */
void keyspace_forget_history(struct keyspace *keyspace);

/* Whether SWAPDB has exchanged the database after the entry with that index. */
bool keyspace_was_swapped(const struct keyspace *keyspace, uint32_t database, uint64_t after_index);

/* From now on, this node records when keys are removed. That is not replicated. */
void keyspace_record_removals(struct keyspace *keyspace);

/* Whether a read of a key may see anything else than it would have after the entry with that index.
 * False is certain. It begins that record if there is none. */
bool keyspace_may_differ_from(struct keyspace *keyspace, uint32_t database, struct slice key,
                              uint64_t index);

#endif
