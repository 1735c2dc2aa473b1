/* run_drive.c -- the calls of a run, phase by phase.
 *
 *     RUN_DIRECT      DIRECT
 *     RUN_VALIDATED   READ, below feature level 5 RECHECK, and for a lent command any STEP
 *     RUN_LOCKED      PROBE if it locks whole shards, LOCK, for a lent command any number of STEP,
 * then DECIDE, FINISH RUN_SHARED      forward_joint.h
 *
 * SEARCH and MERGE are a run by themselves, or lie between two passes of a lent script.
 *
 * This node holds nothing that recovery needs. It unlocks only when it knows that the decision has
 * not committed and never will. Otherwise it closes its calls, and the shards' leaders take over.
 */
#include "client/forward/forward_internal.h"

#include "base/assert.h"
#include "base/min_max.h"
#include "client/forward/forward_joint.h"
#include "client/forward/run_clock.h"
#include "client/forward/run_commit.h"
#include "client/forward/run_lend.h"
#include "client/forward/run_search.h"
#include "command/series/label_merge.h"
#include "wire/reply_reader.h"

static enum run_progress advance(struct run *run)
{
    if (!forward_window_admits_pass(run)) {
        return RUN_BEGINS_AGAIN;
    }
    return run->row->advance == NULL ? RUN_IS_READY : run->row->advance(run);
}

/* ---- Endings ---- */

/* The command changes nothing, and its reply is known. */
static void conclude(struct run *run)
{
    if (!run->has_number) {
        run_end_item(run, REQUEST_RAN);
        return;
    }
    struct share *share = run_number_share(run);
    struct call call = run_call(run, share, CALL_RUN);
    call.claims = slice_of(buf_slice(&share->claims).bytes,
                           (size_t)min_u64(buf_size(&share->claims), CLAIM_BYTES));
    run_add_number(run, &call);
    calls_close(run->decision);
    run->decision = run_send(run, share->shard, &call);
    run_enter(run, PHASE_RECORD);
}

static void fail(struct run *run, const struct call_answer *answer, uint32_t shard)
{
    const bool is_in_doubt = run->phase == PHASE_DECIDE &&
                             (answer->outcome == CALL_UNKNOWN || answer->outcome == CALL_LOST);
    if (answer->outcome == CALL_CHANGED && run->phase != PHASE_RECHECK) {
        struct reply reply = run_begin_reply(run);
        reply_null_array(&reply);
        conclude(run);
    } else if (!is_in_doubt && run->row->recovers != NULL && run->row->recovers(run, answer)) {
        run_enter(run, PHASE_OVER);
    } else if (answer->outcome == CALL_TOO_LARGE) {
        struct reply reply = run_begin_reply(run);
        reply_error(&reply, ERROR_LENT_TOO_LARGE);
        conclude(run);
    } else {
        run_end_by(run, answer, shard);
    }
}

/* Grouping many samples takes long, so the merge continues in later turns. */
static void merge_labels(struct run *run)
{
    enum { TURN_US = 2000 };
    const uint64_t end_us = executor_clock_us(run->session->executor) + TURN_US;
    struct reply reply = {.out = &run->reply, .protocol = run_step_at(run, 0)->protocol};
    const size_t bytes_max = run->session->reply.bytes_max;
    while (label_merge_step(run->label_merge, &reply) > 0) {
        if (bytes_max != 0 && buf_size(&run->reply) > bytes_max) {
            buf_clear(&run->reply);
            reply_error(&reply, CALL_ERROR_CUT);
            run->reported.is_cut = true;
            break;
        }
        if (executor_clock_us(run->session->executor) >= end_us) {
            return;
        }
    }
    run_end_item(run, REQUEST_RAN);
}

