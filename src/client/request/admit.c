/* admit.c -- command dispatch: runs the checks, then a read, a write or a node command. */
#include "client/executor_internal.h"

#include "base/assert.h"
#include "base/mem.h"
#include "client/auth/audit.h"
#include "client/auth/identity.h"
#include "client/blocking/blocked.h"
#include "client/blocking/followers.h"
#include "client/catch_up.h"
#include "client/client_memory.h"
#include "client/discovery/sentinel.h"
#include "client/forward/forward_events.h"
#include "client/numbering.h"
#include "client/pubsub/tracking.h"
#include "client/request/answer_index.h"
#include "client/request/checks.h"
#include "client/request/long_reads.h"
#include "client/request/pipeline.h"
#include "client/request/readers.h"
#include "client/request/refusal.h"
#include "client/request/reply_weight.h"
#include "client/scripting/resting.h"
#include "client/scripting/script_calls.h"
#include "client/scripting/script_debug.h"
#include "client/scripting/script_renewals.h"
#include "client/shard/routing.h"
#include "client/shard/script_sharing.h"
#include "client/stats/client_stats.h"
#include "client/transaction.h"
#include "command/acl/acl_user.h"
#include "command/command_wait.h"
#include "command/meter.h"
#include "replica/read/currency.h"
#include "replica/resources/disk_full.h"
#include "replica/resources/eviction.h"
#include "replica/resources/memory_guard.h"
#include "replica/shard/shards.h"
#include "replica/time/patience.h"
#include "wire/entry_payload.h"

static enum execute_result execute_read(struct session *session, const struct command *command,
                                        const struct slice *arguments, uint32_t arguments_count);
static enum execute_result execute_write(struct session *session, const struct command *command,
                                         uint32_t flags, const struct slice *arguments,
                                         uint32_t arguments_count);
static enum execute_result execute_node(struct session *session, const struct command *command,
                                        const struct slice *arguments, uint32_t arguments_count);
static enum execute_result execute_forwarded(struct session *session, const struct command *command,
                                             uint32_t flags, const struct slice *arguments,
                                             uint32_t arguments_count);

/* The reply to a read of this many steps counts at once toward the memory of all clients. */
enum { LARGE_READ_STEPS = 2000 };

