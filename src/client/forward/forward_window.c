/* forward_window.c -- see forward_window.h. */
#include "client/forward/forward_window.h"

#include "base/min_max.h"
#include "client/forward/forward_internal.h"
#include "command/command_slots.h"
#include "replica/lend/lend.h"
#include "replica/time/round_trips.h"

/* Runs may fill a window while they wait for a lock or a failed shard. After this time, one more
 * run begins as a probe. If it finishes first, the older runs no longer count against the
 * window. */
static uint64_t probe_interval_ms(const struct replica *replica)
{
    return replica_options(replica)->request_timeout_ms / 16;
}

void forward_window_init(struct forwarder *forwarder)
{
    for (uint32_t i = 0; i < FORWARD_WINDOWS; i++) {
        forwarder->windows[i].window.bytes_max = WRITE_WINDOW_FIRST_BYTES;
        list_init(&forwarder->windows[i].queue.tickets);
        list_init(&forwarder->windows[i].charges);
    }
}

/* Returns a bit for each shard of a command's keys. A slot without a known owner sets all bits. */
static uint64_t find_key_shards(struct replica *replica, const struct command *command,
                                const struct command_arguments *arguments)
{
    uint64_t shards = 0;
    struct command_slots walk;
    command_slots_begin(&walk, command, arguments->slices, arguments->count);
    for (struct slice key; command_slots_next(&walk, &key);) {
        const uint32_t owner = calls_find_owner(replica, hash_slot(key));
        shards |= owner < LIMIT_SHARDS ? UINT64_C(1) << owner : UINT64_MAX;
    }
    return shards;
}

static uint64_t find_first_shards(const struct forwarding *forwarding)
{
    struct executor *executor = forwarding->session->executor;
    const struct command *command = forward_item_at(forwarding, 0)->command;
    const struct command_arguments *arguments =
        forward_decode(executor, forward_item_command(forwarding, 0));
    if (command->id != COMMAND_EXEC) {
        return find_key_shards(executor->replica, command, arguments);
    }
    uint64_t shards = 0;
    struct bytes_reader parts = bytes_reader_of(arguments->slices[2]);
    while ((command = forward_next_part(executor, &parts)) != NULL) {
        shards |= find_key_shards(executor->replica, command, &executor->forwarder->parts);
    }
    return shards;
}

uint32_t forward_find_first_place(const struct forwarding *forwarding)
{
    const uint64_t shards = find_first_shards(forwarding);
    return shards == 0                    ? PLACE_ANY
           : (shards & (shards - 1)) != 0 ? PLACE_SEVERAL
                                          : (uint32_t)__builtin_ctzll(shards);
}

static struct shard_window *choose_window(const struct forwarding *forwarding)
{
    const uint64_t shards = find_first_shards(forwarding);
    struct shard_window *windows = forwarding->session->executor->forwarder->windows;
    return __builtin_popcountll(shards) == 1 ? &windows[__builtin_ctzll(shards)]
                                             : &windows[LIMIT_SHARDS + shards % SPANNING_WINDOWS];
}

/* The size of the writes among the first commands, as far as one run can take them. */
static uint64_t count_write_bytes(const struct forwarding *forwarding, uint32_t count)
{
    uint64_t bytes = forwarding->tries.late_bytes;
    for (size_t at = 0; at < buf_size(&forwarding->items) && count > 0;
         at += forward_item_size(forward_item_at(forwarding, at))) {
        const struct forward_item *item = forward_item_at(forwarding, at);
        if (at > 0 && bytes + item->bytes > RUN_BYTES_MAX) {
            break;
        }
        if (item->state == REQUEST_PENDING) {
            bytes += item->only_reads ? 0 : item->bytes;
            count--;
        }
    }
    return bytes;
}

static bool is_window_full(const struct shard_window *shard)
{
    return shard->window.bytes >= shard->window.bytes_max;
}

static bool is_window_free(const struct shard_window *shard)
{
    return !is_window_full(shard) && list_is_empty(&shard->queue.tickets);
}

/* Runs outlast request-timeout only while their shard reports progress, as during a snapshot. Until
 * one of them fails, the waiting writes therefore keep half of their time. */
