/* direct.c -- see direct.h. */
#include "client/request/direct.h"

#include "client/auth/identity.h"
#include "client/blocking/blocked.h"
#include "client/blocking/followers.h"
#include "client/executor_internal.h"
#include "client/numbering.h"
#include "client/request/answer_index.h"
#include "client/request/build_wait.h"
#include "client/request/checks.h"
#include "client/request/cold_writes.h"
#include "client/request/direct_window.h"
#include "client/request/readers.h"
#include "client/request/refusal.h"
#include "client/request/reply_weight.h"
#include "client/scripting/script_debug.h"
#include "client/transaction.h"
#include "command/command_search.h"
#include "replica/resources/disk_full.h"
#include "replica/resources/disk_stall.h"
#include "replica/resources/eviction.h"
#include "replica/resources/memory_guard.h"
#include "replica/shard/shards.h"
#include "replica/time/patience.h"
#include "wire/entry_payload.h"

bool direct_has_room(const struct replica *replica)
{
    return replica_unanswered_bytes(replica) < memory_guard_pending_bytes_max(replica);
}

/* A script that is debugged runs on a copy of the process, and so changes nothing. */
static bool is_read(const struct session *session, const struct command *command)
{
    return command->class == COMMAND_CLASS_READ || script_debug_takes(session, command);
}

/* A fencing token may come from another shard, so only a linearizable read covers it. */
static bool has_token(const struct session *session)
{
    return session->least_index != 0 && shards_catalog(session->executor->replica) != NULL;
}

static bool reads_locally(const struct session *session)
{
    return session->is_local_reader && !has_token(session);
}

static bool is_too_heavy(struct session *session, const struct admitted *admitted)
{
    return reply_weight_holds(session, admitted->command, admitted->arguments,
                              admitted->arguments_count);
}

/* ---- Admission ---- */

static bool end(enum execute_result *result, enum execute_result value)
{
    *result = value;
    return false;
}

static bool admits_read(struct session *session, const struct admitted *read,
                        enum execute_result *result)
{
    if (session->least_index != 0 && !has_token(session)) {
        char refusal[ANSWER_INDEX_REFUSAL_BYTES];
        enum answer_index_state state = answer_index_look(session, refusal);
        if (state != ANSWER_INDEX_SHOWN) {
            return end(result, state == ANSWER_INDEX_WAITS
                                   ? executor_stall(session)
                                   : executor_refuse(session, read->command, refusal));
        }
    }
    bool is_news = patience_note_read(session->executor->replica, read->command, session->database,
                                      read->arguments, read->arguments_count);
    /* A local read would run at once, before the other nodes have heard of it. */
    if (is_news && reads_locally(session)) {
        session_park(session, QUEUE_NEXT_TURN);
        return end(result, EXECUTE_STALLED);
    }
    return true;
}

static bool admits_write(struct session *session, const struct admitted *write,
                         enum execute_result *result)
{
    struct replica *replica = session->executor->replica;
    const struct command *command = write->command;
    char refusal[DISK_REFUSAL_BYTES];
    if (disk_full_refuses(replica, command->id == COMMAND_EXEC ? 0 : write->flags, refusal) ||
        eviction_refuses(replica, command, write->flags, refusal)) {
        return end(result, executor_refuse(session, command, refusal));
    }
    const char *error =
        command->id == COMMAND_EXEC
            ? disk_full_check_batch(replica, buf_slice(&session->transaction->commands))
            : disk_full_check_command(replica, session->database, write->arguments,
                                      write->arguments_count);
    if (error != NULL) {
        return end(result, executor_refuse(session, command, error));
    }
    if (disk_stall_effect(replica) != STALL_NONE ||
        (!direct_has_room(replica) && replica_is_stuck(replica))) {
        return end(result, executor_refuse(session, command, refusal_find_reason(replica)));
    }
    if (write->may_block) {
        (void)blocked_let_go_first(
            session, &(struct command_context){.command = command,
                                               .database = session->database,
                                               .arguments = write->arguments,
                                               .arguments_count = write->arguments_count});
    }
    /* Applying a write takes the reads before it along, and would have to pause for cold ones. */
    if (session->queries.count > 0 || session->cold.count > 0 ||
        build_wait_holds(session, command) || transaction_holds_write(session, command) ||
        followers_hold_write(session) || is_too_heavy(session, write)) {
        return end(result, executor_stall(session));
    }
    if (!cold_writes_admit(session, write, result)) {
        return false;
    }
    const enum window_verdict verdict = direct_window_check(session, write);
    if (verdict == WINDOW_TIMES_OUT) {
        return end(result, executor_refuse(session, command, refusal_find_reason(replica)));
    }
    return verdict == WINDOW_ADMITS || end(result, EXECUTE_STALLED);
}

