/* run_lend.c -- commands that this node runs on the values that the shards lend (lend.h). */
#include "client/forward/forward_internal.h"

#include "client/forward/run_search.h"
#include "client/scripting/resting.h"
#include "client/scripting/script_calls.h"
#include "client/scripting/script_renewals.h"
#include "client/scripting/trace.h"
#include "command/command_slots.h"
#include "command/scripting/script_demands.h"
#include "replica/apply/run.h"
#include "wire/reply_reader.h"

/* After this many restarts, a command locks whole shards. It only ever adds shards, so its
 * conflicts end. */
enum { RESTARTS_MAX = 3 };

static struct forward_tries *tries_of(const struct run *run)
{
    return &run->session->forwarding->tries;
}

/* ---- A pass ---- */

static void run_one(struct run *run, struct queue_position at, const struct command *command,
                    const struct command_arguments *arguments, struct reply *reply)
{
    struct executor *executor = run->session->executor;
    const bool was_lacking = lend_next(run->scratch) != LEND_PASS;
    struct command_context context = run_context(command, arguments, NULL, reply);
    size_t reply_start = 0;
    context.user = run_define_user(run);
    context.keyspace = run_define_library(run, command, arguments);
    if (command_runs_script(command)) {
        script_calls_listen(executor, &context);
        trace_begin(executor, &run->trace, run_traces_arguments(run));
    }
    const enum lend_kill kill = run_kill_begin_command(run, at, was_lacking);
    resting_begin(executor, NULL, false, NULL);
    executor->resting->run = &context;
    executor->resting->waiting = run->waiting.command;
    if (lend_run(run->scratch, &context, kill)) {
        run_kill_note(run, at);
    } else if (!was_lacking && lend_next(run->scratch) != LEND_PASS &&
               command_runs_script(command)) {
        run->waiting = (struct waiting_script){command, at};
    }
    (void)resting_end(executor, &reply_start);
    trace_end(executor, &context);
    if (context.needs_renewal) {
        script_renewals_add(executor->renewals, &context);
    }
}

/* Whether shard 0 runs the command of a step, because it concerns definitions. */
static bool is_left_to_shard(const struct step *step)
{
    return step->merge != MERGE_LOCAL && step->tape_size > 0;
}

static void run_parts(struct run *run, struct slice commands, struct reply *reply)
{
    struct executor *executor = run->session->executor;
    struct bytes_reader parts = bytes_reader_of(commands);
    reply_array(reply, run_steps_count(run));
    for (uint32_t i = 0; i < run_steps_count(run); i++) {
        const struct command *part = forward_next_part(executor, &parts);
        const struct step *step = run_step_at(run, i);
        reply->protocol = step->protocol;
        if (step->merge == MERGE_LOCAL && run_merge(run, step, reply)) {
            continue;
        }
        if (is_left_to_shard(step)) {
            reply_null(reply);
        } else {
            run_one(run, (struct queue_position){0, i}, part, &executor->forwarder->parts, reply);
        }
        run_define_note(run, part, &executor->forwarder->parts);
    }
    run_define_end(run);
}

/* Like a shard, it stops after a large or costly command. The later ones stay queued. */
static void run_items(struct run *run, struct reply *reply)
{
    enum { STOP_MS = 50 };
    const uint64_t stop_ms = replica_now_ms(run->replica) + STOP_MS;
    struct executor *executor = run->session->executor;
    const struct forwarding *forwarding = run->session->forwarding;
    for (run->passed_count = 0;
         run->passed_count < run->items_count && buf_size(reply->out) < CALL_STOP_BYTES &&
         replica_now_ms(run->replica) < stop_ms;
         run->passed_count++) {
        const size_t at = run_step_at(run, run->passed_count)->item;
        const struct command *command = forward_item_at(forwarding, at)->command;
        const struct command_arguments *arguments =
            forward_decode(executor, forward_item_command(forwarding, at));
        lend_renew_budget(run->scratch);
        if (command->id != COMMAND_EXEC) {
            run_one(run, (struct queue_position){at, 0}, command, arguments, reply);
            continue;
        }
        struct bytes_reader parts = bytes_reader_of(arguments->slices[2]);
        uint32_t count = 0;
        for (struct bytes_reader rest = parts; forward_next_part(executor, &rest) != NULL;) {
            count++;
        }
        reply_array(reply, count);
        for (uint32_t i = 0; (command = forward_next_part(executor, &parts)) != NULL; i++) {
            run_one(run, (struct queue_position){at, i}, command, &executor->forwarder->parts,
                    reply);
        }
    }
}

