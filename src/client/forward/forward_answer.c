/* forward_answer.c -- gives a client the replies to its forwarded commands, in their order.
 *
 * The node that has the client counts and shows these commands, wherever they have run.
 */
#include "client/forward/forward_internal.h"

#include "client/auth/audit.h"
#include "client/blocking/blocked.h"
#include "client/blocking/followers.h"
#include "client/forward/forward_events.h"
#include "client/node_commands.h"
#include "client/numbering.h"
#include "client/pubsub/pubsub.h"
#include "client/pubsub/tracking.h"
#include "client/stats/client_stats.h"
#include "client/stats/monitor.h"
#include "client/transaction.h"
#include "command/command_slots.h"
#include "wire/reply_reader.h"

/* A command whose reply is in the session's output from start on. */
struct answered {
    const struct forward_item *item;
    const struct command *command;
    const struct command_arguments *arguments;
    size_t start;
    bool is_part;
};

static struct slice reply_of(const struct session *session, const struct answered *answered)
{
    struct slice output = buf_slice(&session->output);
    return slice_of(output.bytes + answered->start, output.size - answered->start);
}

/* ---- What a command leaves behind on this node ---- */

/* 0: it is not known. */
static uint64_t find_index(struct session *session, const struct forward_item *item, uint32_t shard)
{
    const struct run *run = session->forwarding->run;
    if (shard >= LIMIT_SHARDS ||
        item->map_changes != calls_map_changes(session->executor->replica)) {
        return 0;
    }
    if (item->shard != SHARD_NONE) {
        return item->shard == shard ? item->index : 0;
    }
    const struct share *share =
        run == NULL || run->positions[shard] == 0 ? NULL : run->shares[run->positions[shard] - 1];
    return share == NULL || share->answer == NULL ? 0 : run_shown_index(run, share->answer);
}

static void track(struct session *session, const struct answered *answered)
{
    const struct command *command = answered->command;
    if ((command->flags & COMMAND_FLAG_READONLY) == 0 && !command_runs_script(command)) {
        return;
    }
    struct command_slots walk;
    command_slots_begin(&walk, command, answered->arguments->slices, answered->arguments->count);
    for (struct slice key; command_slots_next(&walk, &key);) {
        uint32_t shard = calls_find_owner(session->executor->replica, hash_slot(key));
        forward_note_read(
            session, key,
            &(struct forward_read){.shard = shard,
                                   .index = find_index(session, answered->item, shard),
                                   .has_caching = answered->item->has_caching});
    }
}

static void track_item(struct session *session, const struct answered *whole)
{
    struct executor *executor = session->executor;
    if (whole->command->id != COMMAND_EXEC) {
        track(session, whole);
        return;
    }
    struct bytes_reader parts = bytes_reader_of(whole->arguments->slices[2]);
    struct answered part = {.item = whole->item, .arguments = &executor->forwarder->parts};
    while ((part.command = forward_next_part(executor, &parts)) != NULL) {
        track(session, &part);
    }
}

static void count_and_show(struct session *session, const struct answered *answered)
{
    struct executor *executor = session->executor;
    const struct command_arguments *arguments = answered->arguments;
    const struct command *named = command_as_named(answered->command, arguments->slices);
    uint64_t took_us = answered->is_part ? 0 : answered->item->took_us;
    executor_count_took(executor, named, reply_of(session, answered), took_us);
    uint32_t count = named->id == COMMAND_EXEC ? 1 : arguments->count; /* the others are ours */
    if (answered->is_part || answered->item->spread.shards == 0) {
        executor_show(session, named, arguments->database, arguments->slices, count);
    } else {
        monitor_show(session, named, arguments->database, arguments->slices, count);
        slow_log_note_spread(session, named, arguments->slices, count, answered->item->spread);
    }
}

static void tell_audit_log(const struct session *session, const struct answered *answered)
{
    if (audit_events(session->executor) != 0) {
        const struct command_arguments *arguments = answered->arguments;
        audit_note(session, &(struct audit_act){
                                .command = command_as_named(answered->command, arguments->slices),
                                .arguments = arguments->slices,
                                .arguments_count =
                                    answered->command->id == COMMAND_EXEC ? 1 : arguments->count,
                                .via = answered->is_part ? "exec" : NULL,
                                .index = answered->item->command->class == COMMAND_CLASS_WRITE
                                             ? answered->item->token
                                             : 0,
                                .reply = reply_of(session, answered)});
    }
}