/* All shares have run. */
static void complete(struct run *run)
{
    if (run->is_pipeline) {
        run_end_pipeline(run);
        return;
    }
    if (run->reported.has_escaped) {
        run_enter(run, PHASE_OVER);
        run_note_escape(run, 0);
        return;
    }
    bool was_known = run->has_reply;
    if (!was_known && !run_make_reply(run)) {
        return;
    }
    if (run->label_merge != NULL) {
        run_enter(run, PHASE_MERGE);
        merge_labels(run);
        return;
    }
    if (run->has_number && !was_known) {
        struct call call = {.kind = CALL_KEEP};
        run_add_number(run, &call);
        if (call.reply.size > 0) {
            run_allow_time(run, 4);
            run->keeping = run_send(run, run_number_share(run)->shard, &call);
            run_enter(run, PHASE_KEEP);
            return;
        }
    }
    run_end_item(run, REQUEST_RAN);
}

static bool cover_all_slots(const struct run *run)
{
    struct slot_set all = {{0}};
    for (uint32_t i = 0; i < run->shares_count; i++) {
        struct slot_set slots;
        struct bytes_reader reader = bytes_reader_of(run->shares[i]->answer->slots);
        slot_set_decode(&reader, &slots);
        if (reader.bad || slot_set_overlaps(&all, &slots)) {
            return false;
        }
        slot_set_add(&all, &slots);
    }
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        if ((run->session->skipped_shards >> shard & 1) != 0) { /* its slots need no answer */
            struct slot_set slots;
            shards_slots_of(run->replica, shard, &slots);
            slot_set_add(&all, &slots);
        }
    }
    return slot_set_count(&all) == HASH_SLOTS;
}

/* Takes the answers to the first calls. Returns the share of one that has not succeeded. */
static const struct share *take_first_answers(struct run *run)
{
    const struct share *failed = NULL;
    for (uint32_t i = 0; i < run->shares_count; i++) {
        struct share *share = run->shares[i];
        const struct call_answer *answer = calls_answer(share->first);
        if (answer == NULL) {
            continue;
        }
        if (!run_take_replies(run, share, answer) &&
            (failed == NULL || answer->outcome == CALL_CHANGED)) {
            failed = share;
        }
    }
    return failed;
}

static bool has_missed_slots(struct run *run)
{
    if (!run->claims_all || cover_all_slots(run)) {
        return false;
    }
    run_refuse(run, CALL_MOVED, SHARD_FIRST);
    run_enter(run, PHASE_OVER);
    return true;
}

/* ---- Without locks ---- */

static void start_unlocked(struct run *run)
{
    run_enter(run, run->form == RUN_DIRECT ? PHASE_DIRECT : PHASE_READ);
    for (uint32_t i = 0; i < run->shares_count; i++) {
        struct share *share = run->shares[i];
        struct call call = run_first_call(run, share, run->is_read ? CALL_READ : CALL_RUN);
        if (run_rechecks(run)) {
            call.flags |= CALL_WATCHES_KEYS;
        } else if (run->form == RUN_VALIDATED) { /* no answer can arrive within this loop */
            call.flags |= CALL_CHECKS_INDEX;
            call.token = calls_known_index(run->replica, share->shard);
        }
        run_add_number(run, &call);
        share->first = run_send(run, share->shard, &call);
        if (run->form == RUN_DIRECT) { /* The call has its own copy, and may wait for seconds. */
            buf_clear_and_shrink(&share->commands, FORWARD_KEEP_BYTES);
        }
    }
}

static void recheck(struct run *run)
{
    run_enter(run, PHASE_RECHECK);
    run_allow_time(run, 4);
    for (uint32_t i = 0; i < run->shares_count; i++) {
        struct share *share = run->shares[i];
        buf_append_slice(&share->watches, share->answer->watches);
        share->call = run_send(run, share->shard,
                               &(struct call){.kind = CALL_READ,
                                              .claims = buf_slice(&share->claims),
                                              .watches = buf_slice(&share->watches)});
    }
}

static void use_values(struct run *run)
{
    const enum run_progress progress = advance(run);
    if (progress == RUN_IS_READY) {
        complete(run);
    } else if (progress == RUN_NEEDS_SEARCH) {
        run_search_send(run);
    } else if (progress == RUN_NEEDS_ROUND) {
        run_step_send(run);
    } else {
        run_enter(run, PHASE_OVER);
    }
}

