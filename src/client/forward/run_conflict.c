/* run_conflict.c -- how the next try avoids the lock or the change that a run has met. */
#include "client/forward/forward_internal.h"

#include "client/forward/forward_joint.h"
#include "client/forward/run_pop.h"

enum {
    /* Early queueing would make every other user of a hot key queue too. */
    QUEUE_AFTER_MS = 100,
    VALIDATED_TRIES = 2,
    LOCKED_TRIES = 3,
    /* Later ones wait a little, or their refusals would fill a fast log. */
    PROMPT_TRIES = 8,
    /* After a refusal, large writes to its slot queue at once for this multiple of the time
     * lost. */
    BUSY_FACTOR = 16,
    BUSY_MS_MAX = 4000,
};

static bool has_met_shared(const struct run *run)
{
    return (run->reported.met.bits & CALL_MET_SHARED) != 0;
}

static bool has_tried_long(const struct run *run)
{
    return replica_now_ms(run->replica) - run_tries(run)->since_ms >= QUEUE_AFTER_MS;
}

/* False: that lock's home cannot be used. */
static bool adopt_home(const struct run *run, struct forward_tries *tries)
{
    tries->has_home = run->reported.met.home < LIMIT_SHARDS &&
                      joint_can_decide(run->replica, run->reported.met.home);
    tries->home = run->reported.met.home;
    return tries->has_home;
}

/* Makes the next try queue for a lock, if possible a shared one. Exclusive locks would serve the
 * waiting commands one at a time. A shared lock on its home shard also refuses no later command, so
 * the queue drains once the transactions that caused it have ended. */
static void queue_on_shard(const struct run *run, uint32_t shard)
{
    struct forward_tries *tries = run_tries(run);
    tries->must_queue = true;
    tries->must_share |= run->may_share;
    tries->has_home = shard < LIMIT_SHARDS;
    tries->home = shard;
}

/* Each refused try writes the whole command to the Raft log. A queued write is logged once. */
static bool is_large_write(const struct run *run)
{
    return run->may_share && !run->is_read && run->session->routing != FORWARD_UNORDERED &&
           forward_item_at(run->session->forwarding, 0)->bytes > BACKPRESSURE_EXEMPT_BYTES;
}

static void note_busy_slot(const struct run *run)
{
    struct busy_slot *busy =
        &run->session->executor->forwarder->busy_slots[run->reported.met.slot % FORWARD_HABITS];
    const uint64_t now_ms = replica_now_ms(run->replica);
    const uint64_t lost_ms = now_ms - run_tries(run)->since_ms;
    *busy = (struct busy_slot){run->reported.met.slot,
                               now_ms + min_u64(BUSY_FACTOR * lost_ms, BUSY_MS_MAX)};
}

void run_expect_conflict(const struct run *run, struct slice claims)
{
    if (run_tries(run)->count > 1 || !is_large_write(run)) {
        return;
    }
    for (size_t at = 0; at < claims.size; at += CLAIM_BYTES) {
        const uint32_t slot = claim_slot(bytes_read_u32(claims.bytes + at));
        const struct busy_slot *busy =
            &run->session->executor->forwarder->busy_slots[slot % FORWARD_HABITS];
        if (busy->slot == slot && replica_now_ms(run->replica) < busy->until_ms) {
            queue_on_shard(run, calls_find_owner(run->replica, slot));
        }
    }
}

/* Commands of one shard could keep a key locked for ever by joining each other. */
static void follow_direct(const struct run *run, struct forward_tries *tries)
{
    if (has_met_shared(run) && !run->may_share) {
        tries->must_queue = true;
    } else if (has_met_shared(run) && run->needs_own_home) {
        /* The run cannot join the lock that it met. It queues for a new shared lock, together with
         * the other waiting runs. */
        tries->must_queue = tries->must_share = true;
    } else if (has_met_shared(run) && (run->reported.met.bits & CALL_MET_JOINERS) == 0 &&
               adopt_home(run, tries)) {
        tries->must_share = true;
    } else if (is_large_write(run)) {
        note_busy_slot(run);
        queue_on_shard(run, run->refusing_shard);
    } else if (has_tried_long(run) || (run->reported.met.bits & CALL_MET_POPS) != 0) {
        queue_on_shard(run, run->refusing_shard);
    }
}

