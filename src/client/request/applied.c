/* applied.c -- what the replica tells (replica/audience.h) becomes replies, and news for
 * those who wait or listen.
 *
 * For each command of a batch that this node's clients sent: first the reads that the client sent
 * before it, then the command with its reply into the client's output, then the reads that came
 * right behind it.
 */
#include "client/request/applied.h"
#include "base/min_max.h"

#include "base/assert.h"
#include "client/auth/audit.h"
#include "client/auth/login.h"
#include "client/blocking/blocked.h"
#include "client/blocking/followers.h"
#include "client/discovery/sentinel.h"
#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "client/forward/forward_events.h"
#include "client/log_gap.h"
#include "client/node_commands.h"
#include "client/numbering.h"
#include "client/pubsub/change_feed.h"
#include "client/pubsub/fanout.h"
#include "client/pubsub/notify.h"
#include "client/pubsub/tracking.h"
#include "client/replication/export.h"
#include "client/request/direct_window.h"
#include "client/request/long_reads.h"
#include "client/request/readers.h"
#include "client/request/refusal.h"
#include "client/request/request.h"
#include "client/request/wake.h"
#include "client/scripting/resting.h"
#include "client/scripting/script_calls.h"
#include "client/scripting/script_renewals.h"
#include "client/scripting/trace.h"
#include "client/shard/questions.h"
#include "client/shard/routing.h"
#include "client/shard/shard_news.h"
#include "client/stall_news.h"
#include "client/stats/client_stats.h"
#include "client/stats/hot_keys.h"
#include "client/transaction.h"
#include "command/acl/acl_user.h"
#include "command/command_search.h"
#include "replica/call/calls.h"
#include "replica/shard/shards.h"

/* NULL: it is not from a client of this node, or nobody waits for it any more. */
static struct session *session_of(const struct applied_command *command)
{
    return command->waiter == NULL ? NULL : command->waiter->client;
}

/* A deletion that the MIGRATE of one of this node's clients has sent. */
static bool is_migration(const struct applied_command *command)
{
    return command->waiter != NULL && command->waiter->command_id == COMMAND_MIGRATE;
}

static void begin_command(void *context, struct applied_command *command)
{
    struct executor *executor = context;
    struct session *session = session_of(command);
    if (session != NULL && !command->is_part) {
        executor_drain(session, DRAIN_ALL);
        if (session->is_open && !command->waiter->is_silent) {
            command->run.reply = &session->reply;
        }
        session->tracking->running_has_caching = command->waiter->has_caching;
        executor->exec_database = command->run.database;
    }
    command->run.events = notify_listen(executor);
    command->reply_start = buf_size(command->run.reply->out);
    /* On virtual machines a look at the clock takes a tenth of what a small command does. */
    if (command->is_call) {
        executor->ended_us = 0;
    } else {
        command->begun_us =
            executor->ended_us != 0 ? executor->ended_us : executor_clock_us(executor);
    }
    if (!command->is_part) {
        bool is_heard = session != NULL && command->run.reply == &session->reply;
        resting_begin(executor, session, is_heard, command->waiter);
    }
    executor->resting->run = &command->run;
    command->run.client = session;
    bool has_migrator =
        session == NULL && executor->tracking->clients_count > 0 && is_migration(command);
    tracking_begin_command(
        executor, has_migrator ? node_find_client(executor, command->waiter->sender) : session,
        &command->run);
    if (session != NULL) {
        session_begin_lookups(session, command->run.command);
        /* A search in a transaction is a read that only its client's node runs. */
        if (command->is_part && command_searches(command->run.command) &&
            !routing_lacks_documents(session, command->run.command)) {
            command->run.search = replica_search(executor->replica);
        }
    }
    executor->audit->applied_index = command->index;
    executor->applies_own_command = command->waiter != NULL || command->is_own_call;
    script_calls_listen(executor, &command->run);
}

