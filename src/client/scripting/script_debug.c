/* script_debug.c -- see script_debug.h. */
#include "client/scripting/script_debug.h"

#include "client/auth/identity.h"
#include "client/executor_internal.h"
#include "client/node_commands.h"
#include "client/request/readers.h"
#include "client/transaction.h"
#include "command/acl/acl_user.h"
#include "command/meter.h"
#include "script/debugger.h"
#include "script/script.h"

#define SYNC_REFUSAL                                                                               \
    "ERR SCRIPT DEBUG SYNC would stop the whole cluster. Use SCRIPT DEBUG YES (redis-cli --ldb): " \
    "the script runs on a copy of the data, and changes nothing"

/* ---- SCRIPT DEBUG ---- */

enum execute_result node_script_debug(struct session *session, const struct slice *arguments,
                                      uint32_t arguments_count)
{
    (void)arguments_count;
    struct reply *reply = &session->reply;
    if (buf_size(&session->output) > 0) { /* as in a transaction, whose reply has begun */
        reply_error(reply, "ERR SCRIPT DEBUG must be called outside a pipeline");
    } else if (slice_is_word(arguments[2], "sync")) {
        session->debug_mode = SESSION_DEBUG_REFUSED;
        reply_error(reply, SYNC_REFUSAL);
    } else if (slice_is_word(arguments[2], "yes")) {
        session->debug_mode = SESSION_DEBUG_YES;
        reply_ok(reply);
    } else if (slice_is_word(arguments[2], "no")) {
        session->debug_mode = SESSION_DEBUG_NO;
        reply_ok(reply);
    } else {
        reply_error(reply, "ERR Use SCRIPT DEBUG YES/SYNC/NO");
    }
    return EXECUTE_TAKEN;
}

/* ---- EVAL ---- */

static bool is_eval(const struct command *command)
{
    return command->id == COMMAND_EVAL || command->id == COMMAND_EVAL_RO;
}

bool script_debug_takes(const struct session *session, const struct command *command)
{
    return session->debug_mode == SESSION_DEBUG_YES && is_eval(command);
}

const char *script_debug_find_refusal(const struct session *session, const struct command *command)
{
    if (session->debug_mode == SESSION_DEBUG_NO) {
        return NULL;
    }
    if (command->id == COMMAND_EVALSHA || command->id == COMMAND_EVALSHA_RO) {
        return "ERR Please use EVAL instead of EVALSHA for debugging";
    }
    if (!is_eval(command)) {
        return NULL;
    }
    if (session->debug_mode == SESSION_DEBUG_REFUSED) {
        return SYNC_REFUSAL;
    }
    return session->transaction->is_open ? "ERR A script cannot be debugged in a transaction. Use "
                                           "SCRIPT DEBUG NO before MULTI"
                                         : NULL;
}

/* In the copy of the process. */
static void run(void *context, const struct dialogue *client)
{
    struct command_context *eval = context;
    const struct session *session = eval->client;
    struct replica *replica = session->executor->replica;
    struct meter meter;
    struct debugger *debugger = debugger_create(eval->arguments[1], client);
    struct buf out = {0};
    struct reply reply = {.out = &out, .protocol = session->reply.protocol};
    replica_prepare_read(replica, eval);
    eval->prng = &session->executor->prng;
    eval->reply = &reply;
    replica_meter_read(replica, &meter);
    eval->meter = &meter;
    /* As if by the next entry, for a snapshot may have begun behind the last one. */
    keyspace_set_applied_index(eval->keyspace, replica_applied_index(replica) + 1);
    script_engine_set_rest(eval->scripts, NULL, NULL); /* nobody else has to have a turn */
    script_engine_set_debugger(eval->scripts, debugger);
    if (acl_allows(eval->user, eval->command, eval->arguments, eval->arguments_count,
                   &eval->denial)) {
        command_run(eval);
    } else { /* the user's rules have changed since the command was taken */
        acl_refuse(&reply, &eval->denial);
    }
    debugger_end(debugger);
    client->tell(client->context, buf_slice(&out));
}

bool session_debug(struct session *session)
{
    struct executor *executor = session->executor;
    struct replica *replica = executor->replica;
    struct request request;
    bool is_due = session->awaits_debugger;
    session->awaits_debugger = false;
    if (!is_due || !session_peek(session, &request) ||
        !script_debug_takes(session, request.command)) {
        return false; /* or it was given up meanwhile */
    }
    if (replica_is_paused(replica)) {
        (void)readers_join(session); /* to be asked again when no script is half done */
        return false;
    }
    struct command_context eval = {.command = request.command,
                                   .database = request.database,
                                   .arguments = session_arguments(session, &request, 0),
                                   .arguments_count = request.arguments_count,
                                   .user = login_user(session),
                                   .client = session};
    const struct replica_host *host = replica_host(replica);
    const char *error = script_engine_open(replica_scripts(replica))
                            ? host->debug(host->context, session->descriptor, run, &eval)
                            : "ERR " SCRIPT_NO_ADDRESSES;
    if (error == NULL) {
        return true;
    }
    reply_error(&session->reply, error);
    session_pop(session, &request);
    executor_answered(session);
    return false;
}
