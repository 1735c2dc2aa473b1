/* run_lend_pass.c -- a pass over the commands of a lent run and of its members (run_lend.h).
 *
 * Every pass has the same random numbers. It has the same time too, unless a further shard was
 * locked. If a lent key has expired before a round locks further keys, the script begins again with
 * all known keys. A script's lock on whole shards delays the end of a move, and makes the move fail
 * only if the script flushes or swaps.
 */
#include "client/forward/run_lend.h"

#include "client/forward/forward_events.h"
#include "client/forward/run_pop.h"
#include "client/forward/run_search.h"
#include "client/scripting/resting.h"
#include "client/scripting/script_calls.h"
#include "client/scripting/script_renewals.h"
#include "client/scripting/trace.h"
#include "command/command_search.h"
#include "command/search/ft_define.h"
#include "replica/apply/run.h"
#include "wire/reply_reader.h"

struct pass {
    struct run *host; /* has the scratch */
    struct run *run;  /* whose commands are running */
    struct reply reply;
    size_t earlier_bytes; /* of the replies of the runs before it */
    uint64_t stop_ms;
};

static void run_one(struct pass *pass, size_t item, uint32_t part, const struct command *command,
                    const struct command_arguments *arguments)
{
    struct run *run = pass->run;
    struct lent_state *lent = &pass->host->lent;
    struct executor *executor = run->session->executor;
    const struct queue_position at = {run->session->forwarding, item, part};
    const bool was_lacking = lend_next(lent->scratch) != LEND_PASS;
    struct command_context context = run_context(command, arguments, NULL, &pass->reply);
    size_t reply_start = 0;
    context.user = run_define_user(run);
    context.keyspace = run_define_library(run, command, arguments);
    if (command_runs_script(command)) {
        script_calls_listen(executor, &context);
    }
    /* Each of these may be denied a key or a prefix. */
    if (command_runs_script(command) || command_is_query(command) || ft_uses_catalog(command)) {
        trace_begin(executor, &run->trace, run_traces_arguments(run));
    }
    const enum lend_kill kill = run_kill_begin_command(pass->host, at, was_lacking);
    resting_begin(executor, NULL, false, NULL);
    executor->resting->run = &context;
    executor->resting->waiting = lent->waiting.command;
    if (lend_run(lent->scratch, &context, kill)) {
        run_kill_note(pass->host, at);
    } else if (!was_lacking && lend_next(lent->scratch) != LEND_PASS &&
               command_runs_script(command)) {
        lent->waiting = (struct waiting_script){command, at};
    }
    (void)resting_end(executor, &reply_start);
    /* A write to a time series is traced only if ACL denied access to a destination. */
    if (context.denial.reason != ACL_ALLOWED && command_has(command, TRAIT_FOLLOWS_LINKS)) {
        trace_begin(executor, &run->trace, false);
    }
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

static void run_parts(struct pass *pass, struct slice commands)
{
    struct run *run = pass->run;
    struct executor *executor = run->session->executor;
    struct bytes_reader parts = bytes_reader_of(commands);
    reply_array(&pass->reply, run_steps_count(run));
    for (uint32_t i = 0; i < run_steps_count(run); i++) {
        const struct command *part = forward_next_part(executor, &parts);
        const struct step *step = run_step_at(run, i);
        pass->reply.protocol = step->protocol;
        if (step->merge == MERGE_LOCAL && run_merge(run, step, &pass->reply)) {
            continue;
        }
        if (is_left_to_shard(step)) {
            reply_null(&pass->reply);
            if (ft_changes_catalog(part)) {
                lend_note_write(pass->host->lent.scratch);
            }
        } else {
            run_one(pass, 0, i, part, &executor->forwarder->parts);
        }
        run_define_note(run, part, &executor->forwarder->parts);
    }
    run_define_end(run);
}

static void run_item(struct pass *pass, size_t at)
{
    struct executor *executor = pass->run->session->executor;
    const struct forwarding *forwarding = pass->run->session->forwarding;
    const struct command *command = forward_item_at(forwarding, at)->command;
    const struct command_arguments *arguments =
        forward_decode(executor, forward_item_command(forwarding, at));
    if (command->id != COMMAND_EXEC) {
        run_one(pass, at, 0, command, arguments);
        return;
    }
    if (pass->run->is_exec) {
        run_parts(pass, arguments->slices[2]);
        return;
    }
    struct bytes_reader parts = bytes_reader_of(arguments->slices[2]);
    uint32_t count = 0;
    for (struct bytes_reader rest = parts; forward_next_part(executor, &rest) != NULL;) {
        count++;
    }
    reply_array(&pass->reply, count);
    for (uint32_t i = 0; (command = forward_next_part(executor, &parts)) != NULL; i++) {
        if (command->class == COMMAND_CLASS_NODE) {
            reply_ok(&pass->reply); /* The command runs when the client is answered. */
        } else {
            run_one(pass, at, i, command, &executor->forwarder->parts);
        }
    }
}

/* Like a shard, a pass stops after a large or costly command. The later ones stay queued. */
static void run_items(struct pass *pass)
{
    struct run *run = pass->run;
    struct lend_scratch *scratch = pass->host->lent.scratch;
    /* Popped jobs can fill the reply limit, so the workers' acknowledgements get a higher one. */
    const size_t stop_bytes =
        run->is_pipeline && run_is_pop(pass->host) ? 2 * CALL_STOP_BYTES : CALL_STOP_BYTES;
    pass->reply = run_begin_reply(run);
    pass->reply.bytes_max = run->is_pipeline ? 0 : run->session->reply.bytes_max;
    buf_clear(&run->trace);
    for (run->lent.passed_count = 0; run->lent.passed_count < run->items_count &&
                                     pass->earlier_bytes + buf_size(&run->reply) < stop_bytes &&
                                     replica_now_ms(run->replica) < pass->stop_ms;
         run->lent.passed_count++) {
        const struct step *step =
            run->is_pipeline ? run_step_at(run, run->lent.passed_count) : NULL;
        const size_t at = step == NULL ? 0 : step->item;
        lend_renew_budget(scratch);
        if (step == NULL ? run_is_pop(run) : step->can_run_unlent) {
            lend_reduce_budget(scratch, forward_item_at(run->session->forwarding, at)->bytes);
        }
        run_item(pass, at);
        if (lend_is_too_heavy(scratch)) {
            pass->host->lent.heavy = run;
            return;
        }
    }
    run->lent.is_cut = pass->reply.is_cut;
    if (run->lent.is_cut) {
        buf_clear_and_shrink(&run->reply, FORWARD_KEEP_BYTES);
        reply_error(&pass->reply, CALL_ERROR_CUT);
    }
    pass->earlier_bytes += buf_size(&run->reply);
}

/* While a pass pauses, the forwarder does nothing else, so its arguments stay valid. As for a long
 * script on its shard, that time does not count against request-timeout. */
void run_lend_pass(struct run *run)
{
    enum { STOP_MS = 50 };
    const uint64_t begin_ms = replica_now_ms(run->replica);
    struct pass pass = {.host = run, .stop_ms = begin_ms + STOP_MS};
    lend_begin_pass(run->lent.scratch);
    for (pass.run = run; pass.run != NULL && !lend_is_too_heavy(run->lent.scratch);
         pass.run = run_group_next(run, pass.run)) {
        if (pass.run != run) {
            lend_set_client(run->lent.scratch, forward_changer_of(pass.run->session));
        }
        run_items(&pass);
    }
    if (run->lent.waiting.command == NULL) {
        /* lend_end_pass may pause, and SCRIPT KILL must not find a script that has finished. */
        run->session->executor->resting->lent.id = 0;
    }
    lend_end_pass(run->lent.scratch);
    run_tries(run)->excused_ms += replica_now_ms(run->replica) - begin_ms;
    run->deadline_ms += replica_now_ms(run->replica) - begin_ms;
}

void run_lend_discard_pass(struct run *run)
{
    buf_clear(&run->trace);
    buf_clear(&run->reply);
    run->has_reply = false;
}

/* The debugger's own script only lists its keys. */
struct search_memo *run_lend_searches(const struct run *run)
{
    const bool is_own = forward_item_at(run->session->forwarding, 0)->is_own;
    return run->is_pipeline || is_own ? NULL : run_search_memo(run);
}

void run_lend_keep_replies(struct run *run)
{
    if (run->is_pipeline && run->lent.passed_count < run->items_count) {
        buf_truncate(&run->steps, run->lent.passed_count * sizeof(struct step));
        run->session->forwarding->lent_limit = run->items_count = run->lent.passed_count;
    }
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