/* Returns whether the command's client has its reply. */
static bool complete(struct executor *executor, const struct applied_command *command,
                     bool is_again, uint64_t took_us)
{
    struct session *session = session_of(command);
    const struct completion done = {.state = REQUEST_RAN,
                                    .transport = TRANSPORT_DIRECT,
                                    .waiter = command->waiter,
                                    .run = &command->run,
                                    .reply_start = command->reply_start,
                                    .took_us = took_us,
                                    .index = command->index,
                                    .token = command->done_index,
                                    .new_number = command->new_number,
                                    .earlier_run = command->earlier_run,
                                    .is_part = command->is_part,
                                    .is_again = is_again};
    if (session != NULL) {
        return request_complete(session, &done);
    }
    if (!command->is_call && !is_migration(command)) { /* else the origin counts what was sent */
        executor_count_run(executor, &command->run, command->reply_start, took_us);
    }
    if (command->waiter != NULL && !command->is_part) {
        blocked_note_write(executor, NULL, &done);
    }
    return false;
}

static uint64_t measure(struct executor *executor, const struct applied_command *command)
{
    return command->is_call ? 0
                            : executor_measure(executor, command->run.command, command->begun_us);
}

static void end_command(void *context, struct applied_command *command)
{
    struct executor *executor = context;
    const struct command_context *run = &command->run;
    struct session *session = session_of(command);
    executor->audit->applied_index = 0;
    tracking_end_command(executor);
    if (command->is_call) {
        trace_end(executor, run);
    }
    export_note_message(executor->export, run);
    if (command_has(run->command, TRAIT_PUBLISHES) && shards_has_run(executor->replica, command)) {
        routing_note_message(executor, run);
    }
    if (session != NULL) {
        session_end_lookups(session);
    }
    executor->resting->run = run;
    if (command->is_part) {
        resting_note_kill(executor);
        (void)complete(executor, command, false, measure(executor, command));
        executor->resting->run = &executor->resting->upkeep; /* further effects may follow */
        return;
    }
    export_note_end(executor, executor->export);
    struct session *held = resting_end(executor, &command->reply_start);
    uint64_t took_us = measure(executor, command);
    bool is_again = session != NULL && blocked_is_parked(session);
    if (buf_size(&executor->events.tape) > 0) {
        executor->ended_us = 0; /* telling others takes time that is not the next command's */
    }
    blocked_hear(executor);
    /* A parked client retries its blocking command itself. It must not enter the forward queue,
     * because it could not be unblocked there. */
    bool is_answered = (session != NULL && !is_again &&
                        forward_takes_over(session, run, command->waiter, command->reply_start)) ||
                       complete(executor, command, is_again, took_us);
    if (session != NULL && session->is_open && command->waiter->may_block) {
        followers_note_tried(session, is_answered);
    }
    notify_hand_out(executor); /* behind the reply, before those of reads that follow */
    if (is_answered && session != NULL) {
        session->write_index = command->index;
        session_pop_write(session);
        executor_drain(session, DRAIN_BEHIND_WRITE);
    }
    if (session != NULL) {
        session_release(session);
    }
    if (held != NULL) {
        if (session == NULL) { /* it was given up meanwhile */
            session_end_lookups(held);
        }
        session_release(held);
    }
}

/* Whether anybody wants the reply or not: what it changes, as the database, stays. */
static void run_node_command(void *context, struct applied_command *part)
{
    struct session *session = session_of(part);
    struct command_context *run = &part->run;
    if (part->is_call) { /* the origin runs it, and needs only the later replies to follow HELLO */
        run->reply->protocol = transaction_protocol_after(
            run->command, run->arguments, run->arguments_count, run->reply->protocol);
    }
    if (session == NULL || !session->is_open) {
        return;
    }
    if (!acl_allows(login_user(session), run->command, run->arguments, run->arguments_count,
                    &run->denial)) { /* the user's rules have changed since it was queued */
        part->reply_start = buf_size(run->reply->out);
        acl_refuse_part(run->reply, &run->denial);
        (void)complete(context, part, false, 0);
        return;
    }
    size_t before = buf_size(&session->output);
    session->is_in_exec = true;
    bool is_done = executor_run_node(session, run->command, run->arguments, run->arguments_count);
    session->is_in_exec = false;
    ASSERT(is_done);
    if (run->reply != &session->reply) { /* it is unwanted, or part of a numbered write */
        if (!part->waiter->is_silent) {
            struct slice output = buf_slice(&session->output);
            buf_append(run->reply->out, output.bytes + before, output.size - before);
            run->reply->protocol = session->reply.protocol;
        }
        buf_truncate(&session->output, before);
    }
}

