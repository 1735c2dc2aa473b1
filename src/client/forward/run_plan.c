/* run_plan.c -- divides the oldest commands of a session into shares, and chooses their form. */
#include "client/forward/forward_internal.h"

#include "base/min_max.h"
#include "client/auth/login.h"
#include "client/scripting/remote_scripts.h"
#include "command/acl/acl_user.h"
#include "command/command_slots.h"
#include "replica/shard/shard_identity.h"

#define ERROR_TOO_LARGE                                                                            \
    "CROSSSLOT this command is too large to be forwarded to another shard. Nothing was changed. "  \
    "Split it, or give its keys the same hash tag and send it with a cluster client"

/* ---- Where a command runs ---- */

bool run_concerns_all_shards(const struct command *command,
                             const struct command_arguments *arguments)
{
    return command->across == ACROSS_ALL_SHARDS &&
           run_split_find_slot(command, arguments) == HASH_SLOTS;
}

uint32_t run_place_of(const struct run *run, const struct command *command,
                      const struct command_arguments *arguments)
{
    struct command_slots walk;
    uint32_t place = PLACE_ANY;
    if (command->across == ACROSS_ALL_SHARDS && !run_concerns_all_shards(command, arguments)) {
        return calls_find_owner(run->replica, run_split_find_slot(command, arguments));
    }
    command_slots_begin(&walk, command, arguments->slices, arguments->count);
    for (struct slice key; place != PLACE_SEVERAL && command_slots_next(&walk, &key);) {
        place = run_join_places(place, calls_find_owner(run->replica, hash_slot(key)));
    }
    return place;
}

/* The number of a write is checked by the shard of its first key, or else always by shard 0. */
uint32_t run_default_shard(const struct run *run, const struct forward_item *item)
{
    const struct shard_state *state = shards_state(run->replica);
    return item->number != 0 || state->standing == SHARD_REMOVED ? SHARD_FIRST : state->number;
}

void run_claim_keys(struct run *run, struct share *share, const struct command *command,
                    const struct command_arguments *arguments)
{
    struct command_slots walk;
    bool is_wide = run_uses_other_keys(command);
    command_slots_begin(&walk, command, arguments->slices, arguments->count);
    for (struct slice key; command_slots_next(&walk, &key);) {
        bytes_put_u32(&share->claims, is_wide ? claim_of_slot(hash_slot(key)) : claim_of_key(key));
        run_name_key(run, share, key);
        if (run_rechecks(run)) {
            call_key_put(&share->keys,
                         &(struct call_key){.database = arguments->database, .name = key});
        }
    }
    share->flags |= command_runs_script(command) ? CALL_HAS_SCRIPT : 0;
    share->flags |= is_wide && (run->is_pipeline || run->expects_rounds) ? CALL_MAY_ESCAPE : 0;
}

void run_choose_form(struct run *run, bool is_spread)
{
    run->queues = run->session->forwarding->tries.must_queue ||
                  (run->claims_all && !run->is_read) ||
                  (run->walks_keys && (run->claims_all || is_spread));
    if (run->queues || (is_spread && !run->is_read)) {
        run->form = RUN_LOCKED;
    } else {
        run->form = is_spread ? RUN_VALIDATED : RUN_DIRECT;
    }
}

/* ---- One command over several shards ---- */

static void plan_watch(struct run *run, const struct command_arguments *arguments)
{
    run->is_read = true;
    run_choose_form(run, false);
    for (uint32_t i = 1; i < arguments->count; i++) {
        struct share *share = run_claim(run, arguments->slices[i]);
        share->flags |= CALL_WATCHES_KEYS;
        call_key_put(&share->keys, &(struct call_key){.database = arguments->database,
                                                      .name = arguments->slices[i]});
    }
    run_add_local_step(run, SLICE_LITERAL("+OK\r\n"));
}

static void plan_command(struct run *run, const struct command *command,
                         const struct command_arguments *arguments)
{
    run->is_read = command->class == COMMAND_CLASS_READ;
    run->claims_all = run_concerns_all_shards(command, arguments);
    run->needs_user = command->id == COMMAND_CLIENT_SESSION;
    run_choose_form(run, command->across != ACROSS_ALL_SHARDS);
    if (command->across == ACROSS_ALL_SHARDS || command->across == ACROSS_SPLIT) {
        run->is_unmetered = !run->is_read;
        run_split(run, command, arguments);
    } else if (command->across == ACROSS_LEND) {
        run_lend_plan(run, command, arguments);
        run_lend_widen(run);
    } else {
        run_compute_plan(run, command, arguments);
    }
}

