/* deliver.c -- puts the replies of forwarded commands into the output, in their order, and hands
 * each command to request_complete. */
#include "client/forward/forward_internal.h"

#include "base/assert.h"
#include "client/blocking/blocked.h"
#include "client/blocking/followers.h"
#include "client/numbering.h"
#include "client/pubsub/pubsub.h"
#include "client/pubsub/tracking.h"
#include "client/request/request.h"
#include "client/scripting/trace.h"
#include "replica/apply/run.h"
#include "wire/reply_reader.h"

static bool is_array(struct slice reply)
{
    return reply.bytes[0] == '*' && !reply_is_null(reply);
}

static enum earlier_run earlier_run_of(const struct forward_item *item, struct slice reply)
{
    if (item->state != REQUEST_REPEATED) {
        return EARLIER_RUN_OTHER;
    }
    return reply_is_error(reply, "FORGOTTEN")                 ? EARLIER_RUN_FORGOTTEN
           : reply_is_error(reply, "DONE") || is_array(reply) ? EARLIER_RUN_DONE
                                                              : EARLIER_RUN_OTHER;
}

/* PUBLISH counts the subscribers of the client's node, wherever it has run. */
static void put_reply(struct session *session, const struct command_context *run,
                      struct slice reply)
{
    struct executor *executor = session->executor;
    if (command_has(run->command, TRAIT_PUBLISHES) && reply.bytes[0] == ':') {
        reply_integer(&session->reply,
                      (int64_t)pubsub_receivers(executor->pubsub, executor->fanout,
                                                command_has(run->command, TRAIT_SHARD_CHANNEL),
                                                run->arguments[1]));
    } else {
        buf_append_slice(&session->output, reply);
    }
}

/* Completes an item, or a command of its transaction, whose reply is in the output. */
static bool complete(struct session *session, struct command_context *run, struct slice reply,
                     struct completion done)
{
    struct trace trace;
    bool may_have_trace = command_runs_script(run->command) || reply_is_error(reply, "NOPERM");
    if (may_have_trace && trace_take(&session->forwarding->traces, run, &trace)) {
        done.trace = &trace;
    }
    done.run = run;
    bool is_answered = request_complete(session, &done);
    if (done.state == REQUEST_RAN && session->tracking->is_on && (is_answered || !done.is_again)) {
        forward_gather_reads(session, run, done.trace);
    }
    return is_answered;
}

/* The commands about the connection or its node run now, in their places. */
static void put_exec_reply(struct session *session, const struct command_context *exec,
                           struct slice reply, const struct completion *whole)
{
    struct executor *executor = session->executor;
    const struct command_arguments *arguments = &executor->forwarder->parts;
    struct bytes_reader parts = bytes_reader_of(exec->arguments[2]);
    reply_array(&session->reply, reply_take(&reply).count);
    for (const struct command *part; (part = forward_next_part(executor, &parts)) != NULL;) {
        struct slice element = reply_take_whole(&reply);
        if (element.size == 0) {
            return;
        }
        executor->exec_database = arguments->database;
        if (part->class == COMMAND_CLASS_NODE && element.bytes[0] != '-') {
            if (!session->is_open) {
                continue;
            }
            session->is_in_exec = true;
            (void)executor_run_node(session, part, arguments->slices, arguments->count);
            session->is_in_exec = false;
            continue;
        }
        struct command_context run = run_context(part, arguments, NULL, &session->reply);
        const struct completion done = {.state = REQUEST_RAN,
                                        .transport = TRANSPORT_CALLS,
                                        .waiter = whole->waiter,
                                        .reply_start = buf_size(&session->output),
                                        .index = whole->index,
                                        .is_part = true};
        put_reply(session, &run, element);
        (void)complete(session, &run, element, done);
    }
}

static struct completion completion_of(const struct session *session,
                                       const struct forward_item *item, struct slice reply)
{
    /* After FORGOTTEN, the session's next write may have been done before too. */
    bool is_new =
        item->state == REQUEST_RAN && item->number != 0 && !reply_is_error(reply, "FORGOTTEN");
    return (struct completion){.state = item->state,
                               .transport = TRANSPORT_CALLS,
                               .waiter = &item->waiter,
                               .reply_start = buf_size(&session->output),
                               .took_us = item->took_us,
                               .index =
                                   item->command->class == COMMAND_CLASS_WRITE ? item->token : 0,
                               .token = item->token,
                               .new_number = is_new ? item->number : 0,
                               .spread = item->spread,
                               .earlier_run = earlier_run_of(item, reply),
                               .is_again = item->was_shown};
}

/* False: its client waits. */
static bool deliver_oldest(struct session *session)
{
    struct executor *executor = session->executor;
    struct forwarding *forwarding = session->forwarding;
    struct forward_item *item = forward_item_at(forwarding, 0);
    struct slice reply =
        slice_of(buf_slice(&forwarding->replies).bytes + item->reply_at, item->reply_size);
    ASSERT(session->writes_count > 0 && forwarding->done_count > 0);
    if (session->requests_count > session->writes_count) {
        executor_drain(session, DRAIN_ALL);
    }
    const struct command_arguments *arguments =
        forward_decode(executor, slice_of(item + 1, item->bytes));
    struct command_context run = run_context(item->command, arguments, NULL, &session->reply);
    const struct completion done = completion_of(session, item, reply);
    forwarding->done_count--;
    forwarding->tries = (struct forward_tries){.count = 0};
    if (item->is_own) {
        buf_append_slice(&forwarding->own_reply, reply);
        return true;
    }
    if (done.state < REQUEST_REFUSED) {
        forwarding->progress_ms = executor_now_ms(executor);
    }
    executor->exec_database = run.database;
    if (done.state == REQUEST_RAN && item->command->id == COMMAND_EXEC && is_array(reply)) {
        put_exec_reply(session, &run, reply, &done);
    } else {
        put_reply(session, &run, reply);
    }
    bool is_answered = complete(session, &run, reply, done);
    forward_track_reads(session, item); /* a client that blocks has read its keys too */
    if (!is_answered) {
        forwarding->is_parked = blocked_is_parked(session);
        item->state = REQUEST_PENDING;
        item->was_shown = true;
        return false;
    }
    if (done.state == REQUEST_RAN && item->command->id == COMMAND_CLIENT_SESSION) {
        numbering_note_shards(session->numbering, forwarding->session_last,
                              forwarding->may_lack_session && arguments->count > 3);
    }
    if (item->command->class == COMMAND_CLASS_WRITE) {
        forwarding->written_ms = executor_now_ms(executor);
    }
    return true;
}

void forward_deliver(struct session *session)
{
    struct forwarding *forwarding = session->forwarding;
    bool has_answered = false;
    while (forwarding->count > 0 && forward_item_at(forwarding, 0)->state != REQUEST_PENDING &&
           !(has_answered && forward_output_is_full(session)) && deliver_oldest(session)) {
        buf_consume(&forwarding->items, forward_item_size(forward_item_at(forwarding, 0)));
        buf_clear(&forwarding->again);
        forwarding->count--;
        session->executor->forwarder->figures.commands++;
        session_pop_write(session);
        has_answered = true;
    }
    if (forwarding->done_count == 0) {
        buf_clear_and_shrink(&forwarding->replies, FORWARD_KEEP_BYTES);
        buf_clear_and_shrink(&forwarding->traces, FORWARD_KEEP_BYTES);
    }
    if (has_answered && forwarding->has_local) { /* they came after a command that was adopted */
        followers_renew_reads(session);
    }
    if (has_answered) {
        executor_drain(session, DRAIN_BEHIND_WRITE);
    }
}
