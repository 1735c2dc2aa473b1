/* answer.c -- the head of a session's queue is answered: each request in its turn.
 *
 * DESIGN. The reply of a read is made when the client has room for it: from so many unsent bytes on
 * (session_set_output_bounds) the next read stays in the queue, and the network has it answered
 * once it has sent the others (session_refill). It then sees a later state than it might have, and
 * none that is older than its round or the write before it, in order: that is as linearizable.
 *
 * A write that is applied waits for nobody, and takes the reads before it along: their replies are
 * made whatever room there is. So a write is not taken behind reads that are known to be large
 * (reply_weight.h). What all this leaves, as EXEC's replies, is cut at the hard limit (reply.h),
 * and its client closed.
 */
#include "base/assert.h"
#include "base/min_max.h"
#include "client/blocking/blocked.h"
#include "client/blocking/followers.h"
#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "client/pubsub/notify.h"
#include "client/pubsub/tracking.h"
#include "client/request/long_reads.h"
#include "client/request/node.h"
#include "client/request/pipeline.h"
#include "client/request/refusal.h"
#include "client/scripting/resting.h"
#include "client/scripting/script_debug.h"
#include "client/stats/client_stats.h"
#include "client/transaction.h"
#include "command/acl/acl_user.h"
#include "command/command_search.h"
#include "command/search/search_node.h"
#include "kv/keyspace/keyspace_peek.h"
#include "replica/resources/disk_full.h"
#include "replica/shard/shards.h"

enum progress {
    PROGRESS_ANSWERED,
    PROGRESS_BLOCKED, /* its client waits on (XREAD) */
    PROGRESS_REPEATS, /* it has no reply yet, because of a key that is due or a job */
};

static bool may_wait(enum drain_mode mode)
{
    return mode == DRAIN_READY || mode == DRAIN_BEHIND_WRITE;
}

static bool gives_up(enum drain_mode mode)
{
    return mode == DRAIN_GIVE_UP || mode == DRAIN_ABANDON;
}

/* A request's timeout counts from its arrival, or from the end of a blocking command before it. */
static uint64_t timeout_start_ms(const struct session *session, const struct request *request)
{
    return max_u64(request->taken_ms, session->followers->resumed_ms);
}

/* Runs the handler of a read. False: it has seen a key that is due, and its reply is void. */
static bool try_read(struct session *session, const struct request *request,
                     struct command_context *context, enum drain_mode mode)
{
    struct executor *executor = session->executor;
    struct replica *replica = executor->replica;
    bool is_local = request->kind == REQUEST_READ_LOCAL;
    /* A pinned WATCH reads nothing, so it holds even if its key has moved or is locked. */
    const enum read_manner manner = request->kind == REQUEST_READ_PINNED ? READ_UNROUTED
                                    : is_local                           ? READ_LOCAL
                                                                         : READ_CONFIRMED;
    /* Under DRAIN_ALL, the entry of a later write has just moved the clock. */
    if (mode == DRAIN_ALL || (is_local && !may_wait(mode))) {
        executor_run_as(executor, context, manner);
        return true;
    }
    due_reads_begin(replica, &session->due, timeout_start_ms(session, request), is_local);
    executor_run_as(executor, context, manner);
    for (uint32_t i = 1; request->notes_keys && i < context->arguments_count; i++) {
        (void)keyspace_peek(context->keyspace, context->database, context->arguments[i]);
    }
    return !due_reads_end(replica, &session->due) || session->reply.is_cut;
}

static void end_job(struct session *session)
{
    search_job_end(session->queries.job);
    session->queries.job = NULL;
}

/* As try_read. The reply is also void if the query has left a job. begin_us becomes the time of its
 * first run. */
static bool try_query(struct session *session, const struct request *request,
                      struct command_context *context, uint64_t *begin_us)
{
    struct session_queries *queries = &session->queries;
    queries->begun_us = queries->job == NULL ? *begin_us : queries->begun_us;
    context->job = &queries->job;
    const size_t reply_start = buf_size(&session->output);
    const bool is_valid = try_read(session, request, context, DRAIN_READY);
    long_reads_note_time(session->executor, executor_clock_us(session->executor) - *begin_us);
    *begin_us = queries->begun_us;
    /* An error in place of the placeholder means that a check has refused the command. */
    if (!is_valid || !session->is_open || buf_slice(&session->output).bytes[reply_start] == '-') {
        end_job(session);
    }
    return is_valid && queries->job == NULL;
}

static bool is_taken_over(struct session *session, const struct request *request,
                          const struct completion *done)
{
    struct waiter waiter = *done->waiter;
    waiter.client = session;
    waiter.sender = session->id;
    waiter.flags = request->command->flags;
    waiter.has_caching = request->has_caching;
    return forward_takes_over(session, done->run, &waiter, done->reply_start);
}