static uint64_t find_progress_ms(const struct replica *replica, const struct shard_window *shard)
{
    const uint64_t half_ms = replica_options(replica)->request_timeout_ms / 2;
    return max_u64(shard->window.progress_ms,
                   shard->is_failing ? 0 : minus_u64(replica_now_ms(replica), half_ms));
}

bool forward_window_holds(struct session *session)
{
    struct forwarding *forwarding = session->forwarding;
    struct write_ticket *ticket = &forwarding->ticket;
    struct window_charge *charge = &forwarding->charge;
    if (ticket->is_waiting) {
        return true;
    }
    charge->has_waited = ticket->is_granted;
    if (ticket->is_granted || ticket->is_overdue) {
        struct replica *replica = session->executor->replica;
        const bool is_moving =
            calls_are_locks_advancing(replica, forward_find_first_place(forwarding));
        forward_restart_timeout(forwarding, is_moving ? replica_now_ms(replica)
                                                      : find_progress_ms(replica, charge->of));
        backpressure_leave(ticket);
        return false;
    }
    if (buf_size(&forwarding->items) + forwarding->tries.late_bytes <= BACKPRESSURE_EXEMPT_BYTES) {
        charge->of = NULL;
        return false;
    }
    charge->of = choose_window(forwarding);
    /* A further try does not wait again, because its timeout is running. */
    if (forwarding->tries.count > 0 || is_window_free(charge->of)) {
        return false;
    }
    const uint64_t bytes = count_write_bytes(forwarding, RUN_COMMANDS_MAX);
    charge->has_waited = bytes > BACKPRESSURE_EXEMPT_BYTES;
    if (charge->has_waited) {
        backpressure_join(&charge->of->queue, ticket, bytes);
    }
    return charge->has_waited;
}

bool forward_window_is_awaited(const struct session *session)
{
    return session->forwarding->ticket.is_waiting;
}

void forward_window_abandon(struct session *session)
{
    struct forwarding *forwarding = session->forwarding;
    if (!forwarding->ticket.is_waiting) {
        return;
    }
    for (size_t at = 0; at < buf_size(&forwarding->items);
         at += forward_item_size(forward_item_at(forwarding, at))) {
        const struct forward_item *item = forward_item_at(forwarding, at);
        if (item->state == REQUEST_PENDING && !item->is_own) {
            forward_item_fail(forwarding, at, REQUEST_NOT_RUN, "ERR the connection is closed");
        }
    }
    backpressure_leave(&forwarding->ticket);
    forward_make_ready(session);
}

void forward_window_charge(const struct run *run)
{
    struct window_charge *charge = &run->session->forwarding->charge;
    if (charge->of == NULL || (run->is_read && run_tries(run)->late_bytes == 0)) {
        return;
    }
    charge->sample.bytes = count_write_bytes(run->session->forwarding, run->items_count);
    if (charge->sample.bytes == 0) { /* forward_window_release would not unlink it. */
        return;
    }
    charge->of->window.bytes += charge->sample.bytes;
    charge->sample.total_bytes = charge->of->window.bytes;
    charge->begun_ms = charge->of->charged_ms = replica_now_ms(run->replica);
    list_push_back(&charge->of->charges, &charge->link);
}

/* Commands that compete for a key already take turns, and must not lose their place. */
static bool may_wait_after_locks(const struct run *run)
{
    const struct forwarding *forwarding = run->session->forwarding;
    return run_is_lent(run) && forwarding->tries.late_bytes == 0 && !run->queues &&
           run->lent.group.members_count == 0 && list_is_empty(&run->lent.group.guests) &&
           forwarding->tries.count == 1 && !forward_item_at(forwarding, 0)->was_shown;
}

/* Only a first try waits for the window. */
static void forget_try(const struct run *run)
{
    run_tries(run)->count = 0;
    forward_restart_timeout(run->session->forwarding, replica_now_ms(run->replica));
}

/* The window adapts to the time that its runs take, so any fixed size can stand for CPU time. */
bool forward_window_admits_pass(const struct run *run)
{
    enum { TURN_MS_MAX = 100, PASS_BYTES = 64 * 1024 };
    if (replica_now_ms(run->replica) <= run->session->executor->forwarder->turn_ms + TURN_MS_MAX ||
        !may_wait_after_locks(run) || run->lent.scratch != NULL) {
        return true;
    }
    run_tries(run)->late_bytes = PASS_BYTES;
    forget_try(run);
    return false;
}