/* ---- Replies ---- */

/* PUBLISH counts the subscribers of the client's node, wherever it has run. */
static void put_reply(struct session *session, const struct answered *answered, struct slice reply)
{
    struct executor *executor = session->executor;
    enum command_id id = answered->command->id;
    if ((id == COMMAND_PUBLISH || id == COMMAND_SPUBLISH) && reply.bytes[0] == ':') {
        reply_integer(&session->reply, (int64_t)pubsub_receivers(executor->pubsub, executor->fanout,
                                                                 id == COMMAND_SPUBLISH,
                                                                 answered->arguments->slices[1]));
    } else {
        buf_append_slice(&session->output, reply);
    }
}

static void run_node_part(struct session *session, const struct answered *part)
{
    struct executor *executor = session->executor;
    const struct command_arguments *arguments = part->arguments;
    if (node_command_find(part->command->id) == NULL) {
        struct command_context context = {.command = part->command,
                                          .database = arguments->database,
                                          .arguments = arguments->slices,
                                          .arguments_count = arguments->count,
                                          .reply = &session->reply,
                                          .client = session};
        executor_run(executor, &context);
    } else {
        executor->exec_database = arguments->database;
        session->is_in_exec = true;
        (void)executor_run_node(session, part->command, arguments->slices, arguments->count);
        session->is_in_exec = false;
    }
    executor_show(session, part->command, arguments->database, arguments->slices, arguments->count);
}

/* The commands about the connection or its node run now, in their places. */
static void put_exec_reply(struct session *session, const struct answered *whole,
                           struct slice reply)
{
    struct executor *executor = session->executor;
    struct bytes_reader parts = bytes_reader_of(whole->arguments->slices[2]);
    struct answered part = {
        .item = whole->item, .arguments = &executor->forwarder->parts, .is_part = true};
    reply_array(&session->reply, reply_take(&reply).count);
    while ((part.command = forward_next_part(executor, &parts)) != NULL) {
        struct slice element = reply_take_whole(&reply);
        part.start = buf_size(&session->output);
        if (element.size == 0) {
            return;
        }
        if (part.command->class == COMMAND_CLASS_NODE && element.bytes[0] != '-') {
            run_node_part(session, &part);
        } else {
            put_reply(session, &part, element);
            count_and_show(session, &part);
            tell_audit_log(session, &part);
        }
    }
}

/* What the connection has to remember of an item that has not run now. */
static void note_not_run(struct session *session, const struct forward_item *item,
                         struct slice reply)
{
    bool was_done =
        item->state == ITEM_REPEATED &&
        (reply_is_error(reply, "DONE") || (reply.bytes[0] == '*' && !reply_is_null(reply)));
    if (item->selects && was_done) {
        session->is_in_exec = true;
        transaction_select(session, item->selected_database);
        session->is_in_exec = false;
    } else if (item->selects &&
               (item->state == ITEM_UNKNOWN || reply_is_error(reply, "FORGOTTEN"))) {
        transaction_lose_database(session);
    }
    session->transaction->has_changed |= item->command->id == COMMAND_WATCH;
    if (item->command->id == COMMAND_CLIENT_SESSION) {
        numbering_note_failure(session);
    }
    if (item->state == ITEM_UNKNOWN || item->state == ITEM_REFUSED) {
        session->executor->stats->failed_writes += item->command->class == COMMAND_CLASS_WRITE;
    }
}

static void note_run(struct session *session, const struct answered *answered)
{
    const struct run *run = session->forwarding->run;
    numbering_note_applied(session->numbering, answered->item->number);
    if (answered->command->id == COMMAND_CLIENT_SESSION) {
        numbering_follow(session, answered->arguments->slices, answered->arguments->count,
                         answered->start);
        numbering_note_shards(session->numbering, run->session_last,
                              run->may_lack_session && answered->arguments->count > 3);
    }
}

