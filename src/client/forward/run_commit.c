/* run_commit.c -- see run_commit.h. */
#include "client/forward/run_commit.h"

#include "base/assert.h"
#include "client/forward/run_clock.h"
#include "client/forward/run_lend.h"

static bool stores_number(const struct run *run, const struct share *share)
{
    return run->has_number && share == run_number_share(run);
}

static bool has_work(const struct run *run, const struct share *share)
{
    return stores_number(run, share) ||
           (!run->is_read && buf_size(&share->commands) + buf_size(&share->effects) > 0);
}

/* A retry may have less time left than one slow commit takes, and the next shard may not have
 * reported its delay yet. */
static void allow_time_to_lock(struct run *run)
{
    const uint64_t least_ms = replica_options(run->replica)->request_timeout_ms / 2;
    for (uint32_t i = 0; i < run->shares_count; i++) {
        if (calls_are_locks_advancing(run->replica, run->shares[i]->shard)) {
            run->deadline_ms = max_u64(run->deadline_ms, replica_now_ms(run->replica) + least_ms);
        }
    }
}

bool run_commit_lock_next(struct run *run)
{
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        if (run->positions[shard] != 0 && run_share(run, shard)->first == NULL) {
            allow_time_to_lock(run);
            run_lock(run, run_share(run, shard));
            return true;
        }
    }
    return false;
}

void run_commit_lock(struct run *run)
{
    /* The decision checks the home's keys itself, unless their values are needed before. */
    const bool locks_home = run->is_read || run->row->advance != NULL || run->queues ||
                            run->shares_count == 1 || run_clock_needs_home(run);
    run_enter(run, PHASE_LOCK);
    run->decision = calls_open_decision(run->replica, run->shares[0]->shard, locks_home, run);
    run->locks_in_order |= run->queues;
    if (run->locks_in_order) {
        (void)run_commit_lock_next(run);
        return;
    }
    for (uint32_t i = locks_home ? 0 : 1; i < run->shares_count; i++) {
        run_lock(run, run->shares[i]);
    }
}

static bool locks_whole_shards(const struct run *run)
{
    return run->shares_count > 1 &&
           (run->claims_all || (run->shares[0]->flags & CALL_CLAIMS_ALL) != 0);
}

/* A shard whose disks have just begun to hang still looks healthy. The others would stay locked
 * while its LOCK waits, so each shard first has to commit an empty call. */
static void probe(struct run *run)
{
    run_enter(run, PHASE_PROBE);
    for (uint32_t i = 0; i < run->shares_count; i++) {
        run->shares[i]->call =
            run_send(run, run->shares[i]->shard, &(struct call){.kind = CALL_RUN});
    }
}

void run_commit_start(struct run *run)
{
    (locks_whole_shards(run) ? probe : run_commit_lock)(run);
}

static struct call finish_call_of(const struct run *run, const struct share *share)
{
    struct call call = run_call(run, share, CALL_FINISH);
    call.subject = run->origin;
    call.lock = calls_number(share->first);
    call.decision = calls_replacement(share->first);
    call.request = share->extensions;
    call.commands = buf_slice(&share->commands);
    call.effects = buf_slice(&share->effects);
    if (stores_number(run, share)) {
        run_add_number(run, &call);
    }
    run_clock_add(run, share, &call);
    return call;
}

/* Reads have nothing to commit. Each shard confirms that it has held its lock until now, and ends
 * it, so that no lock depends on the home. */
static void end_read_locks(struct run *run)
{
    for (uint32_t i = 1; i < run->shares_count; i++) {
        struct share *share = run->shares[i];
        share->call = run_send(run, share->shard,
                               &(struct call){.kind = CALL_RUN,
                                              .flags = CALL_HOLDS_LOCK,
                                              .lock = calls_number(share->first)});
    }
}

void run_commit_decide(struct run *run)
{
    const struct share *home = run->shares[0];
    struct buf *finish = &run->session->executor->forwarder->scratch;
    struct buf participants = {0};
    bool has_permitted = false;
    for (uint32_t i = 0; i < run->shares_count; i++) {
        const struct open_call *lock = run->shares[i]->first;
        ASSERT(lock == NULL ? i == 0 : calls_answer(lock)->outcome == CALL_DONE);
    }
    for (uint32_t i = 1; i < run->shares_count; i++) {
        if (has_work(run, run->shares[i])) {
            const struct call call = finish_call_of(run, run->shares[i]);
            has_permitted |= (call.flags & CALL_IS_PERMITTED) != 0;
            buf_clear(finish);
            call_encode(&call, finish);
            bytes_put_varint(&participants, run->shares[i]->shard);
            bytes_put_slice(&participants, buf_slice(finish));
        }
    }
    buf_clear_and_shrink(finish, FORWARD_KEEP_BYTES);
    struct call call = run_first_call(run, home, CALL_RUN);
    if (home->first != NULL && !run_is_sweep(run)) {
        call = run_call(run, home, CALL_RUN);
        call.flags |= CALL_HOLDS_LOCK;
        call.lock = calls_number(home->first);
        call.commands = run->is_read ? slice_of(NULL, 0) : buf_slice(&home->commands);
        call.effects = buf_slice(&home->effects);
        /* The members of a group may have arrived after the shards checked the LOCK. */
        const bool needs_current = has_permitted || run->definitions.drops_documents ||
                                   run->definitions.lends_catalog || run_has_members(run);
        call.definitions = needs_current ? run->definitions.version + 1 : 0;
    }
    call.participants = buf_slice(&participants);
    call.token = run->is_read ? 0 : run->token + 1;
    if (stores_number(run, home)) {
        run_add_number(run, &call);
    }
    run_clock_add(run, home, &call);
    calls_give_up_when_down(run->decision);
    calls_send(run->replica, run->decision, &call, run->deadline_ms);
    buf_deinit(&participants);
    if (run->is_read) {
        end_read_locks(run);
    }
    run->awaited++;
    run_enter(run, PHASE_DECIDE);
}

void run_commit_finish(struct run *run)
{
    run_enter(run, PHASE_FINISH);
    run_allow_time(run, 2);
    if (run_is_sweep(run)) {
        run_unlock_all(run);
        return;
    }
    for (uint32_t i = 1; i < run->shares_count; i++) {
        struct share *share = run->shares[i];
        if (has_work(run, share)) {
            struct call call = finish_call_of(run, share);
            call.token = calls_answer(run->decision)->token;
            share->call = run_send(run, share->shard, &call);
        } else {
            run_unlock(run->replica, &run->origin, share->first);
        }
    }
}