static void after_unlocked_steps(struct run *run)
{
    const struct share *failed = run_step_take(run);
    if (failed != NULL) {
        fail(run, failed->answer, failed->shard);
    } else {
        use_values(run);
    }
}

/* The values that were read have all held at one instant. */
static void use_reads(struct run *run)
{
    run->session->executor->forwarder->figures.validated_reads++;
    use_values(run);
}

static void after_unlocked(struct run *run)
{
    const struct share *failed = take_first_answers(run);
    if (run->is_pipeline && run->form == RUN_DIRECT) {
        run_end_pipeline(run);
    } else if (failed != NULL) {
        fail(run, failed->answer, failed->shard);
    } else if (run_rechecks(run)) {
        recheck(run);
    } else if (run->form == RUN_VALIDATED) {
        use_reads(run);
    } else if (!has_missed_slots(run)) {
        complete(run);
    }
}

/* Takes the answers to the shares' second calls. False: one has failed, and so has the run. */
static bool are_confirmed(struct run *run)
{
    for (uint32_t i = 0; i < run->shares_count; i++) {
        const struct open_call *open = run->shares[i]->call;
        if (open != NULL && calls_answer(open)->outcome != CALL_DONE) {
            fail(run, calls_answer(open), run->shares[i]->shard);
            return false;
        }
    }
    return true;
}

/* ---- With locks ---- */

static void after_probes(struct run *run)
{
    for (uint32_t i = 0; i < run->shares_count; i++) {
        struct share *share = run->shares[i];
        const enum call_outcome outcome = calls_answer(share->call)->outcome;
        calls_close(share->call);
        share->call = NULL;
        if (outcome == CALL_UNSENT || outcome == CALL_UNKNOWN) {
            fail(run, &(struct call_answer){.outcome = CALL_UNSENT}, share->shard);
            return;
        }
    }
    run_allow_time(run, 4);
    run_commit_lock(run);
}

/* Otherwise the locks name another origin, or another home. */
static bool may_decide(const struct run *run)
{
    const struct call_origin origin = calls_origin(run->replica);
    return call_origin_equals(&origin, &run->origin) &&
           !calls_is_shard_gone(run->replica, run->decision);
}

static void unlock_and_fail(struct run *run, struct call_answer answer, uint32_t shard)
{
    run_unlock_all(run);
    fail(run, &answer, shard);
}

/* False: the run has ended instead. */
static bool keeps_locks(struct run *run, const struct share *failed)
{
    if (failed != NULL) {
        const bool was_queued = run->queues && run->phase == PHASE_LOCK;
        unlock_and_fail(run,
                        run_as_refusal(run->replica, failed->answer, failed->shard, was_queued),
                        failed->shard);
        return false;
    }
    for (uint32_t i = 0; i < run->shares_count; i++) {
        if (calls_has_shard_failed(run->replica, run->shares[i]->shard)) {
            unlock_and_fail(run, (struct call_answer){.outcome = CALL_UNSENT},
                            run->shares[i]->shard);
            return false;
        }
    }
    if (!may_decide(run)) {
        unlock_and_fail(run, (struct call_answer){.outcome = CALL_ABORTED}, run->shares[0]->shard);
        return false;
    }
    return true;
}

/* A decision that times out has an unknown outcome. Its deadline is therefore extended towards a
 * full request-timeout from now, by at most a quarter of grace_ms. */
static void allow_time_to_decide(struct run *run)
{
    const uint64_t now_ms = replica_now_ms(run->replica);
    const uint64_t full_ms = now_ms + replica_options(run->replica)->request_timeout_ms;
    const uint64_t latest_ms = max_u64(run->deadline_ms, now_ms) + run->grace_ms / 4;
    run->deadline_ms = max_u64(run->deadline_ms, min_u64(full_ms, latest_ms));
}

/* All that was asked for is locked. */
static void use_locks(struct run *run)
{
    const enum run_progress progress = advance(run);
    if (progress == RUN_BEGINS_AGAIN || !forward_window_admits_effects(run)) {
        run_unlock_all(run);
        run_enter(run, PHASE_OVER);
    } else if (progress == RUN_NEEDS_SEARCH) {
        run_search_send(run);
    } else if (keeps_locks(run, NULL) && progress == RUN_IS_READY) { /* a pass may have paused */
        allow_time_to_decide(run);
        run_commit_decide(run);
    } else if (run->phase != PHASE_OVER) {
        run_step_send(run);
    }
}

