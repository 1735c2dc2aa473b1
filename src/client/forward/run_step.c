/* run_step.c -- the rounds of a lent command: further keys, trials and pieces (run_lend.h). */
#include "client/forward/run_lend.h"

#include "base/assert.h"

/* The rounds of a large script can outlast request-timeout. During this many tries, each round
 * restarts the timeout, so that the script can retry if it loses its locks. Later tries do not
 * restart it, which bounds the total time. */
enum { EXCUSED_TRIES = 4 };

/* From now on, the keys and claims of a share are those that the round adds. */
static void want_keys(struct run *run)
{
    struct bytes_reader reader = bytes_reader_of(run_lend_note_keys(run));
    for (uint32_t i = 0; i < run->shares_count; i++) {
        buf_clear(&run->shares[i]->keys);
        buf_clear(&run->shares[i]->claims);
    }
    for (struct call_key key; call_key_next(&reader, &key);) {
        run_lend_key(run, &key)->command_flags |= run->lent.command_flags;
    }
}

static void send_step(struct run *run, struct share *share)
{
    const struct lend_question question =
        lend_ask(run->lent.scratch, share->shard, &share->effects);
    const bool is_whole = run->claims_all || (share->flags & CALL_CLAIMS_ALL) != 0;
    const bool adds_keys = buf_size(&share->keys) > 0 && !is_whole;
    const bool is_logged = question.is_logged || adds_keys;
    /* A round may have only guessed keys that were all rejected. It still needs one answer. */
    const bool is_only_call = run->awaited == 0 && share == run->shares[run->shares_count - 1];
    share->is_stepping = is_only_call || buf_size(&share->keys) + buf_size(&share->effects) > 0;
    if (share->is_stepping) {
        const struct call call = {
            .kind = is_logged ? CALL_STEP : CALL_READ,
            .flags = (run_call(run, share, CALL_STEP).flags & (CALL_NO_TOUCH | CALL_IS_BOUNDED)) |
                     CALL_HOLDS_LOCK | CALL_HAS_CLOCK | run->lent.call_flags,
            .lock = calls_number(share->first),
            .token = question.hidden_count,
            .command_flags = question.needs_room ? COMMAND_FLAG_DENYOOM : 0,
            .request = is_logged && (adds_keys || question.hidden_count > 0),
            .claims = buf_slice(&share->claims),
            .keys = buf_slice(&share->keys),
            .effects = buf_slice(&share->effects)};
        share->extensions += (uint32_t)call.request;
        share->call = run_send(run, share->shard, &call);
    }
    buf_clear(&share->effects);
}

/* Without a lock, the shard refuses the trial unless the keys are as it has lent them. */
static void send_read(struct run *run, struct share *share)
{
    (void)lend_ask(run->lent.scratch, share->shard, &share->effects);
    share->is_stepping = buf_size(&share->effects) > 0;
    if (share->is_stepping) {
        const struct call call = {
            .kind = CALL_READ,
            .flags = (run_call(run, share, CALL_READ).flags & (CALL_NO_TOUCH | CALL_IS_BOUNDED)) |
                     CALL_CHECKS_INDEX,
            .token = share->answer->index,
            .claims = buf_slice(&share->claims),
            .keys = buf_slice(&share->keys),
            .effects = buf_slice(&share->effects)};
        share->call = run_send(run, share->shard, &call);
    }
    buf_clear(&share->effects);
}

void run_step_send(struct run *run)
{
    run_enter(run, PHASE_STEP);
    run->session->executor->forwarder->figures.script_rounds++;
    run_allow_time(run, 2);
    if (run->form == RUN_LOCKED) {
        want_keys(run);
    }
    for (uint32_t i = 0; i < run->shares_count; i++) {
        if (run->shares[i]->first == NULL && !run_can_use(run, run->shares[i]->shard)) {
            run_lend_note_restart(run, CALL_UNSENT);
            if (run_has_members(run)) {
                run_lend_separate(run);
            }
            run_unlock_all(run);
            run_enter(run, PHASE_OVER); /* the next plan has that shard, and waits for it */
            return;
        }
    }
    if (list_is_empty(&run->link)) {
        list_push_back(&run->session->executor->forwarder->stepping_runs, &run->link);
    }
    for (uint32_t i = 0; i < run->shares_count; i++) {
        struct share *share = run->shares[i];
        if (share->first != NULL) {
            (run->form == RUN_LOCKED ? send_step : send_read)(run, share);
        } else {
            share->is_stepping = true;
            run_lock(run, share);
        }
    }
    ASSERT(run->awaited > 0);
}

static bool take_answer(struct run *run, struct share *share)
{
    const struct call_answer *answer =
        calls_answer(share->call == NULL ? share->first : share->call);
    return run_take_replies(run, share, answer) &&
           (buf_size(&share->keys) == 0 || run->form != RUN_LOCKED || run_lend_take(run, share)) &&
           (share->call == NULL || lend_hear(run->lent.scratch, share->shard, share->replies));
}

const struct share *run_step_take(struct run *run)
{
    for (uint32_t i = 0; i < run->shares_count; i++) {
        struct share *share = run->shares[i];
        if (!share->is_stepping) {
            continue;
        }
        if (!take_answer(run, share)) {
            run_lend_note_restart(run, share->answer->outcome);
            return share;
        }
        run->session->forwarding->fetched_bytes -= share->large.bytes.capacity;
        large_replies_clear(&share->large);
        calls_close(share->call);
        share->call = NULL;
        share->answer = calls_answer(share->first);
        share->replies = slice_of(NULL, 0);
        share->is_stepping = false;
    }
    lend_end_round(run->lent.scratch);
    if (run_tries(run)->count <= EXCUSED_TRIES) {
        forward_restart_timeout(run->session->forwarding, replica_now_ms(run->replica));
    }
    return NULL;
}
