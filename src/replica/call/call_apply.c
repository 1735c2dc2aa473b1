/* call_apply.c -- a call at its place in the log. All but the answer is the same on every node.
 *
 *     participant   LOCK ------------------------------> FINISH, or UNLOCK
 *                            |  RESOLVE                    ^
 *     home                   '---------> RUN (the decision) '--> FORGET
 *
 * RESOLVE uses up the number of the decision. So whichever of the two comes first decides. The
 * commands come with the RUN and the FINISH, or are stored in a shared lock.
 *
 * The size of the replies decides where a pipeline stops, and how many calls of an entry run. So
 * every node builds them, with the same random numbers. As for the stored replies of numbered
 * writes (retries.c), a reply that may differ between nodes ends the pipeline, and is not counted.
 */
#include "replica/call/calls_internal.h"

#include "base/level.h"
#include "base/logger.h"
#include "base/min_max.h"
#include "command/command_modules.h"
#include "command/meter.h"
#include "replica/apply/exec.h"
#include "replica/apply/metering.h"
#include "replica/apply/prefetch.h"
#include "replica/apply/retries.h"
#include "replica/apply/run.h"
#include "replica/apply/watches.h"
#include "replica/apply/work.h"
#include "replica/call/call_time.h"
#include "replica/call/decisions.h"
#include "replica/call/lock_limits.h"
#include "replica/call/receipts.h"
#include "replica/lend/lend_shard.h"
#include "replica/quarantine/quarantine.h"
#include "replica/quarantine/skips.h"
#include "replica/write/fair_share.h"

/* Part of the replicated behaviour. */
enum {
    /* Once the calls of an entry have replied this much, its further calls are deferred. */
    ENTRY_REPLY_BYTES = 4 * 1024 * 1024,
    /* No node cuts replies below this size, so a cut means on every node that they exceed that. */
    REPLY_BYTES_MIN = ENTRY_REPLY_BYTES + 1024 * 1024,
};

struct applied_call {
    struct call_name name;
    struct call_entry entry;
    bool is_own;
    struct prng *prng;
    struct reply reply;
    struct call_answer answer;
    bool is_bounded;
    uint64_t steps;
    uint64_t piece_steps; /* Metered pieces share one budget, because each may have only one key. */
    /* These two are equal on all nodes unless the replies may differ, or are cut. */
    uint64_t read_steps;
    uint64_t reply_bytes;
    bool may_differ;
};

/* ---- Commands ---- */

