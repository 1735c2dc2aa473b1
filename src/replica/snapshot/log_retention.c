/* log_retention.c -- see log_retention.h. */
#include "replica/snapshot/log_retention.h"

#include <inttypes.h>
#include <string.h>

#include "base/logger.h"
#include "base/min_max.h"
#include "kv/keyspace/keyspace_cost.h"
#include "replica/members/node_info.h"
#include "replica/replica_internal.h"
#include "replica/resources/cold_limit.h"
#include "replica/snapshot/snapshot.h"

enum {
    REVIEW_MS = 100,
    STALLED_FACTOR = 4,  /* of snapshot-log-bytes */
    HEADERS_DIVISOR = 4, /* of the memory that the node can spare for its log */
    /* Even a full disk keeps this much for a member that is a moment behind. */
    DISK_BUDGET_MIN = 16 * 1024 * 1024,
    /* The leader cannot see a member verify or load a state, and assumes at least this speed. */
    LOAD_BYTES_PER_MS = 1000,
    ASKED_MS = 60 * 1000,
};

/* ---- Positions and limits ---- */

static void seek(const struct replica *replica, struct log_position *position, uint64_t index)
{
    const struct log_position base = replica->save->retention.base;
    index = min_u64(max_u64(index, base.index), replica->applied_index);
    if (position->index <= base.index || index == base.index) {
        *position = base;
    }
    if (replica->applied_index - index < minus_u64(index, position->index)) {
        *position = (struct log_position){replica->applied_index, replica->save->log_bytes};
    }
    while (position->index < index) {
        position->bytes += snapshot_entry_bytes(raft_entry_at(replica->raft, ++position->index));
    }
    while (position->index > index) {
        position->bytes -= snapshot_entry_bytes(raft_entry_at(replica->raft, position->index--));
    }
}

static uint64_t bytes_after(const struct replica *replica, struct log_position position)
{
    return replica->save->log_bytes - position.bytes;
}

uint64_t log_retention_data_bytes(const struct replica *replica)
{
    return cold_limit_maxdata(replica) != 0 ? cold_limit_data_bytes(replica)
                                            : keyspace_data_bytes(replica->keyspace);
}

static uint64_t load_ms(const struct replica *replica)
{
    return log_retention_data_bytes(replica) / LOAD_BYTES_PER_MS;
}

static uint64_t stalled_bytes_max(const struct replica *replica)
{
    return replica->options.snapshot.log_bytes * STALLED_FACTOR;
}

/* The log leaves space for a merge, and a third of the rest for the next snapshots. */
static uint64_t disk_budget(const struct replica *replica)
{
    const uint64_t space = replica->save->schedule.resources.disk_free_bytes +
                           bytes_after(replica, replica->save->retention.base);
    const uint64_t spare = space - min_u64(log_retention_data_bytes(replica), space / 2);
    return max_u64(spare / 3 * 2, min_u64(stalled_bytes_max(replica), DISK_BUDGET_MIN));
}

static uint64_t memory_budget(const struct replica *replica, const struct log_hold *hold)
{
    const uint64_t entries = replica->applied_index - hold->after.index;
    const uint64_t entries_max = replica->save->schedule.resources.memory_bytes / HEADERS_DIVISOR /
                                 sizeof(struct raft_entry);
    return max_u64(bytes_after(replica, hold->after) / max_u64(entries, 1) * entries_max,
                   stalled_bytes_max(replica));
}

static uint64_t budget(const struct replica *replica, const struct log_hold *hold)
{
    if (replica->save->schedule.resources.memory_bytes == 0) { /* Nothing was measured yet. */
        return max_u64(stalled_bytes_max(replica), log_retention_data_bytes(replica));
    }
    return min_u64(disk_budget(replica), memory_budget(replica, hold));
}

static bool is_catching_up(const struct log_hold *hold)
{
    return hold->stage == HOLD_TRANSFER || hold->stage == HOLD_REPLAY;
}

bool log_retention_has_asked_lately(const struct replica *replica, const struct log_hold *hold)
{
    return hold->asked_ms != 0 && replica->now_ms < hold->asked_ms + ASKED_MS + load_ms(replica);
}

/* A member with a full disk may decline every offer. */
static bool has_expired(const struct replica *replica, const struct log_hold *hold)
{
    const struct peer_node_info *info = replica_peer_info(replica, hold->member);
    return (info != NULL && info->is_disk_low && !log_retention_has_asked_lately(replica, hold)) ||
           replica->now_ms >= hold->progress_ms + SNAPSHOT_PATIENCE_MS + load_ms(replica);
}

