/* window_charge.c -- counts the bytes in flight in each window: see forward_window.h. */
#include "client/forward/forward_internal.h"

#include "replica/time/round_trips.h"

/* Runs may fill a window while they wait for a lock or a failed shard. After this time, one more
 * run begins as a probe. If it finishes first, the older runs no longer count against the
 * window. */
static uint64_t probe_interval_ms(const struct replica *replica)
{
    return replica_options(replica)->request_timeout_ms / 16;
}

static void note_fullness(struct forwarder *forwarder, struct shard_window *shard)
{
    forwarder->full_windows -= shard->is_full;
    shard->is_full = shard->window.bytes >= shard->window.bytes_max;
    forwarder->full_windows += shard->is_full;
}

void window_charge_begin(struct forwarder *forwarder, struct window_charge *charge)
{
    charge->of->window.bytes += charge->sample.bytes;
    charge->sample.total_bytes = charge->of->window.bytes;
    charge->of->charged_ms = max_u64(charge->of->charged_ms, charge->begun_ms);
    struct list *successor = &charge->of->charges; /* A run from another window may be older. */
    while (successor->previous != &charge->of->charges &&
           LIST_MEMBER(successor->previous, struct window_charge, link)->begun_ms >
               charge->begun_ms) {
        successor = successor->previous;
    }
    list_push_back(successor, &charge->link);
    note_fullness(forwarder, charge->of);
}

void window_charge_end(struct forwarder *forwarder, struct window_charge *charge)
{
    if (!list_is_empty(&charge->link)) {
        list_remove(&charge->link);
        charge->of->window.bytes -= charge->sample.bytes;
        note_fullness(forwarder, charge->of);
    }
}

static void end_charges_before(struct forwarder *forwarder, struct shard_window *shard,
                               uint64_t begun_ms)
{
    while (!list_is_empty(&shard->charges)) {
        struct window_charge *oldest = LIST_MEMBER(shard->charges.next, struct window_charge, link);
        if (oldest->begun_ms > begun_ms) {
            return;
        }
        window_charge_end(forwarder, oldest);
    }
}

static void time_run(const struct run *run, struct window_charge *charge)
{
    struct window_sample *sample = &charge->sample;
    sample->took_ms = replica_now_ms(run->replica) - charge->begun_ms;
    sample->distance_ms = round_trips_allowance_ms(run->replica);
    sample->commit_ms = 0;
    for (uint32_t i = 0; i < run->shares_count; i++) {
        const uint32_t shard = run->shares[i]->shard;
        const struct shard_status *status = shards_status(run->replica, shard);
        sample->commit_ms =
            max_u64(sample->commit_ms, calls_least_trip_ms(run->replica, shard) +
                                           (status == NULL ? 0 : status->commit_ms));
        sample->distance_ms += calls_round_trip_ms(run->replica, shard);
    }
    sample->commit_ms *= run->shares_count > 1 ? 2 : 1; /* A transaction commits its locks first. */
}

/* A write that queues for a lock waits for several commits of other transactions, however small the
 * window is. That time is discounted once a write has waited half of request-timeout for the
 * window, so that the window grows. If it grew earlier, the producers of a job queue would take
 * disk bandwidth from its workers. */
static struct window_sample discount_lock_wait(const struct run *run, struct window_sample sample)
{
    enum { AWAITED_COMMITS = 8 };
    const uint64_t late_ms = forward_item_at(run->session->forwarding, 0)->taken_ms +
                             replica_options(run->replica)->request_timeout_ms / 2;
    const bool shares_turn =
        run_is_lent(run) || (run->form == RUN_SHARED && run->shares_count == 1);
    if (run->queues && shares_turn && run_tries(run)->since_ms > late_ms) {
        sample.took_ms /= AWAITED_COMMITS;
    }
    return sample;
}

void window_charge_release(const struct run *run)
{
    struct forwarder *forwarder = run->session->executor->forwarder;
    struct forwarding *forwarding = run->session->forwarding;
    struct window_charge *charge = &forwarding->charge;
    if (charge->sample.bytes == 0) {
        return;
    }
    window_charge_end(forwarder, charge);
    if (forward_item_at(forwarding, 0)->state == REQUEST_RAN) {
        time_run(run, charge);
        write_window_adapt(&charge->of->window, run->replica,
                           discount_lock_wait(run, charge->sample));
        const uint64_t age_ms =
            max_u64(probe_interval_ms(run->replica), 2 * charge->sample.took_ms);
        note_fullness(forwarder, charge->of);
        end_charges_before(forwarder, charge->of, minus_u64(replica_now_ms(run->replica), age_ms));
        charge->of->is_failing = false;
    } else if (run->refusal == CALL_UNSENT ||
               replica_now_ms(run->replica) >= run_deadline_ms(run)) {
        charge->of->is_failing = true;
    }
    charge->sample.bytes = 0;
}

/* The probe interval grows with the oldest run's age, so that probes do not flood a slow shard. */
bool window_charge_may_begin(const struct replica *replica, const struct shard_window *shard)
{
    if (!shard->is_full) {
        return true;
    }
    const struct window_charge *oldest =
        LIST_MEMBER(shard->charges.next, struct window_charge, link);
    return replica_now_ms(replica) >= max_u64(shard->charged_ms, shard->window.progress_ms) +
                                          probe_interval_ms(replica) +
                                          (shard->charged_ms - oldest->begun_ms);
}
