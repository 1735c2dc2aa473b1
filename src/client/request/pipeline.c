/* pipeline.c -- see pipeline.h. */
#include "client/request/pipeline.h"

#include "client/executor_internal.h"
#include "client/numbering.h"
#include "client/request/request.h"
#include "client/transaction.h"

/* A client is held back while its queue takes this many bytes. */
enum { QUEUE_BYTES_MAX = 16 * 1024 * 1024 };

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
    /* A subscriber may send few commands in RESP2. */
    if (command_has(command, TRAIT_SUBSCRIBES | TRAIT_UNSUBSCRIBES)) {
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

/* ---- Replies that are known ---- */

static void finish(struct session *session, const struct request *request,
                   const struct slice *arguments, size_t start)
{
    const struct waiter waiter = session_waiter_of(request);
    const struct command_context run = {.command = request->command,
                                        .database = request->database,
                                        .arguments = arguments,
                                        .arguments_count = request->arguments_count,
                                        .reply = &session->reply};
    (void)request_complete(
        session,
        &(struct completion){.state = request->kind == REQUEST_DONE ? REQUEST_RAN : REQUEST_REFUSED,
                             .transport = TRANSPORT_NODE,
                             .waiter = &waiter,
                             .run = &run,
                             .reply_start = start});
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