bool direct_admits(struct session *session, const struct admitted *admitted,
                   enum execute_result *result)
{
    return is_read(session, admitted->command) ? admits_read(session, admitted, result)
                                               : admits_write(session, admitted, result);
}

/* ---- Execution ---- */

static void send_to_log(struct session *session, const struct admitted *admitted,
                        const struct waiter *waiter)
{
    struct replica *replica = session->executor->replica;
    const struct command *command = admitted->command;
    uint32_t database = session->database | executor_conditions(session->executor, command);
    if (command->first_key == 0 && shards_catalog(replica) != NULL && !forward_is_wanted(session)) {
        database |= BATCH_IS_FOR_SHARD;
    }
    if (admitted->may_block) {
        followers_look_ahead(session, command, admitted->arguments, admitted->arguments_count);
    }
    if (admitted->may_block || session->followers->tries_count > 0) {
        database |= followers_note_taken(session, admitted->may_block);
    }
    session_push_write(session);
    session_reference(session);
    const struct given_command given = {.database = database,
                                        .arguments_count = admitted->arguments_count,
                                        .arguments = admitted->arguments,
                                        .user = login_given(session),
                                        .number = numbering_given(session)};
    session->write_batch = replica_write(replica, waiter, &given);
}

static void queue_read(struct session *session, const struct admitted *read,
                       const struct waiter *waiter)
{
    struct replica *replica = session->executor->replica;
    const struct command *command = read->command;
    bool is_session = command->id == COMMAND_CLIENT_SESSION;
    session->is_unsettled |= is_session || script_debug_takes(session, command);
    struct request request = {.command = command,
                              .arguments_count = read->arguments_count,
                              .database = session->database,
                              .is_silent = waiter->is_silent,
                              .has_caching = waiter->has_caching,
                              .may_block = read->may_block,
                              .notes_keys = waiter->notes_keys};
    if (read->may_block) {
        followers_look_ahead(session, command, read->arguments, read->arguments_count);
        followers_note_read(session);
    }
    if (request.notes_keys) {
        transaction_note_watch(session, read->arguments, read->arguments_count);
    }
    session->queries.count += command_searches(command);
    if ((reads_locally(session) && !is_session) || command_uses_cursor(command)) {
        request.kind = REQUEST_READ_LOCAL;
    } else if (session->writes_count > 0 && !replica_has_sent(replica, session->write_batch)) {
        request.kind = REQUEST_READ_ATTACHED;
    } else {
        request.kind = REQUEST_READ;
        request.round = readers_join(session);
    }
    cold_reads_admit(session, &request, read->arguments);
    session_push(session, &request, read->arguments, slice_of(NULL, 0));
    if (request.kind == REQUEST_READ_LOCAL) {
        executor_drain(session, DRAIN_READY);
    }
}

void direct_execute(struct session *session, const struct admitted *admitted,
                    const struct waiter *waiter)
{
    if (!is_read(session, admitted->command) ||
        (admitted->may_block && session->queries.count == 0 &&
         followers_want_read(session, admitted->arguments, admitted->arguments_count) &&
         direct_has_room(session->executor->replica) && !is_too_heavy(session, admitted))) {
        send_to_log(session, admitted, waiter);
    } else {
        queue_read(session, admitted, waiter);
    }
}
