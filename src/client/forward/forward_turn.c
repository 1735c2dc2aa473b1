/* forward_turn.c -- starts the runs of all sessions, and ends them. */
#include "client/forward/forward_internal.h"

#include "client/forward/forward_joint.h"
#include "client/forward/run_lend.h"
#include "client/forward/run_pop.h"
#include "client/forward/run_search.h"

#include "base/mem_reclaim.h"
#include "base/min_max.h"
#include "client/auth/login.h"
#include "client/blocking/blocked.h"
#include "client/client_memory.h"
#include "client/pubsub/fanout.h"
#include "client/pubsub/notify.h"
#include "client/scripting/resting.h"
#include "client/scripting/trace.h"
#include "replica/apply/run.h"

enum { TURN_RUNS_MAX = 4096 };
enum { RECHECK_MS = 20 }; /* No event reports free memory, or the timeout of a definition. */

void forwarder_init(struct forwarder *forwarder)
{
    list_init(&forwarder->sessions);
    list_init(&forwarder->ready);
    list_init(&forwarder->large_queues);
    list_init(&forwarder->stepping_runs);
    list_init(&forwarder->unmerged_runs);
    list_init(&forwarder->unmerged_reads);
    list_init(&forwarder->ended_runs);
    list_init(&forwarder->joints);
    list_init(&forwarder->spare_runs);
    forward_window_init(forwarder);
}

/* The session may be freed. */
static void end_queue(struct session *session)
{
    struct forwarding *forwarding = session->forwarding;
    buf_clear_and_shrink(&forwarding->items, FORWARD_KEEP_BYTES);
    buf_deinit(&forwarding->again);
    buf_deinit(&forwarding->traces);
    buf_deinit(&forwarding->reach);
    buf_deinit(&forwarding->slots);
    buf_deinit(&forwarding->kills);
    buf_deinit(&forwarding->pushes);
    search_memo_clear(&forwarding->searches);
    backpressure_leave(&forwarding->ticket);
    list_remove(&forwarding->link);
    forward_unschedule(session);
    list_remove(&forwarding->large_link);
    session_release(session);
}

void forwarder_deinit(struct executor *executor)
{
    struct forwarder *forwarder = executor->forwarder;
    for (struct list *link; (link = list_pop_front(&forwarder->sessions)) != NULL;) {
        struct session *session = LIST_MEMBER(link, struct forwarding, link)->session;
        if (session->forwarding->run != NULL) {
            run_destroy(session->forwarding->run);
        }
        end_queue(session);
    }
    while (!list_is_empty(&forwarder->joints)) {
        joint_destroy(LIST_MEMBER(forwarder->joints.next, struct joint, link));
    }
    run_free_spares(forwarder);
    heap_deinit(&forwarder->delayed);
    buf_deinit(&forwarder->claims);
    command_arguments_deinit(&forwarder->arguments);
    command_arguments_deinit(&forwarder->parts);
    buf_deinit(&forwarder->words);
    buf_deinit(&forwarder->scratch);
    buf_deinit(&forwarder->read_keys);
}

/* ---- Runs ---- */

static void go_on(struct session *session, uint64_t delay_ms)
{
    struct forwarding *forwarding = session->forwarding;
    if (forwarding->count == 0) {
        end_queue(session);
    } else if (delay_ms > 0) {
        forward_delay(session, delay_ms);
    } else if (!forwarding->is_parked) {
        forward_make_ready(session);
    }
}

/* The replies of later commands may have to wait for the next run. */
static void keep_traces(const struct run *run, struct command_events *misses)
{
    struct buf *traces = &run->session->forwarding->traces;
    trace_keep(buf_slice(&run->trace), traces, misses);
    for (uint32_t i = 0; i < run->shares_count; i++) {
        if (run->shares[i]->answer != NULL) {
            trace_keep(run->shares[i]->answer->trace, traces, misses);
        }
    }
}

/* A refused run is tried again. This node has reported the misses in its own log already. */
static void report_misses(const struct run *run, struct command_events *misses)
{
    struct executor *executor = run->session->executor;
    struct bytes_reader tape = bytes_reader_of(buf_slice(&misses->tape));
    bool has_run = run->refusal == CALL_DONE || run->form == RUN_DIRECT;
    for (struct command_event event; has_run && command_events_next(&tape, &event);) {
        if (!run_is_logged(run) || calls_find_owner(run->replica, hash_slot(event.key)) !=
                                       shards_state(run->replica)->number) {
            fanout_renew(executor->fanout);
            notify_publish(executor, &event);
        }
    }
    command_events_deinit(misses);
}