/* The lag up to which the log is worth keeping, however large the budget is. */
static uint64_t useful_bytes(const struct replica *replica, const struct log_hold *hold)
{
    const uint64_t least = hold->is_heard ? stalled_bytes_max(replica) : 0;
    const uint64_t data_bytes = log_retention_data_bytes(replica);
    if (has_expired(replica, hold)) {
        return least;
    }
    if (is_catching_up(hold)) {
        return 2 * hold->replay_bytes + max_u64(stalled_bytes_max(replica), data_bytes);
    }
    return replica->options.snapshot.trailing_bytes != 0
               ? least
               : max_u64(least, min_u64(hold->data_bytes, data_bytes));
}

/* ---- What each member needs ---- */

static void note_up_to_date(const struct replica *replica, struct log_hold *hold)
{
    hold->stage = HOLD_FOLLOWING;
    hold->progress_ms = replica->now_ms;
    hold->data_bytes = log_retention_data_bytes(replica);
}

static void follow_transfer(const struct replica *replica, struct log_hold *hold,
                            const struct snapshot_receiver *receiver)
{
    const uint64_t index = min_u64(snapshot_send_log_needed_from(replica), replica->save->index);
    /* Until it asks for this copy, the member may be loading that of an earlier leader. */
    const bool is_new_copy =
        index < hold->after.index || (index > hold->after.index && receiver->asked_ms != 0);
    if (hold->stage != HOLD_TRANSFER || is_new_copy) {
        hold->stage = HOLD_TRANSFER;
        hold->transfer_ms = hold->progress_ms = replica->now_ms;
        seek(replica, &hold->after, index);
    }
    hold->catch_up.wants_newer_copy &= receiver->asked_ms == 0;
    hold->replay_bytes = bytes_after(replica, hold->after);
    hold->asked_ms = max_u64(hold->asked_ms, receiver->asked_ms);
    hold->progress_ms = max_u64(hold->progress_ms, hold->asked_ms);
}

static void follow_log(const struct replica *replica, struct log_hold *hold, uint64_t match_index)
{
    const bool has_advanced = match_index > hold->after.index;
    seek(replica, &hold->after, match_index);
    const uint64_t lag_bytes = bytes_after(replica, hold->after);
    if (match_index >= replica->save->trailing.index ||
        lag_bytes <= replica->options.snapshot.log_bytes / 2) {
        note_up_to_date(replica, hold);
    } else if (hold->stage == HOLD_NONE) {
        hold->stage = HOLD_FOLLOWING;
    } else if (has_advanced) {
        hold->progress_ms = replica->now_ms;
        if (hold->stage == HOLD_TRANSFER ||
            (hold->stage == HOLD_FOLLOWING && lag_bytes > stalled_bytes_max(replica) / 2)) {
            hold->stage = HOLD_REPLAY;
            hold->replay_bytes = lag_bytes;
        }
    }
}

static void follow_member(const struct replica *replica, struct log_hold *hold,
                          const struct raft_progress *progress)
{
    const struct snapshot_receiver *receiver = snapshot_send_receiver(replica->send, hold->member);
    hold->is_heard = progress->recently_active;
    if (!hold->is_heard) {
        return;
    }
    if (receiver != NULL) {
        follow_transfer(replica, hold, receiver);
    } else if (progress->match_index >= max_u64(replica->save->retention.base.index, 1)) {
        follow_log(replica, hold, progress->match_index);
    } else if (progress->match_index == 0 && !is_catching_up(hold)) {
        hold->stage = HOLD_FOLLOWING; /* A new leader does not know yet what the member has. */
        seek(replica, &hold->after, 0);
    }
}

/* A follower does not know which member is catching up, so it holds the log for each of them. */
static void follow_leader(const struct replica *replica, struct log_hold *hold)
{
    const struct peer_node_info *leader = replica_peer_info(replica, replica->status.leader);
    hold->is_heard = false;
    hold->catch_up = (struct catch_up){0};
    hold->apply_trial = (struct apply_trial){0};
    if (replica->status.leader == RAFT_ID_NONE || leader == NULL) {
        return;
    }
    const bool is_up = replica_is_heard(replica, hold->member);
    if (is_up) {
        note_up_to_date(replica, hold);
    }
    /* The log after this node's own fetched snapshot is retained for this node itself. */
    const uint64_t fetched_index = replica->receive->snapshot.index;
    if (leader->retained_index > (fetched_index == 0 ? 0 : fetched_index + 1) &&
        hold->member != replica->status.leader) {
        hold->stage = HOLD_TRANSFER;
        seek(replica, &hold->after, leader->retained_index - 1);
        hold->replay_bytes = bytes_after(replica, hold->after);
    } else if (is_up) {
        seek(replica, &hold->after, replica->save->trailing.index);
    } else if (is_catching_up(hold)) {
        hold->stage = HOLD_NONE;
    }
}

