/* catch_up.c -- see catch_up.h. */
#include "replica/snapshot/catch_up.h"

#include "base/min_max.h"
#include "replica/members/lag.h"
#include "replica/members/node_info.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"
#include "replica/time/round_trips.h"

enum {
    TRIAL_MS = 5000,
    TRIAL_DOUBLINGS_MAX = 3,
    /* The bytes that a member must store during a trial, as a percentage of the log's growth. An
     * equally fast disk reaches 133 if the leader rests between flushes, and 100 otherwise. */
    GAINING_PERCENT = 110,
    FOLLOWING_PERCENT = 97,
    APPLY_TRIAL_MS = 10 * 1000,
    ABSENCE_MS_MAX = 60 * 1000,
    LAG_ERROR_MS = 500,        /* Members measure their lag at this interval. */
    OFFER_MS = 1000,           /* An idle member accepts a snapshot within this time. */
    TRANSFER_MS_MIN = 5000,    /* The rate assumes that a transfer takes at least this long. */
    SLOW_START_MS = 10 * 1000, /* A replay begins while the member frees its old state. */
    RETRY_FACTOR = 16,
    /* The leader forgets the failures of a member that has not lagged for this long. */
    CALM_MS = 15 * 1000,
};

static struct catch_up_mark mark_at(const struct replica *replica, uint64_t member_bytes)
{
    return (struct catch_up_mark){replica->now_ms, member_bytes, replica->save->log_bytes};
}

static bool reaches_percent(struct catch_up_mark from, struct catch_up_mark to, uint64_t percent)
{
    return minus_u64(to.member_bytes, from.member_bytes) * 100 >=
           (to.log_bytes - from.log_bytes) * percent;
}

/* ---- Rests ---- */

/* A trial measures a member's speed. It begins and ends when the member advances, because a slow
 * disk advances in large steps. */
static void run_trial(const struct replica *replica, struct log_hold *hold)
{
    struct catch_up *state = &hold->catch_up;
    const struct catch_up_mark now = mark_at(replica, hold->after.bytes);
    const uint32_t doublings =
        state->gets_rests ? 0 : min_u32(state->failed_trials, TRIAL_DOUBLINGS_MAX);
    if (state->trial.at_ms == 0) {
        state->gets_rests |= state->failed_trials == 0;
        state->trial = now;
    } else if (now.at_ms >= state->trial.at_ms + ((uint64_t)TRIAL_MS << doublings)) {
        const bool has_passed = reaches_percent(
            state->trial, now, state->gets_rests ? GAINING_PERCENT : FOLLOWING_PERCENT);
        state->failed_trials += state->gets_rests && !has_passed;
        state->gets_rests = has_passed;
        state->trial = now;
    }
}

static bool wants_rests(const struct replica *replica, struct log_hold *hold, bool lags)
{
    struct catch_up *state = &hold->catch_up;
    if (!hold->is_heard || hold->stage == HOLD_NONE || hold->stage == HOLD_TRANSFER ||
        replica->now_ms >= state->lagged_ms + TRIAL_MS) {
        state->trial.at_ms = 0;
    } else if (lags && hold->after.bytes > state->stored_bytes) {
        run_trial(replica, hold);
    }
    state->stored_bytes = hold->after.bytes;
    return lags && state->gets_rests && state->trial.at_ms != 0 &&
           replica->now_ms < state->trial.at_ms + 2 * TRIAL_MS;
}

/* An equal member keeps its lag until it reaches the entries that were written with rests, and then
 * gains a third of a second each second. The margin allows for its merges. */
static bool is_gaining(const struct apply_trial *trial, uint64_t lag_ms, uint64_t elapsed_ms)
{
    return lag_ms + elapsed_ms * (GAINING_PERCENT - 100) / 100 <= trial->lag_ms * 3 / 2 + TRIAL_MS;
}

static void run_apply_trial(struct apply_trial *trial, uint64_t lag_ms, uint64_t now_ms)
{
    const uint64_t elapsed_ms = now_ms - trial->begun_ms;
    if (trial->begun_ms == 0) {
        /* A member that has restarted reports only the lag since its start. */
        if (trial->in_step_ms != 0 && !trial->needs_proof) {
            lag_ms = max_u64(lag_ms, min_u64(now_ms - trial->in_step_ms, ABSENCE_MS_MAX));
        }
    } else if (!trial->needs_proof) {
        trial->rested_ms = now_ms;
        if (is_gaining(trial, lag_ms, elapsed_ms)) {
            return;
        }
        trial->needs_proof = true;
    } else if (now_ms > trial->rested_ms + lag_ms) { /* It is applying the full load. */
        if (elapsed_ms < max_u64(APPLY_TRIAL_MS, trial->lag_ms / 2)) {
            return;
        }
        trial->needs_proof =
            lag_ms > trial->lag_ms + LAG_ERROR_MS + elapsed_ms * (100 - FOLLOWING_PERCENT) / 100;
    }
    trial->begun_ms = now_ms;
    trial->lag_ms = lag_ms;
}

