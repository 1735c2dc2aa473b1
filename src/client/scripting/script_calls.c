/* script_calls.c -- see script_calls.h. */
#include "client/scripting/script_calls.h"

#include "client/auth/acl_log.h"
#include "client/auth/audit.h"
#include "client/node_commands.h"
#include "client/pubsub/tracking.h"
#include "client/replication/export.h"
#include "client/shard/routing.h"
#include "client/stats/client_stats.h"
#include "client/stats/monitor.h"
#include "client/stats/slow_log.h"
#include "script/script.h"

static void refused(struct executor *executor, const struct command_context *call)
{
    struct slice text = buf_slice(call->reply->out);
    executor_count_error(executor, slice_of(text.bytes + 1, text.size - 1));
    if (call->denial.reason != ACL_ALLOWED && call->client != NULL) {
        acl_log_denial((struct session *)(uintptr_t)call->client, &call->denial, ACL_LOG_SCRIPT);
        audit_note_run(call->client, call, 0, "script", executor->audit->applied_index);
    }
    if (call->command != NULL) {
        executor->stats->commands[call->command->id].rejected_calls++;
    }
}

static void ended(struct executor *executor, const struct command_context *call)
{
    /* A script that runs on lent values may yet be thrown away (replica/call/lend.h). */
    if (call->keyspace == replica_keyspace(executor->replica)) {
        export_note_message(executor->export, call);
        routing_note_message(executor, call);
    }
    tracking_note_call(executor, call);
    executor_count_command(executor, call->command, call->reply->out, 0, executor->call_begin_us);
    executor->call_end_steps = script_engine_steps(call->scripts);
    if (call->client != NULL) {
        audit_note_run(call->client, call, 0, "script", executor->audit->applied_index);
        monitor_show_call(executor, call);
        slow_log_note_call(executor, call);
    }
}

static void note(const struct command_context *call, enum command_moment moment)
{
    struct executor *executor = call->executor;
    switch (moment) {
    case COMMAND_BEGINS:
        executor->call_begin_us = replica_looked_us(executor->replica);
        return;
    case COMMAND_ENDED:
        ended(executor, call);
        return;
    case COMMAND_REFUSED:
        refused(executor, call);
        return;
    }
}

/* Only this node runs the script, so the call can be charged by the time that it took. */
static void ask_node(struct command_context *call)
{
    enum { CALL_STEPS = 1000 };
    struct session *session = (struct session *)(uintptr_t)call->client;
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
    context->executor = executor;
    context->note_inner = note;
    if (context->client != NULL) {
        context->ask_node = ask_node;
        monitor_show_script(context->client, context);
    }
}