/* ---- Any run ---- */

static void plan_alone(struct run *run)
{
    struct forwarding *forwarding = run->session->forwarding;
    const struct forward_item *item = forward_item_at(forwarding, 0);
    const struct command *command = item->command;
    const struct command_arguments *arguments =
        forward_decode(run->session->executor, forward_item_command(forwarding, 0));
    char refusal[ACL_REFUSAL_BYTES];
    run->has_number = item->number != 0;
    run->checks_users = true;
    if (command->id == COMMAND_EXEC) {
        run_exec_plan(run, item, arguments);
    } else if (!item->is_own &&
               !login_allows_now(run->session, command_as_named(command, arguments->slices),
                                 arguments->slices, arguments->count, refusal)) {
        forward_item_fail(forwarding, 0, REQUEST_REFUSED, refusal);
    } else if (command->id == COMMAND_WATCH) {
        plan_watch(run, arguments);
    } else {
        plan_command(run, command, arguments);
    }
}

static size_t size_of_shares(const struct run *run)
{
    size_t bytes = 0;
    for (uint32_t i = 0; i < run->shares_count; i++) {
        const struct share *share = run->shares[i];
        bytes += buf_size(&share->claims) + buf_size(&share->watches) + buf_size(&share->keys) +
                 buf_size(&share->looks) + buf_size(&share->commands);
    }
    return bytes;
}

/* As on one server, a command waits for a long script, and gets BUSY at the threshold. A report
 * from before the command's turn does not count, because the script may have ended since. */
static void meet_long_script(struct run *run, uint32_t shard)
{
    struct executor *executor = run->session->executor;
    struct forwarding *forwarding = run->session->forwarding;
    const struct forward_item *item = forward_item_at(forwarding, 0);
    const struct remote_script *script = remote_scripts_of_shard(executor, shard);
    if (script == NULL || shard == shards_state(run->replica)->number ||
        run->refusal != CALL_DONE || item->state != REQUEST_PENDING) {
        return;
    }
    if (remote_script_is_busy(executor, script) && !item->was_shown &&
        script->heard_ms > item->taken_ms && script->heard_ms > forwarding->progress_ms) {
        struct buf error = {0};
        reply_error(&(struct reply){.out = &error}, resting_refusal(script->kind));
        run_end_by(run,
                   &(struct call_answer){.outcome = CALL_REFUSED, .replies = buf_slice(&error)},
                   shard);
        buf_deinit(&error);
    } else { /* the last report may be lost, so only the time up to a report is excused */
        forwarding->progress_ms = max_u64(forwarding->progress_ms, script->heard_ms);
        forwarding->tries.is_alone = true;
        run_refuse(run, CALL_UNSENT, shard);
    }
}

/* Looking at all shards would cost as much as planning a command. */
static void note_levels(struct run *run)
{
    struct forwarder *forwarder = run->session->executor->forwarder;
    if (!forwarder->has_rounds || forwarder->levels_ms != replica_now_ms(run->replica)) {
        forwarder->levels_ms = replica_now_ms(run->replica);
        forwarder->has_rounds = shard_identity_heard_at_level_5(run->replica);
    }
    run->has_rounds = forwarder->has_rounds;
    run->expects_rounds = run->has_rounds || !shard_identity_any_below_level_5(run->replica);
}

void run_plan(struct run *run)
{
    if (run_define_by_message(run)) {
        return;
    }
    note_levels(run);
    if (!run_pipeline_plan(run)) {
        plan_alone(run);
    }
    if (size_of_shares(run) > CALL_BYTES_MAX) {
        forward_item_fail(run->session->forwarding, 0, REQUEST_REFUSED, ERROR_TOO_LARGE);
    }
    /* Locks would hold up the healthy shards for nothing. */
    for (uint32_t i = 0; i < run->shares_count; i++) {
        if (!run_can_use(run, run->shares[i]->shard)) {
            run_refuse(run, CALL_UNSENT, run->shares[i]->shard);
        }
        meet_long_script(run, run->shares[i]->shard);
    }
}