/* While a pass pauses, the forwarder does nothing else, so its arguments stay valid. As for a long
 * script on its shard, that time does not count against request-timeout. */
static void run_pass(struct run *run)
{
    const uint64_t begin_ms = replica_now_ms(run->replica);
    const struct forwarding *forwarding = run->session->forwarding;
    const struct command_arguments *arguments =
        forward_decode(run->session->executor, forward_item_command(forwarding, 0));
    struct reply reply = run_begin_reply(run);
    buf_clear(&run->trace);
    lend_begin_pass(run->scratch);
    if (run->is_pipeline) {
        run_items(run, &reply);
    } else if (run->is_exec) {
        run_parts(run, arguments->slices[2], &reply);
    } else {
        run_one(run, (struct queue_position){0, 0}, forward_item_at(forwarding, 0)->command,
                arguments, &reply);
    }
    lend_end_pass(run->scratch);
    tries_of(run)->excused_ms += replica_now_ms(run->replica) - begin_ms;
    run->deadline_ms += replica_now_ms(run->replica) - begin_ms;
}

static void discard_pass(struct run *run)
{
    buf_clear(&run->trace);
    buf_clear(&run->reply);
    run->has_reply = false;
}

/* ---- What the command is known to need ---- */

static void begin_reach(const struct run *run)
{
    struct forwarding *forwarding = run->session->forwarding;
    if (!forwarding->tries.has_reach) {
        forwarding->tries.has_reach = true;
        buf_clear(&forwarding->reach);
        buf_clear(&forwarding->slots);
    }
}

static void note_width(const struct run *run)
{
    const struct lend_width width = lend_wanted_width(run->scratch);
    tries_of(run)->locks_all |= width.has_all;
    tries_of(run)->may_replace |= width.may_replace;
    if (!width.has_all) {
        bytes_put_u32(&run->session->forwarding->slots, claim_of_slot(width.slot));
    }
}

/* A key that rests on a guess must not make the command depend on a shard that is down or full. */
static bool accepts_guess(const struct run *run, struct slice key)
{
    struct forward_tries *tries = tries_of(run);
    const uint32_t shard = calls_find_owner(run->replica, hash_slot(key));
    if (shard >= LIMIT_SHARDS || !run_can_use(run, shard)) {
        return false;
    }
    if (run->positions[shard] != 0) {
        return true;
    }
    tries->has_guessed_shard = !tries->needs_certain_shards;
    return tries->has_guessed_shard;
}

bool run_lend_drop_guesses(struct run *run)
{
    struct forward_tries *tries = tries_of(run);
    if (!run->is_lent || !tries->has_guessed_shard) {
        return false;
    }
    tries->has_guessed_shard = tries->has_reach = false;
    tries->needs_certain_shards = true;
    discard_pass(run);
    return true;
}

struct slice run_lend_note_keys(const struct run *run)
{
    struct buf *reach = &run->session->forwarding->reach;
    const size_t known = buf_size(reach);
    size_t certain_bytes = 0;
    const struct slice keys = lend_wanted_keys(run->scratch, &certain_bytes);
    struct bytes_reader reader = bytes_reader_of(keys);
    for (struct call_key key; call_key_next(&reader, &key);) {
        if (keys.size - bytes_left(&reader) <= certain_bytes || accepts_guess(run, key.name)) {
            call_key_put(reach, &key);
        }
    }
    return buf_size(reach) == known
               ? slice_of(NULL, 0)
               : slice_of(buf_slice(reach).bytes + known, buf_size(reach) - known);
}