static void follow_members(struct replica *replica)
{
    struct log_retention *retention = &replica->save->retention;
    const struct raft_configuration *configuration = replica_configuration(replica);
    struct raft_progress progress[LIMIT_MEMBERS];
    const uint32_t progress_count = raft_get_progress(replica->raft, progress, LIMIT_MEMBERS);
    struct log_hold holds[LIMIT_MEMBERS];
    uint32_t count = 0;
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        struct log_hold hold = {.member = configuration->members[i].id};
        if (hold.member == replica->self) {
            continue;
        }
        for (uint32_t j = 0; j < retention->holds_count; j++) {
            hold = retention->holds[j].member == hold.member ? retention->holds[j] : hold;
        }
        if (count < progress_count) { /* Both lists are in the order of IDs. */
            follow_member(replica, &hold, &progress[count]);
        } else {
            follow_leader(replica, &hold);
        }
        holds[count++] = hold;
    }
    memcpy(retention->holds, holds, count * sizeof(holds[0]));
    retention->holds_count = count;
}

/* ---- Decisions ---- */

static void note_overrun(const struct replica *replica, struct log_hold *hold)
{
    const uint64_t lag_bytes = bytes_after(replica, hold->after);
    const char *cause = "this node has no disk space for more. Enlarge its disk, or write less";
    if (!hold->is_heard || has_expired(replica, hold)) {
        cause = "that node makes no progress. Check its log and its disk";
    } else if (hold->stage == HOLD_REPLAY && lag_bytes > hold->replay_bytes) {
        cause = "that node is slower than the writes. Give it a faster disk or link, or write less";
    } else if (memory_budget(replica, hold) < disk_budget(replica)) {
        cause = "this node has no memory for more. Add memory, or write less";
    }
    hold->catch_up.has_overrun = true;
    logger_log(LOGGER_WARNING,
               "%s needs a new snapshot: the %" PRIu64
               " MB of Raft log that it lacks are dropped, because %s",
               replica_node_name(replica, hold->member), lag_bytes >> 20, cause);
}

static bool exceeds_limit(const struct replica *replica, const struct log_hold *hold)
{
    return hold->stage != HOLD_NONE && hold->after.index < replica->save->retention.covered_index &&
           bytes_after(replica, hold->after) >
               min_u64(useful_bytes(replica, hold), hold->budget_bytes);
}

/* Returns whether the first member has begun to catch up, or the last one has ended. */
static bool announce_retained(struct replica *replica, uint64_t index)
{
    const bool has_changed = (index == 0) != (replica->self_info.retained_index == 0);
    replica->self_info.retained_index = index;
    if (has_changed) {
        announce_to_all(replica);
    }
    return has_changed;
}

static void review(struct replica *replica, bool compacts)
{
    struct log_retention *retention = &replica->save->retention;
    uint64_t index = retention->covered_index;
    uint64_t retained_index = UINT64_MAX;
    retention->has_news = true;
    follow_members(replica);
    for (uint32_t i = 0; i < retention->holds_count; i++) {
        struct log_hold *hold = &retention->holds[i];
        hold->budget_bytes = budget(replica, hold);
        if (exceeds_limit(replica, hold)) {
            if (is_catching_up(hold) && replica->status.role == RAFT_LEADER) {
                note_overrun(replica, hold);
            }
            hold->stage = HOLD_NONE;
            compacts = true;
        } else if (hold->stage == HOLD_TRANSFER && hold->catch_up.wants_newer_copy) {
            hold->stage = HOLD_NONE;
            compacts = true;
        }
        if (hold->stage != HOLD_NONE) {
            index = min_u64(index, hold->after.index);
        }
        if (is_catching_up(hold)) {
            retained_index = min_u64(retained_index, hold->after.index + 1);
        }
    }
    retention->review_at_ms = replica->now_ms + REVIEW_MS;
    compacts |= announce_retained(replica, retained_index == UINT64_MAX ? 0 : retained_index);
    if ((compacts || index == retention->covered_index) && index > retention->base.index) {
        seek(replica, &retention->base, index);
        replica->save->compact_to = index;
    }
}

void log_retention_reset(struct replica *replica, uint64_t index)
{
    replica->save->retention = (struct log_retention){.base = {index, replica->save->log_bytes}};
}

void log_retention_compact(struct replica *replica, uint64_t index)
{
    replica->save->retention.covered_index = index;
    review(replica, true);
}

void log_retention_turn(struct replica *replica)
{
    /* The others must learn of a transfer before they compact their logs. */
    if (replica->now_ms >= replica->save->retention.review_at_ms || replica->send->is_awaited) {
        review(replica, false);
    }
}
