/* transaction.c -- several commands as one: see transaction.h. */
#include "client/transaction.h"

#include <string.h>

#include "base/level.h"
#include "base/number.h"
#include "client/absences.h"
#include "client/executor_internal.h"
#include "client/node_commands.h"
#include "client/numbering.h"
#include "client/request/pipeline.h"
#include "client/request/reply_weight.h"
#include "client/request/transport.h"
#include "client/session_internal.h"
#include "command/command_search.h"
#include "command/command_slots.h"
#include "command/scripting/script_demands.h"
#include "command/search/ft_define.h"
#include "replica/apply/exec.h"
#include "replica/apply/watches.h"
#include "replica/resources/disk_full.h"
#include "replica/resources/memory_guard.h"
#include "replica/shard/shards.h"
#include "wire/entry_payload.h"

enum {
    WATCHES_BYTES_MAX = 1024 * 1024,
    /* A pinned WATCH times out with its EXEC, so an older one is not pinned. */
    PINNED_AGE_MS_MAX = 10,
};

/* The WATCH commands in the queue note no keys any more. */
static void end_queued_watches(struct session *session, bool are_pinned)
{
    struct transaction *transaction = session->transaction;
    struct buf *queue = &session->requests;
    uint64_t popped = session->requests_pushed - buf_size(queue);
    size_t offset = transaction->queued_from > popped ? transaction->queued_from - popped : 0;
    while (transaction->queued_watches > 0) {
        uint8_t *at = queue->bytes + queue->head + offset;
        struct request request;
        memcpy(&request, at, sizeof(request));
        if (request.notes_keys) {
            request.notes_keys = false;
            request.kind = are_pinned ? REQUEST_READ_PINNED : request.kind;
            memcpy(at, &request, sizeof(request));
            transaction->queued_watches--;
        }
        offset += sizeof(request) + request.bytes;
    }
}

static void unwatch(struct session *session)
{
    struct transaction *transaction = session->transaction;
    end_queued_watches(session, false);
    absences_forget(transaction);
    buf_deinit(&transaction->watches);
    buf_deinit(&transaction->shard_watches);
    transaction->watches_count = 0;
    transaction->has_changed = false;
}

void transaction_reset(struct session *session)
{
    if (session_waits_for(session, WAIT_BUILD)) {
        session_wait_end(session);
    }
    unwatch(session);
    buf_deinit(&session->transaction->commands);
    *session->transaction = (struct transaction){.is_open = false};
}

uint32_t transaction_database(const struct session *session)
{
    return session->transaction->selects ? session->transaction->database : session->database;
}

/* A SELECT that was pipelined after the oldest write has run already, and stays in effect. */
static bool has_later_select(const struct session *session)
{
    return session->selected_after > session->writes_taken - session->writes_count;
}

static void select_for_exec(struct session *session, uint32_t database)
{
    if (!has_later_select(session)) {
        session->database = database;
        session->lacks_database = false;
    }
}

void transaction_select(struct session *session, uint32_t database)
{
    if (!session->is_in_exec) {
        session->database = database;
        session->lacks_database = false;
        session->selected_after = session->writes_taken;
        return;
    }
    session->executor->exec_database = database;
    select_for_exec(session, database);
}

void transaction_lose_database(struct session *session)
{
    session->lacks_database |= !has_later_select(session);
}

void transaction_follow_earlier_run(struct session *session, enum earlier_run earlier_run,
                                    uint32_t database)
{
    /* The reply of an EXEC that did not run its commands is short, and so is always stored. */
    if (earlier_run == EARLIER_RUN_DONE) {
        select_for_exec(session, database);
    } else if (earlier_run == EARLIER_RUN_FORGOTTEN) {
        transaction_lose_database(session);
    }
}

const char *transaction_find_database_refusal(const struct session *session,
                                              const struct command *command)
{
    if (!session->lacks_database || session->transaction->selects || command->id == COMMAND_EXEC ||
        command->id == COMMAND_CLIENT_SESSION ||
        (command->class == COMMAND_CLASS_NODE && command->id != COMMAND_MIGRATE)) {
        return NULL;
    }
    return "ERR the database of this connection is unknown, because a transaction with SELECT may "
           "or "
           "may not have run: send SELECT";
}

/* ---- Gathering ---- */

