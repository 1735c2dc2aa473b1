/* lend_pass.c -- a pass of lend.h: its scripts, its budgets, and what its end means. */
#include "base/assert.h"
#include "base/hash.h"
#include "base/min_max.h"
#include "command/acl/acl_user.h"
#include "command/command_search.h"
#include "command/command_values.h"
#include "command/scripting/function_store.h"
#include "command/scripting/script_store.h"
#include "kv/keyspace/keyspace_cost.h"
#include "kv/keyspace/keyspace_peek.h"
#include "replica/apply/work.h"
#include "replica/lend/lend_internal.h"
#include "replica/lend/search_memo.h"
#include "replica/replica_internal.h"

enum {
    /* Further passes together may take as many steps as one command. */
    FREE_PASSES = 8,
    REPEATED_COMMAND_STEPS = 200,
    /* The pass before any lock only looks for keys, so it need not reach the end. */
    FIRST_LOOK_STEPS = 200 * 1000,
    /* The small budget. A larger value would take further rounds to reach its shard. */
    SMALL_BUDGET_BYTES = 256 * 1024,
    SMALL_BUDGET_ARGUMENT_COPIES = 4,
    SMALL_BUDGET_STEPS_A_BYTE = 4,
};

#define TOO_MANY_ROUNDS                                                                            \
    "ERR The script needs too many rounds between shards, because its calls depend on each "       \
    "other. Nothing was changed: give its keys one hash tag, such as {user1}, split the work, or " \
    "raise command-max-steps"
#define ABANDONED "TRYAGAIN This node could not finish the command. Nothing was changed"
static const char too_heavy[] = "TRYAGAIN The command has to run alone. Nothing was changed";

/* ---- Budgets ---- */

static bool exceeds_small_steps(const struct lend_scratch *scratch)
{
    return scratch->small_budget != 0 && scratch->meter.steps + scratch->read_meter.steps >
                                             scratch->small_budget * SMALL_BUDGET_STEPS_A_BYTE;
}

/* A guess may cost much more than the real command, so its refusal must not end the pass. */
static void check_small_budget(struct lend_scratch *scratch)
{
    if (!scratch->is_guessing && (scratch->meter.has_refused || scratch->read_meter.has_refused ||
                                  exceeds_small_steps(scratch))) {
        scratch->refusal = too_heavy;
        scratch->is_stopped = true;
    }
}

static uint64_t find_room(void *context)
{
    const struct lend_scratch *scratch = context;
    const struct meter *node = &scratch->node_meter;
    const uint64_t bytes = keyspace_data_bytes(scratch->keyspace);
    const uint64_t room =
        minus_u64(min_u64(scratch->room_bytes, node->host->find_room(node->host_context)),
                  minus_u64(bytes, scratch->memory.lent));
    if (scratch->small_budget == 0) {
        return room;
    }
    return min_u64(room, minus_u64(scratch->meter.data_bytes_begin + scratch->small_budget, bytes));
}

static bool rest(void *context)
{
    struct lend_scratch *scratch = context;
    return !scratch->is_stopped && !exceeds_small_steps(scratch) && work_rest(scratch->replica);
}

static void pause_pass(void *context)
{
    const struct lend_scratch *scratch = context;
    work_pause(scratch->replica);
}

/* A guess can send a script into an endless loop. */
static bool rest_in_script(void *context)
{
    struct lend_scratch *scratch = context;
    scratch->script_steps = script_engine_steps(scratch->replica->scripts);
    if ((scratch->is_guessing && scratch->script_steps > scratch->guess_steps_end) ||
        (scratch->lenders_count == 0 && scratch->script_steps > FIRST_LOOK_STEPS)) {
        scratch->is_stopped = true;
    }
    return rest(scratch);
}

/* ---- Scripts ---- */

/* A search is too expensive to rest on a guess. */
static void search(struct lend_scratch *scratch, const struct command_context *inner)
{
    struct search_memo *memo = scratch->setup.searches;
    scratch->commands++;
    if (scratch->is_guessing || memo == NULL || !search_memo_reply(memo, inner)) {
        scratch->wants_search = !scratch->is_guessing;
        scratch->is_stopped = true;
        reply_null(inner->reply);
    }
}