static bool wants_work_rests(const struct replica *replica, struct log_hold *hold)
{
    struct apply_trial *trial = &hold->apply_trial;
    const struct peer_node_info *info = replica_peer_info(replica, hold->member);
    if (!hold->is_heard || info == NULL) {
        *trial =
            (struct apply_trial){.in_step_ms = trial->in_step_ms, .absent_ms = replica->now_ms};
    } else if (hold->stage == HOLD_NONE || hold->stage == HOLD_TRANSFER) {
        *trial =
            (struct apply_trial){.in_step_ms = replica->now_ms, .needs_proof = trial->needs_proof};
    } else if (info->is_behind || (trial->begun_ms != 0 && info->lag_ms > 2 * LAG_ERROR_MS)) {
        run_apply_trial(trial, info->lag_ms, replica->now_ms);
        return !trial->needs_proof;
    } else if (replica->now_ms >= trial->absent_ms + TRIAL_MS) {
        /* A member that falls behind without an absence is probably too slow. */
        *trial = (struct apply_trial){.in_step_ms = replica->now_ms, .needs_proof = true};
    }
    return false;
}

/* ---- The rate limit ---- */

static void watch_offer(const struct replica *replica, struct log_hold *hold)
{
    struct catch_up *state = &hold->catch_up;
    const struct snapshot_receiver *receiver = snapshot_send_receiver(replica->send, hold->member);
    if (receiver == NULL || receiver->offered_ms == 0 || receiver->asked_ms != 0) {
        state->offered_ms = 0;
    } else if (state->offered_ms < hold->transfer_ms || replica->send->phase != COPY_READY) {
        state->offered_ms = replica->now_ms;
    }
}

/* The duration of a transfer is unknown. At this rate the remaining budget shrinks with the square
 * root of the elapsed time, so it lasts for any duration. The last quarter is a reserve for the
 * writes that the throttle must let through. */
static void limit_rate(const struct replica *replica, struct log_hold *hold,
                       struct catch_up_pace *pace)
{
    struct catch_up *state = &hold->catch_up;
    const uint64_t quarter = hold->budget_bytes / 4;
    const uint64_t lag_bytes = replica->save->log_bytes - hold->after.bytes;
    if (hold->stage == HOLD_NONE || hold->stage == HOLD_TRANSFER) {
        state->replay_ms = replica->now_ms;
    }
    if (lag_bytes < quarter && replica->now_ms >= state->replay_ms + SLOW_START_MS) {
        state->gets_limit = false; /* From here on, the member must keep up with the full load. */
    }
    if (!state->gets_limit || lag_bytes < quarter || hold->stage == HOLD_NONE ||
        hold->stage == HOLD_FOLLOWING || !hold->is_heard ||
        !log_retention_has_asked_lately(replica, hold)) {
        return;
    }
    const uint64_t elapsed_ms = replica->now_ms - hold->transfer_ms + TRANSFER_MS_MIN;
    const uint64_t rate = 1 + minus_u64(3 * quarter, lag_bytes) * 1000 / (2 * elapsed_ms);
    pace->write_rate = pace->write_rate == 0 ? rate : min_u64(pace->write_rate, rate);
    state->limited_ms += replica->now_ms - max_u64(state->reviewed_ms, hold->transfer_ms);
    state->retry_ms = replica->now_ms + RETRY_FACTOR * state->limited_ms;
}

/* A member ignores offers while it loads an outdated snapshot. Its attempt should begin afterwards
 * with a recent snapshot, and so with most of the budget. */
static bool wants_newer_copy(const struct replica *replica, const struct log_hold *hold)
{
    const struct catch_up *state = &hold->catch_up;
    return hold->stage == HOLD_TRANSFER && state->gets_limit && state->offered_ms != 0 &&
           replica->now_ms >= state->offered_ms + OFFER_MS + round_trips_allowance_ms(replica) &&
           hold->after.index < replica->save->retention.covered_index &&
           replica->save->log_bytes - hold->after.bytes > hold->budget_bytes / 4;
}

static void note_overrun(const struct replica *replica, struct log_hold *hold)
{
    struct catch_up *state = &hold->catch_up;
    state->has_overrun = false;
    /* A member that has stopped during an attempt has not shown that it is too slow. */
    state->gets_limit =
        (state->gets_limit && !hold->is_heard) || replica->now_ms >= state->retry_ms;
}

static void review(const struct replica *replica, struct log_hold *hold, struct catch_up_pace *pace)
{
    struct catch_up *state = &hold->catch_up;
    if (replica_member_role(replica, hold->member) == RAFT_LEARNER) {
        *state = (struct catch_up){0};
        return;
    }
    const bool lags =
        hold->after.index < replica->applied_index && lag_is_member_lagging(replica, hold->member);
    if (!lags && hold->stage == HOLD_FOLLOWING && replica->now_ms >= state->lagged_ms + CALM_MS) {
        *state = (struct catch_up){0};
    }
    if (state->has_overrun) {
        note_overrun(replica, hold);
    }
    watch_offer(replica, hold);
    limit_rate(replica, hold, pace);
    state->wants_newer_copy = wants_newer_copy(replica, hold);
    pace->wants_rests |= wants_rests(replica, hold, lags);
    pace->wants_work_rests |= wants_work_rests(replica, hold);
    if (lags || hold->stage != HOLD_FOLLOWING) {
        state->lagged_ms = replica->now_ms;
    }
    state->reviewed_ms = replica->now_ms;
}

void catch_up_turn(struct replica *replica)
{
    struct log_retention *retention = &replica->save->retention;
    if (!retention->has_news) {
        return;
    }
    retention->has_news = false;
    retention->pace = (struct catch_up_pace){0};
    for (uint32_t i = 0; i < retention->holds_count && replica->status.role == RAFT_LEADER; i++) {
        review(replica, &retention->holds[i], &retention->pace);
    }
}