bool forward_window_admits_effects(const struct run *run)
{
    enum { EFFECTS_BYTES_MIN = 32 * 1024 };
    struct forwarding *forwarding = run->session->forwarding;
    if (!may_wait_after_locks(run) || run->is_read || forwarding->charge.of != NULL) {
        return true;
    }
    uint64_t bytes = run->lent.scratch == NULL ? 0 : lend_hidden_bytes(run->lent.scratch);
    for (uint32_t i = 0; i < run->shares_count; i++) {
        bytes += buf_size(&run->shares[i]->effects);
    }
    if (bytes < EFFECTS_BYTES_MIN) {
        return true;
    }
    forwarding->tries.late_bytes = bytes;
    forwarding->charge.of = choose_window(forwarding);
    if (!is_window_free(forwarding->charge.of)) {
        forget_try(run);
        return false;
    }
    forward_window_charge(run);
    return true;
}

static void end_charge(struct window_charge *charge)
{
    if (!list_is_empty(&charge->link)) {
        list_remove(&charge->link);
        charge->of->window.bytes -= charge->sample.bytes;
    }
}

static void end_charges_before(struct shard_window *shard, uint64_t begun_ms)
{
    while (!list_is_empty(&shard->charges)) {
        struct window_charge *oldest = LIST_MEMBER(shard->charges.next, struct window_charge, link);
        if (oldest->begun_ms > begun_ms) {
            return;
        }
        end_charge(oldest);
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
    if (run->queues && run->form == RUN_SHARED && run->shares_count == 1 &&
        run_tries(run)->since_ms > late_ms) {
        sample.took_ms /= AWAITED_COMMITS;
    }
    return sample;
}

void forward_window_release(const struct run *run)
{
    struct forwarding *forwarding = run->session->forwarding;
    struct window_charge *charge = &forwarding->charge;
    if (charge->sample.bytes == 0) {
        return;
    }
    end_charge(charge);
    if (forward_item_at(forwarding, 0)->state == REQUEST_RAN) {
        time_run(run, charge);
        write_window_adapt(&charge->of->window, run->replica,
                           discount_lock_wait(run, charge->sample));
        const uint64_t age_ms =
            max_u64(probe_interval_ms(run->replica), 2 * charge->sample.took_ms);
        end_charges_before(charge->of, minus_u64(replica_now_ms(run->replica), age_ms));
        charge->of->is_failing = false;
    } else if (run->refusal == CALL_UNSENT ||
               replica_now_ms(run->replica) >= run_deadline_ms(run)) {
        charge->of->is_failing = true;
    }
    charge->sample.bytes = 0;
}

/* The interval grows with the age of the oldest run, so that probes do not flood a slow shard. */
static bool is_probe_due(const struct replica *replica, const struct shard_window *shard)
{
    const struct window_charge *oldest =
        LIST_MEMBER(shard->charges.next, struct window_charge, link);
    return replica_now_ms(replica) >= max_u64(shard->charged_ms, shard->window.progress_ms) +
                                          probe_interval_ms(replica) +
                                          (shard->charged_ms - oldest->begun_ms);
}

void forward_window_turn(struct executor *executor, void (*start)(struct session *session))
{
    for (uint32_t i = 0; i < FORWARD_WINDOWS && executor->backpressure.waiting_count > 0; i++) {
        struct shard_window *shard = &executor->forwarder->windows[i];
        if (list_is_empty(&shard->queue.tickets)) {
            continue;
        }
        backpressure_expire(executor, &shard->queue, find_progress_ms(executor->replica, shard),
                            forward_make_ready);
        const bool is_other = i != shards_state(executor->replica)->number;
        while (!list_is_empty(&shard->queue.tickets) &&
               (!is_window_full(shard) || is_probe_due(executor->replica, shard))) {
            struct session *session = backpressure_grant(&shard->queue, is_other)->session;
            forward_unschedule(session);
            start(session);
        }
    }
}
