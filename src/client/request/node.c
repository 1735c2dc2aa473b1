/* node.c -- see node.h. */
#include "client/request/node.h"

#include "base/assert.h"
#include "client/auth/audit.h"
#include "client/auth/login.h"
#include "client/catch_up.h"
#include "client/executor_internal.h"
#include "client/request/checks.h"
#include "client/request/pipeline.h"
#include "client/stats/client_stats.h"
#include "command/acl/acl_user.h"

/* Returns false if the command waits, and must be offered again. */
static bool run_and_complete(struct session *session, struct command_context *run, bool is_silent,
                             bool is_part)
{
    struct executor *executor = session->executor;
    node_command *handler = node_command_find(run->command->id);
    bool was_off = session->reply_mode == SESSION_REPLY_OFF;
    uint64_t begin_us = executor_clock_us(executor);
    struct waiter waiter = {.client = session};
    struct completion done = {.state = REQUEST_RAN,
                              .transport = TRANSPORT_NODE,
                              .waiter = &waiter,
                              .run = run,
                              .reply_start = buf_size(&session->output),
                              .audit_events = audit_events(executor),
                              .is_part = is_part};
    run->reply = &session->reply;
    run->client = session;
    session->has_pushed = false;
    if (handler == NULL) { /* as ECHO, it has an ordinary handler */
        executor_run(executor, run);
    } else if (handler(session, run->arguments, run->arguments_count) == EXECUTE_STALLED) {
        return false;
    }
    done.took_us = executor_measure(executor, run->command, begin_us);
    if (is_part || session->requests_count == 0) { /* MONITOR shows SELECT in its new database */
        run->database = is_part ? executor->exec_database : session->database;
    }
    bool is_back_on = was_off && session->reply_mode == SESSION_REPLY_ON;
    waiter.is_silent = is_silent && !is_back_on && !session->has_pushed;
    (void)request_complete(session, &done);
    session_touch(session);
    return true;
}

static bool answer(struct session *session, const struct request *request,
                   const struct slice *arguments)
{
    struct command_context run = {.command = request->command,
                                  .database = request->database,
                                  .arguments = arguments,
                                  .arguments_count = request->arguments_count};
    return run_and_complete(session, &run, request->is_silent, false);
}

bool executor_run_node(struct session *session, const struct command *command,
                       const struct slice *arguments, uint32_t arguments_count)
{
    struct command_context run = {.command = command,
                                  .database = session->is_in_exec ? session->executor->exec_database
                                                                  : session->database,
                                  .arguments = arguments,
                                  .arguments_count = arguments_count};
    return run_and_complete(session, &run, false, session->is_in_exec);
}

/* The user's permissions may have changed since the command was taken. */
void node_answer_queued(struct session *session, const struct request *request)
{
    const struct slice *arguments = session_arguments(session, request, 0);
    char refusal[ACL_REFUSAL_BYTES];
    if (!login_allows_now(session, request->command, arguments, request->arguments_count,
                          refusal)) {
        const struct waiter waiter = session_waiter_of(request);
        request_fail(session, &waiter, REQUEST_REFUSED, slice_of_string(refusal));
        return;
    }
    const struct command *last_taken = session->last_command;
    session->last_command = request->command; /* CLIENT INFO shows it */
    bool is_done = answer(session, request, arguments);
    session->last_command = last_taken;
    ASSERT(is_done);
}

static void queue_node(struct session *session, struct request *request,
                       const struct slice *arguments)
{
    const struct command *command = request->command;
    if (pipeline_rule(session, command, request->arguments_count) == PIPELINE_IN_TURN) {
        session->is_inspected |= command_has(command, TRAIT_SHOWS_CLIENTS);
        session->is_renamed |= command_has(command, TRAIT_NAMES_CLIENT);
        session_push(session, request, arguments, slice_of(NULL, 0));
        return;
    }
    size_t before = buf_size(&session->output);
    enum execute_result result =
        node_command_find(command->id)(session, arguments, request->arguments_count);
    ASSERT(result == EXECUTE_TAKEN);
    request->kind = REQUEST_DONE;
    request->database = session->database;
    pipeline_take_reply(session, request, arguments, before);
}

enum execute_result node_execute(struct session *session, const struct admitted *admitted)
{
    const struct command *command = admitted->command;
    const struct slice *arguments = admitted->arguments;
    if (command->id == COMMAND_CONFIG_GET && session->requests_count > 0 &&
        catch_up_is_for_options(arguments, admitted->arguments_count) &&
        !catch_up_comes_in_turn(session)) {
        return executor_stall(session);
    }
    if (command->id == COMMAND_CLIENT_REPLY && slice_is_word(arguments[2], "on")) {
        session->reply_mode = SESSION_REPLY_ON; /* the one reply that silence does not swallow */
    }
    enum session_reply_mode mode_before = session->reply_mode;
    struct request request = {.command = command,
                              .arguments_count = admitted->arguments_count,
                              .database = session->database,
                              .kind = REQUEST_NODE,
                              .is_silent = session_take_silence(session)};
    if (session->requests_count > 0) {
        queue_node(session, &request, arguments);
    } else if (!answer(session, &request, arguments)) {
        session->reply_mode = mode_before;
        return executor_stall(session);
    }
    return EXECUTE_TAKEN;
}