static void run_command(struct replica *replica, struct applied_call *applied,
                        const struct command *command)
{
    struct meter meter = {.steps = 0};
    bool is_read = command->class == COMMAND_CLASS_READ;
    /* The origin has checked the permissions for a piece, which therefore names no user. */
    const bool is_shared = (applied->entry.call.flags & CALL_IS_SHARED) != 0;
    const bool is_split = replica->arguments.names_user && replica->arguments.user.size == 0;
    const bool is_piece = (applied->entry.call.flags & CALL_IS_UNMETERED) != 0 ||
                          (is_shared && is_split && run_may_be_piece(command));
    /* A shared lock may also cover single-shard transactions, which can still be refused. */
    replica->metering->is_share = call_is_share(&applied->entry.call) && (!is_shared || is_split);
    const bool is_metered = !is_piece || run_meters_piece(command);
    struct applied_command run = {
        .run = run_context(command, &replica->arguments,
                           is_metered ? metering_begin(replica, &meter) : NULL, &applied->reply),
        .index = applied->answer.index,
        .done_index = shards_token(replica, applied->answer.index),
        .is_call = true,
        .is_own_call = applied->is_own};
    meter.is_piece = is_piece && is_metered;
    const uint64_t earlier_steps = meter.steps = meter.is_piece ? applied->piece_steps : 0;
    const struct lock *holder = replica->calls->locks.holder;
    const size_t trace_size = buf_size(&replica->calls->trace);
    run.run.is_forwarded = !replica->arguments.is_for_shard ||
                           keyspace_level(replica->keyspace) < LEVEL_CONFINED_CALLS;
    run.run.may_escape = call_may_escape(replica, &applied->entry.call);
    meter.escapes_without_room = lock_limits_divert_scripts(replica, &applied->entry.call);
    run.run.locks_all_shards = holder != NULL && (holder->call.flags & CALL_CLAIMS_ALL) != 0;
    run.run.is_full |= (applied->entry.conditions & BATCH_IS_FULL) != 0;
    run.run.lacks_replicas |= (applied->entry.conditions & BATCH_LACKS_REPLICAS) != 0;
    run.run.is_disk_low |= (applied->entry.conditions & BATCH_DISK_IS_LOW) != 0;
    struct prng *prng = is_read && !applied->is_bounded ? &replica->prng : applied->prng;
    size_t begin = buf_size(applied->reply.out);
    run_begin(replica, &run, prng);
    keyspace_set_unnoted(replica->keyspace, (applied->entry.call.flags & CALL_NO_TOUCH) != 0 &&
                                                !command_has(command, TRAIT_ALWAYS_TOUCHES));
    if (is_read) {
        run.run.is_applied = false;
        run.run.meter = &meter;
        metering_begin_read(replica, &meter);
    }
    replica->retries->may_differ = replica->metering->has_asked_room = false;
    if (replica->arguments.is_numbered && !is_read) {
        retries_run(replica, &run, applied->prng);
    } else {
        run_whole(replica, &run, applied->prng);
    }
    keyspace_set_unnoted(replica->keyspace, false);
    applied->answer.has_escaped = run.run.may_escape && run.run.has_escaped;
    /* The reply to PUBLISH differs between nodes too, but is short. */
    bool is_alike = command_replies_alike(command);
    applied->reply_bytes += is_alike ? buf_size(applied->reply.out) - begin : 0;
    applied->may_differ |= (is_read && !is_alike) || run.run.may_differ ||
                           replica->retries->may_differ || replica->metering->has_asked_room;
    run_end(replica, &run);
    *(is_read ? &applied->read_steps : &applied->steps) += meter.steps - earlier_steps;
    applied->piece_steps = meter.is_piece ? meter.steps : applied->piece_steps;
    applied->answer.token = run.done_index;
    if (applied->answer.has_escaped) {
        buf_truncate(applied->reply.out, begin);
        buf_truncate(&replica->calls->trace, trace_size);
        applied->reply.is_cut = false;
    } else if (applied->reply.is_cut) {
        buf_truncate(applied->reply.out, begin);
        reply_error(&applied->reply, CALL_ERROR_CUT);
        applied->reply.is_cut = false;
        applied->answer.is_cut = true;
        applied->reply_bytes += ENTRY_REPLY_BYTES;
    }
}

/* Returns whether the call stops after the command that has just run. */
static bool review_budgets(const struct replica *replica, struct applied_call *applied)
{
    bool may_stop = applied->is_bounded && (applied->entry.call.flags & CALL_MAY_STOP) != 0;
    applied->answer.is_over_budget =
        applied->is_bounded &&
        ((may_stop && applied->may_differ) ||
         applied->reply_bytes >= (may_stop ? CALL_STOP_BYTES : ENTRY_REPLY_BYTES) ||
         fair_share_is_used_up(replica, applied->steps + applied->read_steps));
    return may_stop && applied->answer.is_over_budget;
}

/* NULL: the reply says why it cannot run. */
static const struct command *resolve(const struct replica *replica, struct reply *reply)
{
    const struct command_arguments *arguments = &replica->arguments;
    if (exec_is_entry(arguments)) {
        return command_by_id(COMMAND_EXEC);
    }
    const struct command *command =
        command_resolve_known(replica->keyspace, arguments->slices, arguments->count, reply);
    if (command == NULL) {
        return NULL;
    }
    command = command_read_form(command, arguments->slices, arguments->count);
    if (command->class == COMMAND_CLASS_NODE || command->handler == NULL ||
        (command->class == COMMAND_CLASS_READ && command_runs_script(command))) {
        reply_error(reply, "ERR this command cannot be forwarded as a write");
        return NULL;
    }
    return command;
}

static void run_commands(struct replica *replica, struct applied_call *applied)
{
    struct bytes_reader reader = bytes_reader_of(applied->entry.call.commands);
    replica->calls->running.flags = replica->calls->applied_flags = applied->entry.call.flags;
    replica->calls->applied_client = applied->entry.call.client;
    while (bytes_left(&reader) > 0 && !replica->work->is_ending) {
        prefetch_if_due(replica, &reader, &replica->calls->ahead);
        if (batch_get_command(&reader, &replica->arguments) != RESULT_OK) {
            break;
        }
        const struct command *command = resolve(replica, &applied->reply);
        replica->arguments_applied += replica->arguments.count;
        if (command != NULL) {
            run_command(replica, applied, command);
        }
        if (review_budgets(replica, applied) || applied->answer.has_escaped) {
            break;
        }
    }
    if (applied->is_bounded && !applied->may_differ) {
        replica->calls->entry_reply_bytes += applied->reply_bytes;
    }
}

