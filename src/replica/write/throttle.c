/* throttle.c -- see throttle.h. */
#include "replica/write/throttle.h"

#include "base/min_max.h"
#include "replica/members/node_info.h"
#include "replica/replica_internal.h"
#include "replica/resources/cold_limit.h"
#include "replica/resources/log_debt.h"
#include "replica/snapshot/snapshot.h"

enum {
    RATE_DIVISOR = 4, /* The rate per second is snapshot-log-bytes divided by this. */
    WAIT_US = 500 * 1000,
    DELAY_US_MAX = 100 * 1000,
    TIMEOUT_DIVISOR = 8,
    IN_STEP_ENTRIES = 256,
    BULK_BYTES_MIN = 64 * 1024, /* Pauses for a snapshot shrink the write windows to about this. */
    SAVE_REST_FACTOR = 2,
    LAG_REST_DIVISOR = 3,
    APPLY_REST_US_MIN = 10 * 1000, /* Entries that are in flight would fill a shorter rest. */
};

bool throttle_awaits_save_of(const struct replica *replica, uint64_t member)
{
    const struct peer_node_info *info = replica_peer_info(replica, member);
    return info != NULL && info->is_save_behind &&
           (!info->is_behind || info->lag_ms <= replica->options.request_timeout_ms ||
            replica->save->retention.pace.wants_rests);
}

static bool is_follower_behind(const struct replica *replica)
{
    struct raft_progress rows[LIMIT_MEMBERS];
    uint32_t count = raft_get_progress(replica->raft, rows, LIMIT_MEMBERS);
    for (uint32_t i = 0; i < count; i++) {
        if (throttle_awaits_save_of(replica, rows[i].id) && rows[i].recently_active &&
            replica_member_role(replica, rows[i].id) != RAFT_LEARNER &&
            rows[i].match_index + IN_STEP_ENTRIES >= replica->commit_index) {
            return true;
        }
    }
    return false;
}

void throttle_turn(struct replica *replica)
{
    const bool is_behind = log_debt_is_save_behind(replica);
    if (is_behind != replica->self_info.is_save_behind) {
        replica->self_info.is_save_behind = is_behind;
        announce_to_all(replica);
    }
    replica->throttle->is_on =
        replica->status.role == RAFT_LEADER && (is_behind || is_follower_behind(replica));
}

/* The last entries' share of a wait that is spread over all queued writes. */
static uint64_t share_of_wait(const struct throttle *throttle, uint64_t wait)
{
    return throttle->cut_bytes * wait / max_u64(throttle->queued_bytes, 1);
}

/* A move learns only after the cut whether the entries have changed its slots. */
uint64_t throttle_deadline_ms(const struct replica *replica)
{
    const struct throttle *throttle = replica->throttle;
    const struct catch_up_pace *pace = &replica->save->retention.pace;
    const bool is_spacing =
        throttle->is_on || pace->write_rate != 0 || pace->wants_rests || pace->wants_work_rests;
    const uint64_t next_ms =
        max_u64(is_spacing ? throttle->next_us / 1000 : 0,
                throttle->cut_ms + share_of_wait(throttle, throttle->move_wait_ms));
    return next_ms > replica->now_ms ? next_ms : UINT64_MAX;
}

bool throttle_holds(const struct replica *replica)
{
    return throttle_deadline_ms(replica) != UINT64_MAX;
}

bool throttle_set_move_wait(struct replica *replica, uint64_t wait_ms)
{
    const bool was_holding = throttle_holds(replica);
    replica->throttle->move_wait_ms = wait_ms;
    return was_holding && !throttle_holds(replica);
}

static uint64_t timeout_us(const struct replica *replica)
{
    return (uint64_t)replica->options.request_timeout_ms * 1000;
}

/* The last entries' time at a rate, or less if the queued writes would wait beyond wait_us. */
static uint64_t delay_at_us(const struct throttle *throttle, uint64_t rate, uint64_t wait_us)
{
    return min_u64(throttle->cut_bytes * 1000000 / rate, share_of_wait(throttle, wait_us));
}

