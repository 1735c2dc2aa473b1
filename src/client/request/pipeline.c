/* pipeline.c -- see pipeline.h. */
#include "client/request/pipeline.h"

#include "client/auth/audit.h"
#include "client/executor_internal.h"
#include "client/numbering.h"
#include "client/stats/client_stats.h"
#include "client/transaction.h"

/* A client is held back while its queue takes this many bytes. */
enum { QUEUE_BYTES_MAX = 16 * 1024 * 1024 };

static bool changes_subscriptions(enum command_id id)
{
    return id == COMMAND_SUBSCRIBE || id == COMMAND_PSUBSCRIBE || id == COMMAND_SSUBSCRIBE ||
           id == COMMAND_UNSUBSCRIBE || id == COMMAND_PUNSUBSCRIBE || id == COMMAND_SUNSUBSCRIBE;
}

enum pipeline_rule pipeline_rule(const struct session *session, const struct command *command,
                                 uint32_t arguments_count)
{
    if (command->class != COMMAND_CLASS_NODE) {
        return PIPELINE_DATA;
    }
    if (command->id == COMMAND_CLIENT_INDEX) {
        return arguments_count == 2 ? PIPELINE_IN_TURN : PIPELINE_AHEAD;
    }
    if (command->id == COMMAND_INFO && forward_is_on(session)) { /* it asks the other shards */
        return PIPELINE_WAITS;
    }
    if (changes_subscriptions(command->id)) { /* a RESP2 subscriber may send few commands */
        return session->reply.protocol == REPLY_RESP3 ? PIPELINE_IN_TURN : PIPELINE_WAITS;
    }
    /* A handler, as that of ECHO, cannot reach the session. */
    return node_command_find(command->id) == NULL ? PIPELINE_IN_TURN : command->pipeline;
}

bool pipeline_awaits_database(const struct session *session)
{
    return session->selecting_write > session->selected_after &&
           session->selecting_write > session->writes_taken - session->writes_count;
}

/* MONITOR shows the database of every command, and a numbered write is recognized by it. */
static bool needs_database(const struct session *session, bool is_data)
{
    return (is_data && !session->transaction->selects) || session->numbering->is_on ||
           !list_is_empty(&session->executor->monitors);
}

bool pipeline_admits(const struct session *session, const struct command *command,
                     uint32_t arguments_count)
{
    /* The arguments of a suspended read lie in the queue, which therefore may not grow. */
    if (session->is_unsettled || session_is_busy(session) ||
        buf_size(&session->requests) >= QUEUE_BYTES_MAX ||
        replica_is_paused(session->executor->replica)) {
        return false;
    }
    bool is_data = command != NULL && command->class != COMMAND_CLASS_NODE;
    if (pipeline_awaits_database(session) && needs_database(session, is_data)) {
        return false;
    }
    if (is_data) { /* its permissions are checked again when it runs */
        return true;
    }
    if (session->changes_users) {
        return false;
    }
    if (command == NULL || transaction_takes(session, command)) {
        return true;
    }
    enum pipeline_rule rule = pipeline_rule(session, command, arguments_count);
    return rule == PIPELINE_IN_TURN || (rule == PIPELINE_AHEAD && !session->is_inspected);
}

bool pipeline_inspects_session(const struct command *command)
{
    return command->id == COMMAND_CLIENT_INFO || command->id == COMMAND_CLIENT_LIST;
}

bool pipeline_changes_users(const struct command *command)
{
    return command->id == COMMAND_ACL_SETUSER || command->id == COMMAND_ACL_DELUSER ||
           command->id == COMMAND_QUORUM_USERS;
}

/* ---- Replies that are known ---- */

static void finish(struct session *session, const struct request *request,
                   const struct slice *arguments, size_t start)
{
    struct executor *executor = session->executor;
    struct slice output = buf_slice(&session->output);
    struct slice reply = output.size == start ? slice_of(NULL, 0)
                                              : slice_of(output.bytes + start, output.size - start);
    if (request->kind == REQUEST_DONE) {
        executor_count_command(executor, request->command, &session->output, start,
                               executor_clock_us(executor));
        if (request->command->class == COMMAND_CLASS_NODE) {
            audit_note(session, &(struct audit_act){.command = request->command,
                                                    .arguments = arguments,
                                                    .arguments_count = request->arguments_count,
                                                    .reply = reply});
        }
        executor_show(session, request->command, request->database, arguments,
                      request->arguments_count);
    } else if (reply.size > 0 && reply.bytes[0] == '-') {
        executor_count_error(executor, slice_of(reply.bytes + 1, reply.size - 1));
        if (request->command != NULL) {
            executor->stats->commands[request->command->id].rejected_calls++;
        }
    }
    if (request->is_silent) {
        buf_truncate(&session->output, start);
    }
}

void pipeline_take_reply(struct session *session, const struct request *request,
                         const struct slice *arguments, size_t start)
{
    if (session->requests_count == 0) {
        finish(session, request, arguments, start);
        session_touch(session);
        return;
    }
    struct slice output = buf_slice(&session->output);
    session_push(session, request, arguments,
                 output.size == start ? slice_of(NULL, 0)
                                      : slice_of(output.bytes + start, output.size - start));
    buf_truncate(&session->output, start);
}

void pipeline_give_reply(struct session *session, const struct request *request)
{
    const uint8_t *end = buf_slice(&session->requests).bytes + sizeof(*request) + request->bytes;
    size_t start = buf_size(&session->output);
    buf_append(&session->output, end - request->reply_bytes, request->reply_bytes);
    finish(session, request, session_arguments(session, request, 0), start);
}
