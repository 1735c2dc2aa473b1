/* forward_window.c -- see forward_window.h. */
#include "client/forward/forward_window.h"

#include "base/min_max.h"
#include "client/forward/forward_internal.h"
#include "replica/lend/lend.h"

void forward_window_init(struct forwarder *forwarder)
{
    for (uint32_t i = 0; i < FORWARD_WINDOWS; i++) {
        forwarder->windows[i].window.bytes_max = WRITE_WINDOW_FIRST_BYTES;
        list_init(&forwarder->windows[i].queue.tickets);
        list_init(&forwarder->windows[i].charges);
    }
}

/* A run ends before a later command whose shard is down, so such a shard does not count. */
static struct shard_window *choose_window(struct executor *executor,
                                          const struct window_charge *charge)
{
    enum { SLOWER_FACTOR = 2, SLOWER_MS = 10 };
    struct replica *replica = executor->replica;
    const uint64_t leading = charge->first_shards != 0 ? charge->first_shards : charge->shards;
    uint32_t chosen = leading == 0 ? shards_state(replica)->number % LIMIT_SHARDS
                                   : (uint32_t)__builtin_ctzll(leading);
    if (charge->shards == UINT64_C(1) << chosen) {
        return &executor->forwarder->windows[chosen];
    }
    uint64_t slowest_ms = SLOWER_FACTOR * calls_write_delay_ms(replica, chosen) + SLOWER_MS;
    for (uint64_t left = charge->shards; left != 0; left &= left - 1) {
        const uint32_t shard = (uint32_t)__builtin_ctzll(left);
        const uint64_t delay_ms = calls_write_delay_ms(replica, shard);
        if (delay_ms > slowest_ms &&
            ((leading >> shard & 1) != 0 || !calls_is_shard_down(replica, shard))) {
            slowest_ms = delay_ms;
            chosen = shard;
        }
    }
    return &executor->forwarder->windows[LIMIT_SHARDS + chosen];
}

/* The run keeps the window that has admitted it, unless it does not use that shard after all. */
static void choose_window_of_run(const struct run *run)
{
    struct executor *executor = run->session->executor;
    struct window_charge *charge = &run->session->forwarding->charge;
    uint64_t shards = 0;
    for (uint32_t i = 0; i < run->shares_count; i++) {
        shards |= UINT64_C(1) << run->shares[i]->shard;
    }
    if (charge->of == NULL ||
        (charge->shards != 0 &&
         (shards >> (charge->of - executor->forwarder->windows) % LIMIT_SHARDS & 1) == 0)) {
        charge->first_shards = charge->shards = shards;
        charge->of = choose_window(executor, charge);
    }
}

/* The size of the writes among the first commands, as far as one run can take them. Their shards
 * are added to shards, unless that is NULL. */
static uint64_t count_write_bytes(const struct forwarding *forwarding, uint32_t count,
                                  uint64_t *shards)
{
    uint64_t bytes = 0;
    for (size_t at = 0; at < buf_size(&forwarding->items) && count > 0;
         at += forward_item_size(forward_item_at(forwarding, at))) {
        const struct forward_item *item = forward_item_at(forwarding, at);
        if (at > 0 && bytes + item->bytes > RUN_BYTES_MAX) {
            break;
        }
        if (item->state == REQUEST_PENDING) {
            bytes += item->only_reads ? 0 : item->bytes;
            count--;
            if (shards != NULL) {
                *shards |= forward_item_shards(forwarding, at);
            }
        }
    }
    return bytes;
}

static bool is_small(const struct forwarding *forwarding)
{
    return buf_size(&forwarding->items) + forwarding->tries.late_bytes <= BACKPRESSURE_EXEMPT_BYTES;
}