static uint64_t delay_for_saves_us(const struct replica *replica)
{
    const struct replica_snapshot_options *options = &replica->options.snapshot;
    const uint64_t rate = max_u64(options->log_bytes / RATE_DIVISOR, options->throttle_bytes);
    return min_u64(delay_at_us(replica->throttle, rate, WAIT_US), DELAY_US_MAX);
}

static uint64_t delay_for_transfer_us(const struct replica *replica)
{
    const uint64_t rate = replica->save->retention.pace.write_rate;
    const uint64_t wait_us = min_u64(timeout_us(replica) / TIMEOUT_DIVISOR, WAIT_US);
    return rate == 0 ? 0 : delay_at_us(replica->throttle, rate, wait_us);
}

void throttle_note_cut(struct replica *replica, uint64_t bytes)
{
    struct throttle *throttle = replica->throttle;
    throttle->cut_bytes = bytes;
    throttle->cut_ms = replica->now_ms;
    throttle->queued_bytes = max_u64(replica->batches.bytes + replica->inbox.bytes, bytes);
    const uint64_t saves_us = throttle->is_on ? delay_for_saves_us(replica) : 0;
    throttle->next_us = max_u64(throttle->next_us, replica->now_ms * 1000) +
                        max_u64(saves_us, delay_for_transfer_us(replica));
    throttle->delayed_us += saves_us;
}

void throttle_note_flush(struct replica *replica, uint64_t took_us)
{
    struct throttle *throttle = replica->throttle;
    if (throttle->cut_bytes < (throttle->is_on ? BULK_BYTES_MIN : LIMIT_ENTRY_BYTES_SOFT / 2) ||
        !(throttle->is_on || replica->save->retention.pace.wants_rests)) {
        return;
    }
    const uint64_t rest_us =
        throttle->is_on ? SAVE_REST_FACTOR * took_us : took_us / LAG_REST_DIVISOR;
    const uint64_t now_us = replica->now_ms * 1000;
    const uint64_t until_us = now_us + min_u64(rest_us, timeout_us(replica) / TIMEOUT_DIVISOR);
    if (throttle->is_on) {
        throttle->delayed_us += minus_u64(until_us, max_u64(throttle->next_us, now_us));
    }
    throttle->next_us = max_u64(throttle->next_us, until_us);
}

static void count_apply_time(struct replica *replica, bool was_busy)
{
    struct throttle *throttle = replica->throttle;
    if (!replica->save->retention.pace.wants_work_rests) {
        throttle->applied_us = throttle->apply_rest_us = 0;
        return;
    }
    const uint64_t now_us = replica_monotonic_us(replica);
    const uint64_t elapsed_us =
        throttle->applied_us == 0 ? 0 : minus_u64(now_us, throttle->applied_us);
    throttle->applied_us = now_us;
    throttle->apply_rest_us = was_busy
                                  ? min_u64(throttle->apply_rest_us + elapsed_us / LAG_REST_DIVISOR,
                                            timeout_us(replica) / TIMEOUT_DIVISOR)
                                  : minus_u64(throttle->apply_rest_us, elapsed_us);
}

void throttle_begin_apply(struct replica *replica)
{
    count_apply_time(replica, replica->throttle->is_applying);
}

void throttle_end_apply(struct replica *replica, bool has_advanced)
{
    struct throttle *throttle = replica->throttle;
    count_apply_time(replica, true);
    /* A wait for a snapshot does not count, because the snapshot takes its own rest. */
    throttle->is_applying =
        replica->applied_index < replica->commit_index && !cold_limit_holds_apply(replica);
    if (has_advanced && throttle->apply_rest_us >= APPLY_REST_US_MIN) {
        throttle->next_us =
            max_u64(throttle->next_us, throttle->applied_us + throttle->apply_rest_us);
    }
}