static void run_inner(struct command_context *inner)
{
    struct lend_scratch *scratch = inner->events->context;
    if (command_searches(inner->command)) {
        search(scratch, inner);
    } else {
        lend_route(scratch, inner);
    }
    if (scratch->is_stopped) {
        script_engine_stop(inner->scripts);
    }
}

/* Copies the script or function that a command names. run has the keyspace with that code. */
static void copy_code(struct lend_scratch *scratch, struct command_context *run)
{
    enum command_id id = run->command->id;
    struct slice named = run->arguments[1];
    char digest[SCRIPT_DIGEST_BYTES];
    if (command_id_calls_function(id)) {
        function_store_copy(run->keyspace, scratch->keyspace, named);
        return;
    }
    if (command_has(run->command, TRAIT_SCRIPT_TEXT)) {
        script_digest(named, digest);
    } else if (named.size == SCRIPT_DIGEST_BYTES) {
        script_digest_fold(named.bytes, digest);
    } else {
        return;
    }
    struct slice text;
    if (script_store_use(run, digest, &text)) {
        script_store_load(scratch->keyspace, digest, text);
    }
}

/* As in the log, a script that has asked for a fact of this node and written nothing runs again as
 * a read. Its TIME reaches the replicated clock of scripts only by the effects. */
static void run_script(struct lend_scratch *scratch, struct command_context *run)
{
    struct replica *replica = scratch->replica;
    struct script_clock clock = {.applied_us = scratch->script_us, .read_us = scratch->read_us};
    const size_t reply_start = buf_size(run->reply->out);
    run->clock = &clock;
    run->run_inner = run_inner;
    ASSERT(!script_engine_is_running(replica->scripts));
    script_engine_forget_last(replica->scripts);
    script_engine_set_rest(replica->scripts, rest_in_script, scratch);
    command_run(run);
    if (run->needs_node && !scratch->is_stopped) {
        buf_truncate(run->reply->out, reply_start);
        run->is_applied = false;
        run->is_rerun = true;
        command_run(run);
    }
    script_engine_set_rest(replica->scripts, work_rest_in_script, replica);
    scratch->has_taken_time |= clock.applied_us != scratch->script_us;
    scratch->script_us = clock.applied_us;
    if (clock.read_us > replica->script_clock.read_us) {
        replica->script_clock.read_us = clock.read_us;
    }
    run->clock = NULL;
}

/* The scratch can undo a script's writes, but the lenders have its actions. So the pass is
 * repeated, and the script then only gets its error again. kill and the result are those of
 * lend_run. */
static bool run_undoable_script(struct lend_scratch *scratch, struct command_context *run,
                                enum lend_kill kill)
{
    const uint64_t id = hash_mix(scratch->seed, scratch->parts);
    const size_t reply_start = buf_size(run->reply->out);
    const uint64_t steps = scratch->meter.steps;
    struct lend_answer failure;
    struct prng prng;
    if (lend_recall(scratch, id, &failure)) {
        buf_append_slice(run->reply->out, failure.bytes);
        command_charge(run, failure.steps);
        return false;
    }
    if (kill == LEND_KILL_HAS_ENDED_IT) {
        reply_error(run->reply, "ERR Script killed by user with SCRIPT KILL...");
        return false;
    }
    prng_init(&prng, id);
    run->prng = &prng;
    run_script(scratch, run);
    run->prng = NULL;
    const bool was_killed = script_was_killed(run->scripts);
    if (scratch->is_stopped || !(run->was_undone || was_killed)) {
        return false; /* for the engine, a script that the pass has stopped was killed too */
    }
    if (was_killed ? kill == LEND_KILL_ENDS_IT : !scratch->is_guessing) {
        const struct slice out = buf_slice(run->reply->out);
        failure = (struct lend_answer){
            .steps = scratch->meter.steps - steps,
            .bytes = slice_of(out.bytes + reply_start, out.size - reply_start)};
        lend_remember(scratch, id, &failure);
    }
    scratch->is_stopped = true;
    return was_killed;
}