static enum progress run_read(struct session *session, const struct request *request,
                              enum drain_mode mode)
{
    struct executor *executor = session->executor;
    const struct waiter waiter = session_waiter_of(request);
    struct command_context context = {.command = request->command,
                                      .database = request->database,
                                      .arguments = session_arguments(session, request, 0),
                                      .arguments_count = request->arguments_count,
                                      .reply = &session->reply,
                                      .client = session};
    struct completion done = {.state = REQUEST_RAN,
                              .transport = TRANSPORT_DIRECT,
                              .waiter = &waiter,
                              .run = &context,
                              .reply_start = buf_size(&session->output)};
    bool tells_misses = (executor->notify_classes & NOTIFY_KEY_MISS) != 0;
    if (tells_misses || session->tracking->is_on) {
        (void)notify_listen(executor);
    }
    session->tracking->running_has_caching = request->has_caching;
    tracking_begin_command(executor, session, &context);
    session_begin_lookups(session, request->command);
    resting_begin(executor, session, true, NULL);
    executor->resting->run = &context;
    size_t events_before = buf_size(&executor->events.tape);
    uint64_t begin_us = executor_clock_us(executor);
    bool is_valid = command_searches(request->command)
                        ? try_query(session, request, &context, &begin_us)
                        : try_read(session, request, &context, mode);
    done.took_us = executor_measure(executor, request->command, begin_us);
    done.token = shards_token(executor->replica, replica_shown_index(executor->replica));
    session_release(resting_end(executor, &done.reply_start)); /* the caller refers to it as well */
    session_end_lookups(session);
    tracking_end_command(executor);
    if (!is_valid) {
        buf_truncate(&session->output, done.reply_start);
        buf_truncate(&executor->events.tape, events_before);
        return PROGRESS_REPEATS;
    }
    if (context.has_escaped && may_wait(mode) && is_taken_over(session, request, &done)) {
        return PROGRESS_ANSWERED;
    }
    if (request->notes_keys && !transaction_watch(session, request->database, context.arguments,
                                                  context.arguments_count)) {
        buf_truncate(&session->output, done.reply_start);
        reply_error(&session->reply, TRANSACTION_ERROR_WATCHES);
    }
    bool is_answered = request_complete(session, &done);
    if (tells_misses) {
        notify_hand_out(executor); /* behind the reply, or what is left of it */
    }
    return is_answered ? PROGRESS_ANSWERED : PROGRESS_BLOCKED;
}

static void fail_read(struct session *session, const struct request *request, bool is_cold)
{
    char text[DISK_REFUSAL_BYTES];
    struct replica *replica = session->executor->replica;
    const char *error = is_cold                                ? COLD_READS_ERROR
                        : disk_full_holds_reads(replica, text) ? text
                                                               : refusal_find_reason(replica);
    const struct waiter waiter = session_waiter_of(request);
    request_fail(session, &waiter, REQUEST_NOT_RUN, slice_of_string(error));
}

static enum progress run(struct session *session, const struct request *request,
                         enum drain_mode mode)
{
    if (request_is_read(request)) {
        return run_read(session, request, mode);
    }
    if (request_has_reply(request)) {
        pipeline_give_reply(session, request);
    } else {
        node_answer_queued(session, request);
    }
    return PROGRESS_ANSWERED;
}

enum fate { FATE_WAIT, FATE_RUN, FATE_FAIL, FATE_FAIL_COLD };

static enum fate judge_by_round(struct session *session, uint64_t round, enum drain_mode mode)
{
    enum replica_round_state state = replica_round_state(session->executor->replica, round);
    if (mode == DRAIN_ALL || state == REPLICA_ROUND_DONE) {
        return mode == DRAIN_READY && blocked_holds_read(session, false) ? FATE_WAIT : FATE_RUN;
    }
    return gives_up(mode) || state == REPLICA_ROUND_FAILED ? FATE_FAIL : FATE_WAIT;
}