/* The debugger's own script only lists its keys. */
static struct search_memo *find_searches(const struct run *run)
{
    const bool is_own = forward_item_at(run->session->forwarding, 0)->is_own;
    return run->is_pipeline || is_own ? NULL : run_search_memo(run);
}

/* A pass without any values finds the keys that a script builds from its arguments. */
static void look_ahead(struct run *run)
{
    run->scratch = lend_begin(
        run->replica, &(struct lend_setup){.has_rounds = true, .searches = find_searches(run)});
    run_pass(run);
    (void)run_lend_note_keys(run);
    if (lend_next(run->scratch) == LEND_WIDER && !run->is_pipeline) {
        note_width(run);
    }
    lend_end(run->scratch);
    run->scratch = NULL;
    discard_pass(run);
}

void run_lend_separate(struct run *run)
{
    run->session->forwarding->lent_limit = run->items_count / 2;
    *tries_of(run) = (struct forward_tries){.since_ms = tries_of(run)->since_ms,
                                            .excused_ms = tries_of(run)->excused_ms,
                                            .count = tries_of(run)->count};
    discard_pass(run);
}

void run_lend_note_restart(struct run *run, enum call_outcome outcome)
{
    struct forward_tries *tries = tries_of(run);
    discard_pass(run);
    run->session->executor->forwarder->figures.script_restarts++;
    tries->restarts++;
    tries->must_queue |= outcome == CALL_LOCKED;
}

/* ---- The plan ---- */

struct share *run_lend_key(struct run *run, const struct call_key *key)
{
    struct share *share = run_claim(run, key->name);
    call_key_put(&share->keys, key);
    return share;
}

void run_lend_plan(struct run *run, const struct command *command,
                   const struct command_arguments *arguments)
{
    const struct command_context given = run_context(command, arguments, NULL, NULL);
    struct buf *keys = &run->session->executor->forwarder->scratch;
    uint32_t flags = script_demands_flags(run_define_library(run, command, arguments), command,
                                          arguments->slices);
    if (command_runs_script(command) && (flags & COMMAND_FLAG_MAY_REPLICATE) != 0 &&
        !run->has_rounds) { /* older shards do not report whether they are full */
        flags |= COMMAND_FLAG_WRITE | COMMAND_FLAG_DENYOOM;
    }
    run->is_lent = true;
    run->has_scripts |= command_uses_other_keys(command);
    run->lent_command_flags |= command_uses_other_keys(command) ? flags : 0;
    tries_of(run)->may_replace |= command_replaces_database(command);
    buf_clear(keys);
    lend_list_keys(&given, keys);
    struct bytes_reader reader = bytes_reader_of(buf_slice(keys));
    for (struct call_key key; call_key_next(&reader, &key);) {
        key.is_overwritten &= !run->is_exec && !run->is_pipeline;
        run_lend_key(run, &key)->command_flags |= flags;
    }
    buf_clear_and_shrink(keys, FORWARD_KEEP_BYTES);
}

static void add_reach(struct run *run)
{
    const struct forwarding *forwarding = run->session->forwarding;
    const struct shard_catalog *catalog = shards_catalog(run->replica);
    const struct slice slots = buf_slice(&forwarding->slots);
    struct bytes_reader keys = bytes_reader_of(buf_slice(&forwarding->reach));
    /* The number of a write without keys is checked by shard 0, which is never removed. */
    if (run->shares_count == 0 && (run->has_number || bytes_left(&keys) + slots.size == 0)) {
        (void)run_share(run, SHARD_FIRST);
    }
    for (struct call_key key; call_key_next(&keys, &key);) {
        (void)run_lend_key(run, &key);
    }
    for (size_t at = 0; at < slots.size; at += CLAIM_BYTES) {
        const uint32_t claim = bytes_read_u32(slots.bytes + at);
        bytes_put_u32(&run_share(run, calls_find_owner(run->replica, claim_slot(claim)))->claims,
                      claim);
    }
    run->claims_all |= forwarding->tries.locks_all;
    for (uint32_t shard = 0; shard < LIMIT_SHARDS && run->claims_all; shard++) {
        if (catalog->shards[shard].exists) {
            (void)run_share(run, shard);
        }
    }
}

