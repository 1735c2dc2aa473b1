/* restore_memory.h -- the limits and the eviction policy that a restored node takes over. */
#ifndef QUORUM_CLI_DATA_RESTORE_MEMORY_H
#define QUORUM_CLI_DATA_RESTORE_MEMORY_H

#include "base/buf.h"
#include "base/state_row.h"

/* maxmemory and maxdata apply to each shard, so fewer shards need higher ones for the same data. If
 * the row is such an option and has to grow, appends its new value to out and returns true. */
bool restore_memory_scale(const struct state_row *row, uint32_t old_shards, uint32_t new_shards,
                          struct buf *out);

/* Appends a note on the options in a restored data directory, if they limit or evict keys.
 * is_scaled: the backup had more shards. */
void restore_memory_put_note(const char *directory, bool is_scaled, struct buf *out);

#endif