/* ---- Commands ---- */

/* Outside of a script, the reply to PUBLISH counts the subscribers of this node. */
static void reply_receivers(const struct replica *replica, const struct command_context *run)
{
    const struct audience *audience = &replica->audience;
    const struct command_events *events = audience->begin_changes(audience->context);
    bool is_sharded = command_has(run->command, TRAIT_SHARD_CHANNEL);
    uint64_t count = events == NULL || (events->wanted & NOTIFY_MESSAGE) == 0
                         ? 0
                         : events->count_receivers(events->context, is_sharded, run->arguments[1]);
    audience->end_changes(audience->context);
    reply_integer(run->reply, (int64_t)count);
}

static bool run_handler(struct lend_scratch *scratch, struct command_context *run,
                        struct keyspace *library, enum lend_kill kill)
{
    const size_t reply_start = buf_size(run->reply->out);
    const bool is_script = command_runs_script(run->command);
    replica_prepare_read(scratch->replica, run);
    run->keyspace = library == NULL ? run->keyspace : library;
    run->is_applied = false;
    if (is_script) {
        copy_code(scratch, run);
    }
    run->keyspace = scratch->keyspace;
    run->now_ms = run->estimate_ms = run->told_ms = scratch->now_ms;
    run->is_applied = run->command->class == COMMAND_CLASS_WRITE;
    run->is_full = run->is_applied && (scratch->conditions & BATCH_IS_FULL) != 0;
    run->lacks_replicas = (scratch->conditions & BATCH_LACKS_REPLICAS) != 0;
    run->is_disk_low = (scratch->conditions & BATCH_DISK_IS_LOW) != 0;
    run->search = scratch->has_written ? NULL : run->search;
    run->events = &scratch->events;
    run->meter = run->is_applied || is_script ? &scratch->meter : &scratch->read_meter;
    if (is_script) {
        return run_undoable_script(scratch, run, kill);
    }
    lend_route(scratch, run);
    if (command_has(run->command, TRAIT_PUBLISHES)) {
        buf_truncate(run->reply->out, reply_start);
        reply_receivers(scratch->replica, run);
    }
    return false;
}

bool lend_run(struct lend_scratch *scratch, struct command_context *context, enum lend_kill kill)
{
    struct command_context run = *context;
    const size_t reply_start = buf_size(context->reply->out);
    bool was_killed = false;
    run.keyspace = scratch->keyspace;
    scratch->parts++;
    if (scratch->is_stopped) {
        reply_null(context->reply);
    } else if (run.command->handler == NULL) {
        reply_error(context->reply, "ERR Command not allowed inside a transaction");
    } else if (!acl_context_allows(&run, command_as_named(run.command, run.arguments),
                                   run.arguments, run.arguments_count, &context->denial)) {
        acl_refuse(context->reply, &context->denial);
    } else {
        scratch->denial = (struct acl_denial){.reason = ACL_ALLOWED};
        was_killed = run_handler(scratch, &run, context->keyspace, kill);
        context->denial = scratch->denial;
        context->needs_renewal = run.needs_renewal;
        context->miss = run.miss;
        context->repeats_error = run.repeats_error;
    }
    if (scratch->small_budget != 0) {
        check_small_budget(scratch);
    } else if (command_lacked_room(scratch->meter.values_refusal)) {
        lend_refuse(scratch, command_values_error(scratch->meter.values_refusal));
    }
    scratch->memory.replies += minus_u64(buf_size(context->reply->out), reply_start);
    if (!scratch->is_stopped) {
        (void)lend_afford(scratch, 0);
    }
    return was_killed;
}

/* ---- Passes ---- */

static void reset_key(struct keyspace *keyspace, struct lent_key *key)
{
    /* The reads of a discarded pass are no uses. */
    if (keyspace_counts_access(keyspace) &&
        keyspace_peek(keyspace, key->database, key->name) != NULL) {
        keyspace_set_frequency(keyspace, key->database, key->name, key->frequency);
    }
    key->is_stub = key->was_stub;
    key->is_written = key->is_uncertain = key->is_guessed = key->is_renamed = false;
    key->ends = key->was_stub ? key->lent_ends : (struct list_ends){.is_known = false};
    key->history = 0;
    key->changer = NULL;
    buf_clear(&key->earlier);
}