/* A script fails halfway if any of its shards is full or refuses writes. As on one server, such a
 * shard must therefore refuse the whole transaction for the sake of its other commands. */
static void share_demands(struct run *run)
{
    const uint32_t writes = COMMAND_FLAG_WRITE | COMMAND_FLAG_MAY_REPLICATE;
    for (uint32_t i = 0; i < run->shares_count && (run->lent_command_flags & writes) != 0; i++) {
        run->lent_command_flags |= run->shares[i]->command_flags;
    }
}

void run_lend_widen(struct run *run)
{
    const struct forwarding *forwarding = run->session->forwarding;
    const struct forward_tries *tries = &forwarding->tries;
    const bool is_first = !tries->has_reach;
    const bool needs_all = !run->is_exec && !run->is_pipeline &&
                           !command_runs_script(forward_item_at(forwarding, 0)->command);
    if (run->is_exec) {
        share_demands(run);
    }
    begin_reach(run);
    if (is_first && run->has_rounds && run->has_scripts && !needs_all) {
        look_ahead(run);
        if (!run->is_pipeline && !tries->has_searched && run_search_plan(run)) {
            return;
        }
    }
    add_reach(run);
    run->lend_flags = CALL_LENDS_KEYS | (run->has_rounds ? CALL_LENDS_STUBS : 0) |
                      (run->has_rounds && !needs_all ? CALL_LENDS_SMALL : 0) |
                      (run->has_rounds && !tries->may_replace ? CALL_SPARES_MOVES : 0);
    for (uint32_t i = 0; i < run->shares_count; i++) {
        run->shares[i]->command_flags |= run->lent_command_flags;
        run->shares[i]->flags |= tries->restarts >= RESTARTS_MAX ? CALL_CLAIMS_ALL : 0;
    }
    run->queues |= run->claims_all || tries->restarts >= RESTARTS_MAX;
    if (run->queues || !run->is_read || tries->needs_locks || buf_size(&forwarding->slots) > 0) {
        run->form = RUN_LOCKED;
    } else {
        run->form = RUN_VALIDATED;
    }
}

/* ---- With the values ---- */

bool run_lend_take(struct run *run, struct share *share)
{
    const struct lent_values lent = {share->shard, calls_clock_offset(share->first),
                                     buf_slice(&share->claims), buf_slice(&share->keys),
                                     share->answer->lent};
    return lend_take(run->scratch, &lent);
}

static bool begin_scratch(struct run *run)
{
    const struct lend_setup setup = {
        .has_rounds = run->has_rounds,
        .width = {.has_all = run->claims_all, .may_replace = tries_of(run)->may_replace},
        .searches = find_searches(run)};
    bool is_sound = true;
    run->scratch = lend_begin(run->replica, &setup);
    for (uint32_t i = 0; i < run->shares_count && is_sound; i++) {
        is_sound = run_lend_take(run, run->shares[i]);
    }
    return is_sound;
}

static void refuse(struct run *run, const char *error)
{
    discard_pass(run);
    struct reply reply = run_begin_reply(run);
    reply_error(&reply, error);
    for (uint32_t i = 0; i < run->shares_count; i++) {
        buf_clear(&run->shares[i]->commands);
    }
}

/* For a pipeline, and for a transaction of which shard 0 runs some commands. */
static void keep_replies_in_steps(struct run *run)
{
    struct slice replies = buf_slice(&run->reply);
    if (run->is_exec) {
        (void)reply_take(&replies);
    }
    for (uint32_t i = 0; i < run_steps_count(run); i++) {
        struct step *step = run_step_at(run, i);
        const struct slice reply = reply_take_whole(&replies);
        if (is_left_to_shard(step)) {
            run->has_reply = false;
            continue;
        }
        step->merge = MERGE_LOCAL;
        step->tape_at = buf_size(&run->tape);
        step->tape_size = reply.size;
        buf_append_slice(&run->tape, reply);
    }
}