/* Returns whether the client waits for an element now. */
static bool parks(struct session *session, const struct answered *answered, struct slice reply)
{
    const struct forward_item *item = answered->item;
    const struct forward_wait wait = {.database = answered->arguments->database,
                                      .arguments = answered->arguments->slices,
                                      .arguments_count = answered->arguments->count,
                                      .reply = reply,
                                      .is_silent = item->is_silent,
                                      .since_ms = item->taken_ms};
    if (item->state != ITEM_RAN || !reply_is_null(reply)) {
        session->forwarding->is_parked = forward_blocked_stays(session, reply);
        return session->forwarding->is_parked;
    }
    if (!item->was_shown) {
        count_and_show(session, answered);
        forward_item_at(session->forwarding, 0)->was_shown = true;
    }
    session->forwarding->is_parked = forward_blocked_park(session, item->command, &wait);
    return session->forwarding->is_parked;
}

static void give_reply(struct session *session, const struct answered *answered, struct slice reply)
{
    const struct forward_item *item = answered->item;
    bool has_run = item->state == ITEM_RAN;
    if (has_run && session->is_open && item->command->id == COMMAND_EXEC && reply.bytes[0] == '*' &&
        !reply_is_null(reply)) {
        put_exec_reply(session, answered, reply);
    } else {
        put_reply(session, answered, reply);
    }
    if (item->state == ITEM_REFUSED) {
        executor_count_error(session->executor, slice_of(reply.bytes + 1, reply.size - 1));
        session->executor->stats->commands[item->command->id].rejected_calls++;
    } else if (!item->was_shown) {
        count_and_show(session, answered);
    }
    tell_audit_log(session, answered);
    if (has_run) {
        note_run(session, answered);
    } else {
        note_not_run(session, item, reply);
    }
    if (item->is_silent || !session->is_open) {
        buf_truncate(&session->output, answered->start);
    }
    session->reply.is_cut |=
        session->reply.bytes_max != 0 && buf_size(&session->output) > session->reply.bytes_max;
    if (has_run && session->is_open && session->tracking->is_on) {
        track_item(session, answered);
    }
}

/* False: its client waits. */
static bool answer_oldest(struct session *session)
{
    struct forwarding *forwarding = session->forwarding;
    struct forward_item *item = forward_item_at(forwarding, 0);
    struct slice reply =
        slice_of(buf_slice(&forwarding->replies).bytes + item->reply_at, item->reply_size);
    if (session->requests_count > session->writes_count) {
        executor_drain(session, DRAIN_ALL);
    }
    const struct answered answered = {
        .item = item,
        .command = item->command,
        .arguments = forward_decode(session->executor, slice_of(item + 1, item->bytes)),
        .start = buf_size(&session->output)};
    enum item_state state = item->state;
    forwarding->done_count--;
    forwarding->tries = (struct forward_tries){.count = 0};
    if (state != ITEM_REFUSED && state != ITEM_UNKNOWN) {
        forwarding->progress_ms = executor_now_ms(session->executor);
        session->answered_index = state == ITEM_WAITED ? session->answered_index : item->token;
    }
    if (item->may_block && state != ITEM_WAITED && session->is_open &&
        parks(session, &answered, reply)) {
        item->state = ITEM_WAITS;
        return false;
    }
    if (item->may_block) {
        forward_blocked_leave(session);
    }
    give_reply(session, &answered, reply);
    if (item->may_block && state == ITEM_RAN && !session->is_open && session->writes_count == 1) {
        blocked_give_back_forwarded(session, item->command, answered.arguments, reply);
    }
    return true;
}

void forward_answer(struct session *session)
{
    struct forwarding *forwarding = session->forwarding;
    bool has_answered = false;
    while (forwarding->count > 0 && forward_item_at(forwarding, 0)->state != ITEM_WAITS &&
           answer_oldest(session)) {
        buf_consume(&forwarding->items, forward_item_size(forward_item_at(forwarding, 0)));
        buf_clear(&forwarding->again);
        forwarding->count--;
        session->executor->forwarder->figures.commands++;
        session_pop_write(session);
        has_answered = true;
    }
    if (forwarding->done_count == 0) {
        buf_clear_and_shrink(&forwarding->replies, FORWARD_KEEP_BYTES);
    }
    if (has_answered && forwarding->has_local) { /* they came after a command that was adopted */
        followers_renew_reads(session);
    }
    if (has_answered) {
        executor_drain(session, DRAIN_BEHIND_WRITE);
    }
}