static void run_read(void *context, struct command_context *read)
{
    struct executor *executor = context;
    size_t reply_start = 0;
    size_t events_before = buf_size(&executor->events.tape);
    (void)notify_listen(executor);
    resting_begin(executor, NULL, false, NULL);
    executor->resting->run = read;
    executor_run(executor, read);
    trace_end(executor, read);
    (void)resting_end(executor, &reply_start);
    if (calls_trace(executor->replica, &(bool){false}) != NULL) {
        buf_truncate(&executor->events.tape, events_before); /* the origin reports the misses */
    } else if (buf_size(&executor->events.tape) > 0) {
        notify_hand_out(executor);
    }
}

static void redirect(void *context, struct applied_command *command, uint32_t slot)
{
    char error[ROUTING_ERROR_BYTES];
    routing_describe(context, session_of(command), slot, error);
    reply_error(command->run.reply, error);
    command->run.has_escaped = true;
}

static struct command_events *begin_changes(void *context)
{
    struct executor *executor = context;
    executor->ended_us = 0;
    resting_note_changes(executor);
    fanout_renew(executor->fanout);
    return notify_listen(executor);
}

static void end_changes(void *context)
{
    struct executor *executor = context;
    export_note_end(executor, executor->export);
    blocked_hear(context);
    notify_hand_out(context);
}

/* Every read before the write must be answered already. */
static void fail_write(const struct waiter *waiter, enum request_state state, const char *error)
{
    struct session *session = waiter->client;
    bool was_blocked = blocked_is_parked(session);
    request_fail(session, waiter, state, slice_of_string(error));
    if (blocked_is_parked(session)) { /* the try was not sent, and will be repeated */
        return;
    }
    session_pop_write(session);
    if (was_blocked) {
        followers_renew_reads(session);
    }
    session->has_write_failed = true;
    executor_answered(session);
}

static void give_up_one(struct executor *executor, const struct waiter *waiter,
                        enum audience_outcome outcome, const char *error)
{
    struct session *session = waiter->client;
    enum request_state state = outcome == AUDIENCE_NOT_DONE ? REQUEST_NOT_RUN : REQUEST_UNKNOWN;
    resting_note_given_up(executor, waiter);
    if (state == REQUEST_NOT_RUN) {
        numbering_note_not_done(session->numbering);
    }
    if (waiter->may_block && session->is_open) {
        followers_note_tried(session, false);
    }
    if (outcome == AUDIENCE_LEAVES) { /* only the audit log is still told */
        audit_note(session, &(struct audit_act){.command = command_by_id(waiter->command_id),
                                                .reply = SLICE_LITERAL("-UNKNOWN")});
    } else {
        /* Reads before it have waited at least as long. Attached ones after it lose their place. */
        executor_drain(session, DRAIN_ABANDON);
        fail_write(waiter, state, error);
        executor_drain(session, DRAIN_FAIL);
    }
    session_release(session);
}

static void give_up(void *context, const struct waiter *waiters, uint32_t waiters_count,
                    enum audience_outcome outcome)
{
    struct executor *executor = context;
    const char *error = outcome == AUDIENCE_NOT_DONE     ? refusal_find_reason(executor->replica)
                        : outcome == AUDIENCE_REPLY_LOST ? ERROR_REPLY_LOST
                                                         : ERROR_UNKNOWN_OUTCOME;
    for (uint32_t i = 0; i < waiters_count; i++) {
        if (waiters[i].client == NULL) {
            continue;
        }
        if (command_is_blocking_read(command_by_id(waiters[i].command_id)) &&
            outcome != AUDIENCE_LEAVES) {
            /* A read has no effect, whatever becomes of its entry. */
            give_up_one(executor, &waiters[i], AUDIENCE_NOT_DONE,
                        refusal_find_reason(executor->replica));
        } else {
            give_up_one(executor, &waiters[i], outcome, error);
        }
    }
}

