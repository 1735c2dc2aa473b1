/* commit_time.c -- see commit_time.h. */
#include "replica/write/commit_time.h"

#include "base/min_max.h"
#include "replica/replica_internal.h"

/* A very slow disk takes this long for the fixed part of a window, which is 1 MB a second. */
enum { SLOWEST_WINDOW_MS = 256 };

static void end_measurement(const struct replica *replica, struct commit_time *time)
{
    const uint64_t took_ms = replica->now_ms - time->begun_ms;
    const uint64_t lower_ms = minus_u64(took_ms, time->ahead_bytes * SLOWEST_WINDOW_MS /
                                                     replica->options.write_window_bytes);
    /* Two entries must agree on a rise, so that a single stall causes none. */
    const uint64_t raised_ms = max_u64(time->ms, min_u64(lower_ms, time->lower_ms));
    time->ms = min_u64(raised_ms, took_ms);
    time->lower_ms = lower_ms;
    time->index = 0;
}

void commit_time_note_step(struct replica *replica, const struct raft_persist *persist)
{
    struct commit_time *time = replica->commit_time;
    const struct raft_status *status = &replica->status;
    /* A follower may learn of a commit only from the next heartbeat, so it times just its flush. */
    if (time->index != 0 && status->persisted_index >= time->index &&
        (status->role != RAFT_LEADER || status->commit_index >= time->index)) {
        end_measurement(replica, time);
    }
    for (uint32_t i = 0; i < persist->entries_count; i++) {
        time->later_bytes += raft_entry_bytes(&persist->entries[i]);
    }
    if (persist->entries_count > 0 && (time->index == 0 || persist->truncate_from != 0)) {
        time->index = status->last_index;
        time->begun_ms = replica->now_ms;
        time->ahead_bytes = time->later_bytes;
        time->later_bytes = 0;
    }
}
