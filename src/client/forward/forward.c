/* forward.c -- which commands are forwarded, and the queue in which they wait. */
#include "client/forward/forward_internal.h"

#include "base/assert.h"
#include "client/auth/identity.h"
#include "client/forward/forward_events.h"
#include "client/node_commands.h"
#include "client/numbering.h"
#include "client/request/request.h"
#include "client/scripting/script_debug.h"
#include "client/shard/met_locks.h"
#include "client/transaction.h"
#include "command/command_links.h"
#include "command/command_search.h"
#include "command/command_slots.h"
#include "command/search/search_node.h"
#include "replica/apply/exec.h"
#include "replica/apply/watches.h"
#include "replica/shard/definitions.h"
#include "replica/shard/shard_identity.h"
#include "wire/reply_reader.h"

enum { QUEUE_BYTES_MAX = 16 * 1024 * 1024 };

void forwarding_init(struct forwarding *forwarding)
{
    forwarding->run_limit = forwarding->lent_limit = RUN_COMMANDS_MAX;
    list_init(&forwarding->link);
    list_init(&forwarding->next_link);
    list_init(&forwarding->large_link);
    list_init(&forwarding->charge.link);
    list_init(&forwarding->ticket.link);
    forwarding->ticket.session = forwarding->session;
}

/* READONLY asks for this node's own state, which needs no leader, wherever that has the keys. */
static bool reads_locally(const struct session *session, const struct command *command,
                          const struct slice *arguments, uint32_t arguments_count)
{
    if (!session->is_local_reader || session->least_index != 0 || session->transaction->is_open ||
        command->class != COMMAND_CLASS_READ || command_has(command, TRAIT_ONLY_NOTES_KEYS) ||
        (command->flags & COMMAND_FLAG_BLOCKING) != 0) {
        return false;
    }
    const struct command_context context = {.keyspace =
                                                replica_keyspace(session->executor->replica),
                                            .command = command,
                                            .database = session->database,
                                            .arguments = arguments,
                                            .arguments_count = arguments_count};
    uint32_t slot;
    return !command_slots_find_unserved(&context, &slot) && !command_meets_links(&context);
}

struct command_context forward_describe_cursor(const struct session *session,
                                               const struct command *command,
                                               const struct slice *arguments, uint32_t count)
{
    return (struct command_context){.keyspace = replica_keyspace(session->executor->replica),
                                    .search = replica_search(session->executor->replica),
                                    .user = login_user((struct session *)(uintptr_t)session),
                                    .command = command,
                                    .arguments = arguments,
                                    .arguments_count = count};
}

/* A cluster client's script may read a cursor. That of a large result needs all shards. */
static bool names_cursor(const struct session *session, const struct command *command,
                         const struct slice *arguments, uint32_t count)
{
    if (!command_runs_script(command) || !forward_searches(session)) {
        return false;
    }
    const struct command_context script =
        forward_describe_cursor(session, command, arguments, count);
    return search_cursor_is_named(&script);
}

bool forward_takes(const struct session *session, const struct command *command,
                   const struct slice *arguments, uint32_t arguments_count)
{
    if (definitions_are_changed_by(command)) { /* a cluster client's numbers belong to its shard */
        return definitions_need_first_shard(command) &&
               (forward_is_on(session) ||
                (!session->numbering->is_on && definitions_are_shared(session->executor->replica)));
    }
    if (command->class == COMMAND_CLASS_NODE) {
        return false;
    }
    if (command->across == ACROSS_FIRST_SHARD) { /* also for a cluster client */
        return definitions_are_shared(session->executor->replica) || forward_is_on(session);
    }
    if (command_queries_all_shards(command) ||
        transaction_searches(session->transaction, command)) {
        return forward_searches(session);
    }
    if (command_uses_cursor(command)) {
        const struct command_context cursor =
            forward_describe_cursor(session, command, arguments, arguments_count);
        return forward_searches(session) && search_cursor_spans_shards(&cursor);
    }
    if (!forward_is_on(session)) {
        /* A cluster client could wait in vain for a gap between locks. */
        return (met_locks_find(session, command, arguments, arguments_count).needs_calls ||
                names_cursor(session, command, arguments, arguments_count)) &&
               !script_debug_takes(session, command);
    }
    if (script_debug_takes(session, command)) {
        return false;
    }
    if (command->first_key > 0 || (command->flags & COMMAND_FLAG_MOVABLEKEYS) != 0) {
        return !reads_locally(session, command, arguments, arguments_count);
    }
    return command->across == ACROSS_TRANSACTION || command->across == ACROSS_ANY_SHARD ||
           command->across == ACROSS_ALL_SHARDS;
}

