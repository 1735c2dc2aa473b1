/* complete.c -- the last step of every command: see request.h. */
#include "client/auth/acl_log.h"
#include "client/auth/audit.h"
#include "client/blocking/blocked.h"
#include "client/executor_internal.h"
#include "client/numbering.h"
#include "client/request/request.h"
#include "client/scripting/script_calls.h"
#include "client/scripting/script_spans.h"
#include "client/stats/client_stats.h"
#include "client/stats/hot_keys.h"
#include "client/stats/monitor.h"
#include "client/transaction.h"
#include "wire/reply_reader.h"

static bool has_run(const struct completion *done)
{
    return done->state == REQUEST_RAN || done->state == REQUEST_REPEATED;
}

static bool is_exec_run(const struct command_context *run)
{
    return run->command->id == COMMAND_EXEC;
}

/* EXEC's other arguments are ours. */
static uint32_t count_shown_arguments(const struct command_context *run)
{
    return is_exec_run(run) ? 1 : run->arguments_count;
}

/* ---- What operators see ---- */

static void report_run(struct session *session, const struct completion *done)
{
    struct executor *executor = session->executor;
    const struct command_context *run = done->run;
    if (done->transport == TRANSPORT_CALLS) {
        script_calls_replay(session, run, done->trace, done->index);
        executor->last_us = done->took_us; /* a script's calls have set it to their own times */
    }
    if (done->state == REQUEST_RAN && command_runs_script(run->command)) {
        script_spans_count(executor, run, request_reply(done), done->trace);
    }
    executor_count_run(executor, run, done->reply_start, done->took_us);
    if (!list_is_empty(&executor->monitors)) { /* an EXEC may have selected another database */
        bool has_parts = is_exec_run(run) && done->transport != TRANSPORT_NODE;
        monitor_show(session, run->command, has_parts ? executor->exec_database : run->database,
                     run->arguments, count_shown_arguments(run));
    }
}

/* The parts of an EXEC count instead of it. */
static void rank_keys(struct executor *executor, const struct completion *done)
{
    const struct command_context *run = done->run;
    if (has_run(done) && !is_exec_run(run)) {
        hot_keys_note(executor, run, done->spread.shards == 0 ? done->took_us : 0,
                      request_reply(done).size);
    }
}

static void report_failure(struct executor *executor, const struct completion *done)
{
    const struct command *command = done->run->command;
    struct slice error = request_reply(done);
    if (!reply_is_error(error, "")) {
        return; /* QUEUED */
    }
    executor_count_error(executor, slice_of(error.bytes + 1, error.size - 1));
    if (done->state != REQUEST_REFUSED) {
        executor->stats->commands[command->id].failed_calls++;
        executor->stats->failed_writes += command->class == COMMAND_CLASS_WRITE;
    } else if (command != NULL) {
        executor->stats->commands[command->id].rejected_calls++;
    }
}

static void note_denial(struct session *session, const struct completion *done)
{
    if (done->run->denial.reason != ACL_ALLOWED) {
        acl_log_denial(session, &done->run->denial,
                       done->is_part ? ACL_LOG_MULTI : ACL_LOG_TOPLEVEL);
    }
}

static void audit(const struct session *session, const struct completion *done)
{
    const struct command_context *run = done->run;
    bool is_denied = run->denial.reason != ACL_ALLOWED;
    if (!is_denied && (done->state == REQUEST_REFUSED || done->state == REQUEST_WAITED ||
                       run->command->class == COMMAND_CLASS_READ)) {
        return;
    }
    if ((done->audit_events | audit_events(session->executor)) == 0) {
        return;
    }
    /* The commands of an EXEC have their own lines, unless nobody knows what became of them. */
    bool hides_arguments = is_exec_run(run) && !has_run(done);
    audit_note_run(session, run,
                   (struct audit_act){.arguments = hides_arguments ? NULL : run->arguments,
                                      .via = done->is_part ? "exec" : NULL,
                                      .index = done->index,
                                      .reply = request_reply(done),
                                      .events_before = done->audit_events});
}

/* ---- What the connection remembers ---- */

static void follow_run(struct session *session, const struct completion *done)
{
    const struct command_context *run = done->run;
    if (done->token != 0) {
        session->answered_index = done->token;
    }
    if (done->new_number != 0) {
        numbering_note_applied(session->numbering, done->new_number);
    }
    if (done->waiter->selects) {
        transaction_follow_earlier_run(session, done->earlier_run, done->waiter->selected_database);
    }
    if (run->command->id == COMMAND_CLIENT_SESSION) {
        numbering_follow(session, run->arguments, run->arguments_count, done->reply_start);
    }
}

static void follow_failure(struct session *session, const struct completion *done)
{
    const struct command *command = done->run->command;
    bool was_admitted = done->state != REQUEST_REFUSED || done->transport == TRANSPORT_CALLS;
    if (done->state == REQUEST_UNKNOWN && done->waiter->selects) {
        transaction_lose_database(session);
    }
    if (was_admitted && command->id == COMMAND_CLIENT_SESSION) {
        numbering_note_failure(session);
    }
    /* EXEC must not run without its watch. */
    session->transaction->has_changed |= done->waiter->notes_keys;
}

/* ---- The step ---- */

bool request_complete(struct session *session, const struct completion *done)
{
    const struct command_context *run = done->run;
    note_denial(session, done);
    session->executor->last_us = done->took_us;
    if (has_run(done) && !done->is_again) {
        report_run(session, done);
    }
    if (!done->is_part && blocked_complete(session, done)) {
        return false;
    }
    if (has_run(done) && !done->is_again) {
        slow_log_note_spread(session, run, count_shown_arguments(run), done->spread);
    } else if (done->state >= REQUEST_REFUSED) {
        report_failure(session->executor, done);
    }
    if (session->executor->stats->hot_keys != NULL) {
        rank_keys(session->executor, done);
    }
    audit(session, done);
    if (done->is_part) {
        return true;
    }
    if (has_run(done)) {
        follow_run(session, done);
    } else if (done->state >= REQUEST_REFUSED) {
        follow_failure(session, done);
    }
    struct reply *reply = &session->reply;
    if (run->reply == reply && (done->waiter->is_silent || !session->is_open)) {
        buf_truncate(reply->out, done->reply_start);
    }
    /* The other transports write through struct reply, which notices the limit by itself. */
    if (done->transport == TRANSPORT_CALLS && reply->bytes_max != 0) {
        reply->is_cut |= buf_size(reply->out) > reply->bytes_max;
    }
    return true;
}

void request_fail(struct session *session, const struct waiter *waiter, enum request_state state,
                  struct slice error)
{
    const struct command_context run = {.command = command_by_id(waiter->command_id),
                                        .reply = &session->reply};
    const struct completion done = {.state = state,
                                    .transport = TRANSPORT_DIRECT,
                                    .waiter = waiter,
                                    .run = &run,
                                    .reply_start = buf_size(&session->output)};
    reply_error_format(&session->reply, "%.*s", (int)error.size, (const char *)error.bytes);
    (void)request_complete(session, &done);
}