/* What becomes of the request at the head of a queue. */
static enum fate judge(struct session *session, const struct request *request, enum drain_mode mode)
{
    const struct followers *followers = session->followers;
    const struct replica *replica = session->executor->replica;
    /* Its EXEC is on its way to the log, and must not run after a WATCH that has failed. */
    if (request->kind == REQUEST_READ_PINNED && mode != DRAIN_ALL && mode != DRAIN_ABANDON) {
        return FATE_WAIT;
    }
    if (request_is_read(request) &&
        (replica_is_paused(replica) || replica_is_data_dropped(replica))) {
        return FATE_FAIL; /* what a script has begun cannot be read, nor can data that is gone */
    }
    switch (request->kind) {
    case REQUEST_READ:
        return judge_by_round(
            session, request->round > followers->round ? request->round : followers->round, mode);
    case REQUEST_READ_ATTACHED: /* at the head: the write before it was applied, or given up */
        if (session->has_write_failed || gives_up(mode)) {
            return FATE_FAIL;
        }
        return request->writes_before == followers->round_writes /* a wait has ended since */
                   ? judge_by_round(session, followers->round, mode)
                   : FATE_RUN;
    case REQUEST_READ_PINNED:
        return mode == DRAIN_ALL ? FATE_RUN : FATE_FAIL;
    case REQUEST_READ_LOCAL:
    case REQUEST_NODE:
    case REQUEST_DONE:
    case REQUEST_REPLY:
        return FATE_RUN;
    }
    return FATE_WAIT;
}

/* What becomes of a read that could run, but has seen a key that is due. */
static enum fate judge_due(struct session *session, enum drain_mode mode)
{
    enum due_state state = due_reads_state(session->executor->replica, &session->due);
    if (state == DUE_READY || mode == DRAIN_ALL) {
        return FATE_RUN;
    }
    if (state == DUE_WAITS && may_wait(mode)) {
        session_park_read(session, QUEUE_EXPIRY,
                          due_reads_until_ms(session->executor->replica, &session->due));
        return FATE_WAIT;
    }
    return session->due.is_local ? FATE_RUN : FATE_FAIL;
}

/* Whether a read that may be answered waits for room; if it cannot, its fate is another one. */
static bool has_to_wait(struct session *session, enum drain_mode mode, enum fate *fate)
{
    bool is_full = buf_size(&session->output) >= session->output_hold_bytes;
    if (!is_full || *fate != FATE_RUN || mode == DRAIN_ALL) {
        return false;
    }
    if (gives_up(mode)) {
        *fate = FATE_FAIL;
        return false;
    }
    session->has_held_replies = true;
    return true;
}

static bool is_query(const struct session *session, const struct request *request)
{
    return session->queries.count > 0 && request_is_read(request) &&
           command_searches(request->command);
}

static bool query_waits(struct session *session, enum drain_mode mode)
{
    ASSERT(mode != DRAIN_ALL);
    session->queries.waited_ms = executor_now_ms(session->executor);
    if (mode != DRAIN_READY) { /* an entry may be half applied */
        session_resume_later(session);
        return true;
    }
    if (session->queries.job != NULL && !search_job_is_done(session->queries.job)) {
        session_park_read(session, QUEUE_QUERY, WAIT_NO_DEADLINE);
        return true;
    }
    return false;
}

static bool awaits_values(struct session *session, const struct request *request,
                          enum drain_mode mode, enum fate *fate)
{
    const enum cold_verdict verdict = cold_reads_judge(session, request);
    if (gives_up(mode)) {
        *fate = verdict == COLD_READY ? *fate : FATE_FAIL;
        return false;
    }
    *fate = verdict == COLD_OVERDUE ? FATE_FAIL_COLD : *fate;
    if (verdict == COLD_WAITS) {
        const uint64_t timeout_ms = replica_options(session->executor->replica)->request_timeout_ms;
        session_park_read(session, QUEUE_VALUES, session->cold.since_ms + timeout_ms);
    } else if (verdict == COLD_PAUSES && !replica_can_pause(session->executor->replica)) {
        session_resume_later(session);
    } else {
        return false;
    }
    return true;
}

/* Whether a request that could run is put off. If it cannot be, its fate may be another one. */
static bool is_put_off(struct session *session, const struct request *request, enum drain_mode mode,
                       enum fate *fate)
{
    if (request_has_reply(request) || (request->kind == REQUEST_NODE && gives_up(mode))) {
        return false;
    }
    if (has_to_wait(session, mode, fate)) {
        return true;
    }
    if (*fate != FATE_RUN) {
        return false;
    }
    if (request->notes_keys && mode != DRAIN_READY) { /* an entry may be half applied */
        ASSERT(mode != DRAIN_ALL);
        session_resume_later(session);
        return true;
    }
    if (is_query(session, request) && query_waits(session, mode)) {
        return true;
    }
    if (script_debug_takes(session, request->command)) {
        session->has_held_replies = true; /* the client has to have the others first */
        session->awaits_debugger = true;
        return true;
    }
    if (request_is_read(request) && mode != DRAIN_ALL &&
        awaits_values(session, request, mode, fate)) {
        return true;
    }
    return *fate == FATE_RUN && may_wait(mode) && long_reads_defer(session, request->command);
}

