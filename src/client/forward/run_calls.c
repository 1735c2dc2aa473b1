/* run_calls.c -- makes and sends the calls of a run, and takes their answers. */
#include "client/forward/forward_internal.h"

#include "base/min_max.h"
#include "client/forward/forward_events.h"
#include "client/forward/run_clock.h"
#include "command/admin/retry_store.h"
#include "replica/apply/retries.h"
#include "replica/resources/cold_limit.h"
#include "wire/reply_reader.h"

/* A lock that need not wait is given up after this time, so that the others are not held long. So
 * is a read that may not need its shard. */
enum { LOCK_MS = 1000 };

static struct forward_item *head_of(const struct run *run)
{
    return forward_item_at(run->session->forwarding, 0);
}

/* ---- Calls ---- */

struct call run_call(const struct run *run, const struct share *share, enum call_kind kind)
{
    const struct session *session = run->session;
    uint32_t flags = share->flags | (session->reply.protocol == REPLY_RESP3 ? CALL_RESP3 : 0) |
                     (head_of(run)->is_no_touch ? CALL_NO_TOUCH : 0) |
                     (run->is_unmetered ? CALL_IS_UNMETERED : 0) | CALL_WANTS_TRACE;
    if ((share->flags & CALL_HAS_SCRIPT) != 0 && run_traces_arguments(run)) {
        flags |= CALL_TRACES_ARGUMENTS;
    }
    flags |= run_traces_misses(run) ? CALL_TRACES_MISSES : 0;
    flags |= CALL_IS_BOUNDED | (run->may_stop ? CALL_MAY_STOP : 0);
    return (struct call){.kind = kind,
                         .flags = flags,
                         .reply_bytes_max = session->reply.bytes_max,
                         .client = forward_changer_of(session)};
}

struct call run_first_call(const struct run *run, const struct share *share, enum call_kind kind)
{
    const uint32_t admitted = COMMAND_FLAG_WRITE | COMMAND_FLAG_DENYOOM;
    struct call call = run_call(run, share, kind);
    call.flags |=
        (run->claims_all ? CALL_CLAIMS_ALL : 0) | (run_is_lent(run) ? run->lent.call_flags : 0);
    /* The shard may know of a password that this node has yet to hear of
     * (replica/settings/access.h). */
    bool needs_current = run->checks_users || head_of(run)->is_unconfirmed;
    call.definitions = needs_current ? run->definitions.version + 1 : 0;
    call.command_flags =
        share->command_flags & (CALL_ASSUMES_NO_LINKS | (run->is_read ? 0 : admitted));
    /* Shared locks reserve no memory at their grant, so even a single write must be small if it
     * could run without them. */
    const bool must_be_small =
        run->form == RUN_SHARED && !run->is_read && (share->can_amplify || run->shares_count == 1);
    bool is_weighed =
        (run->items_count > 1 || must_be_small) && !run->may_stop && !run_is_lent(run);
    call.flags |= is_weighed ? CALL_IS_WEIGHED : 0;
    call.token = (share->flags & CALL_FOLLOWS_LOCKS) != 0 ? run_tries(run)->source.index : 0;
    call.claims = buf_slice(&share->claims);
    call.watches = buf_slice(&share->watches);
    call.keys = buf_slice(&share->keys);
    call.commands = buf_slice(kind == CALL_RUN || run->is_read || is_weighed ? &share->commands
                                                                             : &share->looks);
    return call;
}

void run_allow_time(struct run *run, uint32_t divisor)
{
    uint64_t least_ms = run->grace_ms / divisor;
    run->deadline_ms = max_u64(run->deadline_ms, replica_now_ms(run->replica) + least_ms);
}

uint64_t run_queue_deadline_ms(const struct replica *replica, uint64_t deadline_ms)
{
    return min_u64(deadline_ms, replica_now_ms(replica) + LOCK_MS);
}

struct open_call *run_send(struct run *run, uint32_t shard, const struct call *call)
{
    struct open_call *open = calls_open(run->replica, shard, call->kind == CALL_READ, run);
    uint64_t deadline_ms = run->deadline_ms;
    if (call->kind == CALL_LOCK && run->items_count > 1 && run->has_rounds) {
        deadline_ms = run_queue_deadline_ms(run->replica, deadline_ms);
    }
    if (call->kind == CALL_LOCK || (run->phase == PHASE_READ && run->items_count > 1)) {
        calls_give_up_when_down(open);
    }
    if ((call->kind == CALL_LOCK && (call->flags & CALL_QUEUES) == 0) ||
        (run->phase == PHASE_READ && run->session->forwarding->tries.has_guessed_shard)) {
        deadline_ms = min_u64(deadline_ms, replica_now_ms(run->replica) + LOCK_MS);
    }
    calls_send(run->replica, open, call, deadline_ms);
    run->awaited++;
    return open;
}

