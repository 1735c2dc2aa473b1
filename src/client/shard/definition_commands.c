/* definition_commands.c -- see definition_commands.h. */
#include "client/shard/definition_commands.h"

#include "client/auth/audit.h"
#include "client/auth/login.h"
#include "client/executor_internal.h"
#include "client/numbering.h"
#include "client/request/checks.h"
#include "client/request/pipeline.h"
#include "replica/shard/definitions.h"

bool definition_commands_take(const struct session *session, const struct command *command,
                              const struct slice *arguments)
{
    const struct replica *replica = session->executor->replica;
    /* The stored reply of a numbered write belongs to this shard's log. */
    if (!definitions_are_changed_by(command) || !definitions_are_shared(replica) ||
        session->numbering->is_on) {
        return false;
    }
    /* The next command of a forwarded pipeline may call the script on any shard. */
    bool may_wait = session->requests_count == 0 || forward_is_on(session);
    return command->id != COMMAND_SCRIPT_LOAD ||
           (may_wait && definitions_want_script(replica, arguments[2]));
}

enum execute_result definition_commands_send(struct session *session, const struct slice *arguments,
                                             uint32_t arguments_count)
{
    if (session->requests_count == 0 && !session_wait_for_definitions(session)) {
        const struct given_command given = {.arguments_count = arguments_count,
                                            .arguments = arguments,
                                            .user = login_given(session)};
        (void)session_wait_begin(session, WAIT_DEFINITIONS, WAIT_NO_DEADLINE);
        session->wait.definition = definitions_begin_request(session->executor->replica, &given);
    }
    return executor_stall(session);
}

/* Counts and shows a command whose reply begins at start. */
static void finish(struct session *session, const struct request *request,
                   const struct slice *arguments, size_t start)
{
    struct slice output = buf_slice(&session->output);
    audit_note(session,
               &(struct audit_act){.command = request->command,
                                   .arguments = arguments,
                                   .arguments_count = request->arguments_count,
                                   .reply = slice_of(output.bytes + start, output.size - start)});
    pipeline_take_reply(session, request, arguments, start);
    login_turn(session->executor); /* the client may have deleted its own user */
}

bool definition_commands_resume(struct session *session, const struct slice *arguments,
                                uint32_t arguments_count, enum execute_result *result)
{
    struct executor *executor = session->executor;
    const struct command *command = command_lookup_words(arguments, arguments_count);
    if (session->wait.definition == NULL) {
        if (!definitions_are_awaited(executor->replica)) {
            session_wait_end(session);
            return false;
        }
        *result = executor_now_ms(executor) < session->wait.until_ms
                      ? executor_stall(session)
                      : executor_refuse_now(session, command,
                                            "CLUSTERDOWN this new shard has not received the "
                                            "cluster's users yet. The command was not run");
        return true;
    }
    size_t start = buf_size(&session->output);
    enum definition_outcome outcome =
        definitions_hear(executor->replica, session->wait.definition, &session->reply);
    if (outcome == DEFINITION_WAITS) {
        *result = executor_stall(session);
        return true;
    }
    session_wait_end(session);
    if (outcome != DEFINITION_DONE && command->id == COMMAND_SCRIPT_LOAD) {
        buf_truncate(&session->output, start);
        return false; /* this shard's log takes it now */
    }
    const struct request request = {.command = command,
                                    .arguments_count = arguments_count,
                                    .database = session->database,
                                    .kind = REQUEST_DONE,
                                    .is_silent = session_take_silence(session)};
    finish(session, &request, arguments, start);
    *result = EXECUTE_TAKEN;
    return true;
}