static struct reply reply_for(struct replica *replica, const struct call *call)
{
    struct buf *out = &replica->calls->replies;
    return (struct reply){.out = out,
                          .protocol = (call->flags & CALL_RESP3) != 0 ? REPLY_RESP3 : REPLY_RESP2,
                          .bytes_max =
                              buf_size(out) +
                              max_u64(call_answers_bytes_max(replica, call), REPLY_BYTES_MIN)};
}

/* Each part has its own budgets, as if it were a call. Only the sum of the replies depends on this
 * node's memory, so a part that exceeds it has run all the same. */
static void run_parts(struct replica *replica, struct applied_call *applied,
                      const struct call *lock)
{
    enum { SMALL_BYTES = 64 * 1024 };
    struct calls *calls = replica->calls;
    struct bytes_reader parts = bytes_reader_of(lock->keys);
    struct bytes_reader commands = bytes_reader_of(lock->commands);
    const uint64_t bytes_max = call_answers_bytes_max(replica, lock) + REPLY_BYTES_MIN;
    const uint32_t conditions = applied->entry.conditions;
    struct applied_call own = *applied;
    calls->ahead = commands;
    for (struct call_part part; call_part_next(&parts, &part);) {
        const size_t frame = call_frame_begin(&calls->replies);
        const size_t trace_frame = call_frame_begin(&calls->trace);
        own.entry.conditions = (part.flags & CALL_HAS_SCRIPT) != 0 ? conditions : 0;
        own.entry.call.flags = part.flags | CALL_IS_SHARED;
        own.entry.call.client = part.client;
        own.entry.call.reply_bytes_max = part.reply_bytes_max;
        own.entry.call.commands = bytes_get_bytes(&commands, part.commands_bytes);
        own.reply = reply_for(replica, &own.entry.call);
        own.steps = own.piece_steps = own.read_steps = own.reply_bytes = 0;
        own.may_differ = false;
        own.answer.is_cut = own.answer.is_over_budget = own.answer.has_escaped = false;
        run_commands(replica, &own);
        if (buf_size(&calls->replies) > max_u64(bytes_max, frame + SMALL_BYTES)) {
            buf_truncate(&calls->replies, frame + CALL_FRAME_HEAD_BYTES);
            own.answer.is_cut = true;
            own.answer.is_over_budget = own.answer.has_escaped = false;
        }
        call_frame_end(&calls->replies, frame, &own.answer);
        call_frame_end(&calls->trace, trace_frame, NULL);
        applied->steps += own.steps;
    }
}

static void run_share(struct replica *replica, struct applied_call *applied)
{
    const struct lock *holder = replica->calls->locks.holder;
    uint64_t begin_us = applied->is_own ? replica_monotonic_us(replica) : 0;
    const struct call *call = &applied->entry.call;
    replica->calls->running = (struct running_call){
        .name = call->kind == CALL_FINISH ? (struct call_name){call->subject, call->lock}
                                          : applied->name,
        .since_ms = replica->now_ms,
        .flags = call->flags,
        .is_spare = !applied->is_own};
    buf_clear_and_shrink(&replica->calls->trace, CALL_KEEP_BYTES);
    replica->calls->applied_client = call->client;
    struct shard_state *state = &replica->shards->state;
    uint64_t offset = minus_u64(applied->entry.call.token, applied->answer.index);
    if (offset > state->token_offset) {
        state->token_offset = offset;
        replica->calls->has_new_token = true;
    }
    applied->answer.token = shards_token(replica, applied->answer.index);
    if (applied->entry.call.effects.size > 0 && !replica->quarantine->is_skipping) {
        applied->steps += lend_apply(replica, applied->entry.call.effects);
    }
    if (holder != NULL && lock_is_shared(holder)) {
        run_parts(replica, applied, &holder->call);
    } else {
        replica->calls->ahead = bytes_reader_of(call->commands);
        run_commands(replica, applied);
    }
    replica->calls->applied_client = 0;
    replica->metering->is_share = false;
    replica->calls->running.name.number = 0;
    applied->answer.trace = buf_slice(&replica->calls->trace);
    applied->answer.took_us = applied->is_own ? replica_monotonic_us(replica) - begin_us : 0;
}

