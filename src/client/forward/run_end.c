/* run_end.c -- the answers of the shards become the outcomes of a run's commands. */
#include "client/forward/forward_internal.h"

#include <stdio.h>

#include "base/min_max.h"
#include "client/forward/run_lend.h"
#include "client/forward/run_pop.h"
#include "client/transaction.h"
#include "replica/quarantine/skips.h"
#include "wire/reply_reader.h"

#define ERROR_UNKNOWN                                                                              \
    "UNKNOWN The outcome of this write is not known: it was sent to its shard and not confirmed "  \
    "in time. Read before you write again"
#define ERROR_NO_REPLY                                                                             \
    "UNKNOWN This write has been committed, but a shard has not sent its reply in time, or has "   \
    "not kept it. Do not send it again"

static struct forwarding *forwarding_of(const struct run *run)
{
    return run->session->forwarding;
}

/* As on one shard, a reply that is too large closes the connection. */
static void note_missing_reply(const struct run *run, size_t at)
{
    const struct forward_item *item = forward_item_at(forwarding_of(run), at);
    run->session->reply.is_cut |= run->reported.is_cut && !item->waiter.is_silent && !item->is_own;
}

static void end_item(const struct run *run, size_t at, enum request_state state, size_t reply_at,
                     const struct share *share)
{
    struct forwarding *forwarding = forwarding_of(run);
    struct forward_item *item = forward_item_at(forwarding, at);
    const struct call_answer *answer = share == NULL ? NULL : share->answer;
    forward_item_end(forwarding, at, state, reply_at);
    if (run->reported.is_cut &&
        reply_is_error(slice_of(buf_slice(&forwarding->replies).bytes + reply_at, item->reply_size),
                       CALL_ERROR_CUT)) {
        note_missing_reply(run, at);
    }
    item->token = run->token;
    item->map_changes = run->map_changes;
    item->shard = SHARD_NONE;
    if (answer != NULL && run->form == RUN_DIRECT) {
        item->token = run->is_pipeline ? answer->token : run->token;
        /* The remainder is spread over the commands. Otherwise, commands that take less than a
         * microsecond would add up to 0. */
        const uint64_t count = max_u64(share->count, 1);
        item->took_us = (answer->took_us + at % count) / count;
        item->shard = share->shard;
        item->index = run_shown_index(run, answer);
    } else if (at == 0 && forwarding->tries.since_us != 0) { /* the slow log shows the waiting */
        item->took_us = executor_clock_us(run->session->executor) - forwarding->tries.since_us;
        item->spread = (struct slow_spread){run->shares_count, forwarding->tries.count,
                                            forwarding->tries.restarts,
                                            run->claims_all && run->form == RUN_LOCKED};
    }
}

/* A read has no effect, whatever became of its call. */
static void end_unknown(const struct run *run, size_t at, const char *error)
{
    struct forwarding *forwarding = forwarding_of(run);
    note_missing_reply(run, at);
    if (forward_item_at(forwarding, at)->command->class == COMMAND_CLASS_READ) {
        forward_item_fail(forwarding, at, REQUEST_NOT_RUN,
                          "CLUSTERDOWN a shard has not answered within request-timeout. Try again");
    } else {
        forward_item_fail(forwarding, at, REQUEST_UNKNOWN, error);
    }
}

static void refuse_item(const struct run *run, size_t at, struct slice error)
{
    struct forwarding *forwarding = forwarding_of(run);
    size_t reply_at = buf_size(&forwarding->replies);
    if (forward_item_at(forwarding, at)->command->id == COMMAND_EXEC &&
        !reply_is_error(error, SKIPS_ERROR)) {
        buf_append_slice(&forwarding->replies, SLICE_LITERAL(FORWARD_ABORT_PREFIX));
        error = slice_of(error.bytes + 1, error.size - 1);
    }
    buf_append_slice(&forwarding->replies, error);
    forward_item_end(forwarding, at, REQUEST_REFUSED, reply_at);
}

/* A shard has refused the run, for example for lack of memory. That certainly holds for each of its
 * commands that asks as much of it as all its share does. */