/* Large or costly commands are spread over the shards in shorter runs, or not at all. A shard that
 * defers a call is working, so that wait does not count against request-timeout. */
static void note_budget(const struct run *run)
{
    struct forwarding *forwarding = run->session->forwarding;
    uint32_t limit = run->may_stop ? forwarding->done_count : 1;
    if (run->refusal == CALL_LATER) {
        if (!run->reported.has_escaped) { /* else it waits for the level of another shard */
            forward_restart_timeout(forwarding, executor_now_ms(run->session->executor));
        }
        limit = run->items_count / 2;
    }
    if (run->is_pipeline && limit < forwarding->run_limit) {
        forwarding->run_limit = limit;
    }
}

/* Frees the end of the replies if the items that still wait for an earlier one do not use it. */
static void trim_replies(struct forwarding *forwarding)
{
    size_t end = 0;
    for (size_t at = 0, left = forwarding->done_count; left > 0;
         at += forward_item_size(forward_item_at(forwarding, at))) {
        const struct forward_item *item = forward_item_at(forwarding, at);
        if (item->state != REQUEST_PENDING) {
            end = max_u64(end, item->reply_at + item->reply_size);
            left--;
        }
    }
    buf_truncate(&forwarding->replies, end);
}

static void count_run(const struct run *run)
{
    struct forward_figures *figures = &run->session->executor->forwarder->figures;
    figures->conflicts += run_has_conflict(run);
    figures->stale_reads += run->refusal == CALL_STALE;
    figures->lent_pipelines += run->refusal == CALL_DONE && run->is_pipeline && run_is_lent(run);
}

static void end_run(struct run *run)
{
    struct session *session = run->session;
    struct forwarding *forwarding = session->forwarding;
    uint64_t delay_ms = 0;
    if (run_define_waits(run)) {
        forward_await(session, QUEUE_SHARD_REPLY, RECHECK_MS);
        return;
    }
    if (!list_is_empty(&forwarding->large_link)) {
        wait_queue_wake(session->executor, QUEUE_MEMORY);
    }
    count_run(run);
    window_charge_release(run);
    run_release_replies(run);
    if (run->reported.is_over_budget) {
        note_budget(run);
    }
    if (run->refusal != CALL_DONE && forward_item_at(forwarding, 0)->state == REQUEST_PENDING) {
        delay_ms = run_follow_refusal(run);
    } else if (run->refusal == CALL_DONE && forwarding->tries.count == 1) {
        forwarding->run_limit =
            (uint32_t)min_u64(max_u64(forwarding->run_limit, 1) * 2, RUN_COMMANDS_MAX);
        forwarding->lent_limit = (uint32_t)min_u64(
            forwarding->lent_limit + (run_is_lent(run) ? run->items_count : 1), RUN_COMMANDS_MAX);
    }
    if (forwarding->lent_limit == 0 && forwarding->done_count > 0) {
        forwarding->lent_limit = 1; /* The next transaction may join a group again. */
    }
    struct command_events misses = {.wanted = NOTIFY_KEY_MISS};
    forwarding->reads_much = buf_size(&forwarding->replies) > FORWARD_KEEP_BYTES;
    keep_traces(run, &misses);
    if (run_has_members(run)) { /* They need the decision, which a pop's delivery may take over. */
        run_group_end(run);
    }
    forward_deliver(session);
    report_misses(run, &misses);
    if (run->definitions.change != NULL) {
        login_turn(session->executor); /* the client may have deleted its own user */
    }
    if (session->is_open && buf_size(&forwarding->pushes) > 0) {
        buf_append_slice(&session->output, buf_slice(&forwarding->pushes));
        session_touch(session);
    }
    buf_clear(&forwarding->pushes);
    forwarding->run = NULL;
    run_destroy(run);
    trim_replies(forwarding);
    client_memory_note(session);
    go_on(session, delay_ms);
}

/* Those of a joint borrow their replies from it. */
static void end_merged_runs(struct forwarder *forwarder)
{
    for (struct list *link; (link = list_pop_front(&forwarder->ended_runs)) != NULL;) {
        end_run(LIST_MEMBER(link, struct run, link));
    }
}

/* A run has taken a step. */
static void follow_run(struct run *run)
{
    struct forwarder *forwarder = run->session->executor->forwarder;
    if (run->phase == PHASE_OVER) {
        end_run(run);
    } else if (run->phase == PHASE_MERGE) {
        run_search_await(run);
    }
    end_merged_runs(forwarder);
}

