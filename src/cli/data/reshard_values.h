/* reshard_values.h -- what a restore into other shards has to compute or rewrite. It uses no I/O.
 *
 * Each function names the file that defines the format of its bytes.
 */
#ifndef QUORUM_CLI_DATA_RESHARD_VALUES_H
#define QUORUM_CLI_DATA_RESHARD_VALUES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/state_row.h"
#include "cli/replay/reshard_place.h"
#include "cli/replay/saved_settings.h"

/* Reads "I/N". False: it is not a shard 0 to N-1 of at most LIMIT_SHARDS. */
MUST_CHECK bool reshard_place_parse(const char *text, struct reshard_place *out);

/* Sets out to a copy of readable bytes, with at least this feature level. */
void reshard_raise_level(struct slice replica_state, uint32_t level, struct buf *out);

/* Moves an expiry time to another log clock. STATE_ROW_NEVER stays. */
int64_t reshard_shift_time(int64_t time_ms, int64_t shift_ms);

/* Appends the value of a hash's row, or of one of its parts, with the expiry times of its fields
 * shifted (kv/types/hash_table.c). False: it is malformed. */
MUST_CHECK bool reshard_shift_fields(const struct state_row *row, int64_t shift_ms,
                                     struct buf *out);

/* Reads where the parts of a large value are, and appends the value of its row with another slot
 * for them (base/state_row.h). False: it is malformed. */
MUST_CHECK bool reshard_move_parts(struct slice value, uint32_t new_slot, uint32_t *old_slot,
                                   struct buf *out);

/* Merges another shard's stored replies of one session into record, which may be empty
 * (command/admin/retry_store.c). A write whose reply no longer fits counts as forgotten, so it
 * never runs again. False: the bytes are malformed. */
MUST_CHECK bool reshard_merge_replies(struct buf *record, struct slice other);

#endif
