/* admit.c -- admits a command, chooses its transport, and hands it over: see request.h. */
#include "client/executor_internal.h"

#include "base/assert.h"
#include "base/mem.h"
#include "client/auth/logged_rules.h"
#include "client/blocking/blocked.h"
#include "client/blocking/followers.h"
#include "client/discovery/sentinel.h"
#include "client/forward/forward.h"
#include "client/forward/forward_events.h"
#include "client/numbering.h"
#include "client/pubsub/tracking.h"
#include "client/request/build_wait.h"
#include "client/request/checks.h"
#include "client/request/cold_writes.h"
#include "client/request/direct.h"
#include "client/request/node.h"
#include "client/request/pipeline.h"
#include "client/scripting/script_debug.h"
#include "client/shard/script_sharing.h"
#include "client/stats/client_stats.h"
#include "client/transaction.h"
#include "command/command_wait.h"
#include "command/meter.h"

/* An HTTP request never blocks: it is answered as in a transaction. */
static bool may_block(const struct session *session, const struct command *command,
                      const struct slice *arguments, uint32_t arguments_count)
{
    struct command_wait wait;
    return (command->flags & COMMAND_FLAG_BLOCKING) != 0 && session->kind == SESSION_RESP &&
           command_waits_in(replica_keyspace(session->executor->replica),
                            &(struct command_context){.command = command,
                                                      .arguments = arguments,
                                                      .arguments_count = arguments_count},
                            &wait);
}

static enum transport plan(const struct session *session, const struct admitted *admitted)
{
    if (admitted->command->class == COMMAND_CLASS_NODE) {
        return TRANSPORT_NODE;
    }
    return forward_takes(session, admitted->command, admitted->arguments, admitted->arguments_count)
               ? TRANSPORT_CALLS
               : TRANSPORT_DIRECT;
}

/* The last checks of a read or a write. False: result says what has become of it. */
static bool admit_data(struct session *session, const struct admitted *admitted,
                       enum transport transport, enum execute_result *result)
{
    const struct command *command = admitted->command;
    const struct slice *arguments = admitted->arguments;
    uint32_t count = admitted->arguments_count;
    char reason[NUMBERING_REFUSAL_BYTES];
    const char *error = NULL;
    if (forward_holds(session, transport == TRANSPORT_CALLS) ||
        (script_debug_takes(session, command) &&
         script_debug_awaits_keys(session, command, arguments, count))) {
        *result = executor_stall(session);
        return false;
    }
    if (session->numbering->is_on && command->class == COMMAND_CLASS_WRITE &&
        !script_debug_takes(session, command)) {
        error = numbering_find_refusal(session, command, arguments, count, reason);
    } else if (command->id == COMMAND_WATCH && transport == TRANSPORT_CALLS &&
               !transaction_may_watch(session, arguments, count)) {
        error = TRANSACTION_ERROR_WATCHES; /* a direct WATCH is checked when it notes its keys */
    }
    if (error != NULL) {
        *result = executor_refuse_now(session, command, error);
        return false;
    }
    if (admitted->may_block && !blocked_has_room(session->executor->blocked, arguments, count)) {
        *result = executor_refuse(session, command, BLOCKED_NO_ROOM);
        return false;
    }
    if (transport == TRANSPORT_CALLS && session->transaction->may_write &&
        build_wait_holds(session, command)) {
        *result = executor_stall(session);
        return false;
    }
    if (transport != TRANSPORT_CALLS) {
        return direct_admits(session, admitted, result);
    }
    /* The shards that get calls check their own memory and disks. This node may be in one of them,
     * and then applies the write too. */
    return command->class == COMMAND_CLASS_NODE ||
           transaction_only_reads(session->transaction, command) ||
           cold_writes_admit(session, admitted, result);
}

/* What completion needs to know about the connection as it is now. This ends CLIENT REPLY SKIP. */
static struct waiter take_waiter(struct session *session, const struct admitted *admitted)
{
    return (struct waiter){.client = session,
                           .sender = session->id,
                           .flags = admitted->flags,
                           .command_id = (uint16_t)admitted->command->id,
                           .is_silent = session_take_silence(session),
                           .has_caching = session->tracking->next_has_caching,
                           .may_block = admitted->may_block,
                           .notes_keys = command_has(admitted->command, TRAIT_ONLY_NOTES_KEYS),
                           .selects = session->selecting_write > session->writes_taken,
                           .selected_database = (uint8_t)session->transaction->database};
}