static void end_refused(struct run *run, const struct call_answer *answer, uint32_t shard)
{
    const uint32_t admitted = COMMAND_FLAG_WRITE | COMMAND_FLAG_DENYOOM;
    const struct share *share = run_share(run, shard);
    struct forwarding *forwarding = forwarding_of(run);
    const uint32_t done_count = forwarding->done_count;
    if (run->items_count == 1) {
        refuse_item(run, 0, answer->replies);
        return;
    }
    for (uint32_t i = 0; i < run_steps_count(run); i = run_item_end(run, i)) {
        const struct step *step = run_step_at(run, i);
        const struct forward_item *item = forward_item_at(forwarding, step->item);
        const bool is_here = !step->opens_exec && step->merge != MERGE_LOCAL &&
                             step->tape_size == 1 &&
                             run->shares[run->tape.bytes[step->tape_at]] == share;
        if (is_here && item->state == REQUEST_PENDING &&
            (item->waiter.flags & admitted) == (share->command_flags & admitted)) {
            refuse_item(run, step->item, answer->replies);
        } else if (is_here) {
            break; /* it may free the memory that later ones need */
        }
    }
    forwarding->tries.is_alone |= forwarding->done_count == done_count;
    if (run_is_lent(run)) {
        forwarding->lent_limit = 0;
    }
    run_refuse(run, CALL_REFUSED, shard);
}

static bool is_in_doubt(const struct run *run, const struct call_answer *answer)
{
    return !run->is_read && (answer->outcome == CALL_UNKNOWN || answer->outcome == CALL_LOST);
}

static void refuse_run(struct run *run, const struct call_answer *answer, uint32_t shard)
{
    run->reported.is_over_budget = answer->is_over_budget;
    run->reported.met = (struct met_lock){answer->met, answer->slot, answer->owner};
    if (answer->outcome == CALL_REFUSED) {
        end_refused(run, answer, shard);
    } else if (answer->outcome == CALL_LATER && answer->met == CALL_MET_LINKS) {
        enum { LINKS_MS = 5000 }; /* The next commands probably use the same series. */
        forwarding_of(run)->links_until_ms = replica_now_ms(run->replica) + LINKS_MS;
        run_refuse(run, CALL_REFUSED, shard);
    } else if (answer->outcome != CALL_DONE) {
        run_refuse(run, answer->outcome, shard);
    } else if (!run->reported
                    .is_cut) { /* a piece of the replies is lost, and nothing has been written */
        run_refuse(run, CALL_LOST, shard);
    } else if (run->items_count > 1) {
        forwarding_of(run)->tries.is_alone = true; /* another command may have the large reply */
        run_refuse(run, CALL_REFUSED, shard);
    } else {
        note_missing_reply(run, 0);
        forward_item_fail(forwarding_of(run), 0, REQUEST_REFUSED, CALL_ERROR_CUT);
    }
}

void run_end_by(struct run *run, const struct call_answer *answer, uint32_t shard)
{
    run_enter(run, PHASE_OVER);
    if (answer->outcome == CALL_REPEATED) {
        buf_append_slice(run_begin_reply(run).out, answer->replies);
        run->token = answer->token;
        run_end_item(run, REQUEST_REPEATED);
    } else if (is_in_doubt(run, answer) && run->is_pipeline) {
        for (uint32_t i = 0; i < run_steps_count(run); i = run_item_end(run, i)) {
            end_unknown(run, run_step_at(run, i)->item, ERROR_UNKNOWN);
        }
    } else if (is_in_doubt(run, answer)) {
        end_unknown(run, 0, ERROR_UNKNOWN);
    } else if (answer->outcome == CALL_DONE && run->form == RUN_DIRECT && !run->is_read) {
        end_unknown(run, 0, ERROR_NO_REPLY);
    } else {
        refuse_run(run, answer, shard);
    }
}

/* For the next command of a share, whose reply is missing. A share that has stopped has at least
 * the beginning of each reply, because only the last one can be large. */
static bool has_committed(const struct run *run, const struct share *share)
{
    if (run->may_stop && share->answer->is_over_budget && share->replies.size == 0) {
        return false;
    }
    return !run->is_read && (run->form == RUN_LOCKED || share->answer->outcome == CALL_DONE ||
                             (run->form == RUN_SHARED && !run->may_stop));
}

/* Whether all replies of a share have come, and were taken. */
static bool is_used_up(const struct share *share)
{
    return share->replies.size == 0 && (share->answer->whole_size == 0 || share->large.is_whole);
}

/* Ends the item whose steps begin at that position. Returns the share that lacks one of its
 * replies instead, or NULL. */
