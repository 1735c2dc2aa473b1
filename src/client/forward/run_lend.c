/* run_lend.c -- what follows each pass of a lent run (run_lend.h). */
#include "client/forward/run_lend.h"

#include "client/forward/forward_events.h"
#include "client/forward/run_pop.h"
#include "client/scripting/trace.h"

/* A read whose keys depend on each other more deeply than this takes locks. */
enum { REREADS_MAX = 2 };

/* Whether one of its commands could make others fail or wait. */
static bool has_several(const struct run *run)
{
    return run->is_pipeline || run_has_members(run);
}

/* ---- Another try ---- */

static void forget_tries(struct run *run)
{
    struct forward_tries *tries = run_tries(run);
    *tries = (struct forward_tries){.since_ms = tries->since_ms,
                                    .excused_ms = tries->excused_ms,
                                    .count = tries->count,
                                    .group_max = tries->group_max};
    run_lend_discard_pass(run);
}

void run_lend_separate(struct run *run)
{
    if (run_has_members(run)) {
        run_group_halve(run);
    } else {
        run->session->forwarding->lent_limit = run->items_count / 2;
    }
    forget_tries(run);
}

/* The heavy item will run alone on its shards, after the earlier items of its client. The other
 * members form a new group of any size. */
static void exclude_heavy(struct run *host)
{
    struct run *heavy = host->lent.heavy;
    forget_tries(host);
    if (heavy->lent.passed_count == 0) {
        run_tries(heavy)->is_heavy = true;
    } else {
        heavy->session->forwarding->lent_limit = heavy->lent.passed_count;
    }
}

/* A script may find other keys in every try. Locking whole shards ends those conflicts, but it
 * blocks all other commands there, and for long if the locks' home fails. It is therefore the last
 * resort, which a script takes sooner once a quarter of request-timeout has passed. */
static bool has_used_up_restarts(const struct run *run)
{
    enum { SLOW_RESTARTS_MAX = 3, RESTARTS_MAX = 16 };
    const struct forward_tries *tries = run_tries(run);
    const bool is_slow = replica_now_ms(run->replica) - tries->since_ms >=
                         replica_options(run->replica)->request_timeout_ms / 4;
    return tries->restarts >= (is_slow ? SLOW_RESTARTS_MAX : RESTARTS_MAX);
}

void run_lend_note_restart(struct run *run, enum call_outcome outcome)
{
    struct forward_tries *tries = run_tries(run);
    run_lend_discard_pass(run);
    if (run->form != RUN_LOCKED) {
        tries->needs_locks = true;
        return;
    }
    run->session->executor->forwarder->figures.script_restarts++;
    tries->restarts++;
    tries->needs_whole_shards |= has_used_up_restarts(run);
    tries->must_queue |= outcome == CALL_LOCKED;
}

bool run_lend_recovers(struct run *run, const struct call_answer *answer)
{
    const enum call_outcome outcome = answer->outcome;
    const bool is_fault =
        outcome == CALL_UNSENT || outcome == CALL_UNKNOWN || outcome == CALL_REFUSED;
    const bool is_stuck = outcome == CALL_LOCKED && (answer->met & CALL_MET_OLD) != 0;
    if (outcome == CALL_REFUSED && run->phase == PHASE_LOCK && run_is_lent(run)) {
        run_group_share_refusal(run);
    }
    if (outcome == CALL_TOO_LARGE && !run->is_pipeline) {
        return run_waits_for_rounds(run);
    }
    if (outcome == CALL_TOO_LARGE || (run_has_members(run) && (is_fault || outcome == CALL_DONE))) {
        run_lend_separate(run);
        return true;
    }
    return (is_fault || (is_stuck && run_is_pop(run))) && run->phase != PHASE_DECIDE &&
           run_lend_drop_guesses(run);
}

static enum run_progress begin_again_with_locks(struct run *run)
{
    run_tries(run)->needs_locks = true;
    run_lend_discard_pass(run);
    return RUN_BEGINS_AGAIN;
}

/* ---- The values ---- */

bool run_lend_take(struct run *run, struct share *share)
{
    const struct lent_values lent = {share->shard, calls_clock_offset(share->first),
                                     buf_slice(&share->claims), buf_slice(&share->keys),
                                     share->answer->lent};
    return lend_take(run->lent.scratch, &lent);
}

static bool begin_scratch(struct run *run)
{
    const struct lend_setup setup = {
        .has_rounds = run->has_rounds,
        .is_no_touch = forward_item_at(run->session->forwarding, 0)->is_no_touch,
        .client = forward_changer_of(run->session),
        .uses_catalog = run->definitions.lends_catalog,
        .width = {.has_all = run->claims_all, .may_replace = run_tries(run)->may_replace},
        .searches = run_lend_searches(run)};
    bool is_sound = true;
    run->lent.scratch = lend_begin(run->replica, &setup);
    for (uint32_t i = 0; i < run->shares_count && is_sound; i++) {
        is_sound = run_lend_take(run, run->shares[i]);
    }
    if (is_sound && run_group_vouches_for(run, run)) {
        run_group_admit(run);
    }
    return is_sound;
}