static enum execute_result execute(struct session *session, const struct admitted *admitted,
                                   enum transport transport)
{
    if (transport == TRANSPORT_NODE) {
        return node_execute(session, admitted);
    }
    const struct waiter waiter = take_waiter(session, admitted);
    session->changes_users |= command_has(admitted->command, TRAIT_CHANGES_USERS);
    if (transport == TRANSPORT_DIRECT) {
        direct_execute(session, admitted, &waiter);
    } else {
        forward_push(session, admitted, &waiter);
    }
    return EXECUTE_TAKEN;
}

static enum execute_result take(struct offer *offer)
{
    if (!offer_may_enter(offer)) {
        return offer->result;
    }
    struct session *session = offer->session;
    const struct command *command = offer->command;
    uint32_t arguments_count = offer->arguments_count;
    if (command->class == COMMAND_CLASS_NODE &&
        forward_events_hold(session, command, offer->arguments, arguments_count)) {
        return executor_stall(session);
    }
    if (script_sharing_holds(session, command, offer->arguments, arguments_count)) {
        return executor_stall(session);
    }
    const struct slice *arguments =
        command->id == COMMAND_ACL_SETUSER || command->id == COMMAND_QUORUM_USERS
            ? logged_rules_make(session, command, offer->arguments, &arguments_count)
            : offer->arguments;
    if (transaction_takes(session, command)) {
        return transaction_queue(session, command, arguments, arguments_count)
                   ? EXECUTE_TAKEN
                   : executor_stall(session);
    }
    if (command->id == COMMAND_EXEC && !transaction_begin_exec(session, arguments)) {
        return EXECUTE_TAKEN;
    }
    if (!offer_may_run(offer)) {
        return offer->result;
    }
    command = command_read_form(command, arguments, arguments_count);
    const struct admitted admitted = {command, offer->flags, arguments, arguments_count,
                                      may_block(session, command, arguments, arguments_count)};
    enum transport transport = plan(session, &admitted);
    if (transport != TRANSPORT_NODE && !admit_data(session, &admitted, transport, &offer->result)) {
        return offer->result;
    }
    if (command->id == COMMAND_EXEC) {
        transaction_send(session, command, transport == TRANSPORT_CALLS);
        return EXECUTE_TAKEN;
    }
    return execute(session, &admitted, transport);
}

void executor_send_write(struct session *session, const struct command *command,
                         const struct slice *arguments, uint32_t arguments_count, bool uses_calls)
{
    const struct admitted admitted = {command, transaction_flags(session, command, arguments),
                                      arguments, arguments_count, false};
    (void)execute(session, &admitted, uses_calls ? TRANSPORT_CALLS : TRANSPORT_DIRECT);
}

/* As in Redis, CLIENT CACHING lasts through a transaction and through other CLIENT commands. */
static void end_caching(struct session *session, const struct command *command)
{
    bool is_client = command != NULL && command->container != NULL &&
                     slice_is_word(slice_of_string(command->container), "client");
    session->tracking->next_has_caching = is_client || session->transaction->is_open;
}

enum execute_result executor_execute(struct executor *executor, struct session *session,
                                     const struct slice *arguments, uint32_t arguments_count)
{
    ASSERT(arguments_count > 0);
    ASSERT(session->is_open && session->executor == executor);
    if (session->is_stalled) {
        session_unpark(session);
    }
    if (session->kind == SESSION_SENTINEL) {
        return sentinel_execute(session, arguments, arguments_count) == EXECUTE_TAKEN
                   ? EXECUTE_TAKEN
                   : executor_stall(session);
    }
    if (session->blocked != NULL || followers_are_held(session->followers)) {
        return executor_stall(session);
    }
    /* A write that waits for a value is checked again only when that value has been loaded. */
    if (load_wait_is_parked(&session->cold.write_loads) && cold_writes_park(session)) {
        return EXECUTE_STALLED;
    }
    bool is_counted =
        session->numbering->is_on && numbering_counts(session, arguments, arguments_count);
    char error_text[OFFER_ERROR_BYTES];
    struct offer offer = {.session = session,
                          .arguments = arguments,
                          .arguments_count = arguments_count,
                          .error_text = error_text};
    enum execute_result result = take(&offer);
    session->numbering->next += is_counted && result == EXECUTE_TAKEN;
    if (result == EXECUTE_TAKEN) {
        cold_reads_end_write(&session->cold);
    }
    if (session->tracking->next_has_caching && result == EXECUTE_TAKEN) {
        end_caching(session, offer.command);
    }
    return result;
}

void executor_protocol_error(struct executor *executor, struct session *session, const char *error)
{
    executor_count_error(executor, SLICE_LITERAL("ERR "));
    session->is_closing = true;
    mem_free(session->closing_error);
    session->closing_error = mem_copy_string(error);
    executor_answered(session);
}