static void after_locks(struct run *run)
{
    if (!keeps_locks(run, take_first_answers(run)) ||
        (run->locks_in_order && run_commit_lock_next(run))) {
        return;
    }
    if (has_missed_slots(run)) {
        run_unlock_all(run);
    } else if (!run_clock_renew(run)) {
        use_locks(run);
    }
}

static void after_steps(struct run *run)
{
    const bool is_current = run_clock_survives_round(run);
    const struct share *failed = run_step_take(run);
    if (failed == NULL && !is_current) {
        run_lend_note_restart(run, CALL_DONE);
        run_unlock_all(run);
        run_enter(run, PHASE_OVER);
    } else if (keeps_locks(run, failed)) {
        use_locks(run);
    }
}

/* A shard without slots can be removed during a flush. It has no keys that a reply could miss. */
static bool has_left(const struct run *run, const struct share *share)
{
    struct slot_set slots;
    if (!run->claims_all || !calls_is_shard_gone(run->replica, share->first)) {
        return false;
    }
    struct bytes_reader reader = bytes_reader_of(calls_answer(share->first)->slots);
    slot_set_decode(&reader, &slots);
    return slot_set_count(&slots) == 0;
}

static void after_finish(struct run *run)
{
    bool has_participants = false;
    bool are_finished = true;
    (void)run_take_replies(run, run->shares[0], calls_answer(run->decision));
    for (uint32_t i = 1; i < run->shares_count; i++) {
        struct share *share = run->shares[i];
        if (share->call != NULL) {
            share->has_left = has_left(run, share);
            (void)run_take_replies(run, share, calls_answer(share->call));
            has_participants = true;
            are_finished &= share->has_left || share->answer->outcome == CALL_DONE;
        }
    }
    if (has_participants && are_finished) {
        calls_send_unheard(run->replica, run->shares[0]->shard,
                           &(struct call){.kind = CALL_FORGET,
                                          .subject = run->origin,
                                          .decision = calls_number(run->decision)},
                           true);
    }
    /* Later commands on any of its keys have at least the decision's token. */
    run->token = calls_answer(run->decision)->token;
    complete(run);
}

static void after_decision(struct run *run)
{
    const struct call_answer *answer = calls_answer(run->decision);
    if (answer->outcome != CALL_DONE) {
        if (answer->outcome != CALL_UNKNOWN && answer->outcome != CALL_LOST) {
            run_unlock_all(run);
        }
        const struct call_answer copy = *answer;
        fail(run, &copy, run->shares[0]->shard);
        return;
    }
    if (run->is_read && !are_confirmed(run)) {
        return;
    }
    if (run_is_sweep(run) && run->sweep.untried != 0 && reply_is_null(answer->replies)) {
        forward_restart_timeout(run->session->forwarding, replica_now_ms(run->replica));
        run->deadline_ms = max_u64(run->deadline_ms, run_deadline_ms(run));
        use_locks(run);
        return;
    }
    run->session->executor->forwarder->figures.transactions++;
    if (run->is_read) {
        complete(run);
        return;
    }
    run_commit_finish(run);
    if (!run_fetch(run)) {
        after_finish(run);
    }
}

/* ---- Frozen slots ---- */

bool run_check_frozen(struct run *run)
{
    const bool was_frozen = run_tries(run)->was_frozen;
    run_tries(run)->was_frozen = false;
    if (!was_frozen || run->is_read || run->claims_all || run->shares_count == 0 ||
        (run->form == RUN_DIRECT && run->shares_count > 1)) {
        return false;
    }
    run_tries(run)->has_left_window = true;
    run_enter(run, PHASE_FROZEN);
    for (uint32_t i = 0; i < run->shares_count; i++) {
        struct share *share = run->shares[i];
        share->call =
            run_send(run, share->shard,
                     &(struct call){.kind = CALL_READ, .claims = buf_slice(&share->claims)});
    }
    return true;
}