void run_add_number(const struct run *run, struct call *call)
{
    struct executor *executor = run->session->executor;
    if (run->has_number) {
        const struct command_arguments *arguments =
            forward_decode(executor, forward_item_command(run->session->forwarding, 0));
        bool is_kept = run->has_reply && buf_size(&run->reply) <= RETRY_REPLY_BYTES_MAX &&
                       !run->has_node_parts;
        call->retry = arguments->number;
        call->user = arguments->user;
        call->request = retries_hash(arguments, &executor->forwarder->parts);
        call->reply = is_kept ? buf_slice(&run->reply) : slice_of(NULL, 0);
    }
}

bool run_take_replies(struct run *run, struct share *share, const struct call_answer *answer)
{
    bool is_fetched = share->large.answer == answer && share->large.is_whole;
    share->answer = answer;
    share->replies = answer->outcome == CALL_DONE ? answer->replies : slice_of(NULL, 0);
    share->replies = is_fetched ? buf_slice(&share->large.bytes) : share->replies;
    run->reported.is_cut |= answer->is_cut;
    run->reported.is_over_budget |= answer->is_over_budget;
    run->reported.has_escaped |= answer->has_escaped;
    if (run->is_exec && !run->is_read && run->phase != PHASE_STEP &&
        share->replies.size > 0) { /* run_exec.c has wrapped its commands */
        bool has_run = reply_take(&share->replies).kind == REPLY_KIND_ARRAY;
        share->replies = has_run ? share->replies : slice_of(NULL, 0);
    }
    run->token = max_u64(run->token, answer->token);
    run->definitions.first_index =
        share->shard == SHARD_FIRST ? answer->index : run->definitions.first_index;
    run_note_write(run, share);
    return answer->outcome == CALL_DONE && !answer->is_cut &&
           (answer->whole_size == 0 || is_fetched);
}

/* ---- Locks ---- */

void run_unlock(struct replica *replica, const struct call_origin *origin,
                const struct open_call *lock)
{
    const struct call_answer *answer = calls_answer(lock);
    enum call_outcome outcome = answer == NULL ? CALL_UNSENT : answer->outcome;
    if (outcome == CALL_DONE || outcome == CALL_CHANGED || outcome == CALL_TOO_LARGE ||
        outcome == CALL_REPEATED || outcome == CALL_UNKNOWN) {
        calls_send_unheard(
            replica, calls_shard(lock),
            &(struct call){.kind = CALL_UNLOCK, .subject = *origin, .lock = calls_number(lock)},
            false);
    }
}

void run_unlock_all(struct run *run)
{
    for (uint32_t i = 0; i < run->shares_count; i++) {
        run_unlock(run->replica, &run->origin, run->shares[i]->first);
        run_unlock(run->replica, &run->origin, run->shares[i]->renewed);
    }
}

void run_lock(struct run *run, struct share *share)
{
    struct call call = run_first_call(run, share, CALL_LOCK);
    call.flags |= run->queues && run->phase == PHASE_LOCK ? CALL_QUEUES : 0;
    call.flags |= run->is_read ? CALL_ONLY_READS : 0;
    if (run_is_lent(run) && run->has_rounds && run->shares_count == 1 &&
        !run->planning.has_scripts) {
        call.flags |= CALL_ONLY_JOINS;
    }
    /* A resent script must not run again, and a participant cannot refuse after the commit. */
    if (share == run_number_share(run) && (run_is_lent(run) || run->number_position != 0)) {
        run_add_number(run, &call);
    }
    const bool checks_links = (share->command_flags & CALL_ASSUMES_NO_LINKS) != 0;
    if ((share->can_amplify || checks_links || cold_limit_maxdata(run->replica) != 0) &&
        !run->is_read && !run_is_lent(run) && !run_is_sweep(run)) {
        /* The shares of a command such as LMOVE are not known before its keys are locked. */
        call.effects = buf_size(&share->commands) == 0 && !run->is_exec && !run->is_pipeline
                           ? forward_item_command(run->session->forwarding, 0)
                           : buf_slice(&share->commands);
    }
    call.expected_bytes = run_is_lent(run) ? (int64_t)run->lent.expected_bytes : 0;
    call.reply = buf_slice(&share->names);
    if (run_is_sweep(run)) {
        call.participants = buf_slice(&run->sweep.names);
    }
    call.shard = run->shares[0]->shard;
    call.decision = calls_number(run->decision);
    run_clock_add(run, share, &call);
    share->first = run_send(run, share->shard, &call);
}

struct call_answer run_as_refusal(struct replica *replica, const struct call_answer *given,
                                  uint32_t shard, bool has_queued)
{
    struct call_answer answer = *given;
    if (answer.outcome == CALL_UNKNOWN) {
        answer.outcome = has_queued && calls_can_reach(replica, shard) ? CALL_LOCKED : CALL_UNSENT;
    } else if (answer.outcome == CALL_LOST) {
        answer.outcome = CALL_ABORTED;
    }
    return answer;
}