void executor_drain(struct session *session, enum drain_mode mode)
{
    struct request request;
    const struct replica *replica = session->executor->replica;
    if (mode == DRAIN_READY && replica_is_paused(replica) && !replica_is_cut_off(replica)) {
        return; /* until the script that is at rest has ended */
    }
    if (session->has_held_replies) {
        session->cold.free_ms = executor_now_ms(session->executor);
    }
    session->has_held_replies = false;
    while (!blocked_is_parked(session) && session_peek(session, &request)) {
        enum fate fate = judge(session, &request, mode);
        if (fate == FATE_RUN && session->due.clock_ms != 0) {
            fate = judge_due(session, mode);
        }
        if (fate == FATE_WAIT || is_put_off(session, &request, mode, &fate)) {
            break;
        }
        if (session->prefetched_count == 0 && request_is_read(&request)) {
            session->prefetched_count =
                session_prefetch(session, replica_keyspace(session->executor->replica));
        }
        session->prefetched_count -= session->prefetched_count > 0;
        enum progress progress = PROGRESS_ANSWERED;
        if (fate != FATE_RUN) {
            fail_read(session, &request, fate == FATE_FAIL_COLD);
        } else if (session->is_open && !session->reply.is_cut) {
            progress = run(session, &request, mode);
        } /* nobody listens to a closed session, or to one that is about to be */
        if (progress == PROGRESS_BLOCKED) {
            break;
        }
        if (progress == PROGRESS_ANSWERED) {
            session->transaction->queued_watches -= request.notes_keys;
            if (request.may_block) {
                followers_note_read_ended(session);
            }
            if (is_query(session, &request)) {
                end_job(session); /* the query may have failed */
                session->queries.count--;
            }
            session_pop(session, &request);
        }
    }
    executor_answered(session);
}

/* Returns false if the session has to be resumed again, because its own script is suspended. */
static bool resume_queue(struct session *session)
{
    struct executor *executor = session->executor;
    if (session == executor->resting->client) {
        return false;
    }
    if (!replica_is_paused(executor->replica) || replica_is_cut_off(executor->replica)) {
        executor_drain(session, DRAIN_READY);
        return true;
    }
    /* As in readers_give_up, the reads after the first one fail together with it. */
    struct request first;
    uint64_t since_ms = session_peek(session, &first) ? timeout_start_ms(session, &first)
                                                      : session->followers->since_ms;
    cold_reads_note_progress(session);
    since_ms = max_u64(since_ms, session->cold.since_ms);
    since_ms = max_u64(since_ms, max_u64(session->due.since_ms, session->queries.waited_ms));
    const uint64_t due_ms = since_ms + replica_options(executor->replica)->request_timeout_ms;
    if (executor_now_ms(executor) < due_ms) {
        session_park_read(session, QUEUE_SUSPENSION, due_ms);
    } else {
        executor_drain(session, DRAIN_GIVE_UP);
    }
    return true;
}

/* Wakes the parked reads that can run now. Waking them at the end of the turn would be too late,
 * because the next turn may suspend a long command again. */
static void wake_reads(struct executor *executor)
{
    const struct heap *due = &executor->waits->queues[QUEUE_EXPIRY];
    wait_queue_follow(executor, QUEUE_SUSPENSION);
    wait_queue_follow(executor, QUEUE_QUERY);
    while (due->count > 0) {
        struct session *session = LIST_MEMBER(heap_first(due), struct session, parked_read.place);
        if (due_reads_state(executor->replica, &session->due) == DUE_WAITS) {
            break;
        }
        wait_entry_wake(executor, &session->parked_read);
    }
}

void executor_resume(struct executor *executor)
{
    if (executor->waits->parked_count > 0 && !replica_is_paused(executor->replica)) {
        wake_reads(executor);
    }
    uint32_t count = 0;
    for (struct list *link = executor->resumed.next; link != &executor->resumed;
         link = link->next) {
        count++;
    }
    executor->has_resumed = false;
    struct list *link;
    while (count-- > 0 && (link = list_pop_front(&executor->resumed)) != NULL) {
        struct session *session = LIST_MEMBER(link, struct session, resumed_link);
        session_reference(session);
        wait_entry_cancel(executor, &session->parked_read);
        bool is_done = resume_queue(session);
        /* Also while a script is suspended: a write's timeout runs only once it is in a batch. */
        is_done = followers_send(session) && is_done;
        if (!is_done && session->is_open && list_is_empty(&session->resumed_link)) {
            list_push_back(&executor->resumed, &session->resumed_link);
        }
        session_release(session);
    }
}
