/* run_sweep.c -- see run_sweep.h. */
#include "client/forward/run_sweep.h"

#include "client/forward/run_pop.h"
#include "wire/reply_reader.h"

static void make_home(struct run *run, uint32_t shard)
{
    struct share *former = run->shares[0];
    const uint8_t position = run->positions[shard];
    run->shares[0] = run->shares[position - 1];
    run->shares[position - 1] = former;
    run->positions[former->shard] = position;
    run->positions[shard] = 1;
}

/* If the node's own shard fails, the node cannot unlock, and recovery cannot abort a decision in
 * that shard. So the locks name such a decision only if it is likely to be needed. */
static bool may_decide_in(const struct run *run, uint32_t shard)
{
    return shard != shards_state(run->replica)->number || run->shares_count == 1 ||
           replica_now_ms(run->replica) < run->sweep.contention->own_jobs_until_ms;
}

/* run_commit_lock opens the first decision, in the home. */
static void open_decisions(struct run *run)
{
    struct sweep_state *sweep = &run->sweep;
    while (!may_decide_in(run, sweep->shards[sweep->first])) {
        sweep->first++;
    }
    make_home(run, sweep->shards[sweep->first]);
    for (uint32_t i = sweep->first + 1; i < sweep->keys_count; i++) {
        if (may_decide_in(run, sweep->shards[i])) {
            sweep->decisions[i] = calls_open_decision(run->replica, sweep->shards[i], true, run);
            bytes_put_varint(&sweep->names, sweep->shards[i]);
            bytes_put_varint(&sweep->names, calls_number(sweep->decisions[i]));
        }
    }
}

/* The tape has the share of each key. */
void run_sweep_start(struct run *run)
{
    struct sweep_state *sweep = &run->sweep;
    sweep->keys_count = (uint32_t)buf_size(&run->tape);
    for (uint32_t i = 0; i < sweep->keys_count; i++) {
        sweep->shards[i] = (uint8_t)run->shares[run->tape.bytes[i]]->shard;
    }
    for (uint32_t i = 0; i < run->shares_count; i++) {
        run->shares[i]->flags |= CALL_ONLY_POPS;
    }
    sweep->contention = run_pop_contention(run);
    sweep->contention->sweeps_count++;
    sweep->since_ms = replica_now_ms(run->replica);
    open_decisions(run);
    run_start(run);
}

enum run_progress run_sweep_advance(struct run *run)
{
    struct sweep_state *sweep = &run->sweep;
    for (uint32_t i = 0; run->phase == PHASE_LOCK && i < sweep->keys_count; i++) {
        const struct slice type = reply_take_whole(&run_share(run, sweep->shards[i])->replies);
        if (!slice_equals(type, SLICE_LITERAL("+none\r\n"))) {
            sweep->untried |= 1u << i;
            run_pop_note_job(run, sweep->contention, sweep->shards[i]);
        }
    }
    const uint32_t position =
        sweep->untried == 0 ? sweep->first : (uint32_t)__builtin_ctz(sweep->untried);
    if (position != sweep->first && sweep->decisions[position] == NULL) {
        forward_restart_timeout(run->session->forwarding, replica_now_ms(run->replica));
        return RUN_BEGINS_AGAIN;
    }
    sweep->untried &= ~(1u << position);
    buf_clear(&run->steps);
    buf_clear(&run->shares[0]->commands);
    if (position != sweep->first) {
        calls_close(run->decision);
        run->decision = sweep->decisions[position];
        sweep->decisions[position] = NULL;
        make_home(run, calls_shard(run->decision));
    }
    run_compute_pop_at(run, position);
    return RUN_IS_READY;
}

void run_sweep_end(struct run *run)
{
    for (uint32_t i = 1; i < run->sweep.keys_count; i++) {
        calls_close(run->sweep.decisions[i]);
    }
    buf_deinit(&run->sweep.names);
    if (run->sweep.contention != NULL) {
        run->sweep.contention->sweeps_count--;
    }
}