bool forward_holds(struct session *session, bool is_forwarded)
{
    struct forwarding *forwarding = session->forwarding;
    if (!is_forwarded) {
        forwarding->has_local |= forwarding->count == 0;
        return forwarding->count > 0;
    }
    forwarding->has_local &= session->requests_count > 0;
    const size_t bytes_max = forwarding->charge.has_waited ? RUN_BYTES_MAX : QUEUE_BYTES_MAX;
    return forwarding->has_local || buf_size(&forwarding->items) >= bytes_max;
}

/* ---- The queue ---- */

void forward_unschedule(struct session *session)
{
    list_remove(&session->forwarding->next_link);
    heap_remove(&session->forwarding->delay);
    if (wait_entry_is_parked(&session->forwarding->awaiting)) {
        wait_entry_cancel(session->executor, &session->forwarding->awaiting);
    }
}

void forward_make_ready(struct session *session)
{
    forward_unschedule(session);
    list_push_back(&session->executor->forwarder->ready, &session->forwarding->next_link);
    replica_want_turn(session->executor->replica);
}

void forward_delay(struct session *session, uint64_t delay_ms)
{
    struct forwarder *forwarder = session->executor->forwarder;
    session->forwarding->delay.rank = forwarder->delays++;
    heap_put(&forwarder->delayed, &session->forwarding->delay,
             executor_now_ms(session->executor) + delay_ms);
}

static void end_await(struct executor *executor, struct wait_entry *entry)
{
    (void)executor;
    forward_make_ready(LIST_MEMBER(entry, struct forwarding, awaiting)->session);
}

void forward_await(struct session *session, enum wait_queue queue, uint64_t delay_ms)
{
    struct wait_entry *entry = &session->forwarding->awaiting;
    entry->wake = end_await;
    wait_entry_park(session->executor, entry, queue, session->executor->forwarder->delays++);
    if (delay_ms > 0) {
        forward_delay(session, delay_ms);
    }
}

void forward_note_room(struct session *session)
{
    if (session->forwarding->is_held) {
        session->forwarding->is_held = false;
        session->forwarding->progress_ms = executor_now_ms(session->executor);
        forward_make_ready(session);
    }
}

/* The caller counts the command as a write of the session. */
static void enqueue(struct session *session, struct forward_item item,
                    const struct given_command *given)
{
    struct forwarding *forwarding = session->forwarding;
    /* The shard that runs a script adds its own conditions. */
    uint32_t conditions = executor_conditions(session->executor, item.command);
    size_t at = buf_size(&forwarding->items);
    item.is_unconfirmed = session->login->is_unconfirmed;
    buf_append(&forwarding->items, &item, sizeof(item));
    batch_put_command_with(&forwarding->items, given->database | (conditions & BATCH_IS_REDIS_7_0),
                           given->arguments, given->arguments_count,
                           &(struct command_tail){.user = given->user, .number = given->number});
    item.bytes = (uint32_t)(buf_size(&forwarding->items) - at - sizeof(item));
    buf_append(&forwarding->items, &(uint64_t){0},
               forward_item_size(&item) - sizeof(item) - item.bytes);
    forward_item_at(forwarding, at)->bytes = item.bytes;
    if (forwarding->count++ == 0) {
        session_reference(session);
        list_push_back(&session->executor->forwarder->sessions, &forwarding->link);
        forward_make_ready(session);
    }
}

/* A cluster client's watches are those of its node's shard. Appends them as in
 * transaction.shard_watches. */
static void put_own_watches(struct replica *replica, struct slice watches, struct buf *out)
{
    const uint32_t shard = shards_state(replica)->number;
    struct bytes_reader reader = bytes_reader_of(watches);
    struct buf claims = {0};
    for (struct slice key; watches_next_key(&reader, replica_keyspace(replica), &key);) {
        bytes_put_u32(&claims, claim_of_key(key));
    }
    bytes_put_varint(out, shard);
    bytes_put_varint(out, shards_replacement(replica, shard).generation);
    bytes_put_slice(out, buf_slice(&claims));
    bytes_put_slice(out, watches);
    buf_deinit(&claims);
}

