/* log_debt.c -- see log_debt.h. */
#include "replica/resources/log_debt.h"

#include "base/min_max.h"
#include "kv/keyspace/keyspace_cost.h"
#include "replica/quarantine/skips.h"
#include "replica/replica_internal.h"
#include "replica/resources/cold_limit.h"
#include "replica/resources/disk_stall.h"
#include "replica/resources/memory_guard.h"
#include "replica/snapshot/snapshot.h"
#include "replica/time/patience.h"

enum {
    /* The budget is at least this part of the node's memory, however large the data is. */
    BUDGET_MIN_DIVISOR = 8,
    /* While the data could grow by less than the first part of the memory, it is the second. */
    TIGHT_DIVISOR = 24,
    TIGHT_BUDGET_DIVISOR = 16,
    WAITING_DIVISOR = 4,
    /* With maxdata, the budget is at most half of the memory limit, or this. */
    COLD_BUDGET_MIN = 64 * 1024 * 1024,
    /* Of a long string: one that the snapshot writes, one that a merge reads, and the old value by
     * which a single write can exceed the budget. */
    STRING_COPIES = 3,
    /* The unsaved log may take this part of the free disk space, and at least the minimum. */
    DISK_DIVISOR = 3,
    DISK_BUDGET_MIN = 2 * 1024 * 1024,
    /* Writes wait for a slow snapshot well before a low disk refuses scripts and messages. */
    LOW_DISK_DIVISOR = 4 * DISK_CRITICAL_DIVISOR,
    LOW_DISK_BUDGET = 8 * 1024 * 1024, /* for deletions */
    /* The log size at which a save is behind, in quarters of the snapshot interval. A save begins
     * at 4 quarters at the latest, and speeds up from 6. */
    OVERLONG_QUARTERS = 7,
};

static uint64_t bytes_at(const struct replica *replica, uint64_t index)
{
    return snapshot_entry_bytes(raft_entry_at(replica->raft, index));
}

/* Committed entries never change, so each is added once and taken away once. */
static void count_waiting(struct replica *replica)
{
    struct log_debt *debt = replica->debt;
    uint64_t before_first = replica->status.first_index - 1;
    uint64_t done = replica->applied_index < replica->status.persisted_index
                        ? replica->applied_index
                        : replica->status.persisted_index;
    done = done > before_first ? done : before_first;
    if (done >= debt->waiting_to || debt->waiting_from < before_first) {
        debt->waiting_from = debt->waiting_to = done;
        debt->waiting_bytes = 0;
    }
    while (debt->waiting_from < done) {
        debt->waiting_bytes -= bytes_at(replica, ++debt->waiting_from);
    }
    while (debt->waiting_to < replica->commit_index) {
        debt->waiting_bytes += bytes_at(replica, ++debt->waiting_to);
    }
}

static uint64_t budget_bytes(const struct replica *replica)
{
    uint64_t node_bytes = replica->options.snapshot.node_bytes;
    uint64_t data_bytes = memory_guard_of(replica)->resident_bytes;
    uint64_t available_bytes = replica->self_info.memory.available_bytes;
    if (available_bytes != 0 && available_bytes < data_bytes + node_bytes / TIGHT_DIVISOR) {
        return node_bytes / TIGHT_BUDGET_DIVISOR;
    }
    uint64_t taken_bytes =
        data_bytes + STRING_COPIES * keyspace_longest_string_bytes(replica->keyspace);
    uint64_t bytes = taken_bytes < node_bytes ? (node_bytes - taken_bytes) / 2 : 0;
    return bytes > node_bytes / BUDGET_MIN_DIVISOR ? bytes : node_bytes / BUDGET_MIN_DIVISOR;
}

static uint64_t disk_budget_bytes(const struct replica *replica)
{
    const struct schedule_resources *resources = &replica->save->schedule.resources;
    if (resources->memory_bytes == 0) {
        return UINT64_MAX; /* The disk was not measured yet. */
    }
    /* A low disk gets a smaller budget. Deletions keep all of LOW_DISK_BUDGET if the disk would
     * have no more than that left when it becomes critical. */
    const uint64_t free_bytes = replica->receive->space.free_bytes;
    if (replica->self_info.is_disk_low &&
        free_bytes > LOW_DISK_BUDGET * DISK_CRITICAL_DIVISOR / (DISK_CRITICAL_DIVISOR - 1) &&
        free_bytes / LOW_DISK_DIVISOR < LOW_DISK_BUDGET) {
        return free_bytes / LOW_DISK_DIVISOR;
    }
    return max_u64(resources->disk_free_bytes / DISK_DIVISOR,
                   replica->self_info.is_disk_low ? LOW_DISK_BUDGET : DISK_BUDGET_MIN);
}

static uint64_t debt_bytes(const struct replica *replica)
{
    const struct snapshot_save *save = replica->save;
    return replica->debt->waiting_bytes + (save->log_bytes - save->saved_log_bytes) +
           keyspace_snapshot_memory(replica->keyspace) +
           (save->phase == SAVE_IDLE ? 0 : save->leaving_bytes);
}