uint32_t transaction_flags(const struct session *session, const struct command *command,
                           const struct slice *arguments)
{
    return command->id == COMMAND_EXEC
               ? session->transaction->flags
               : script_demands_flags(replica_keyspace(session->executor->replica), command,
                                      arguments);
}

enum reply_protocol transaction_protocol_after(const struct command *command,
                                               const struct slice *arguments,
                                               uint32_t arguments_count, enum reply_protocol before)
{
    if (!command_has(command, TRAIT_SETS_PROTOCOL) || arguments_count < 2) {
        return before;
    }
    return slice_is_word(arguments[1], "3")   ? REPLY_RESP3
           : slice_is_word(arguments[1], "2") ? REPLY_RESP2
                                              : before;
}

bool transaction_takes(const struct session *session, const struct command *command)
{
    return session->transaction->is_open && !command_has(command, TRAIT_NEVER_QUEUED);
}

static void follow_select(struct transaction *transaction, struct slice argument)
{
    int64_t database = 0;
    if (number_parse_int64(argument, &database) && database >= 0 && database < LIMIT_DATABASES) {
        transaction->selects = true;
        transaction->database = (uint32_t)database;
    }
}

static bool is_unsettling(const struct session *session, const struct command *command,
                          uint32_t arguments_count)
{
    enum pipeline_rule rule = pipeline_rule(session, command, arguments_count);
    return command_has(command, TRAIT_CHANGES_USERS | TRAIT_SHOWS_CLIENTS) ||
           rule == PIPELINE_WAITS ||
           (rule == PIPELINE_AHEAD && !command_has(command, TRAIT_ENDS_WITH_EXEC));
}

/* flags are those of transaction_flags. */
static bool may_write(const struct command *command, uint32_t flags, const struct slice *arguments,
                      uint32_t arguments_count)
{
    return command_read_form(command, arguments, arguments_count)->class == COMMAND_CLASS_WRITE &&
           (!command_runs_script(command) ||
            (flags & (COMMAND_FLAG_WRITE | COMMAND_FLAG_MAY_REPLICATE)) != 0);
}

/* Adds a command to the transaction. Returns an error if there is no room for it, or NULL. */
static const char *gather(struct session *session, const struct command *command,
                          const struct slice *arguments, uint32_t arguments_count,
                          char refusal[DISK_REFUSAL_BYTES])
{
    struct transaction *transaction = session->transaction;
    struct replica *replica = session->executor->replica;
    uint32_t flags = transaction_flags(session, command, arguments);
    if (transport_of_session(session)->refuses_queueing(replica, command, flags, refusal)) {
        return refusal;
    }
    uint32_t database = transaction_database(session);
    size_t size = buf_size(&transaction->commands);
    batch_put_command(&transaction->commands,
                      database | executor_conditions(session->executor, command), arguments,
                      arguments_count);
    size_t bytes = buf_size(&transaction->commands) + buf_size(&transaction->watches) +
                   (transaction->queued_watches > 0 ? transaction->queued_bytes : 0);
    const char *too_large = bytes > EXECUTOR_WRITE_BYTES_MAX
                                ? "ERR transaction is too large for one log entry"
                                : memory_guard_find_size_refusal(replica, bytes);
    if (too_large != NULL) {
        buf_truncate(&transaction->commands, size);
        return too_large;
    }
    transaction->commands_count++;
    transaction->flags |= flags;
    transaction->has_searches |= command_searches(command) || command_is_label_query(command);
    transaction->uses_indexes |= command_searches(command) || command_names_index_and_keys(command);
    transaction->changes_indexes |=
        ft_changes_catalog(command) || command_replaces_database(command);
    transaction->flushes |= command_replaces_database(command);
    transaction->may_write =
        transaction->may_write || may_write(command, flags, arguments, arguments_count);
    transaction->is_unsettling |= is_unsettling(session, command, arguments_count);
    transaction->reply_weight +=
        reply_weight_of(session, command, database, arguments, arguments_count);
    return NULL;
}

bool transaction_queue(struct session *session, const struct command *command,
                       const struct slice *arguments, uint32_t arguments_count)
{
    char refusal[DISK_REFUSAL_BYTES];
    const char *error = "ERR Command not allowed inside a transaction";
    if (!exec_may_wait(session->executor->replica, command)) {
        error = gather(session, command, arguments, arguments_count, refusal);
        if (error != NULL && session->writes_count > 0) {
            return false;
        }
    }
    size_t before = buf_size(&session->output);
    if (error != NULL) {
        session->transaction->is_aborted = true;
        reply_error(&session->reply, error);
    } else {
        reply_status(&session->reply, "QUEUED");
    }
    if (command->id == COMMAND_SELECT) {
        follow_select(session->transaction, arguments[1]);
    }
    const struct request request = {.kind = REQUEST_REPLY,
                                    .is_silent = session_take_silence(session)};
    pipeline_take_reply(session, &request, NULL, before);
    return true;
}