void forward_push(struct session *session, const struct admitted *given,
                  const struct waiter *waiter)
{
    const struct command *command = given->command;
    bool is_numbered = session->numbering->is_on && command->class == COMMAND_CLASS_WRITE;
    struct forward_item item = {.command = command,
                                .taken_ms = executor_now_ms(session->executor),
                                .waiter = *waiter,
                                .number = is_numbered ? session->numbering->next : 0,
                                .is_no_touch = session->is_no_touch,
                                .has_searches =
                                    transaction_searches(session->transaction, command)};
    item.only_reads = transaction_only_reads(session->transaction, command);
    /* On lent values, it runs with this node's copy of the script. */
    item.has_escaped = session->forwarding->has_unshared_script &&
                       shard_identity_heard_at_level_5(session->executor->replica);
    session->forwarding->has_unshared_script = false;
    struct given_command logged = {.database = session->database,
                                   .arguments_count = given->arguments_count,
                                   .arguments = given->arguments,
                                   .user = login_given(session)};
    if (command->class == COMMAND_CLASS_WRITE) {
        logged.number = numbering_given(session);
    }
    logged.database |= forward_is_wanted(session) ? 0 : BATCH_IS_FOR_SHARD;
    item.is_confined = !forward_is_wanted(session) && !item.has_searches &&
                       !command_is_label_query(command) && met_locks_confine(session) &&
                       !names_cursor(session, command, given->arguments, given->arguments_count);
    struct slice words[EXEC_ARGUMENTS];
    struct buf watches = {0};
    if (command->id == COMMAND_EXEC && !forward_is_on(session) && given->arguments[1].size > 0) {
        put_own_watches(session->executor->replica, given->arguments[1], &watches);
        memcpy(words, given->arguments, sizeof(words));
        words[1] = buf_slice(&watches);
        logged.arguments = words;
    }
    enqueue(session, item, &logged);
    buf_deinit(&watches);
    session_push_write(session);
    session->is_unsettled |= given->may_block || command_has(command, TRAIT_UNSETTLES);
}

bool forward_takes_over(struct session *session, const struct command_context *run,
                        const struct waiter *waiter, size_t reply_start)
{
    if (!run->has_escaped || session->requests_count != 1 || run->reply != &session->reply ||
        forward_is_on(session) || waiter->may_block || waiter->selects ||
        session->numbering->is_on || session->debug_mode != SESSION_DEBUG_NO ||
        !reply_is_error(request_reply(&(struct completion){.run = run, .reply_start = reply_start}),
                        "TRYAGAIN") ||
        !met_locks_may_queue_again(session, run)) {
        return false;
    }
    buf_truncate(&session->output, reply_start);
    forward_push(session,
                 &(struct admitted){run->command, waiter->flags, run->arguments,
                                    run->arguments_count, false},
                 waiter);
    return true;
}

void forward_push_own(struct session *session, const struct slice *arguments,
                      uint32_t arguments_count)
{
    const struct command *command = command_lookup(arguments[0]);
    buf_clear(&session->forwarding->own_reply);
    enqueue(session,
            (struct forward_item){.command = command,
                                  .has_escaped = command_runs_script(command),
                                  .taken_ms = executor_now_ms(session->executor),
                                  .is_own = true},
            &(struct given_command){.database = session->database,
                                    .arguments_count = arguments_count,
                                    .arguments = arguments,
                                    .user = SLICE_LITERAL("")});
    session_push_write(session);
}

struct slice forward_item_command(const struct forwarding *forwarding, size_t at)
{
    const struct forward_item *item = forward_item_at(forwarding, at);
    return at == 0 && buf_size(&forwarding->again) > 0 ? buf_slice(&forwarding->again)
                                                       : slice_of(item + 1, item->bytes);
}

const struct command_arguments *forward_decode(struct executor *executor, struct slice command)
{
    struct bytes_reader reader = bytes_reader_of(command);
    enum result result = batch_get_command(&reader, &executor->forwarder->arguments);
    ASSERT(result == RESULT_OK);
    return &executor->forwarder->arguments;
}

const struct command *forward_next_part(struct executor *executor, struct bytes_reader *parts)
{
    struct command_arguments *part = &executor->forwarder->parts;
    if (bytes_left(parts) == 0) {
        return NULL;
    }
    enum result result = batch_get_command(parts, part);
    ASSERT(result == RESULT_OK);
    return command_read_form(command_lookup_words(part->slices, part->count), part->slices,
                             part->count);
}

void forward_item_end(struct forwarding *forwarding, size_t at, enum request_state state,
                      size_t reply_at)
{
    struct forward_item *item = forward_item_at(forwarding, at);
    ASSERT(item->state == REQUEST_PENDING);
    item->state = state;
    item->reply_at = reply_at;
    item->reply_size = buf_size(&forwarding->replies) - reply_at;
    forwarding->done_count++;
}

