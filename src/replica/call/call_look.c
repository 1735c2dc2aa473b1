/* call_look.c -- runs the reads of one call on this node's state, and builds its answer. */
#include "replica/call/calls_internal.h"

#include "command/command_modules.h"
#include "command/command_search.h"
#include "command/command_support.h"
#include "kv/keyspace/keyspace_history.h"
#include "kv/keyspace/keyspace_peek.h"
#include "replica/apply/prefetch.h"
#include "replica/apply/run.h"
#include "replica/apply/watches.h"
#include "replica/apply/work.h"
#include "replica/call/call_time.h"
#include "replica/lend/lend_shard.h"

enum { STOP_US = 20 * 1000 }; /* for CALL_MAY_STOP */

/* Returns whether the command is one that never takes long. */
static bool run_command(struct replica *replica, const struct call *call, struct reply *reply,
                        struct call_answer *answer)
{
    const struct command_arguments *arguments = &replica->arguments;
    const struct command *command =
        command_resolve_offered(replica->keyspace, arguments->slices, arguments->count, reply);
    if (command == NULL) {
        return true;
    }
    command = command_read_form(command, arguments->slices, arguments->count);
    if (command->class != COMMAND_CLASS_READ || command->handler == NULL ||
        command_searches(command)) {
        reply_error(reply, "ERR this command cannot be forwarded as a read");
        return true;
    }
    struct command_context context = run_context(command, arguments, NULL, reply);
    const size_t begin = buf_size(reply->out);
    const size_t trace_size = buf_size(&replica->calls->trace);
    context.user = run_find_user(replica);
    context.is_forwarded = !arguments->is_for_shard;
    context.wants_part = command_is_label_query(command);
    /* A label query with LATEST may need other shards: see command/command_links.h. */
    context.may_escape =
        call_may_escape(replica, call) || (context.wants_part && context.is_forwarded);
    keyspace_set_unnoted(replica->keyspace, (call->flags & CALL_NO_TOUCH) != 0 &&
                                                !command_has(command, TRAIT_ALWAYS_TOUCHES));
    replica->audience.run_read(replica->audience.context, &context);
    keyspace_set_unnoted(replica->keyspace, false);
    if (context.may_escape && context.has_escaped) {
        buf_truncate(reply->out, begin);
        buf_truncate(&replica->calls->trace, trace_size);
        reply->is_cut = false;
        answer->has_escaped = true;
    }
    return (command->flags & COMMAND_FLAG_FAST) != 0;
}

/* Returns whether the call has reached a budget of CALL_MAY_STOP. */
static bool run_commands(struct replica *replica, const struct call *call, struct reply *reply,
                         uint64_t begin_us, struct call_answer *answer)
{
    enum { CLOCK_COMMANDS = 32 };
    struct bytes_reader reader = bytes_reader_of(call->commands);
    bool may_stop = (call->flags & CALL_MAY_STOP) != 0;
    const size_t stop_bytes = buf_size(reply->out) + CALL_STOP_BYTES;
    for (uint32_t count = 1; bytes_left(&reader) > 0 && !reply->is_cut && !answer->has_escaped &&
                             !replica->work->is_ending;
         count++) {
        prefetch_if_due(replica, &reader, &replica->calls->ahead);
        if (batch_get_command(&reader, &replica->arguments) != RESULT_OK) {
            break;
        }
        bool is_fast = run_command(replica, call, reply, answer) && count % CLOCK_COMMANDS != 0;
        if (may_stop && (buf_size(reply->out) >= stop_bytes ||
                         (!is_fast && replica_monotonic_us(replica) - begin_us >= STOP_US))) {
            return true;
        }
    }
    return false;
}

static void put_watches(struct keyspace *keyspace, struct slice keys, struct buf *out)
{
    struct bytes_reader reader = bytes_reader_of(keys);
    for (struct call_key key; call_key_next(&reader, &key);) {
        watches_put(out, keyspace, key.database, key.name,
                    keyspace_peek(keyspace, key.database, key.name));
    }
}