/* ---- The kinds ---- */

static struct numbered_write write_of(const struct call *call)
{
    return (struct numbered_write){call->retry, call->user, call->request};
}

static void keep_number(struct replica *replica, const struct call *call, uint64_t token)
{
    const struct numbered_write write = write_of(call);
    if (write.number.size > 0) {
        retries_keep(replica->keyspace, &write, token, call->reply);
    }
}

static bool is_repeated(struct replica *replica, struct applied_call *applied)
{
    struct applied_command command = {.run.reply = &applied->reply, .is_call = true};
    const struct numbered_write write = write_of(&applied->entry.call);
    if (write.number.size == 0 || !retries_repeat(replica->keyspace, &write, &command)) {
        return false;
    }
    applied->answer.outcome = CALL_REPEATED;
    applied->answer.token = command.done_index;
    return true;
}

/* No other shard may run its share, and a reply that is known beforehand must not be given or
 * stored. False: it is enough that each command fails. */
static bool refuse_skipped(struct replica *replica, struct applied_call *applied)
{
    const struct call *call = &applied->entry.call;
    if (call->participants.size + call->effects.size + call->retry.size == 0 ||
        keyspace_level(replica->keyspace) < LEVEL_SHARED_LOCKS) {
        return false;
    }
    applied->answer.outcome = CALL_REFUSED;
    reply_error(&applied->reply, SKIPS_ERROR);
    if (call->retry.size > 0) { /* a resend would crash the nodes again */
        const struct numbered_write write = write_of(call);
        applied->answer.outcome = CALL_REPEATED;
        applied->answer.token = shards_token(replica, applied->answer.index);
        retries_keep(replica->keyspace, &write, applied->answer.token,
                     buf_slice(applied->reply.out));
    }
    return true;
}

static void commit(struct replica *replica, struct applied_call *applied)
{
    const struct call *call = &applied->entry.call;
    if (is_repeated(replica, applied)) {
        return;
    }
    if (!watches_are_unchanged(call->watches, replica->keyspace)) {
        applied->answer.outcome = CALL_CHANGED;
        return;
    }
    if (!call_gate_trusts_participants(replica, call)) {
        applied->answer.outcome = CALL_ABORTED;
        return;
    }
    /* A lock does not hold up changes of definitions, so a decision may ask for the check again. */
    if ((call->participants.size > 0 && shard_cut_defers_commits(replica)) ||
        call_gate_has_newer_definitions(replica, call)) {
        applied->answer.outcome = CALL_LATER;
        return;
    }
    const bool is_shared = (call->flags & CALL_IS_SHARED) != 0;
    if (is_shared && !call_gate_admits_decision(replica, &applied->answer)) {
        return;
    }
    if ((replica->quarantine->is_skipping && refuse_skipped(replica, applied)) ||
        !call_gate_admits_values(replica, call, &applied->answer, &applied->reply, applied->prng)) {
        return;
    }
    run_share(replica, applied);
    uint64_t token = shards_token(replica, applied->answer.index);
    if (call->participants.size > 0) {
        struct buf stamped = {0};
        const struct slice shares = call_time_stamp(replica, call, &applied->answer, &stamped);
        applied->answer.token = token;
        decisions_add(replica, &applied->name,
                      &(struct decision){token, call->catalog, shares, is_shared});
        buf_deinit(&stamped);
    }
    if (!applied->answer.has_escaped) {
        keep_number(replica, call, token);
    }
}

static void apply_run(struct replica *replica, struct applied_call *applied)
{
    if ((applied->entry.call.flags & CALL_HOLDS_LOCK) == 0) {
        if (call_gate_admits(replica, &applied->entry.call, &applied->answer)) {
            commit(replica, applied);
        }
        return;
    }
    struct lock *lock =
        locks_find(replica, &(struct call_name){applied->name.origin, applied->entry.call.lock});
    if (lock == NULL || lock->granted_ms == 0) {
        applied->answer.outcome = CALL_ABORTED;
        return;
    }
    call_time_enter(replica, lock, applied->entry.call.time_ms);
    commit(replica, applied);
    locks_leave(replica);
    locks_release(replica, lock);
}

/* A STEP and a refused LOCK count as a RUN. */
static enum call_kind kept_kind(const struct applied_call *applied)
{
    return applied->entry.call.kind == CALL_FINISH ? CALL_FINISH : CALL_RUN;
}