void forward_item_fail(struct forwarding *forwarding, size_t at, enum request_state state,
                       const char *error)
{
    size_t reply_at = buf_size(&forwarding->replies);
    reply_error(&(struct reply){.out = &forwarding->replies}, error);
    forward_item_end(forwarding, at, state, reply_at);
}

/* ---- Commands that block ---- */

static void end_parking(struct session *session)
{
    session->forwarding->is_parked = false;
    session->forwarding->progress_ms = executor_now_ms(session->executor);
    session->forwarding->tries = (struct forward_tries){.count = 0};
    forward_make_ready(session);
}

uint64_t forward_taken_ms(const struct session *session)
{
    return forward_item_at(session->forwarding, 0)->taken_ms;
}

void forward_try_again(struct session *session, const struct slice *arguments, uint32_t count)
{
    struct forwarding *forwarding = session->forwarding;
    const struct forward_item *item = forward_item_at(forwarding, 0);
    struct bytes_reader reader = bytes_reader_of(slice_of(item + 1, item->bytes));
    uint32_t database = (uint32_t)bytes_get_varint(&reader) & ~(uint32_t)BATCH_NAMES_USER;
    buf_clear(&forwarding->again);
    batch_put_command_with(&forwarding->again, database, arguments, count,
                           &(struct command_tail){.user = login_given(session)});
    end_parking(session);
}

void forward_end_wait(struct session *session, struct slice reply)
{
    struct forwarding *forwarding = session->forwarding;
    size_t reply_at = buf_size(&forwarding->replies);
    buf_append_slice(&forwarding->replies, reply);
    forward_item_end(forwarding, 0, REQUEST_WAITED, reply_at);
    end_parking(session);
}

void forward_adopt(struct session *session, const struct command *command, bool is_silent,
                   const struct given_command *given)
{
    ASSERT(session->forwarding->count == 0);
    const struct waiter waiter = {
        .sender = session->id, .flags = command->flags, .is_silent = is_silent, .may_block = true};
    enqueue(session,
            (struct forward_item){.command = command,
                                  .waiter = waiter,
                                  .is_no_touch = session->is_no_touch,
                                  .was_shown = true},
            given);
    forward_unschedule(session);
    session->forwarding->is_parked = true;
    session->forwarding->has_local = true;
    session->is_unsettled = true;
}

struct open_call *forward_take_late_call(struct session *session)
{
    struct run *run = session->forwarding->run;
    if (run == NULL || (!run_is_lent(run) && run_steps_count(run) != 1)) {
        return NULL;
    }
    const struct call_origin origin = calls_origin(run->replica);
    /* A pop with locks takes effect in its decision, which another member may have resumed. */
    struct open_call **held = run->form == RUN_LOCKED ? &run->decision : &run->shares[0]->first;
    struct open_call *open = *held;
    const struct call_answer *answer = calls_answer(open);
    if ((!run_is_lent(run) && answer->outcome != CALL_UNKNOWN && answer->whole_size == 0) ||
        calls_is_shard_gone(run->replica, open) || !call_origin_equals(&origin, &run->origin)) {
        return NULL;
    }
    *held = NULL;
    if (answer != NULL && answer->outcome == CALL_UNKNOWN) {
        calls_resume(run->replica, open);
    }
    return open;
}

struct slice forward_late_reply(const struct session *session)
{
    const struct run *run = session->forwarding->run;
    return run_is_lent(run) ? buf_slice(&run->reply) : slice_of(NULL, 0);
}

bool forward_holds_write_of(const struct executor *executor, uint64_t sender)
{
    const struct list *sessions = &executor->forwarder->sessions;
    for (struct list *link = sessions->next; link != sessions; link = link->next) {
        const struct forwarding *forwarding = LIST_MEMBER(link, struct forwarding, link);
        for (size_t at = 0; forwarding->session->id == sender && at < buf_size(&forwarding->items);
             at += forward_item_size(forward_item_at(forwarding, at))) {
            const struct forward_item *item = forward_item_at(forwarding, at);
            if (item->command->class == COMMAND_CLASS_WRITE && !item->waiter.may_block) {
                return true;
            }
        }
    }
    return false;
}

void forward_leave(struct session *session)
{
    wait_entry_wake(session->executor, &session->forwarding->awaiting);
    forward_note_room(session);
    if (session->forwarding->is_parked) {
        forward_end_wait(session, SLICE_LITERAL("*-1\r\n"));
    }
}
