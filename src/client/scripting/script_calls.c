/* script_calls.c -- see script_calls.h. */
#include "client/scripting/script_calls.h"

#include "client/auth/acl_log.h"
#include "client/auth/audit.h"
#include "client/node_commands.h"
#include "client/pubsub/fanout.h"
#include "client/pubsub/tracking.h"
#include "client/replication/export.h"
#include "client/scripting/script_spans.h"
#include "client/scripting/trace.h"
#include "client/shard/routing.h"
#include "client/stats/client_stats.h"
#include "client/stats/monitor.h"
#include "client/stats/slow_log.h"
#include "replica/call/calls.h"
#include "script/script.h"

/* session is NULL if the script's client is not on this node. */
static void report(struct executor *executor, struct session *session,
                   const struct traced_call *traced, const struct command_context *call,
                   uint64_t index)
{
    struct slice reply = buf_slice(call->reply->out);
    bool is_denied = call->denial.reason != ACL_ALLOWED;
    bool is_known = call->command != NULL;
    executor->last_us = traced->took_us;
    if (traced->has_run && is_known) {
        executor_count_run(executor, call, 0, traced->took_us);
    } else if (reply.size > 0) {
        executor_count_error(executor, slice_of(reply.bytes + 1, reply.size - 1));
        if (is_known) {
            executor->stats->commands[call->command->id].rejected_calls++;
        }
    }
    if (session == NULL || !is_known || !(traced->has_run || is_denied)) {
        return;
    }
    if (is_denied) {
        acl_log_denial(session, &call->denial, ACL_LOG_SCRIPT);
    }
    if (audit_events(executor) != 0) {
        audit_note_run(
            session, call,
            (struct audit_act){.arguments = traced->has_arguments ? call->arguments : NULL,
                               .via = "script",
                               .index = index,
                               .reply = reply});
    }
    if (traced->has_run && traced->has_arguments) {
        monitor_show_call(executor, call);
        slow_log_note_call(executor, call);
    }
}

static void end_call(struct executor *executor, const struct command_context *call, bool has_run)
{
    uint64_t took_us = 0;
    if (has_run) {
        /* A script that runs on lent values may yet be thrown away (replica/lend/lend.h). */
        if (call->keyspace == replica_keyspace(executor->replica)) {
            export_note_message(executor->export, call);
            routing_note_message(executor, call);
        }
        tracking_note_call(executor, call);
        if (executor->call_begin_us != 0) {
            took_us = executor_measure(executor, call->command, executor->call_begin_us);
        }
        executor->call_end_steps = script_engine_steps(call->scripts);
    }
    if (!trace_call(executor, call, has_run, took_us)) {
        report(executor, (struct session *)(uintptr_t)call->client,
               &(struct traced_call){.has_run = has_run, .has_arguments = true, .took_us = took_us},
               call, executor->audit->applied_index);
    }
}

/* The replica's last reading of the clock may be old for a script on lent values. */
static uint64_t find_begin_us(const struct executor *executor, const struct command_context *call)
{
    uint64_t begin_us = 0;
    if (call->keyspace == replica_keyspace(executor->replica)) {
        begin_us = replica_looked_us(executor->replica);
        begin_us = begin_us == 0 && call->is_applied ? executor->ended_us : begin_us;
    }
    return begin_us != 0 ? begin_us : executor_clock_us(executor);
}

static void note(const struct command_context *call, enum command_moment moment)
{
    struct executor *executor = call->executor;
    switch (moment) {
    case COMMAND_BEGINS:
        script_spans_note_call(executor, call);
        executor->call_begin_us = trace_is_untimed(executor) ? 0 : find_begin_us(executor, call);
        return;
    case COMMAND_ENDED:
    case COMMAND_REFUSED:
        end_call(executor, call, moment == COMMAND_ENDED);
        return;
    }
}

/* Only this node runs the script, so the call can be charged by the time that it took. */
static void ask_node(struct command_context *call)
{
    enum { CALL_STEPS = 1000 };
    struct executor *executor = call->executor;
    struct session stand_in = {
        .executor = executor, .kind = SESSION_RESP, .is_on_plain_port = true};
    struct session *session =
        call->client != NULL ? (struct session *)(uintptr_t)call->client : &stand_in;
    uint64_t origin = call->client != NULL ? 0 : calls_applied_node(executor->replica);
    if (origin != 0 && origin != calls_origin(executor->replica).node &&
        slice_is_word(call->arguments[0], "pubsub")) {
        reply_error(call->reply, "ERR PUBSUB counts the subscribers of the client's node, and this "
                                 "script runs on another shard. Call it in a script without keys");
        return;
    }
    uint64_t begin_us = executor_clock_us(call->executor);
    const struct reply own = session->reply;
    session->reply = *call->reply;
    (void)node_command_find(call->command->id)(session, call->arguments, call->arguments_count);
    *call->reply = session->reply;
    session->reply = own;
    uint64_t took_us = executor_clock_us(call->executor) - begin_us;
    (void)script_engine_spend(call->scripts, CALL_STEPS + took_us * SCRIPT_CALLS_MICROSECOND_STEPS);
}

void script_calls_listen(struct executor *executor, struct command_context *context)
{
    if (!command_runs_script(context->command)) {
        return;
    }
    executor->call_end_steps = 0;
    script_spans_begin(executor->spans, context);
    context->executor = executor;
    context->note_inner = note;
    context->ask_node = ask_node;
    if (context->client != NULL) {
        monitor_show_script(context->client, context);
    } else {
        bool wants_arguments = false;
        struct buf *records = calls_trace(executor->replica, &wants_arguments);
        trace_begin(executor, records, wants_arguments);
    }
}

void script_calls_replay(struct session *session, const struct command_context *script,
                         const struct trace *trace, uint64_t index)
{
    struct executor *executor = session->executor;
    if (!command_runs_script(script->command)) {
        return;
    }
    fanout_renew(executor->fanout);
    monitor_show_script(session, script);
    if (trace == NULL) {
        return;
    }
    struct trace calls = *trace;
    struct reply error = {.out = &executor->scratch};
    for (struct traced_call call; trace_next(executor, &calls, &call);) {
        buf_clear(error.out);
        buf_append_slice(error.out, call.error);
        const struct command_context run = {.command = call.command,
                                            .database = call.database,
                                            .arguments = call.arguments,
                                            .arguments_count = call.arguments_count,
                                            .denial = call.denial,
                                            .reply = &error};
        report(executor, session, &call, &run, index);
    }
    executor->stats->commands_processed += trace->omitted;
    audit_omit_calls(executor, trace->omitted);
}