void lend_begin_pass(struct lend_scratch *scratch)
{
    static const struct meter_host host = {rest, find_room, pause_pass};
    lend_discard_pass(scratch);
    lend_choose_time(scratch);
    for (uint32_t i = 0; i < scratch->lent.count; i++) {
        reset_key(scratch->keyspace, scratch->lent.keys[i]);
    }
    scratch->passes++;
    scratch->client = scratch->setup.client;
    scratch->base = scratch->history = hash_mix(scratch->seed, (uint64_t)scratch->now_ms);
    scratch->script_us = scratch->lent_script_us;
    scratch->has_taken_time = scratch->has_written = scratch->has_catalog = false;
    if (scratch->setup.searches != NULL) {
        search_memo_rewind(scratch->setup.searches, scratch->setup.searches->scripts_at);
    }
    scratch->is_guessing = scratch->has_guessed_keys = scratch->is_stopped = false;
    scratch->events_done = scratch->certain_bytes = 0;
    scratch->is_long_loop = false;
    scratch->last_key_uses = scratch->key_uses;
    scratch->whole_bytes = scratch->key_uses = scratch->extensions_left = 0;
    scratch->commands = scratch->script_steps = scratch->guessed_replies = 0;
    scratch->window.cursor = 0;
    scratch->parts = scratch->changed.count = scratch->lent.next = 0;
    buf_clear(&scratch->wanted);
    replica_meter_read(scratch->replica, &scratch->node_meter);
    meter_init(&scratch->meter, scratch->keyspace, &host, scratch);
    scratch->meter.string_bytes_max = scratch->node_meter.string_bytes_max;
    scratch->read_meter = scratch->meter;
    scratch->is_journaled = true;
    command_undo_begin(&scratch->section, scratch->keyspace, &scratch->events);
}

void lend_note_write(struct lend_scratch *scratch)
{
    scratch->has_written = true;
}

void lend_set_client(struct lend_scratch *scratch, uint64_t client)
{
    scratch->client = client;
}

void lend_renew_budget(struct lend_scratch *scratch)
{
    const struct meter spent = scratch->meter;
    meter_init(&scratch->meter, scratch->keyspace, spent.host, scratch);
    scratch->meter.string_bytes_max = spent.string_bytes_max;
    scratch->read_meter = scratch->meter;
    scratch->has_written = false;
    scratch->small_budget = 0;
}

void lend_reduce_budget(struct lend_scratch *scratch, uint64_t request_bytes)
{
    scratch->small_budget = SMALL_BUDGET_BYTES + request_bytes * SMALL_BUDGET_ARGUMENT_COPIES;
}

bool lend_is_too_heavy(const struct lend_scratch *scratch)
{
    return scratch->refusal == too_heavy;
}

/* This takes long for many keys. It pauses, because shards release the locks of a silent origin. */
static void undo_or_complete(struct lend_scratch *scratch)
{
    struct pause_scope scope = {.pause = pause_pass, .context = scratch};
    struct pause_scope *outer = pause_enter(&scope);
    if (scratch->is_guessing) {
        lend_rewind(scratch);
    } else if (!scratch->is_stopped && !scratch->replica->work->is_ending) {
        lend_complete_effects(scratch);
        lend_begin_staging(scratch);
        scratch->is_complete = true;
    }
    (void)pause_enter(outer);
}

void lend_end_pass(struct lend_scratch *scratch)
{
    lend_free_garbage(scratch);
    if (scratch->passes > FREE_PASSES) {
        scratch->repeated_steps +=
            scratch->script_steps + scratch->commands * REPEATED_COMMAND_STEPS;
    }
    undo_or_complete(scratch);
    if (scratch->replica->work->is_ending) {
        scratch->refusal = ABANDONED;
    } else if (!scratch->is_complete && scratch->repeated_steps > scratch->meter.steps_max) {
        scratch->refusal = TOO_MANY_ROUNDS;
    }
}