/* ---- Node commands ---- */

enum execute_result node_multi(struct session *session, const struct slice *arguments,
                               uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    if (session->transaction->is_open) {
        reply_error(&session->reply, "ERR MULTI calls can not be nested");
        return EXECUTE_TAKEN;
    }
    session->transaction->is_open = true;
    reply_ok(&session->reply);
    return EXECUTE_TAKEN;
}

enum execute_result node_discard(struct session *session, const struct slice *arguments,
                                 uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    if (!session->transaction->is_open) {
        reply_error(&session->reply, "ERR DISCARD without MULTI");
        return EXECUTE_TAKEN;
    }
    transaction_reset(session);
    reply_ok(&session->reply);
    return EXECUTE_TAKEN;
}

enum execute_result node_unwatch(struct session *session, const struct slice *arguments,
                                 uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    if (!session->is_in_exec) { /* else the watches are those of a later transaction */
        unwatch(session);
    }
    reply_ok(&session->reply);
    return EXECUTE_TAKEN;
}

/* ---- EXEC ---- */

void transaction_refuse_exec(struct session *session, size_t start)
{
    static const char general[] = "-ERR ";
    struct slice error = buf_slice(&session->output);
    error = slice_of(error.bytes + start, error.size - start - 2); /* without its line break */
    size_t skipped =
        memcmp(error.bytes, general, sizeof(general) - 1) == 0 ? sizeof(general) - 1 : 1;
    struct buf cause = {0};
    buf_append(&cause, error.bytes + skipped, error.size - skipped);
    buf_append_byte(&cause, '\0');
    buf_truncate(&session->output, start);
    reply_error_format(&session->reply, "EXECABORT Transaction discarded because of: %s",
                       (const char *)buf_slice(&cause).bytes);
    buf_deinit(&cause);
    transaction_reset(session);
}

/* Why a transaction that uses indexes cannot run, or NULL. */
static const char *find_refusal_of_searches(const struct session *session)
{
    const struct transaction *transaction = session->transaction;
    if (((transaction->has_searches && transaction->may_write) || transaction->changes_indexes) &&
        forward_searches(session) &&
        !shards_are_at_level(session->executor->replica, LEVEL_TRIED_QUERIES)) {
        return "on shards, a transaction cannot both write and search, or both use and change "
               "indexes, until all nodes are upgraded. Send the commands separately, or use a "
               "pipeline without MULTI";
    }
    if (transaction->has_searches && !transport_of_session(session)->covers_queries(session) &&
        (session->numbering->is_on || transaction->flushes ||
         transaction->watches_count + transaction->queued_watches > 0)) {
        return "a cluster client's WATCH, CLIENT SESSION and flushes concern one shard, but a "
               "query "
               "needs all of them. Send the queries separately, or use the plain port";
    }
    return NULL;
}

bool transaction_begin_exec(struct session *session, const struct slice *arguments)
{
    struct transaction *transaction = session->transaction;
    size_t before = buf_size(&session->output);
    bool is_empty = transaction->commands_count == 0 && transaction->watches_count == 0 &&
                    transaction->queued_watches == 0;
    const char *refusal = transaction->uses_indexes ? find_refusal_of_searches(session) : NULL;
    if (!transaction->is_open) {
        reply_error(&session->reply, "ERR EXEC without MULTI");
    } else if (transaction->is_aborted) {
        reply_error(&session->reply, "EXECABORT Transaction discarded because of previous errors.");
    } else if (refusal != NULL) {
        reply_error_format(&session->reply, "EXECABORT Transaction discarded because of: %s",
                           refusal);
    } else if (transaction->has_changed && !session->numbering->is_on) {
        reply_null_array(&session->reply);
    } else if (is_empty) {
        reply_array(&session->reply, 0);
    } else {
        return true;
    }
    if (transaction->is_open) {
        transaction_reset(session);
    }
    const struct request request = {.command = command_by_id(COMMAND_EXEC),
                                    .arguments_count = 1,
                                    .database = session->database,
                                    .kind = REQUEST_DONE,
                                    .is_silent = session_take_silence(session)};
    pipeline_take_reply(session, &request, arguments, before);
    return false;
}