static void take_result(struct run *run)
{
    struct bytes_reader events = bytes_reader_of(lend_events(run->scratch));
    for (struct command_event event; command_events_next(&events, &event);) {
        if (event.class == NOTIFY_KEY_MISS) {
            trace_miss(&run->trace, event.database, event.key);
        }
    }
    for (uint32_t i = 0; i < run->shares_count && !run->is_read; i++) {
        lend_effects(run->scratch, run->shares[i]->shard, &run->shares[i]->effects);
    }
    if (run->is_pipeline && run->passed_count < run->items_count) {
        buf_truncate(&run->steps, run->passed_count * sizeof(struct step));
        run->session->forwarding->lent_limit = run->items_count = run->passed_count;
    }
    if (run->is_pipeline || (run->is_exec && run->changes_definitions)) {
        keep_replies_in_steps(run);
    }
    if (run->shares_count == 1 && !run->claims_all) {
        run_note_stay(run);
    }
    lend_end(run->scratch);
    run->scratch = NULL;
}

static void list_keys(struct run *run)
{
    discard_pass(run);
    struct buf *out = run_begin_reply(run).out;
    buf_append_byte(out, '+');
    buf_append_slice(out, buf_slice(&run->session->forwarding->reach));
}

static enum lent_progress fail(struct run *run, const char *error)
{
    if (run->is_pipeline) {
        run_lend_separate(run);
        return LENT_BEGINS_AGAIN;
    }
    refuse(run, error);
    return LENT_IS_READY;
}

static enum lent_progress ask_for_search(struct run *run)
{
    if (run->is_pipeline) {
        run_lend_separate(run);
        return LENT_BEGINS_AGAIN;
    }
    if (find_searches(run) == NULL) {
        list_keys(run);
        return LENT_IS_READY;
    }
    discard_pass(run);
    return tries_of(run)->has_searched ? LENT_NEEDS_SEARCH : LENT_BEGINS_AGAIN;
}

enum lent_progress run_lend(struct run *run)
{
    if (run->scratch == NULL && !begin_scratch(run)) {
        return fail(run,
                    "ERR A shard has sent malformed values. Nothing was changed: report this bug");
    }
    if (run->is_pipeline && !run->is_read && lend_is_restricted(run->scratch)) {
        run_lend_separate(run);
        run->session->forwarding->lent_limit = 0;
        return LENT_BEGINS_AGAIN;
    }
    if (lend_is_restricted(run->scratch) && run_lend_drop_guesses(run)) {
        return LENT_BEGINS_AGAIN;
    }
    while (lend_next(run->scratch) == LEND_PASS) {
        run_pass(run);
    }
    switch (lend_next(run->scratch)) {
    case LEND_ROUND:
        if (run->form == RUN_LOCKED) {
            return LENT_NEEDS_ROUND;
        }
        (void)run_lend_note_keys(run);
        tries_of(run)->needs_locks = true;
        discard_pass(run);
        return LENT_BEGINS_AGAIN;
    case LEND_WIDER: /* the command queues for its locks again, so request-timeout restarts */
        if (run->is_pipeline) {
            run_lend_separate(run);
            return LENT_BEGINS_AGAIN;
        }
        note_width(run);
        run->session->forwarding->progress_ms = replica_now_ms(run->replica);
        run_lend_note_restart(run, CALL_DONE);
        return LENT_BEGINS_AGAIN;
    case LEND_SEARCH:
        return ask_for_search(run);
    case LEND_REFUSED:
        if (run_waits_for_rounds(run)) {
            discard_pass(run);
            return LENT_BEGINS_AGAIN;
        }
        return fail(run, lend_refusal(run->scratch));
    case LEND_PASS:
    case LEND_DONE:
        break;
    }
    if (!run->is_exec && forward_item_at(run->session->forwarding, 0)->is_own) {
        list_keys(run);
    } else {
        take_result(run);
    }
    return LENT_IS_READY;
}