static void resume_run(struct run *run)
{
    if (run->phase == PHASE_SPREAD) {
        end_run(run);
        return;
    }
    (run->phase == PHASE_GUEST ? run_group_stop_waiting : run_continue_search)(run);
    follow_run(run);
}

/* Whether the oldest command waits for blocked clients: blocking/blocked.h. */
static bool gives_way(struct session *session)
{
    struct forwarding *forwarding = session->forwarding;
    const struct forward_item *item = forward_item_at(forwarding, 0);
    bool is_watched =
        item->command->id == COMMAND_EXEC && (item->waiter.flags & COMMAND_FLAG_WRITE) == 0 &&
        forward_decode(session->executor, forward_item_command(forwarding, 0))->slices[1].size > 0;
    if ((item->command->class == COMMAND_CLASS_READ || is_watched) &&
        blocked_holds_read(session, is_watched)) {
        forward_await(session, QUEUE_POPS,
                      blocked_hold_end_ms(session->executor) - executor_now_ms(session->executor));
        return true;
    }
    /* A poll takes no element, so it overtakes no client. */
    if (!item->waiter.may_block || forwarding->tries.has_given_way || run_pop_only_reads(session)) {
        return false;
    }
    const struct command_arguments *arguments =
        forward_decode(session->executor, forward_item_command(forwarding, 0));
    const struct command_context run = run_context(item->command, arguments, NULL, NULL);
    if (!blocked_prepare(session, &run)) {
        forwarding->tries.has_given_way = true;
        return false;
    }
    forward_make_ready(session);
    return true;
}

static void refuse_unconfirmed(struct session *session)
{
    const struct forward_item *item = forward_item_at(session->forwarding, 0);
    if (item->is_unconfirmed && item->state == REQUEST_PENDING && login_falls_short(session)) {
        forward_item_fail(session->forwarding, 0, REQUEST_REFUSED,
                          executor_explain_refusal(session->executor));
    }
}

static void count_locks(const struct run *run)
{
    struct forward_figures *figures = &run->session->executor->forwarder->figures;
    const bool has_all = run->claims_all && run->form == RUN_LOCKED;
    figures->queued += run->queues;
    figures->cluster_locks += has_all;
    figures->shard_locks +=
        has_all || (run->shares_count > 0 && (run->shares[0]->flags & CALL_CLAIMS_ALL) != 0);
}

static void start_planned_run(struct run *run)
{
    if (!forward_window_charge(run)) {
        run_enter(run, PHASE_OVER);
        return;
    }
    count_locks(run);
    run->row->start(run);
    if (run->phase == PHASE_SEARCH && run->awaited == 0) {
        run_continue_search(run);
    }
}

static void start_run(struct session *session)
{
    struct forwarding *forwarding = session->forwarding;
    struct executor *executor = session->executor;
    uint64_t now_ms = executor_now_ms(executor);
    if (forwarding->run != NULL) {
        resume_run(forwarding->run);
        return;
    }
    /* A blocking command that has begun to wait goes on, because others queue behind it. */
    if (forward_output_is_full(session) && !forward_item_at(forwarding, 0)->was_shown) {
        forwarding->is_held = true;
        return;
    }
    refuse_unconfirmed(session);
    if (forward_item_at(forwarding, 0)->state != REQUEST_PENDING) {
        forward_deliver(session);
        go_on(session, 0);
        return;
    }
    if (calls_is_renewing(executor->replica)) {
        forward_await(session, QUEUE_SHARD_REPLY, 0);
        return;
    }
    if (forward_waits_for_memory(session)) {
        forward_await(session, QUEUE_MEMORY, RECHECK_MS);
        return;
    }
    if (gives_way(session) || forward_window_holds(session)) {
        return;
    }
    if (forwarding->tries.count++ == 0 || forwarding->tries.must_wait) {
        forwarding->tries.since_ms = now_ms;
    }
    forwarding->tries.was_unsent = forwarding->tries.must_wait = false;
    mem_reclaim_for_copies(forward_large_bytes(forwarding), 2); /* in the plan and in the call */
    struct run *run = run_create(session);
    run->deadline_ms = run_deadline_ms(run);
    run->grace_ms = run_begin_try(run->replica, run_limit_ms(run), &run->deadline_ms);
    forwarding->run = run;
    run_plan(run);
    run_choose_row(run);
    if (run->form != RUN_DIRECT && forwarding->tries.since_us == 0) {
        forwarding->tries.since_us = executor_clock_us(executor);
    }
    if (run->refusal != CALL_DONE || forward_item_at(forwarding, 0)->state != REQUEST_PENDING) {
        run_enter(run, PHASE_OVER);
    } else if (!run_check_frozen(run)) {
        start_planned_run(run);
    }
    if (run->phase == PHASE_OVER) {
        end_run(run);
    } else if (run->phase == PHASE_MERGE) {
        run_search_await(run);
    }
}