/* ---- The result ---- */

static void refuse(struct run *run, const char *error)
{
    run_lend_discard_pass(run);
    struct reply reply = run_begin_reply(run);
    reply_error(&reply, error);
    for (uint32_t i = 0; i < run->shares_count; i++) {
        buf_clear(&run->shares[i]->commands);
    }
}

/* Returns whether there are any. */
static bool take_effects(struct run *run)
{
    bool has_effects = false;
    for (uint32_t i = 0; i < run->shares_count; i++) {
        lend_effects(run->lent.scratch, run->shares[i]->shard, &run->shares[i]->effects);
        has_effects |= buf_size(&run->shares[i]->effects) > 0;
    }
    return has_effects;
}

static enum run_progress take_result(struct run *run)
{
    run->lent.charge += lend_keep_charge(run->lent.scratch);
    const bool has_effects = (!run->is_read || run->lent.is_poll) && take_effects(run);
    for (struct run *each = run; each != NULL; each = run_group_next(run, each)) {
        if (!each->is_read || each->lent.is_poll) {
            run_note_idle(each, !has_effects);
        }
        each->reported.is_cut |= each->lent.is_cut;
    }
    if (run->lent.is_poll && has_effects) {
        if (run_is_pop(run) && run_pop_defers_locks(run)) {
            run_refuse(run, CALL_STALE, run->shares[0]->shard);
        } else if (run_is_pop(run) && run_tries(run)->has_tried_first) {
            run_pop_note_reply(run); /* The element's shard becomes the home of the next try. */
        }
        return begin_again_with_locks(run);
    }
    run->session->executor->forwarder->figures.idle_polls += run->lent.is_poll;
    struct bytes_reader events = bytes_reader_of(lend_events(run->lent.scratch));
    for (struct command_event event; command_events_next(&events, &event);) {
        if (event.class == NOTIFY_KEY_MISS) {
            trace_miss(&run->trace, event.database, event.key);
        }
    }
    if (run->is_pipeline || (run->is_exec && run->definitions.are_changed && !run->lent.is_cut)) {
        run_lend_keep_replies(run);
    }
    if (run->shares_count == 1 && !run->claims_all) {
        run_note_stay(run);
    }
    lend_end(run->lent.scratch);
    run->lent.scratch = NULL;
    return RUN_IS_READY;
}

static void list_keys(struct run *run)
{
    run_lend_discard_pass(run);
    struct buf *out = run_begin_reply(run).out;
    buf_append_byte(out, '+');
    buf_append_slice(out, buf_slice(&run->session->forwarding->reach));
}

static enum run_progress fail(struct run *run, const char *error)
{
    if (has_several(run)) {
        run_lend_separate(run);
        return RUN_BEGINS_AGAIN;
    }
    if (run_is_pop(run)) { /* Its shards can run it without lending. */
        forget_tries(run);
        run_tries(run)->is_heavy = true;
        return RUN_BEGINS_AGAIN;
    }
    refuse(run, error);
    return RUN_IS_READY;
}

static enum run_progress ask_for_search(struct run *run)
{
    if (has_several(run)) {
        run_lend_separate(run);
        return RUN_BEGINS_AGAIN;
    }
    if (run_lend_searches(run) == NULL) {
        list_keys(run);
        return RUN_IS_READY;
    }
    run_lend_discard_pass(run);
    return run_tries(run)->has_searched ? RUN_NEEDS_SEARCH : RUN_BEGINS_AGAIN;
}

/* A poll has sent no LOCK, but only a lack of replicas refuses a pop. */
static bool passes_restrictions(const struct run *run)
{
    bool passes = !run->lent.is_poll ||
                  forward_item_at(run->session->forwarding, 0)->command->across == ACROSS_POP;
    for (uint32_t i = 0; i < run->shares_count && run->lent.is_poll; i++) {
        passes &= (lend_restrictions(run->lent.scratch, run->shares[i]->shard) &
                   BATCH_LACKS_REPLICAS) == 0;
    }
    for (const struct run *each = run; each != NULL; each = run_group_next(run, each)) {
        passes &= run_group_vouches_for(run, each);
    }
    return passes;
}

/* A shard refuses writes. Only a LOCK with a command's flags shows whether that concerns it. */
static bool avoids_restriction(struct run *run)
{
    if (passes_restrictions(run)) {
        return false;
    }
    if (run->lent.is_poll) {
        (void)begin_again_with_locks(run);
        return true;
    }
    if (!has_several(run) || run->is_read) {
        return run_lend_drop_guesses(run);
    }
    run_lend_separate(run);
    run->session->forwarding->lent_limit = 0;
    return true;
}