static void pass_over(void *context, const struct waiter *waiter, struct slice command,
                      uint32_t arguments_count)
{
    (void)context;
    struct session *session = waiter->client;
    if (session->is_open) {
        followers_hold(session, waiter, command, arguments_count);
    }
    session_release(session);
}

static void refuse(void *context, const struct waiter *waiter, struct slice error)
{
    (void)context;
    struct session *session = waiter->client;
    executor_drain(session, DRAIN_ALL);
    request_fail(session, waiter, REQUEST_REFUSED, error);
    session_pop_write(session);
    executor_drain(session, DRAIN_BEHIND_WRITE);
    session_release(session);
}

static bool answer_reads(void *context)
{
    struct executor *executor = context;
    executor->has_more_reads = readers_serve(executor);
    long_reads_serve(executor);
    return executor->has_more_reads;
}

static bool follow_up(void *context)
{
    login_turn(context);
    blocked_give_back(context);
    forward_events_take(context);
    bool has_more = blocked_turn(context);
    has_more = forward_turn(context) || has_more;
    executor_resume(context);
    return has_more;
}

static bool end_turn(void *context)
{
    struct executor *executor = context;
    if (replica_is_paused(executor->replica)) {
        readers_give_up(executor);
        long_reads_give_up(executor);
        forward_give_up(executor);
        (void)direct_window_turn(executor);
        questions_turn(executor);
        (void)forward_events_turn(executor);
        (void)blocked_turn(executor); /* for those whose time is over */
        wake_turn(executor);          /* to be told that a script is at work */
        executor_resume(executor);    /* so that their requests fail in time */
        return true;
    }
    shard_news_turn(executor);
    stall_news_turn(executor);
    blocked_release_reads(executor);
    export_turn(executor);
    bool has_more = executor->has_more_reads || readers_serve(executor);
    executor->has_more_reads = false;
    has_more = long_reads_end_turn(executor) || has_more;
    executor->resting->busy_since_ms = 0;
    has_more = forward_events_turn(executor) || has_more;
    has_more = forward_turn(executor) || has_more;
    has_more = direct_window_turn(executor) || has_more;
    has_more = tracking_turn(executor) || has_more;
    wake_turn(executor);
    questions_turn(executor);
    has_more = change_feeds_turn(executor) || has_more;
    has_more = script_renewals_turn(executor->renewals, executor->replica) || has_more;
    if (executor_sample(executor)) {
        audit_sample(executor);
        hot_keys_check_duration(executor);
    }
    sentinel_turn(executor);
    fanout_end_turn(executor);
    return has_more || executor->has_resumed;
}

static uint64_t deadline_ms(const void *context)
{
    const struct executor *executor = context;
    uint64_t now_ms = executor_now_ms(executor);
    uint64_t due_ms = min_u64(blocked_due_ms(executor), blocked_release_ms(executor));
    due_ms = min_u64(due_ms, change_feeds_due_ms(executor));
    due_ms = min_u64(due_ms, forward_due_ms(executor));
    due_ms = min_u64(due_ms, questions_due_ms(executor));
    due_ms = min_u64(due_ms, forward_events_due_ms(executor));
    if (executor->backpressure.waiting_count > 0) {
        due_ms = min_u64(due_ms, now_ms + BACKPRESSURE_CHECK_MS);
    }
    if (replica_waits_for_log(executor->replica)) {
        due_ms = min_u64(due_ms, readers_overdue_ms(executor));
    }
    if (executor->pause_until_ms > now_ms) {
        due_ms = min_u64(due_ms, executor->pause_until_ms);
    }
    return min_u64(due_ms, executor->waits->due_ms);
}

struct audience executor_audience(struct executor *executor)
{
    return (struct audience){.context = executor,
                             .begin_command = begin_command,
                             .end_command = end_command,
                             .run_node_command = run_node_command,
                             .run_read = run_read,
                             .redirect = redirect,
                             .begin_changes = begin_changes,
                             .end_changes = end_changes,
                             .skip_entries = log_gap_notify,
                             .give_up = give_up,
                             .pass_over = pass_over,
                             .refuse = refuse,
                             .pause = resting_pause,
                             .answer_reads = answer_reads,
                             .follow_up = follow_up,
                             .end_turn = end_turn,
                             .deadline_ms = deadline_ms};
}
