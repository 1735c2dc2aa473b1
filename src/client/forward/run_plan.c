/* run_plan.c -- divides the oldest commands of a session into shares. */
#include "client/forward/forward_internal.h"

#include "base/level.h"
#include "base/min_max.h"
#include "client/auth/login.h"
#include "client/forward/run_lend.h"
#include "client/forward/run_pop.h"
#include "client/forward/run_search.h"
#include "client/scripting/remote_scripts.h"
#include "command/acl/acl_user.h"
#include "command/across/across.h"
#include "command/command_search.h"
#include "replica/apply/run.h"
#include "replica/shard/shard_identity.h"

#define ERROR_TOO_LARGE                                                                            \
    "CROSSSLOT this command is too large to be forwarded to another shard. Nothing was changed. "  \
    "Split it, or give its keys the same hash tag and send it with a cluster client"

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
    const struct command_context given = run_context(command, arguments, NULL, NULL);
    run->is_read = command->class == COMMAND_CLASS_READ;
    run->claims_all = run_concerns_all_shards(run, command, arguments);
    run->planning.walks_keys = command->across == ACROSS_ALL_SHARDS && run_is_confined(run);
    run->planning.needs_user =
        command->id == COMMAND_CLIENT_SESSION || command_is_label_query(command);
    run_choose_form(run, command->across != ACROSS_ALL_SHARDS);
    const bool is_wide = run_uses_other_keys(run, command, arguments);
    const bool lacks_sources = command_is_label_query(command) &&
                               forward_item_at(run->session->forwarding, 0)->has_escaped;
    if ((command->across == ACROSS_ALL_SHARDS && !lacks_sources) ||
        (command->across == ACROSS_SPLIT && !is_wide)) {
        run->is_unmetered = !run->is_read;
        run_split(run, command, arguments);
    } else if (is_wide || lacks_sources || command->across == ACROSS_LEND ||
               across_is_sequential(&given)) {
        run_lend_begin(run);
        run_lend_plan(run, command, arguments);
        run_lend_widen(run);
    } else if (!run_is_pop(run) || !run_pop_lend(run, command, arguments)) {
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
    } else if (run_catalog_is_drop(command, arguments)) {
        run_catalog_plan_drop(run, command, arguments);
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
        forward_restart_timeout(forwarding, script->heard_ms);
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

/* See command/command_links.h. A command that is sent whole to one shard can escape from it. A
 * piece of a split command cannot, and it carries no user for the ACL check of a destination. */
static void guard_against_links(struct run *run)
{
    if (!run->planning.may_meet_links || run->planning.follows_links || run_is_lent(run) ||
        keyspace_level(replica_keyspace(run->replica)) < LEVEL_TIME_SERIES) {
        return;
    }
    for (uint32_t i = 0; i < run->shares_count; i++) {
        struct share *share = run->shares[i];
        share->flags |= run->form == RUN_DIRECT && !run->checks_users ? CALL_MAY_ESCAPE : 0;
        share->command_flags |= (share->flags & CALL_MAY_ESCAPE) == 0 ? CALL_ASSUMES_NO_LINKS : 0;
    }
}

void run_plan(struct run *run)
{
    if (run_define_by_message(run)) {
        return;
    }
    note_levels(run);
    run->planning.follows_links =
        forward_item_at(run->session->forwarding, 0)->has_escaped ||
        replica_now_ms(run->replica) < run->session->forwarding->links_until_ms;
    const enum pop_plan plan = forward_item_at(run->session->forwarding, 0)->waiter.may_block
                                   ? run_pop_choose(run->session)
                                   : POP_ALONE;
    if (plan == POP_GROUP || plan == POP_SWEEP ||
        (!run_search_plan(run) && !run_pipeline_plan(run))) {
        plan_alone(run);
        run_catalog_review(run);
    }
    guard_against_links(run);
    if (run->form == RUN_DIRECT && run->items_count == 1 && run->shares_count == 1 &&
        forward_item_at(run->session->forwarding, 0)->command->across == ACROSS_POP &&
        shards_level(run->replica, run->shares[0]->shard) >= LEVEL_POP_LOCKS) {
        run->shares[0]->flags |= CALL_ONLY_POPS;
    }
    if (size_of_shares(run) > CALL_BYTES_MAX) {
        forward_item_fail(run->session->forwarding, 0, REQUEST_REFUSED, ERROR_TOO_LARGE);
    }
    if (run->definitions.are_changed) {
        (void)run_define_meets_stall(run);
    }
    /* Locks would hold up the healthy shards for nothing. */
    for (uint32_t i = 0; i < run->shares_count; i++) {
        if (!run_can_use(run, run->shares[i]->shard)) {
            run_refuse(run, run_lend_drop_guesses(run) ? CALL_REFUSED : CALL_UNSENT,
                       run->shares[i]->shard);
            shards_urge_status(run->replica, run->shares[i]->shard);
        }
    }
    /* Only now, so that a long script does not extend the wait for a shard that is down. */
    for (uint32_t i = 0; i < run->shares_count; i++) {
        meet_long_script(run, run->shares[i]->shard);
    }
}