void call_look(struct replica *replica, const struct call *call, struct call_answer *answer)
{
    struct buf *out = &replica->calls->replies;
    if (!watches_look_unchanged(call->watches, replica->keyspace)) {
        answer->outcome = CALL_CHANGED;
        return;
    }
    struct reply reply = {.out = out,
                          .protocol = (call->flags & CALL_RESP3) != 0 ? REPLY_RESP3 : REPLY_RESP2,
                          .bytes_max = call_answers_bytes_max(replica, call)};
    uint64_t begin_us = replica_monotonic_us(replica);
    replica->calls->ahead = bytes_reader_of(call->commands);
    buf_clear_and_shrink(out, CALL_KEEP_BYTES);
    buf_clear_and_shrink(&replica->calls->trace, CALL_KEEP_BYTES);
    answer->is_over_budget = (call->flags & CALL_IS_WEIGHED) == 0 &&
                             run_commands(replica, call, &reply, begin_us, answer);
    if (call->kind == CALL_READ && call->effects.size > 0) {
        (void)lend_try(replica, call->effects, false, &reply);
    }
    answer->trace = buf_slice(&replica->calls->trace);
    answer->took_us = replica_monotonic_us(replica) - begin_us;
    answer->is_cut = reply.is_cut || buf_size(out) > reply.bytes_max;
    size_t replies_end = answer->is_cut ? 0 : buf_size(out);
    buf_truncate(out, replies_end);
    if ((call->flags & CALL_WATCHES_KEYS) != 0) {
        put_watches(replica->keyspace, call->keys, out);
    }
    size_t watches_end = buf_size(out);
    if ((call->flags & CALL_LENDS_KEYS) != 0 && !call_step_lend(replica, call, out)) {
        answer->outcome = CALL_TOO_LARGE;
        return;
    }
    size_t lent_end = buf_size(out);
    if ((call->flags & CALL_CLAIMS_ALL) != 0) {
        slot_set_encode(&replica->shards->state.owned, out);
    }
    struct bytes_reader reader = bytes_reader_of(buf_slice(out));
    if (bytes_left(&reader) > 0) {
        answer->replies = bytes_get_bytes(&reader, replies_end);
        answer->watches = bytes_get_bytes(&reader, watches_end - replies_end);
        answer->lent = bytes_get_bytes(&reader, lent_end - watches_end);
        answer->slots = bytes_get_bytes(&reader, bytes_left(&reader));
    }
    /* The log's clock stands still in an idle shard. Under a lock, it is the time of the grant. */
    struct command_context read;
    replica_prepare_read(replica, &read);
    answer->clock_ms = (replica->calls->locks.holder != NULL ? read.now_ms : read.estimate_ms) -
                       keyspace_epoch(replica->keyspace);
}

bool call_look_is_admitted(struct replica *replica, const struct call *call,
                           struct call_answer *answer)
{
    if (call_gate_admits(replica, call, answer) && call_is_stale(replica, call)) {
        answer->outcome = CALL_STALE;
    }
    return answer->outcome == CALL_DONE;
}

/* Returns whether the call has room for further parts. */
static bool look_at_part(struct replica *replica, const struct call *part, uint64_t begin_us,
                         struct call_answer *answer)
{
    struct buf *out = &replica->calls->replies;
    const size_t begin = buf_size(out);
    if (!call_look_is_admitted(replica, part, answer)) {
        return true;
    }
    struct reply reply = {.out = out,
                          .protocol = (part->flags & CALL_RESP3) != 0 ? REPLY_RESP3 : REPLY_RESP2,
                          .bytes_max = begin + call_answers_bytes_max(replica, part)};
    replica->calls->running.flags = part->flags;
    answer->is_over_budget = run_commands(replica, part, &reply, begin_us, answer);
    answer->is_cut = reply.is_cut || buf_size(out) > reply.bytes_max;
    if (answer->is_cut) {
        buf_truncate(out, begin);
    }
    return !answer->is_over_budget && buf_size(out) < CALL_PIECE_BYTES / 2;
}

void call_look_at_parts(struct replica *replica, const struct call *call, bool has_room,
                        struct call_answer *answer)
{
    struct calls *calls = replica->calls;
    struct bytes_reader parts = bytes_reader_of(call->keys);
    struct bytes_reader claims = bytes_reader_of(call->claims);
    struct bytes_reader commands = bytes_reader_of(call->commands);
    struct call own = {.kind = CALL_READ, .definitions = call->definitions, .token = call->token};
    const uint64_t begin_us = replica_monotonic_us(replica);
    calls->ahead = commands;
    buf_clear_and_shrink(&calls->replies, CALL_KEEP_BYTES);
    buf_clear_and_shrink(&calls->trace, CALL_KEEP_BYTES);
    for (struct call_part part;
         call_part_next(&parts, &part) && part.claims_bytes % CLAIM_BYTES == 0;) {
        const size_t frame = call_frame_begin(&calls->replies);
        const size_t trace_frame = call_frame_begin(&calls->trace);
        struct call_answer result = {.outcome = has_room ? CALL_DONE : CALL_LATER};
        own.flags = part.flags | CALL_CHECKS_INDEX;
        own.command_flags = call->command_flags;
        own.reply_bytes_max = part.reply_bytes_max;
        own.claims = bytes_get_bytes(&claims, part.claims_bytes);
        own.commands = bytes_get_bytes(&commands, part.commands_bytes);
        has_room = has_room && look_at_part(replica, &own, begin_us, &result);
        call_frame_end(&calls->replies, frame, &result);
        call_frame_end(&calls->trace, trace_frame, NULL);
    }
    answer->replies = buf_slice(&calls->replies);
    answer->trace = buf_slice(&calls->trace);
}