/* The arguments as the log gets them. */
static const struct slice *hide_passwords(struct executor *executor, const struct command *command,
                                          const struct slice *arguments, uint32_t *arguments_count)
{
    if (command->id != COMMAND_ACL_SETUSER) {
        return arguments;
    }
    bool gives_channels = replica_options(executor->replica)->acl_channels == ACL_CHANNELS_ALL;
    return acl_words_make(&executor->acl_words, arguments, arguments_count, gives_channels);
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
        hide_passwords(session->executor, command, offer->arguments, &arguments_count);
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
    if (command->class != COMMAND_CLASS_NODE) {
        bool is_forwarded = forward_takes(session, command, arguments, arguments_count);
        if (forward_holds(session, is_forwarded)) {
            return executor_stall(session);
        }
        if (is_forwarded) {
            return execute_forwarded(session, command, offer->flags, arguments, arguments_count);
        }
    }
    switch (script_debug_takes(session, command) ? COMMAND_CLASS_READ : command->class) {
    case COMMAND_CLASS_READ:
        return execute_read(session, command, arguments, arguments_count);
    case COMMAND_CLASS_WRITE:
        return execute_write(session, command, offer->flags, arguments, arguments_count);
    case COMMAND_CLASS_NODE:
        return execute_node(session, command, arguments, arguments_count);
    }
    return EXECUTE_TAKEN;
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
    if (session->kind == SESSION_SENTINEL) {
        return sentinel_execute(session, arguments, arguments_count);
    }
    if (session->blocked != NULL || followers_are_held(session->followers)) {
        return executor_stall(session);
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
    if (session->tracking->next_has_caching && result == EXECUTE_TAKEN) {
        end_caching(session, offer.command);
    }
    return result;
}

/* An HTTP request never blocks: it is answered as in a transaction. */
static bool may_block(const struct session *session, const struct command *command,
                      const struct slice *arguments, uint32_t arguments_count)
{
    struct command_wait wait;
    return (command->flags & COMMAND_FLAG_BLOCKING) != 0 && session->kind == SESSION_RESP &&
           command_wait_read(command, arguments, arguments_count, &wait);
}

static void send_to_log(struct session *session, const struct command *command,
                        const struct slice *arguments, uint32_t arguments_count, bool is_blocking)
{
    struct replica *replica = session->executor->replica;
    struct waiter waiter = {.client = session,
                            .sender = session->id,
                            .command_id = (uint16_t)command->id,
                            .is_silent = session_take_silence(session),
                            .has_caching = session->tracking->next_has_caching,
                            .may_block = is_blocking,
                            .selects = session->selecting_write > session->writes_taken,
                            .selected_database = (uint8_t)session->transaction->database};
    uint32_t database = session->database | executor_conditions(session->executor, command);
    if (command->first_key == 0 && shards_catalog(replica) != NULL && !forward_is_wanted(session)) {
        database |= BATCH_IS_FOR_SHARD;
    }
    if (session->followers->tries_count > 0) {
        waiter.flags = transaction_flags(session, command, arguments);
    }
    if (is_blocking) {
        followers_look_ahead(session, command, arguments, arguments_count);
    }
    if (is_blocking || session->followers->tries_count > 0) {
        database |= followers_note_taken(session, is_blocking);
    }
    session_push_write(session);
    session_reference(session);
    const struct given_command given = {.database = database,
                                        .arguments_count = arguments_count,
                                        .arguments = arguments,
                                        .user = login_given(session),
                                        .number = numbering_given(session)};
    session->write_batch = replica_write(replica, &waiter, &given);
}

static bool has_room_for_writes(const struct replica *replica)
{
    return replica_unanswered_bytes(replica) < memory_guard_pending_bytes_max(replica);
}

static enum execute_result execute_read(struct session *session, const struct command *command,
                                        const struct slice *arguments, uint32_t arguments_count)
{
    struct replica *replica = session->executor->replica;
    /* A fencing token may come from another shard, so only a linearizable read covers it. */
    bool has_token = session->least_index != 0 && shards_catalog(replica) != NULL;
    bool is_local = session->is_local_reader && !has_token;
    if (session->least_index != 0 && !has_token) {
        char refusal[ANSWER_INDEX_REFUSAL_BYTES];
        enum answer_index_state state = answer_index_look(session, refusal);
        if (state != ANSWER_INDEX_SHOWN) {
            return state == ANSWER_INDEX_WAITS ? executor_stall(session)
                                               : executor_refuse(session, command, refusal);
        }
    }
    bool is_session = command->id == COMMAND_CLIENT_SESSION;
    bool is_news =
        patience_note_read(replica, command, session->database, arguments, arguments_count);
    if (is_news && is_local) {
        return executor_stall(session); /* it would run at once, before the others have heard */
    }
    bool is_blocking = may_block(session, command, arguments, arguments_count);
    if (is_blocking && !blocked_has_room(session->executor->blocked, arguments, arguments_count)) {
        return executor_refuse(session, command, BLOCKED_NO_ROOM);
    }
    if (is_blocking && followers_want_read(session, arguments, arguments_count) &&
        has_room_for_writes(replica) &&
        !reply_weight_holds(session, command, arguments, arguments_count)) {
        send_to_log(session, command, arguments, arguments_count, true);
        return EXECUTE_TAKEN;
    }
    session->is_unsettled |= is_session || script_debug_takes(session, command);
    struct request request = {.command = command,
                              .arguments_count = arguments_count,
                              .database = session->database,
                              .is_silent = session_take_silence(session),
                              .has_caching = session->tracking->next_has_caching,
                              .may_block = is_blocking,
                              .notes_keys = command->id == COMMAND_WATCH};
    if (is_blocking) {
        followers_look_ahead(session, command, arguments, arguments_count);
        followers_note_read(session);
    }
    if (request.notes_keys) {
        transaction_note_watch(session, arguments, arguments_count);
    }
    if (is_local && !is_session) {
        request.kind = REQUEST_READ_LOCAL;
    } else if (session->writes_count > 0 && !replica_has_sent(replica, session->write_batch)) {
        request.kind = REQUEST_READ_ATTACHED;
    } else {
        request.kind = REQUEST_READ;
        request.round = readers_join(session);
    }
    session_push(session, &request, arguments, slice_of(NULL, 0));
    if (request.kind == REQUEST_READ_LOCAL) {
        executor_drain(session, DRAIN_READY);
    }
    return EXECUTE_TAKEN;
}

static enum execute_result execute_write(struct session *session, const struct command *command,
                                         uint32_t flags, const struct slice *arguments,
                                         uint32_t arguments_count)
{
    struct replica *replica = session->executor->replica;
    if (session->numbering->is_on) {
        char reason[NUMBERING_REFUSAL_BYTES];
        const char *found =
            numbering_find_refusal(session, command, arguments, arguments_count, reason);
        if (found != NULL) {
            return executor_refuse_now(session, command, found);
        }
    }
    char refusal[DISK_REFUSAL_BYTES];
    if (disk_full_refuses(replica, command->id == COMMAND_EXEC ? 0 : flags, refusal) ||
        eviction_refuses(replica, command, flags, refusal)) {
        return executor_refuse(session, command, refusal);
    }
    if (!has_room_for_writes(replica)) {
        return replica_is_stuck(replica)
                   ? executor_refuse(session, command, refusal_find_reason(replica))
                   : executor_stall(session);
    }
    bool is_blocking = may_block(session, command, arguments, arguments_count);
    if (is_blocking && !blocked_has_room(session->executor->blocked, arguments, arguments_count)) {
        return executor_refuse(session, command, BLOCKED_NO_ROOM);
    }
    if (is_blocking) {
        blocked_let_go_first(session, command, arguments, arguments_count);
    }
    if (transaction_holds_write(session, command) || followers_hold_write(session) ||
        reply_weight_holds(session, command, arguments, arguments_count)) {
        return executor_stall(session);
    }
    if (command->id == COMMAND_EXEC) {
        transaction_send(session, command);
    } else {
        send_to_log(session, command, arguments, arguments_count, is_blocking);
        session->changes_users |= pipeline_changes_users(command);
    }
    return EXECUTE_TAKEN;
}

/* The shards that have the keys check their memory and their disks. */
static enum execute_result execute_forwarded(struct session *session, const struct command *command,
                                             uint32_t flags, const struct slice *arguments,
                                             uint32_t arguments_count)
{
    char reason[NUMBERING_REFUSAL_BYTES];
    const char *error = NULL;
    bool is_blocking = may_block(session, command, arguments, arguments_count);
    if (session->numbering->is_on && command->class == COMMAND_CLASS_WRITE) {
        error = numbering_find_refusal(session, command, arguments, arguments_count, reason);
    } else if (command->id == COMMAND_WATCH &&
               !transaction_may_watch(session, arguments, arguments_count)) {
        error = TRANSACTION_ERROR_WATCHES;
    }
    if (error != NULL) {
        return executor_refuse_now(session, command, error);
    }
    if (is_blocking && !blocked_has_room(session->executor->blocked, arguments, arguments_count)) {
        return executor_refuse(session, command, BLOCKED_NO_ROOM);
    }
    if (command->id == COMMAND_EXEC) {
        transaction_send(session, command);
    } else {
        forward_push(session, &(struct forwarded_command){command, flags, arguments,
                                                          arguments_count, is_blocking});
    }
    return EXECUTE_TAKEN;
}

void executor_send_write(struct session *session, const struct command *command,
                         const struct slice *arguments, uint32_t arguments_count)
{
    if (forward_takes(session, command, arguments, arguments_count)) {
        forward_push(session, &(struct forwarded_command){
                                  command, transaction_flags(session, command, arguments),
                                  arguments, arguments_count, false});
    } else {
        send_to_log(session, command, arguments, arguments_count, false);
    }
}

bool executor_run_node(struct session *session, const struct command *command,
                       const struct slice *arguments, uint32_t arguments_count)
{
    struct executor *executor = session->executor;
    size_t before = buf_size(&session->output);
    uint64_t begin_us = executor_clock_us(executor);
    uint32_t events = audit_events(executor);
    node_command *run = node_command_find(command->id);
    ASSERT(run != NULL);
    if (run(session, arguments, arguments_count) == EXECUTE_STALLED) {
        return false;
    }
    executor_count_command(executor, command, &session->output, before, begin_us);
    struct slice output = buf_slice(&session->output);
    audit_note(session,
               &(struct audit_act){.command = command,
                                   .arguments = arguments,
                                   .arguments_count = arguments_count,
                                   .via = session->is_in_exec ? "exec" : NULL,
                                   .reply = slice_of(output.bytes + before, output.size - before),
                                   .events_before = events});
    return true;
}

bool executor_answer_node(struct session *session, const struct request *request,
                          const struct slice *arguments)
{
    const struct command *command = request->command;
    size_t before = buf_size(&session->output);
    bool was_off = session->reply_mode == SESSION_REPLY_OFF;
    bool is_queued = session->requests_count > 0;
    session->has_pushed = false;
    if (node_command_find(command->id) == NULL) {
        struct command_context context = {.command = command,
                                          .database = request->database,
                                          .arguments = arguments,
                                          .arguments_count = request->arguments_count,
                                          .reply = &session->reply,
                                          .client = session};
        executor_run(session->executor, &context);
    } else if (!executor_run_node(session, command, arguments, request->arguments_count)) {
        return false;
    }
    executor_show(session, command, is_queued ? request->database : session->database, arguments,
                  request->arguments_count);
    bool is_back_on = was_off && session->reply_mode == SESSION_REPLY_ON;
    if (request->is_silent && !is_back_on && !session->has_pushed) {
        buf_truncate(&session->output, before);
    }
    session_touch(session);
    return true;
}

static void queue_node(struct session *session, struct request *request,
                       const struct slice *arguments)
{
    const struct command *command = request->command;
    if (pipeline_rule(session, command, request->arguments_count) == PIPELINE_IN_TURN) {
        session->is_inspected |= pipeline_inspects_session(command);
        session->is_renamed |=
            command->id == COMMAND_CLIENT_SETNAME || command->id == COMMAND_CLIENT_SETINFO;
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

static enum execute_result execute_node(struct session *session, const struct command *command,
                                        const struct slice *arguments, uint32_t arguments_count)
{
    if (command->id == COMMAND_CONFIG_GET && session->requests_count > 0 &&
        catch_up_is_for_options(arguments, arguments_count) && !catch_up_comes_in_turn(session)) {
        return executor_stall(session);
    }
    if (command->id == COMMAND_CLIENT_REPLY && slice_is_word(arguments[2], "on")) {
        session->reply_mode = SESSION_REPLY_ON; /* the one reply that silence does not swallow */
    }
    enum session_reply_mode mode_before = session->reply_mode;
    struct request request = {.command = command,
                              .arguments_count = arguments_count,
                              .database = session->database,
                              .kind = REQUEST_NODE,
                              .is_silent = session_take_silence(session)};
    if (session->requests_count > 0) {
        queue_node(session, &request, arguments);
    } else if (!executor_answer_node(session, &request, arguments)) {
        session->reply_mode = mode_before;
        return executor_stall(session);
    }
    return EXECUTE_TAKEN;
}

void executor_run(struct executor *executor, struct command_context *context)
{
    size_t before = buf_size(context->reply->out);
    uint64_t begin_us = executor_clock_us(executor);
    executor_run_again(executor, context);
    executor_count_run(executor, context, before, begin_us);
}

/* A stale value was true at some time, but a missing key may just not be loaded yet. */
static void run_unless_missing(struct command_context *context)
{
    size_t start = buf_size(context->reply->out);
    struct keyspace_stats before;
    struct keyspace_stats after;
    keyspace_get_stats(context->keyspace, &before);
    command_run(context);
    keyspace_get_stats(context->keyspace, &after);
    if (after.misses > before.misses) {
        buf_truncate(context->reply->out, start);
        reply_error(context->reply, ERROR_KEY_NOT_LOADED);
    }
}

void executor_run_again(struct executor *executor, struct command_context *context)
{
    size_t before = buf_size(context->reply->out);
    executor->last_us = 0;
    context->prng = &executor->prng;
    replica_prepare_read(executor->replica, context);
    script_calls_listen(executor, context);
    if (context->client != NULL) {
        context->user = login_user((struct session *)(uintptr_t)context->client);
    }
    if (routing_refuses_read(executor, context)) {
        return;
    }
    if (acl_allows(context->user, command_as_named(context->command, context->arguments),
                   context->arguments, context->arguments_count, &context->denial)) {
        struct meter meter;
        replica_meter_read(executor->replica, &meter);
        context->meter = &meter;
        if (replica_may_miss_keys(executor->replica)) {
            run_unless_missing(context);
        } else {
            command_run(context);
        }
        context->meter = NULL;
        if (context->needs_renewal) {
            script_renewals_add(executor->renewals, context);
        }
        executor->long_reads->steps += meter.steps;
        if (meter.steps >= LARGE_READ_STEPS && context->client != NULL) {
            client_memory_note((struct session *)(uintptr_t)context->client);
        }
    } else { /* his rights changed since it was taken */
        acl_refuse(context->reply, &context->denial);
        if (context->client != NULL) {
            audit_note_run(context->client, context, before, NULL, 0);
        }
    }
    ASSERT(buf_size(context->reply->out) > before); /* every data command replies */
}

void executor_protocol_error(struct executor *executor, struct session *session, const char *error)
{
    executor_count_error(executor, SLICE_LITERAL("ERR "));
    session->is_closing = true;
    mem_free(session->closing_error);
    session->closing_error = mem_copy_string(error);
    executor_answered(session);
}

void executor_wake_stalled(struct executor *executor)
{
    const struct replica *replica = executor->replica;
    bool has_room = has_room_for_writes(replica) || replica_is_stuck(replica);
    bool is_at_rest =
        replica_is_paused(replica) && !resting_is_busy(executor) && !replica_is_cut_off(replica);
    bool is_free = has_room && !is_at_rest && executor_now_ms(executor) >= executor->pause_until_ms;
    if (executor->waiting_count == 0 && !(executor->has_stalled_idle && is_free)) {
        return;
    }
    executor->has_stalled_idle = executor->has_stalled_idle && !is_free;
    for (struct list *link = executor->sessions.next; link != &executor->sessions;
         link = link->next) {
        struct session *session = LIST_MEMBER(link, struct session, link);
        if (session->is_stalled && session->requests_count == 0 &&
            (is_free || session_waits(session)) && !answer_index_is_pending(session)) {
            session->is_stalled = false;
            session_touch(session);
        }
    }
}

struct session *executor_next_touched(struct executor *executor)
{
    struct list *link = list_pop_front(&executor->touched);
    return link == NULL ? NULL : LIST_MEMBER(link, struct session, touched_link);
}

bool executor_has_touched(const struct executor *executor)
{
    return !list_is_empty(&executor->touched);
}

uint32_t executor_clients_count(const struct executor *executor)
{
    return executor->clients_count;
}