static void wake_delayed(struct executor *executor)
{
    const struct heap *delayed = &executor->forwarder->delayed;
    while (heap_first_key(delayed) <= executor_now_ms(executor)) {
        forward_make_ready(LIST_MEMBER(heap_first(delayed), struct forwarding, delay)->session);
    }
}

static void take_answer(struct executor *executor, void *owner, uint64_t excused_ms)
{
    if (*(const bool *)owner) {
        const bool is_over = joint_note_answer(owner, excused_ms);
        end_merged_runs(executor->forwarder);
        if (is_over) {
            joint_destroy(owner);
        }
        return;
    }
    struct run *run = owner;
    if (excused_ms > 0) {
        run_excuse(run, excused_ms);
    }
    run_note_answer(run);
    follow_run(run);
}

/* While this node runs a long command, it starts no try, and its transactions keep their locks. */
static void excuse_pauses(struct executor *executor)
{
    const struct list *sessions = &executor->forwarder->sessions;
    for (struct list *link = sessions->next; link != sessions; link = link->next) {
        struct forwarding *forwarding = LIST_MEMBER(link, struct forwarding, link);
        forwarding->tries.excused_ms =
            min_u64(forwarding->tries.excused_ms + executor->resting->unexcused_ms,
                    executor_now_ms(executor) - forward_waiting_since_ms(forwarding));
    }
    executor->resting->unexcused_ms = 0;
}

bool forward_turn(struct executor *executor)
{
    struct forwarder *forwarder = executor->forwarder;
    if (executor->resting->unexcused_ms > 0) {
        excuse_pauses(executor);
    }
    if (list_is_empty(&forwarder->sessions) && list_is_empty(&forwarder->joints)) {
        return false;
    }
    uint64_t excused_ms;
    forwarder->turn_ms = executor_now_ms(executor);
    run_kill_turn(executor);
    for (void *owner; (owner = calls_take_answered(executor->replica, &excused_ms)) != NULL;) {
        take_answer(executor, owner, excused_ms);
    }
    wake_delayed(executor);
    for (uint32_t i = 0; i < TURN_RUNS_MAX && !list_is_empty(&forwarder->ready); i++) {
        start_run(
            LIST_MEMBER(list_pop_front(&forwarder->ready), struct forwarding, next_link)->session);
    }
    forward_window_turn(executor, start_run);
    joint_merge_runs(executor);
    run_kill_turn(executor);
    return !list_is_empty(&forwarder->ready);
}

void forward_give_up(struct executor *executor)
{
    struct list *sessions = &executor->forwarder->sessions;
    if (!replica_is_cut_off(executor->replica)) {
        return;
    }
    for (struct list *link = sessions->next; link != sessions;) {
        struct forwarding *forwarding = LIST_MEMBER(link, struct forwarding, link);
        link = link->next;
        /* The reply to a later command that has already run may need the state. */
        if (forwarding->run != NULL && forwarding->done_count == 0) {
            run_give_up(forwarding->run);
            if (forwarding->run->phase == PHASE_OVER) {
                end_run(forwarding->run);
            }
        }
    }
    end_merged_runs(executor->forwarder);
}

uint64_t forward_due_ms(const struct executor *executor)
{
    uint64_t due_ms = list_is_empty(&executor->forwarder->ready) ? UINT64_MAX : 0;
    if (replica_is_paused(executor->replica)) {
        return UINT64_MAX;
    }
    if (!list_is_empty(&executor->forwarder->unmerged_runs)) {
        due_ms = min_u64(due_ms, executor_now_ms(executor) + JOINT_SLOW_MS / 4);
    }
    return min_u64(due_ms, heap_first_key(&executor->forwarder->delayed));
}

bool forward_owes_answers(const struct executor *executor)
{
    const struct list *sessions = &executor->forwarder->sessions;
    for (struct list *link = sessions->next; link != sessions; link = link->next) {
        if (!LIST_MEMBER(link, struct forwarding, link)->is_parked) {
            return true;
        }
    }
    return false;
}