/* Other commands hold the node's memory, and will release it soon. */
static bool waits_for_memory(struct run *run)
{
    const bool waits = !has_several(run) && !run_is_pop(run) &&
                       lend_is_crowded_out(run->lent.scratch) &&
                       replica_now_ms(run->replica) < run_deadline_ms(run);
    if (waits) {
        run_refuse(run, CALL_LATER, run->shares[0]->shard);
    }
    return waits;
}

/* A read without locks begins again with the keys that it has lacked. */
static enum run_progress ask_for_round(struct run *run)
{
    if (run->form == RUN_LOCKED || lend_round_only_reads(run->lent.scratch)) {
        return RUN_NEEDS_ROUND;
    }
    if (run_lend_note_keys(run).size == 0 || run_tries(run)->rereads++ >= REREADS_MAX) {
        return begin_again_with_locks(run);
    }
    run_lend_discard_pass(run);
    return RUN_BEGINS_AGAIN;
}

/* With maxdata, heavy writes have to wait before they get their locks. Returns whether the run must
 * therefore begin again, either with LOCKs that announce its effects or as a smaller group. */
static bool exceeds_announcement(struct run *run)
{
    enum { SURPRISE_BYTES = 32 * 1024, GROUP_BYTES = 256 * 1024, FEW = 4 };
    const enum lend_state state = lend_next(run->lent.scratch);
    if ((state != LEND_ROUND && state != LEND_DONE) || !run_announces_effects(run)) {
        return false;
    }
    const struct lend_weight weight = lend_weigh(run->lent.scratch);
    const uint32_t runs = run->lent.group.members_count + 1;
    const uint64_t bytes = weight.sent_bytes / runs;
    const bool is_surprise =
        bytes > 2 * run->lent.expected_bytes + SURPRISE_BYTES && run_tries(run)->heavy_bytes == 0;
    /* A smaller group would not change less of the values that its members have in common. */
    const bool has_own_stubs = weight.stubs_count > max_u64(FEW, runs / 2);
    if (is_surprise || state == LEND_DONE) {
        run_note_effects(run, bytes);
    }
    const uint64_t run_bytes = 1 + bytes + (has_own_stubs ? weight.stub_bytes / runs : 0);
    const uint32_t group_max = (uint32_t)max_u64(FEW / 2, GROUP_BYTES / run_bytes);
    const bool splits = runs > 2 * group_max;
    if (!splits && !is_surprise) {
        return false;
    }
    for (const struct run *each = run; each != NULL; each = run_group_next(run, each)) {
        run_tries(each)->group_max = splits ? group_max : run_tries(each)->group_max;
        forward_restart_timeout(each->session->forwarding, replica_now_ms(run->replica));
    }
    if (splits) {
        forget_tries(run);
    } else {
        run_tries(run)->heavy_bytes = bytes;
        run_lend_discard_pass(run);
    }
    return true;
}

enum run_progress run_lend_advance(struct run *run)
{
    if (run->lent.scratch == NULL && !begin_scratch(run)) {
        return fail(run,
                    "ERR A shard has sent malformed values. Nothing was changed: report this bug");
    }
    if (lend_is_restricted(run->lent.scratch) && avoids_restriction(run)) {
        return RUN_BEGINS_AGAIN;
    }
    while (lend_next(run->lent.scratch) == LEND_PASS) {
        run_lend_pass(run);
    }
    if (exceeds_announcement(run)) {
        return RUN_BEGINS_AGAIN;
    }
    switch (lend_next(run->lent.scratch)) {
    case LEND_ROUND:
        return ask_for_round(run);
    case LEND_WIDER: /* the command queues for its locks again, so request-timeout restarts */
        if (has_several(run)) {
            run_lend_separate(run);
            return RUN_BEGINS_AGAIN;
        }
        run_lend_note_width(run);
        forward_restart_timeout(run->session->forwarding, replica_now_ms(run->replica));
        run_lend_note_restart(run, CALL_DONE);
        return RUN_BEGINS_AGAIN;
    case LEND_SEARCH:
        return ask_for_search(run);
    case LEND_REFUSED:
        if (lend_is_too_heavy(run->lent.scratch)) {
            exclude_heavy(run);
            return RUN_BEGINS_AGAIN;
        }
        if (run_waits_for_rounds(run) || waits_for_memory(run)) {
            run_lend_discard_pass(run);
            return RUN_BEGINS_AGAIN;
        }
        return fail(run, lend_refusal(run->lent.scratch));
    case LEND_PASS:
    case LEND_DONE:
        break;
    }
    if (!run->is_exec && forward_item_at(run->session->forwarding, 0)->is_own) {
        list_keys(run);
        return RUN_IS_READY;
    }
    return take_result(run);
}

void run_lend_end(struct run *run)
{
    run_group_end(run);
    lend_release_charge(run->replica, run->lent.charge);
    lend_end(run->lent.scratch);
}
