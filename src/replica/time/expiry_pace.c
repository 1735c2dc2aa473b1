/* expiry_pace.c -- see expiry_pace.h. */
#include "replica/time/expiry_pace.h"

#include "base/min_max.h"
#include "kv/keyspace/keyspace_cost.h"
#include "replica/call/locks.h"
#include "replica/replica_internal.h"
#include "replica/write/pace.h"

enum {
    /* Due keys that one entry removes, in about half a millisecond. Replicated behaviour. */
    ENTRY_KEYS = 1000,
    ENTRIES_MAX = 256, /* appended at a time */
    /* One more entry for this much commit time, so that a backlog takes a quarter of the CPU. */
    COMMIT_US_PER_ENTRY = 2000,
};

void expiry_pace_begin_entry(struct replica *replica, bool keeps_due)
{
    uint32_t removed = 0;
    if (!keeps_due) {
        removed = replica->has_locks ? locks_remove_due(replica, ENTRY_KEYS)
                                     : keyspace_remove_due(replica->keyspace, ENTRY_KEYS);
    }
    /* Due keys that a lock keeps are no backlog, because further entries would not remove them. */
    replica->expiry->has_backlog =
        removed >= ENTRY_KEYS / KEYSPACE_FIELD_COST &&
        keyspace_next_expiry(replica->keyspace) <= keyspace_clock(replica->keyspace);
    replica->expiry->work_mark = keyspace_expiry_work(replica->keyspace);
}

void expiry_pace_end_entry(struct replica *replica)
{
    struct expiry_pace *pace = replica->expiry;
    if (pace->has_backlog && replica->status.role == RAFT_LEADER) {
        pace->owed_keys += 2 * (keyspace_expiry_work(replica->keyspace) - pace->work_mark);
    } else {
        pace->owed_keys = 0;
    }
}

uint32_t expiry_pace_take_entries(struct replica *replica)
{
    struct expiry_pace *pace = replica->expiry;
    if (!pace->has_backlog || replica->keeps_due) {
        pace->owed_keys = 0;
        return 0;
    }
    uint64_t count = min_u64(pace->owed_keys / ENTRY_KEYS, ENTRIES_MAX);
    pace->owed_keys -= count * ENTRY_KEYS;
    if (replica->applied_index >= pace->last_index) {
        count = min_u64(count + replica->pace->commit.min_us / COMMIT_US_PER_ENTRY, ENTRIES_MAX);
    }
    return (uint32_t)count;
}

bool expiry_pace_holds_writes(const struct replica *replica)
{
    return replica->expiry->owed_keys >= ENTRY_KEYS;
}
