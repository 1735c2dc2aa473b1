/* run_pipeline.c -- the plan of a run whose commands succeed or fail separately. */
#include "client/forward/run_cut.h"
#include "client/forward/run_lend.h"
#include "command/meter.h"
#include "replica/shard/definitions.h"

typedef void command_planner(struct run *run, struct share *share, const struct command *command,
                             const struct command_arguments *arguments);

/* Visits the command of an item, or each command of its transaction. */
static void plan_each(struct run *run, struct share *share, command_planner *plan)
{
    struct executor *executor = run->session->executor;
    const struct forwarding *forwarding = run->session->forwarding;
    const struct command *command = forward_item_at(forwarding, run->planning.item)->command;
    const struct command_arguments *arguments =
        forward_decode(executor, forward_item_command(forwarding, run->planning.item));
    if (command->id != COMMAND_EXEC) {
        plan(run, share, command, arguments);
        return;
    }
    struct bytes_reader parts = bytes_reader_of(arguments->slices[2]);
    while ((command = forward_next_part(executor, &parts)) != NULL) {
        plan(run, share, command, &executor->forwarder->parts);
    }
}

static void add_whole(struct run *run, const struct cut_item *item, uint32_t claims_at)
{
    const struct forwarding *forwarding = run->session->forwarding;
    const struct forward_item *queued = forward_item_at(forwarding, item->at);
    const struct buf *claims = &run->session->executor->forwarder->claims;
    struct share *share = run_share(run, item->shard);
    if (run->form == RUN_LOCKED || run_rechecks(run)) { /* these need the names of the keys */
        plan_each(run, share, run_claim_keys);
    } else if (item->claims_end > claims_at) {
        buf_append(&share->claims, buf_slice(claims).bytes + claims_at,
                   item->claims_end - claims_at);
    }
    share->flags |= item->has_script ? CALL_HAS_SCRIPT : 0;
    share->flags |= item->has_script && !run_locks_own_shard(run) ? CALL_MAY_ESCAPE : 0;
    share->flags |= command_needs_conditions(queued->command) ? CALL_HAS_SCRIPT : 0;
    if (run->form == RUN_SHARED && !run->is_read && !run->needs_own_home) {
        share->flags |= CALL_IS_PERMITTED;
        run->checks_users = true;
    }
    share->command_flags |= queued->waiter.flags;
    run->definitions.are_changed |= definitions_need_first_shard(queued->command);
    buf_append_slice(&share->commands, forward_item_command(forwarding, item->at));
    (void)run_add_step(run, MERGE_FIRST);
    run_note_piece(run, share);
}

static void add_split(struct run *run, const struct cut_item *item)
{
    const struct forwarding *forwarding = run->session->forwarding;
    const struct command *command = forward_item_at(forwarding, item->at)->command;
    const struct command_arguments *arguments =
        forward_decode(run->session->executor, forward_item_command(forwarding, item->at));
    (void)run_share(run, item->shard);
    run->checks_users = true;
    if (command->id == COMMAND_EXEC) {
        run_exec_add(run, arguments);
    } else {
        run_split(run, command, arguments);
    }
}

static void lend_keys(struct run *run, struct share *share, const struct command *command,
                      const struct command_arguments *arguments)
{
    (void)share;
    if (command->class != COMMAND_CLASS_NODE) {
        run_lend_plan(run, command, arguments);
    }
}

static void choose_form(struct run *run, const struct cut *cut)
{
    const struct forward_tries *tries = &run->session->forwarding->tries;
    bool is_spread = false;
    bool has_spanning = false;
    run->is_read = true;
    for (const struct cut_item *item = cut->items; item < cut->items + cut->count; item++) {
        is_spread |= item->is_spread || (item->shard != cut->items[0].shard &&
                                         run->session->routing != FORWARD_UNORDERED);
        run->is_read &= item->is_read;
        has_spanning |= item->kind == ITEM_LENT;
        run->needs_own_home |= item->needs_own_commit;
        run->planning.may_meet_links |= item->may_meet_links;
    }
    if (cut->is_lent) {
        run_lend_begin(run);
        run->lent.has_spanning = has_spanning;
        run->checks_users = true;
    }
    /* A confined script needs any key of its shard, which a shared lock may forbid. */
    run->may_share = cut->may_share && !cut->is_lent &&
                     !(run->needs_own_home && (run_is_confined(run) || tries->was_deferred));
    /* A part of one command is no progress. */
    run->may_stop = !cut->is_lent && (run->is_read || !is_spread) &&
                    !(run->is_read && cut->count == 1 && cut->items[0].kind == ITEM_SPLIT);
    if (!is_spread) {
        const struct slice claims = buf_slice(&run->session->executor->forwarder->claims);
        run_expect_conflict(run, slice_of(claims.bytes, cut->items[0].claims_end));
    }
    run_choose_form(run, is_spread);
    if (run->may_share &&
        (tries->must_share || (is_spread && (!run->is_read || tries->must_queue)))) {
        run->form = RUN_SHARED;
        /* Only the home may stop a share of writes early. In a participant, a restore might stop at
         * a different command than the cluster did. */
        run->may_stop &= run->is_read || run->needs_own_home;
    }
}

bool run_pipeline_plan(struct run *run)
{
    struct cut cut;
    run_cut(run, &cut);
    if (cut.count == 0) {
        return false;
    }
    run->is_pipeline = true;
    run->items_count = cut.count;
    choose_form(run, &cut);
    for (uint32_t i = 0; i < cut.count; i++) {
        run->planning.item = cut.items[i].at;
        if (cut.is_lent) {
            run_add_step(run, MERGE_FIRST)->can_run_unlent = cut.items[i].can_run_unlent;
            plan_each(run, NULL, lend_keys);
        } else if (cut.items[i].kind == ITEM_WHOLE) {
            add_whole(run, &cut.items[i], i == 0 ? 0 : cut.items[i - 1].claims_end);
        } else {
            add_split(run, &cut.items[i]);
        }
    }
    if (cut.is_lent) {
        run_lend_widen(run);
    }
    return true;
}
