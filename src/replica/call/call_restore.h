/* call_restore.h -- locks and records while a shard is replaced (replica/shard/shard_replace.h). */
#ifndef QUORUM_REPLICA_CALL_CALL_RESTORE_H
#define QUORUM_REPLICA_CALL_CALL_RESTORE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slot_set.h"
#include "wire/shard/shard_call.h"

struct replacement_report;
struct replica;

/* Adds to a report the decisions that this shard's locks await from a shard, and that shard's locks
 * for which this shard's records have a share. From LEVEL_RECEIPTS on, it adds the receipts too. */
void calls_list_waiting(struct replica *replica, uint32_t shard, struct replacement_report *report);

/* Whether a saved row CALL_ROW_LOCK can be finished by a shard with these slots. A lock that waited
 * has not held its keys still, and one with hidden values may have only a part of them. One with
 * fewer extensions than its share needs was saved before it had all its keys. */
bool calls_may_restore_lock(struct slice row, const struct slot_set *slots, uint64_t extensions);

/* ---- As part of an entry ---- */

/* Drops all locks and records, and forgets which calls were applied. */
void calls_discard(struct replica *replica);

/* Adds the rows of a LOAD_CALLS, and shifts their times. The bytes are untrusted. False: a row is
 * malformed or cannot be restored; those before it stay. */
MUST_CHECK bool calls_restore(struct replica *replica, struct slice rows, int64_t shift_ms);

#endif