static void keep_answer(struct replica *replica, const struct applied_call *applied,
                        const struct call_name *name)
{
    struct call_answer answer = applied->answer;
    answer.replies = answer.lent.size > 0 ? answer.replies : buf_slice(applied->reply.out);
    if (!replica->work->is_ending) {
        call_answers_keep(replica, name, kept_kind(applied), &answer, applied->is_bounded);
    }
}

/* Answers if this node was called. The replies are those that are kept under the name, unless that
 * is NULL. Recovery, which finishes the share of another origin, needs none. */
static void give_answer(struct replica *replica, struct applied_call *applied,
                        const struct call_name *name)
{
    if (!applied->is_own || replica->work->is_ending ||
        applied->entry.call.kind == CALL_LOCK) { /* call_read.c answers those */
        return;
    }
    if (name != NULL && call_origin_equals(&name->origin, &applied->name.origin) &&
        call_answers_find(replica, name, kept_kind(applied), &applied->answer)) {
        applied->answer.number = applied->name.number;
    }
    call_serve_answer(replica, &applied->name.origin, &applied->answer);
}

static void finish_share(struct replica *replica, struct applied_call *applied,
                         const struct lock *lock)
{
    struct limited_share share;
    if (!lock_limits_enter(replica, lock, &share)) {
        run_share(replica, applied);
        return;
    }
    struct prng *entry_prng = applied->prng;
    applied->entry.conditions = call_needs_conditions(&applied->entry.call) ? share.conditions : 0;
    applied->prng = &share.prng;
    run_share(replica, applied);
    applied->prng = entry_prng;
    lock_limits_leave(replica, lock, &share);
    keep_number(replica, &applied->entry.call, applied->entry.call.token);
}

static void apply_finish(struct replica *replica, struct applied_call *applied)
{
    const struct call_name name = {applied->entry.call.subject, applied->entry.call.lock};
    struct lock *lock = locks_find(replica, &name);
    struct call_name previous;
    if (lock != NULL && (receipts_are_fenced(replica, lock, &applied->entry.call) ||
                         (sequencer_find_previous(&applied->entry.call, &previous) &&
                          locks_find(replica, &previous) != NULL))) {
        applied->answer.outcome = CALL_LATER;
    } else if (lock != NULL && lock->call.request < applied->entry.call.request) {
        logger_log(LOGGER_WARNING,
                   "a transaction across shards stays half done: this shard was restored or "
                   "recovered without some of its locked keys, and runs none of its part");
        locks_release(replica, lock);
    } else if (lock != NULL && lock->granted_ms != 0) {
        call_time_enter(replica, lock, applied->entry.call.time_ms);
        replica->calls->locks.is_confined |= call_may_escape(replica, &applied->entry.call);
        finish_share(replica, applied, lock);
        locks_leave(replica);
        receipts_add(replica, lock, &applied->entry.call);
        locks_release(replica, lock);
        keep_answer(replica, applied, &name);
    }
    const bool is_shared = (applied->entry.call.flags & CALL_IS_SHARED) != 0;
    if (is_shared) { /* Its origin asks for the replies. */
        applied->answer.trace = slice_of(NULL, 0);
    }
    give_answer(replica, applied, is_shared ? NULL : &name);
}

static void apply_unlock(struct replica *replica, const struct call *call)
{
    const struct call_name name = {call->subject, call->lock};
    struct lock *lock = locks_find(replica, &name);
    (void)call_origins_use(replica, &name, 0);
    if (lock != NULL) {
        locks_release(replica, lock);
    }
}

/* A shard that has no share may unlock whether the transaction has committed or not. */
static enum call_outcome resolve_transaction(struct replica *replica, const struct call *call)
{
    const struct call_name name = {call->subject, call->decision};
    struct decision decision;
    if (decisions_find(replica, &name, &decision)) {
        struct bytes_reader participants = bytes_reader_of(decision.participants);
        struct slice finish;
        for (uint32_t shard; decisions_next_participant(&participants, &shard, &finish);) {
            if (shard == call->shard) {
                return CALL_DONE;
            }
        }
    } else if (call_origins_use(replica, &name, 0)) {
        const struct call_answer answer = {.outcome = CALL_ABORTED, .number = name.number};
        call_answers_keep(replica, &name, CALL_RUN, &answer, false);
    }
    return CALL_ABORTED;
}

/* The origin gets this refusal only after the earlier answers, so it cannot outrun its link. A
 * transaction that holds its locks is not held up. */