bool transaction_holds_write(const struct session *session, const struct command *command)
{
    const struct transaction *transaction = session->transaction;
    if (command->id != COMMAND_EXEC) {
        return transaction->queued_watches > 0;
    }
    if (transaction->queued_watches > 0 &&
        executor_now_ms(session->executor) > transaction->queued_ms + PINNED_AGE_MS_MAX) {
        return true;
    }
    /* Below that level only this node notices a key that earlier requests create or see. */
    return transaction->absences != NULL && session->requests_count > 0 &&
           keyspace_level(replica_keyspace(session->executor->replica)) < LEVEL_WATCH_ABSENT;
}

void transaction_send(struct session *session, const struct command *exec, bool uses_calls)
{
    struct transaction *transaction = session->transaction;
    struct buf *watches = transport_of_session(session)->watches(transaction);
    const bool has_changed_routing =
        buf_size(watches) < buf_size(&transaction->watches) + buf_size(&transaction->shard_watches);
    if (transaction->has_changed || has_changed_routing) {
        /* A numbered write may have been done before. The log decides, with a damaged watch. */
        buf_append_byte(watches, 0);
    } else if (transaction->absences != NULL) {
        watches_confirm_absent(&transaction->watches, replica_keyspace(session->executor->replica));
    }
    const struct slice arguments[EXEC_ARGUMENTS] = {slice_of_string(exec->name), buf_slice(watches),
                                                    buf_slice(&transaction->commands)};
    end_queued_watches(session, true);
    session->is_unsettled = transaction->is_unsettling;
    if (transaction->selects && (transaction->database != session->database ||
                                 session->lacks_database || pipeline_awaits_database(session))) {
        session->selecting_write = session->writes_taken + 1;
    }
    executor_send_write(session, exec, arguments, EXEC_ARGUMENTS, uses_calls);
    transaction_reset(session);
}

/* ---- WATCH ---- */

static size_t size_of_watches(const struct slice *arguments, uint32_t arguments_count)
{
    size_t bytes = 0;
    for (uint32_t i = 1; i < arguments_count; i++) {
        bytes += WATCH_BYTES_MAX + arguments[i].size;
    }
    return bytes;
}

void transaction_note_watch(struct session *session, const struct slice *arguments,
                            uint32_t arguments_count)
{
    struct transaction *transaction = session->transaction;
    if (transaction->queued_watches++ == 0) {
        transaction->queued_from = session->requests_pushed;
        transaction->queued_ms = executor_now_ms(session->executor);
        transaction->queued_bytes = 0;
    }
    transaction->queued_bytes += size_of_watches(arguments, arguments_count);
    /* It may be refused, which pinning would hide. */
    session->is_unsettled |=
        buf_size(&transaction->watches) + transaction->queued_bytes > WATCHES_BYTES_MAX;
}

void transaction_note_failure(struct session *session, const struct command *command)
{
    session->transaction->has_changed |=
        command->id == COMMAND_WATCH && !session->transaction->is_open;
}

bool transaction_may_watch(const struct session *session, const struct slice *arguments,
                           uint32_t arguments_count)
{
    const struct transaction *transaction = session->transaction;
    return buf_size(&transaction->watches) + buf_size(&transaction->shard_watches) +
               size_of_watches(arguments, arguments_count) <=
           WATCHES_BYTES_MAX;
}

bool transaction_watch(struct session *session, uint32_t database, const struct slice *arguments,
                       uint32_t arguments_count)
{
    struct transaction *transaction = session->transaction;
    struct keyspace *keyspace = replica_keyspace(session->executor->replica);
    if (!transaction_may_watch(session, arguments, arguments_count)) {
        return false;
    }
    for (uint32_t i = 1; i < arguments_count; i++) {
        const struct item *item =
            keyspace_lookup_read(keyspace, database, arguments[i], KEYSPACE_UNTOUCHED);
        watches_put(&transaction->watches, keyspace, database, arguments[i], item);
        if (item == NULL) {
            absences_watch(session->executor, transaction, database, arguments[i]);
        }
    }
    transaction->watches_count += arguments_count - 1;
    return true;
}