/* Workers whose keys are in one shard take locks only because they have met a lock. If they queued
 * for each other's locks, the keys would stay locked for as long as the load lasts. */
static bool lets_queue_drain(const struct run *run)
{
    const uint64_t timeout_ms = replica_options(run->replica)->request_timeout_ms;
    return run->form == RUN_DIRECT && !run->may_share &&
           run_pop_covers(forward_item_at(run->session->forwarding, 0)->command) &&
           run->reported.met.bits == CALL_MET_JOINERS &&
           replica_now_ms(run->replica) < run_tries(run)->since_ms + 2 * timeout_ms;
}

/* A higher home is not adopted, so that all origins come to agree on the lowest one. */
static void follow_shared(const struct run *run, struct forward_tries *tries)
{
    tries->must_queue |= ++tries->conflicts >= LOCKED_TRIES ||
                         (has_tried_long(run) && !has_met_shared(run)) ||
                         (has_met_shared(run) &&
                          (run->reported.met.home > run->merged.home || !adopt_home(run, tries)));
}

static void follow_exclusive(const struct run *run, struct forward_tries *tries)
{
    struct forwarding *forwarding = run->session->forwarding;
    /* A script holds its keys for several commits, so another prompt try would be refused too. */
    const uint32_t tries_max = run->form == RUN_VALIDATED              ? VALIDATED_TRIES
                               : run_is_lent(run) || run_is_sweep(run) ? 1
                                                                       : LOCKED_TRIES;
    if (run->is_pipeline && !run->has_rounds && !run->queues) {
        forwarding->run_limit = run->items_count / 2;
    } else if (run->is_pipeline && run_is_lent(run) &&
               !run->lent.has_spanning) { /* it needs no locks */
        forwarding->lent_limit = run->items_count / 2;
        tries->must_queue = false;
    } else if (++tries->conflicts < tries_max && !has_met_shared(run)) {
        return;
    } else if (run->may_share && run->form == RUN_VALIDATED) {
        tries->must_share = true;
        tries->conflicts = 0;
        (void)(has_met_shared(run) && adopt_home(run, tries));
    } else {
        tries->must_queue = true;
    }
}

static uint64_t find_backoff_ms(const struct run *run)
{
    return min_u64((replica_now_ms(run->replica) - run_tries(run)->since_ms) / 2 + 1,
                   QUEUE_AFTER_MS);
}

uint64_t run_note_conflict(const struct run *run)
{
    struct forward_tries *tries = &run->session->forwarding->tries;
    const bool will_sweep = run_is_pop(run) && run_pop_note_conflict(run);
    if (will_sweep && run->refusal == CALL_STALE && run->is_read) { /* No lock has held it up. */
        forward_restart_timeout(run->session->forwarding, replica_now_ms(run->replica));
    }
    if (run_is_pop(run) && run_pop_avoids_queue(run)) {
        return run->is_read && run->refusal == CALL_LOCKED ? find_backoff_ms(run) : 0;
    }
    if (run_is_pop(run) && run_pop_awaits_gap(run)) {
        tries->needs_locks = false;
        return find_backoff_ms(run);
    }
    if (will_sweep && run->refusal == CALL_STALE) { /* Locks that queue are taken one by one. */
        tries->needs_locks = true;
        return 0;
    }
    if (lets_queue_drain(run)) {
        forward_restart_timeout(run->session->forwarding, replica_now_ms(run->replica));
        return find_backoff_ms(run);
    }
    if (run->items_count > 1 && (run->reported.met.bits & CALL_MET_OLD) != 0) {
        tries->has_old_slot = true; /* the commands before that key need not wait for it */
        tries->old_slot = run->reported.met.slot;
        tries->must_queue = false;
    } else if (run->items_count > 1 && run->queues && run->has_rounds && tries->restarts == 0) {
        tries->must_queue = false; /* a refusal will tell which key it has waited for */
    } else if (run->form == RUN_DIRECT) {
        follow_direct(run, tries);
    } else if (run->form == RUN_SHARED) {
        follow_shared(run, tries);
    } else {
        follow_exclusive(run, tries);
    }
    const bool would_spin = !run_is_logged(run) && run->form != RUN_LOCKED &&
                            run->refusal != CALL_STALE && !tries->must_share;
    return !tries->must_queue && (would_spin || tries->count >= PROMPT_TRIES);
}