static struct share *end_by_replies(struct run *run, uint32_t position, uint32_t end)
{
    struct forwarding *forwarding = forwarding_of(run);
    struct reply reply = {.out = &forwarding->replies, .protocol = run->session->reply.protocol};
    const struct step *first = run_step_at(run, position);
    const size_t reply_at = buf_size(&forwarding->replies);
    bool is_whole = true;
    run->lacking = NULL;
    if (first->opens_exec && first->tape_size == 1) { /* its only shard may refuse a transaction */
        struct slice *replies = &run->shares[run->tape.bytes[first->tape_at]]->replies;
        struct slice rest = *replies;
        const struct slice error =
            reply_is_error(rest, "EXECABORT") ? reply_take_whole(&rest) : slice_of(NULL, 0);
        if (error.size > 0) {
            buf_append_slice(reply.out, error);
            *replies = rest;
            position = end;
        }
    }
    for (; position < end; position++) {
        is_whole &= run_merge(run, run_step_at(run, position), &reply);
    }
    if (!is_whole) {
        buf_truncate(&forwarding->replies, reply_at);
        return run->lacking;
    }
    const bool has_share = first->merge != MERGE_LOCAL && first->tape_size > 0;
    end_item(run, first->item, REQUEST_RAN, reply_at,
             run->shares[has_share ? run->tape.bytes[first->tape_at] : 0]);
    return NULL;
}

void run_end_pipeline(struct run *run)
{
    const struct share *refusing = NULL;
    bool is_noted[LIMIT_SHARDS] = {false};
    run_enter(run, PHASE_OVER);
    for (uint32_t i = 0, end = 0; i < run_steps_count(run); i = end) {
        const size_t item = run_step_at(run, i)->item;
        end = run_item_end(run, i);
        struct share *share = end_by_replies(run, i, end);
        if (share == NULL) {
            continue;
        }
        if (share->answer->has_escaped && is_used_up(share)) {
            if (!is_noted[share->shard]) { /* the later ones have not run */
                is_noted[share->shard] = true;
                run_note_escape(run, item);
            }
        } else if (has_committed(run, share)) {
            share->replies = slice_of(NULL, 0);
            end_unknown(run, item, ERROR_NO_REPLY);
        } else if (is_in_doubt(run, share->answer)) {
            end_unknown(run, item, ERROR_UNKNOWN);
        } else { /* it stays queued, and is refused only if it is the oldest */
            refusing = i == 0 ? share : refusing;
            if (run->form != RUN_DIRECT) { /* the later reads must not overtake it */
                break;
            }
        }
    }
    if (refusing != NULL) {
        refuse_run(run, refusing->answer, refusing->shard);
    }
}

bool run_make_reply(struct run *run)
{
    struct reply reply = run_begin_reply(run);
    if (run->is_exec) {
        const struct call_answer *home = run->shares_count == 0 ? NULL : run->shares[0]->answer;
        if (home != NULL && !run->is_read && reply_is_error(home->replies, "EXECABORT")) {
            buf_append_slice(reply.out, home->replies); /* no other shard had a command */
            return true;
        }
        reply_array(&reply, run_steps_count(run));
    }
    for (uint32_t i = 0; i < run_steps_count(run); i++) {
        reply.protocol = run_step_at(run, i)->protocol;
        if (!run_merge(run, run_step_at(run, i), &reply)) {
            run_enter(run, PHASE_OVER);
            end_unknown(run, 0, ERROR_NO_REPLY);
            return false;
        }
    }
    return true;
}

static void keep_watches(struct run *run)
{
    struct transaction *transaction = run->session->transaction;
    bool is_own = forward_item_at(forwarding_of(run), 0)->is_own;
    struct buf *out = is_own ? &run->reply : &transaction->shard_watches;
    for (uint32_t i = 0; i < run->shares_count; i++) {
        const struct share *share = run->shares[i];
        bytes_put_varint(out, share->shard);
        bytes_put_varint(out, calls_replacement(share->first));
        bytes_put_slice(out, buf_slice(&share->claims));
        bytes_put_slice(out, share->answer->watches);
        transaction->watches_count +=
            is_own ? 0 : (uint32_t)(buf_size(&share->claims) / CLAIM_BYTES);
    }
}

void run_end_item(struct run *run, enum request_state state)
{
    struct forwarding *forwarding = forwarding_of(run);
    run_enter(run, PHASE_OVER);
    if (run->row->rejects_reply != NULL && run->row->rejects_reply(run)) {
        return;
    }
    if (run_is_pop(run)) {
        run_pop_note_reply(run);
    }
    if (forward_item_at(forwarding, 0)->command->id == COMMAND_WATCH) {
        keep_watches(run);
    }
    size_t reply_at = buf_size(&forwarding->replies);
    if (reply_at == 0 && buf_size(&run->reply) > FORWARD_KEEP_BYTES) {
        buf_deinit(&forwarding->replies);
        forwarding->replies = run->reply;
        buf_init(&run->reply);
    } else {
        buf_append_slice(&forwarding->replies, buf_slice(&run->reply));
    }
    end_item(run, 0, state, reply_at, run->shares_count == 1 ? run->shares[0] : NULL);
}
