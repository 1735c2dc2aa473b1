/* throttle.c -- see throttle.h. */
#include "replica/write/throttle.h"

#include "base/min_max.h"
#include "replica/members/node_info.h"
#include "replica/replica_internal.h"
#include "replica/resources/cold_limit.h"
#include "replica/resources/disk_stall.h"
#include "replica/resources/log_debt.h"
#include "replica/snapshot/snapshot.h"
#include "replica/write/write_times.h"

enum {
    /* Of the snapshot interval. A save begins at 4 quarters at the latest, and hurries from 6. */
    OVERLONG_QUARTERS = 7,
    RATE_QUARTERS = 1, /* of snapshot-log-bytes, a second */
    QUEUES_A_SECOND = 2,
    DELAY_US_MAX = 100 * 1000,
    TRANSFER_DELAY_US_MAX = 500 * 1000,
    TIMEOUT_DIVISOR = 8,
    IN_STEP_ENTRIES = 256,
    SAVE_REST_FACTOR = 2,
    LAG_REST_DIVISOR = 3,
    LAGGING_MS = 500,
};

static uint64_t quarters_bytes(const struct replica *replica, uint64_t whole, uint64_t quarters)
{
    const struct replica_snapshot_options *options = &replica->options.snapshot;
    uint64_t bytes = whole / 4 * quarters;
    return bytes > options->throttle_bytes ? bytes : options->throttle_bytes;
}

/* One that has failed, for want of room, is not helped by waiting. */
static bool is_save_behind(const struct replica *replica)
{
    const struct snapshot_save *save = replica->save;
    uint64_t interval_bytes = schedule_running_bytes(&save->schedule, &replica->options.snapshot);
    return save->phase != SAVE_IDLE && !save->has_failed &&
           save->log_bytes - save->saved_log_bytes >
               quarters_bytes(replica, interval_bytes, OVERLONG_QUARTERS);
}

static bool is_follower_behind(const struct replica *replica)
{
    struct raft_progress rows[LIMIT_MEMBERS];
    uint32_t count = raft_get_progress(replica->raft, rows, LIMIT_MEMBERS);
    for (uint32_t i = 0; i < count; i++) {
        const struct peer_node_info *info = replica_peer_info(replica, rows[i].id);
        if (info != NULL && info->is_save_behind && rows[i].recently_active &&
            replica_member_role(replica, rows[i].id) != RAFT_LEARNER &&
            rows[i].match_index + IN_STEP_ENTRIES >= replica->commit_index) {
            return true;
        }
    }
    return false;
}

void throttle_turn(struct replica *replica)
{
    /* Writes wait for a save that is behind, but must time out if it hangs. */
    const bool hangs = max_u64(replica->stall->snapshot.waited_ms, replica->stall->log.waited_ms) >=
                       replica->options.request_timeout_ms / 2;
    const bool is_behind =
        !hangs && (is_save_behind(replica) || replica->debt->wants_throttle ||
                   (cold_limit_holds_apply(replica) && replica->save->phase != SAVE_IDLE &&
                    !replica->save->has_failed));
    if (is_behind != replica->self_info.is_save_behind) {
        replica->self_info.is_save_behind = is_behind;
        announce_to_all(replica);
    }
    replica->throttle->is_on =
        replica->status.role == RAFT_LEADER &&
        (is_behind || is_follower_behind(replica) || replica->save->retention.write_rate != 0);
}

bool throttle_holds(const struct replica *replica)
{
    return (replica->throttle->is_on || replica->throttle->lagging_sum != 0) &&
           replica->throttle->next_us / 1000 > replica->now_ms;
}

static uint64_t delay_at_us(const struct replica *replica, uint64_t bytes, uint64_t rate)
{
    const uint64_t needed = (replica->batches.bytes + replica->inbox.bytes) * QUEUES_A_SECOND;
    return bytes * 1000000 / max_u64(needed, rate);
}

static uint64_t delay_for_saves_us(const struct replica *replica, uint64_t bytes)
{
    if (!replica->self_info.is_save_behind && !is_follower_behind(replica)) {
        return 0;
    }
    uint64_t rate = quarters_bytes(replica, replica->options.snapshot.log_bytes, RATE_QUARTERS);
    return min_u64(delay_at_us(replica, bytes, rate), DELAY_US_MAX);
}

static uint64_t delay_for_transfer_us(const struct replica *replica, uint64_t bytes)
{
    const uint64_t rate = replica->save->retention.write_rate;
    const uint64_t timeout_us = (uint64_t)replica->options.request_timeout_ms * 1000;
    const uint64_t us_max = min_u64(timeout_us / TIMEOUT_DIVISOR, TRANSFER_DELAY_US_MAX);
    return rate == 0 ? 0 : min_u64(delay_at_us(replica, bytes, rate), us_max);
}

void throttle_note_cut(struct replica *replica, uint64_t bytes)
{
    struct throttle *throttle = replica->throttle;
    throttle->cut_bytes = bytes;
    if (!throttle->is_on) {
        return;
    }
    const uint64_t delay_us =
        max_u64(delay_for_saves_us(replica, bytes), delay_for_transfer_us(replica, bytes));
    uint64_t now_us = replica->now_ms * 1000;
    throttle->next_us = (throttle->next_us > now_us ? throttle->next_us : now_us) + delay_us;
    throttle->delayed_us += delay_us;
}

uint64_t throttle_deadline_ms(const struct replica *replica)
{
    return throttle_holds(replica) ? replica->throttle->next_us / 1000 : UINT64_MAX;
}

/* Whether a voter lags, and is storing entries. */
static bool is_voter_catching_up(struct replica *replica)
{
    struct throttle *throttle = replica->throttle;
    struct raft_progress rows[LIMIT_MEMBERS];
    const uint32_t count = raft_get_progress(replica->raft, rows, LIMIT_MEMBERS);
    uint64_t sum = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (rows[i].recently_active && replica_member_role(replica, rows[i].id) == RAFT_VOTER &&
            write_times_committed_ago_ms(replica, rows[i].match_index + 1) > LAGGING_MS) {
            sum += rows[i].match_index;
        }
    }
    if (sum != throttle->lagging_sum) {
        throttle->lagging_sum = sum;
        throttle->lagging_ms = replica->now_ms;
    }
    return sum != 0 && replica->now_ms < throttle->lagging_ms + 2 * LAGGING_MS;
}

void throttle_note_flush(struct replica *replica, uint64_t took_us)
{
    struct throttle *throttle = replica->throttle;
    if (throttle->cut_bytes < LIMIT_ENTRY_BYTES_SOFT / 2 ||
        !(throttle->is_on || is_voter_catching_up(replica))) {
        return;
    }
    const uint64_t rest_us =
        throttle->is_on ? SAVE_REST_FACTOR * took_us : took_us / LAG_REST_DIVISOR;
    const uint64_t now_us = replica->now_ms * 1000;
    const uint64_t timeout_us = (uint64_t)replica->options.request_timeout_ms * 1000;
    const uint64_t until_us = now_us + min_u64(rest_us, timeout_us / TIMEOUT_DIVISOR);
    if (throttle->is_on) {
        throttle->delayed_us += minus_u64(until_us, max_u64(throttle->next_us, now_us));
    }
    throttle->next_us = max_u64(throttle->next_us, until_us);
}