static bool is_window_free(const struct shard_window *shard)
{
    return !shard->is_full && list_is_empty(&shard->queue.tickets);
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
    struct executor *executor = session->executor;
    const struct forward_tries *tries = &forwarding->tries;
    struct write_ticket *ticket = &forwarding->ticket;
    struct window_charge *charge = &forwarding->charge;
    if (ticket->is_waiting) {
        return true;
    }
    charge->has_waited = ticket->is_granted;
    if (ticket->is_granted || ticket->is_overdue) {
        struct replica *replica = executor->replica;
        const bool is_moving =
            calls_are_locks_advancing(replica, forward_find_first_place(forwarding));
        forward_restart_timeout(forwarding, is_moving ? replica_now_ms(replica)
                                                      : find_progress_ms(replica, charge->of));
        backpressure_leave(ticket);
        return false;
    }
    /* A retry keeps its window. It does not wait again, because its timeout is running. */
    if (tries->count > 0 && !tries->must_wait) {
        return false;
    }
    charge->of = NULL;
    if (is_small(forwarding) ||
        (executor->forwarder->full_windows == 0 && executor->backpressure.waiting_count == 0)) {
        return false;
    }
    if (!tries->must_wait) { /* Otherwise the last try has shown its shards. */
        charge->first_shards = charge->shards = forward_item_shards(forwarding, 0);
    }
    const uint64_t bytes =
        count_write_bytes(forwarding, RUN_COMMANDS_MAX, tries->must_wait ? NULL : &charge->shards);
    charge->of = choose_window(executor, charge);
    charge->has_waited =
        bytes + tries->late_bytes > BACKPRESSURE_EXEMPT_BYTES && !is_window_free(charge->of);
    if (charge->has_waited) {
        backpressure_join(&charge->of->queue, ticket, bytes + tries->late_bytes, bytes);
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

static void wait_before_next_try(const struct run *run)
{
    run_tries(run)->must_wait = true;
    forward_restart_timeout(run->session->forwarding, replica_now_ms(run->replica));
}

/* The writes that have waited for a moving slot, or in the queue of its previous owner, would
 * otherwise reach the new owner all at once. */
bool forward_window_charge(const struct run *run)
{
    struct forwarding *forwarding = run->session->forwarding;
    struct window_charge *charge = &forwarding->charge;
    if (is_small(forwarding) || (run->is_read && forwarding->tries.late_bytes == 0)) {
        return true;
    }
    const uint64_t bytes =
        forwarding->tries.late_bytes + count_write_bytes(forwarding, run->items_count, NULL);
    if (bytes == 0) {
        return true;
    }
    const uint64_t expected_shards = charge->of == NULL ? 0 : charge->first_shards;
    choose_window_of_run(run);
    const bool has_lost_turn =
        forwarding->tries.has_left_window || (expected_shards & ~charge->shards) != 0;
    forwarding->tries.has_left_window = false;
    if (has_lost_turn && !is_window_free(charge->of)) {
        forwarding->ticket.has_lost_turn = true;
        wait_before_next_try(run);
        return false;
    }
    charge->sample.bytes = bytes;
    charge->begun_ms = replica_now_ms(run->replica);
    window_charge_begin(run->session->executor->forwarder, charge);
    return true;
}

/* Commands that compete for a key already take turns, and must not lose their place. A script
 * with announced effects may have used its first try to escape, or to find their size. */
static bool may_wait_after_locks(const struct run *run)
{
    const struct forwarding *forwarding = run->session->forwarding;
    return run_is_lent(run) && forwarding->tries.late_bytes == 0 && !run->queues &&
           run->lent.group.members_count == 0 && list_is_empty(&run->lent.group.guests) &&
           (forwarding->tries.count == 1 || run->lent.expected_bytes > 0) &&
           !forward_item_at(forwarding, 0)->was_shown;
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
    choose_window_of_run(run);
    wait_before_next_try(run);
    return false;
}

bool forward_window_admits_effects(const struct run *run)
{
    enum { EFFECTS_BYTES_MIN = 32 * 1024 };
    struct forwarding *forwarding = run->session->forwarding;
    if (!may_wait_after_locks(run) || run->is_read) {
        return true;
    }
    uint64_t bytes = run->lent.scratch == NULL ? 0 : lend_hidden_bytes(run->lent.scratch);
    for (uint32_t i = 0; i < run->shares_count; i++) {
        bytes += buf_size(&run->shares[i]->effects);
    }
    if (bytes < 2 * forwarding->charge.sample.bytes + EFFECTS_BYTES_MIN) {
        return true;
    }
    forwarding->tries.late_bytes = bytes;
    window_charge_end(run->session->executor->forwarder, &forwarding->charge);
    choose_window_of_run(run);
    if (!is_window_free(forwarding->charge.of)) {
        wait_before_next_try(run);
        return false;
    }
    return forward_window_charge(run);
}

/* Moves a waiting or running write to the window of the shard that now delays it. */
static void review_choice(struct executor *executor, struct forwarding *forwarding)
{
    struct window_charge *charge = &forwarding->charge;
    const bool is_waiting = forwarding->ticket.is_waiting;
    struct shard_window *from = charge->of;
    struct shard_window *to =
        is_waiting || !list_is_empty(&charge->link) ? choose_window(executor, charge) : from;
    if (to == from) {
        return;
    }
    window_charge_end(executor->forwarder, charge);
    charge->of = to;
    to->window.progress_ms = max_u64(to->window.progress_ms, from->window.progress_ms);
    if (is_waiting) {
        backpressure_move(&forwarding->ticket, &to->queue);
    } else {
        window_charge_begin(executor->forwarder, charge);
    }
}

/* A few large writes, or small and costly ones, are slowed without waiting for a window. */
static bool slows_writes(const struct executor *executor, uint32_t shard)
{
    struct replica *replica = executor->replica;
    const struct shard_window *windows = &executor->forwarder->windows[shard];
    const bool is_loaded =
        windows[0].window.bytes + windows[LIMIT_SHARDS].window.bytes >= WRITE_WINDOW_FIRST_BYTES;
    const uint64_t usual_ms =
        is_loaded ? WRITE_WINDOW_QUEUE_MS : replica_options(replica)->request_timeout_ms / 10;
    const uint64_t excess_ms = minus_u64(calls_write_delay_ms(replica, shard), usual_ms);
    return excess_ms > calls_least_trip_ms(replica, shard) && !calls_is_shard_down(replica, shard);
}

static void review_windows(struct executor *executor)
{
    const struct list *sessions = &executor->forwarder->sessions;
    for (struct list *link = sessions->next;
         link != sessions && executor->backpressure.waiting_count > 0; link = link->next) {
        review_choice(executor, LIST_MEMBER(link, struct forwarding, link));
    }
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        if (shard != shards_state(executor->replica)->number && slows_writes(executor, shard)) {
            backpressure_report(executor, true);
        }
    }
}

void forward_window_turn(struct executor *executor, void (*start)(struct session *session))
{
    if (executor_now_ms(executor) >= executor->forwarder->reviewed_ms + BACKPRESSURE_CHECK_MS) {
        executor->forwarder->reviewed_ms = executor_now_ms(executor);
        review_windows(executor);
    }
    for (uint32_t i = 0; i < FORWARD_WINDOWS && executor->backpressure.waiting_count > 0; i++) {
        struct shard_window *shard = &executor->forwarder->windows[i];
        if (list_is_empty(&shard->queue.tickets)) {
            continue;
        }
        backpressure_expire(executor, &shard->queue, find_progress_ms(executor->replica, shard),
                            forward_make_ready);
        while (!list_is_empty(&shard->queue.tickets) &&
               window_charge_may_begin(executor->replica, shard)) {
            struct session *session = backpressure_grant(&shard->queue)->session;
            forward_unschedule(session);
            start(session);
        }
        if (!list_is_empty(&shard->queue.tickets)) {
            backpressure_report(executor, i != shards_state(executor->replica)->number);
        }
    }
}
