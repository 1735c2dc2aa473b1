/* run_clock.c -- see run_clock.h. */
#include "client/forward/run_clock.h"

#include "replica/resources/cold_limit.h"

/* Returns whether the answer has moved the run's time. */
static bool note_answer(struct run *run, struct share *share, const struct call_answer *answer)
{
    const bool is_later = answer->has_clock && answer->clock_ms > run->time_ms;
    if (answer->expiry_ms != 0 && (share->expiry_ms == 0 || answer->expiry_ms < share->expiry_ms)) {
        share->expiry_ms = answer->expiry_ms;
    }
    run->time_ms = is_later ? answer->clock_ms : run->time_ms;
    return is_later;
}

/* A shard whose clock is behind cannot have reached the run's time yet. */
static bool has_expired(const struct run *run, const struct share *share)
{
    return share->expiry_ms != 0 && share->expiry_ms <= run->time_ms &&
           share->expiry_ms <=
               (int64_t)replica_now_ms(run->replica) + calls_clock_offset(share->first).most_ms;
}

bool run_clock_needs_home(const struct run *run)
{
    const bool has_dry_runs = run->is_exec && cold_limit_maxdata(run->replica) != 0;
    bool reads_keys = false;
    for (uint32_t i = 1; i < run->shares_count; i++) {
        reads_keys |=
            buf_size(&run->shares[i]->watches) > 0 || (has_dry_runs && run->shares[i]->can_amplify);
    }
    return reads_keys;
}

bool run_clock_renew(struct run *run)
{
    const int64_t chosen_ms = run->time_ms;
    for (uint32_t i = 0; i < run->shares_count; i++) {
        if (run->shares[i]->first != NULL) {
            (void)note_answer(run, run->shares[i], calls_answer(run->shares[i]->first));
        }
    }
    if (chosen_ms != 0) { /* these are the answers to the renewals */
        run->time_ms = chosen_ms;
        return false;
    }
    for (uint32_t i = 0; i < run->shares_count; i++) {
        struct share *share = run->shares[i];
        if (has_expired(run, share)) {
            run->session->forwarding->fetched_bytes -= share->large.bytes.capacity;
            large_replies_clear(&share->large);
            share->expiry_ms = 0;
            share->renewed = share->first;
            run_lock(run, share);
        }
    }
    return run->awaited > 0;
}

bool run_clock_survives_round(struct run *run)
{
    bool has_moved = false;
    for (uint32_t i = 0; i < run->shares_count; i++) {
        struct share *share = run->shares[i];
        if (share->is_stepping) {
            has_moved |= note_answer(
                run, share, calls_answer(share->call == NULL ? share->first : share->call));
        }
    }
    for (uint32_t i = 0; i < run->shares_count && has_moved; i++) {
        if (has_expired(run, run->shares[i])) {
            return false;
        }
    }
    return true;
}

static bool has_clock(const struct share *share)
{
    return share->first != NULL && calls_answer(share->first)->has_clock;
}

void run_clock_add(const struct run *run, const struct share *share, struct call *call)
{
    const struct share *home = run->shares[0];
    const struct call_answer *decision = calls_answer(run->decision);
    if (run_is_sweep(run)) { /* It depends only on absent keys, which cannot expire. */
        return;
    }
    if (call->kind == CALL_LOCK) {
        call->flags |= CALL_HAS_CLOCK | (share->renewed == NULL ? 0 : CALL_HOLDS_LOCK);
        call->lock = share->renewed == NULL ? 0 : calls_number(share->renewed);
        call->time_ms = share->renewed == NULL ? 0 : run->time_ms;
    } else if (home->first == NULL && decision == NULL) {
        call->flags |= share == home || has_clock(share) ? CALL_HAS_CLOCK : 0;
    } else if (home->first == NULL) {
        call->time_ms = has_clock(share) ? decision->clock_ms : 0;
    } else if (has_clock(home) && has_clock(share) &&
               !run_is_lent(run)) { /* effects have their times */
        /* Whatever the skew, the keys that its LOCK has read must still be alive. */
        const bool is_capped = share->expiry_ms != 0 && share->expiry_ms <= run->time_ms;
        call->time_ms = is_capped ? share->expiry_ms - 1 : run->time_ms;
    }
}