/* Waiting does not help a save that has failed for lack of space. */
static bool has_begun_save(const struct replica *replica)
{
    return replica->save->phase != SAVE_IDLE && !replica->save->has_failed;
}

/* A suspended script stops the snapshot, and may need further entries to end. */
static bool is_saving(const struct replica *replica)
{
    return has_begun_save(replica) && !replica_is_paused(replica) &&
           !snapshot_receive_holds_apply(replica);
}

/* Whether the waiting entries become fewer without any further entry. */
static bool is_working_off(const struct replica *replica)
{
    if (replica->status.persisted_index < replica->applied_index) {
        return true;
    }
    if (snapshot_receive_holds_apply(replica)) {
        return snapshot_receive_is_advancing(replica);
    }
    return !replica_waits_for_log(replica) && replica->patience->held_from == 0 &&
           replica->applied_index < skips_last_to_apply(replica);
}

void log_debt_turn(struct replica *replica)
{
    struct log_debt *debt = replica->debt;
    debt->wants_snapshot = cold_limit_wants_snapshot(replica);
    if (replica->options.snapshot.node_bytes == 0) {
        return;
    }
    count_waiting(replica);
    uint64_t budget = budget_bytes(replica);
    if (cold_limit_maxdata(replica) != 0 && replica->cold->is_on) {
        budget = min_u64(budget, max_u64(replica->cold->memory_bytes_max / 2, COLD_BUDGET_MIN));
    }
    const bool is_much_waiting = debt->waiting_bytes > budget / WAITING_DIVISOR;
    uint64_t bytes = debt_bytes(replica);
    const uint64_t with_disk = min_u64(budget, disk_budget_bytes(replica));
    debt->wants_snapshot |= bytes > with_disk / 2;
    if (!replica->self_info.is_disk_low) {
        debt->low_log_bytes = replica->save->log_bytes;
    }
    const uint64_t earlier_bytes =
        replica->self_info.is_disk_low
            ? minus_u64(debt->low_log_bytes, replica->save->saved_log_bytes)
            : 0;
    uint64_t limit = budget;
    /* A follower with a full disk keeps entries in memory, so that it can serve reads. */
    if (!replica->self_info.is_disk_low || replica->status.role == RAFT_LEADER) {
        limit = min_u64(budget, with_disk + earlier_bytes);
        budget = with_disk;
    }
    debt->wants_throttle = bytes > budget / 4 * 3 && is_saving(replica);
    /* Followers can commit without the leader's disk, but the entries wait for it in memory. */
    bool is_disk_behind =
        is_much_waiting && replica->status.persisted_index < replica->applied_index;
    debt->holds_writes = is_disk_behind || (bytes > limit && is_saving(replica));
    debt->holds_appends = debt->holds_writes || (is_much_waiting && is_working_off(replica)) ||
                          snapshot_space_holds_appends(replica);
}

/* Writes wait for a save that is behind, but must time out if it hangs. */
bool log_debt_is_save_advancing(const struct replica *replica)
{
    return has_begun_save(replica) &&
           max_u64(replica->stall->snapshot.waited_ms, replica->stall->log.waited_ms) <
               replica->options.request_timeout_ms / 2;
}

bool log_debt_is_save_behind(const struct replica *replica)
{
    const struct snapshot_save *save = replica->save;
    const struct replica_snapshot_options *options = &replica->options.snapshot;
    if (!log_debt_is_save_advancing(replica)) {
        return false;
    }
    const uint64_t overlong_bytes =
        schedule_running_bytes(&save->schedule, options) / 4 * OVERLONG_QUARTERS;
    return save->log_bytes - save->saved_log_bytes >
               max_u64(overlong_bytes, options->throttle_bytes) ||
           replica->debt->wants_throttle || cold_limit_wants_throttle(replica);
}

bool log_debt_wants_space(const struct replica *replica)
{
    const struct snapshot_save *save = replica->save;
    const struct schedule_resources *resources = &save->schedule.resources;
    const uint64_t deleted_bytes =
        minus_u64(save->begun_data_bytes, keyspace_data_bytes(replica->keyspace));
    const bool gains_much =
        resources->memory_bytes != 0 && deleted_bytes > resources->disk_free_bytes / 2;
    if (!(replica->self_info.is_disk_low || gains_much) ||
        replica->now_ms < save->begun_ms + SCHEDULE_SHRUNK_MS) {
        return false;
    }
    struct keyspace_stats stats;
    keyspace_get_stats(replica->keyspace, &stats);
    return stats.mutations != save->saved_mutations;
}

bool log_debt_ignores(const struct replica *replica, const struct raft_message *message)
{
    return replica->debt->holds_appends && message->type == RAFT_MESSAGE_APPEND &&
           message->from == replica->status.leader && message->term == replica->status.term;
}