static bool is_deferred(const struct replica *replica, const struct applied_call *applied)
{
    return applied->is_bounded && !call_is_decision(&applied->entry.call) &&
           ((applied->entry.conditions & CALL_ENTRY_IS_DEFERRED) != 0 ||
            replica->calls->entry_reply_bytes >= ENTRY_REPLY_BYTES);
}

/* CALL_RUN, CALL_STEP and CALL_LOCK, which must not take effect twice. */
static void apply_once(struct replica *replica, struct applied_call *applied, bool is_new)
{
    const struct call *call = &applied->entry.call;
    if (!is_new) {
        if (applied->is_own && call->kind != CALL_LOCK) {
            call_serve_answer_again(replica, &applied->name);
        }
        return;
    }
    if (applied->entry.refusal.size > 0) {
        applied->answer.outcome = CALL_REFUSED;
        reply_error_format(&applied->reply, "%.*s", (int)applied->entry.refusal.size,
                           (const char *)applied->entry.refusal.bytes);
    } else if (is_deferred(replica, applied)) {
        applied->answer.outcome = CALL_LATER;
        applied->answer.is_over_budget = true;
    } else if (call->kind == CALL_RUN) {
        apply_run(replica, applied);
    } else if (call->kind == CALL_STEP) {
        applied->steps += call_step_run(replica, &applied->name.origin, call, &applied->answer);
    } else if ((call->flags & CALL_HOLDS_LOCK) != 0 &&
               keyspace_level(replica->keyspace) >= LEVEL_ONE_CLOCK) {
        if (call_time_renew(replica, &applied->name, call)) {
            return;
        }
        applied->answer.outcome = CALL_ABORTED;
    } else if (call_gate_admits(replica, call, &applied->answer) &&
               call_gate_admits_values(replica, call, &applied->answer, &applied->reply,
                                       applied->prng)) {
        locks_add(replica, &applied->name, lock_limits_attach(replica, &applied->entry));
        return;
    }
    keep_answer(replica, applied, &applied->name);
    give_answer(replica, applied, &applied->name);
}

static void dispatch(struct replica *replica, struct applied_call *applied, bool is_new)
{
    const struct call *call = &applied->entry.call;
    const struct numbered_write write = write_of(call);
    switch (call->kind) {
    case CALL_RUN:
    case CALL_LOCK:
    case CALL_STEP:
        apply_once(replica, applied, is_new);
        return;
    case CALL_FINISH:
        apply_finish(replica, applied);
        return;
    case CALL_UNLOCK:
        apply_unlock(replica, call);
        break;
    case CALL_RESOLVE:
        applied->answer.outcome = resolve_transaction(replica, call);
        break;
    case CALL_FORGET:
        decisions_forget(replica, &(struct call_name){call->subject, call->decision});
        break;
    case CALL_KEEP:
        retries_amend(replica->keyspace, &write, call->reply);
        break;
    case CALL_READ:
    case CALL_KINDS:
        return;
    }
    give_answer(replica, applied, NULL);
}

uint64_t calls_apply(struct replica *replica, bool is_own, struct prng *prng)
{
    struct applied_call applied = {.is_own = is_own, .prng = prng};
    const struct call_header *header = &applied.entry.header;
    if (!call_entry_get(&replica->arguments, &applied.entry) || replica->work->is_ending ||
        replica->shards->catalog == NULL) {
        return 0;
    }
    shard_marks_apply_call(replica, &applied.entry);
    /* A group may have been another shard before it replaced this one. */
    const uint32_t own = replica->shards->state.number;
    if (shards_replacement(replica, own).generation != 0 &&
        header->target != call_map_target(replica, own)) {
        return 0;
    }
    applied.name = (struct call_name){header->origin, applied.entry.call.number};
    applied.answer = (struct call_answer){.number = applied.entry.call.number,
                                          .index = replica->applied_index + 1};
    buf_clear_and_shrink(&replica->calls->replies, CALL_KEEP_BYTES);
    applied.reply = reply_for(replica, &applied.entry.call);
    applied.is_bounded = call_is_bounded(replica, &applied.entry.call);
    call_answers_confirm(replica, &header->origin, header->mark);
    replica->calls->applying = &applied.entry.call;
    dispatch(replica, &applied, call_origins_use(replica, &applied.name, header->mark));
    replica->calls->applying = NULL;
    buf_clear_and_shrink(&replica->calls->replies, CALL_KEEP_BYTES);
    return applied.steps;
}