static void after_frozen(struct run *run)
{
    for (uint32_t i = 0; i < run->shares_count; i++) {
        const enum call_outcome outcome = calls_answer(run->shares[i]->call)->outcome;
        if (outcome != CALL_DONE && outcome != CALL_LOCKED) {
            run_refuse(run, outcome == CALL_UNKNOWN ? CALL_UNSENT : outcome, run->shares[i]->shard);
        }
    }
    run_enter(run, PHASE_OVER);
}

/* ---- Any run ---- */

void run_continue_search(struct run *run)
{
    if (run->label_merge != NULL) {
        merge_labels(run);
        return;
    }
    const enum search_progress progress = run_search_advance(run);
    if (progress == SEARCH_WAITS) {
        return;
    }
    if (progress == SEARCH_IS_DONE && run_is_lent(run)) {
        lend_end_search(run->lent.scratch);
        (run->form == RUN_LOCKED ? use_locks : use_values)(run);
        return;
    }
    if (run->form == RUN_LOCKED) {
        run_unlock_all(run);
    }
    run_enter(run, PHASE_OVER);
}

void run_start(struct run *run)
{
    ASSERT(run->session->forwarding->run == run && run->awaited == 0);
    for (uint32_t i = 0; i < run->shares_count; i++) {
        ASSERT(run->positions[run->shares[i]->shard] == i + 1);
    }
    if (run->has_reply) {
        conclude(run);
    } else if (run->form == RUN_LOCKED) {
        run_commit_start(run);
    } else {
        start_unlocked(run);
    }
}

void run_give_up(struct run *run)
{
    if (run->strategy == STRATEGY_JOINT && run->merged.joint != NULL && !run->is_read &&
        joint_is_in_doubt(run->merged.joint)) {
        run_end_by(run, &(struct call_answer){.outcome = CALL_UNKNOWN}, run->merged.home);
        return;
    }
    for (uint32_t i = 0; i < run->shares_count && !run->is_read; i++) {
        const struct share *share = run->shares[i];
        const struct open_call *open = run->phase == PHASE_DIRECT   ? share->first
                                       : run->phase == PHASE_DECIDE ? run->decision
                                       : run->phase == PHASE_FINISH ? share->call
                                                                    : NULL;
        const struct call_answer *answer = calls_answer(open);
        if (answer != NULL && answer->outcome == CALL_UNKNOWN) {
            run_end_by(run, answer, share->shard);
            return;
        }
    }
}

void run_note_answer(struct run *run)
{
    ASSERT(run->awaited > 0);
    run->awaited--;
    if (run->phase != PHASE_SEARCH && run_fetch(run)) {
        return;
    }
    switch (run->phase) {
    case PHASE_DIRECT:
    case PHASE_READ:
        after_unlocked(run);
        return;
    case PHASE_RECHECK:
        if (are_confirmed(run)) {
            use_reads(run);
        }
        return;
    case PHASE_PROBE:
        after_probes(run);
        return;
    case PHASE_FROZEN:
        after_frozen(run);
        return;
    case PHASE_LOCK:
        after_locks(run);
        return;
    case PHASE_STEP:
        (run->form == RUN_LOCKED ? after_steps : after_unlocked_steps)(run);
        return;
    case PHASE_DECIDE:
        after_decision(run);
        return;
    case PHASE_FINISH:
        after_finish(run);
        return;
    case PHASE_RECORD:
        if (calls_answer(run->decision)->outcome != CALL_DONE) {
            run_end_by(run, calls_answer(run->decision), run_number_share(run)->shard);
            return;
        }
        run->token = calls_answer(run->decision)->token;
        run_end_item(run, REQUEST_RAN);
        return;
    case PHASE_KEEP:
        run_end_item(run, REQUEST_RAN);
        return;
    case PHASE_SEARCH:
        run_continue_search(run);
        return;
    case PHASE_PLAN:
    case PHASE_GUEST:
    case PHASE_MERGE:
    case PHASE_SPREAD:
    case PHASE_JOINT:
    case PHASE_OVER:
        return;
    }
}
