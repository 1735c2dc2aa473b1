/* run_sweep.c -- see run_sweep.h. */
#include "client/forward/run_sweep.h"

#include "client/forward/run_pop.h"
#include "wire/reply_reader.h"

/* The tape has the share of each key. run_commit_lock opens the decision of the first key. */
void run_sweep_start(struct run *run)
{
    struct sweep_state *sweep = &run->sweep;
    sweep->keys_count = (uint32_t)buf_size(&run->tape);
    for (uint32_t i = 1; i < sweep->keys_count; i++) {
        const uint32_t shard = run->shares[run->tape.bytes[i]]->shard;
        sweep->decisions[i] = calls_open_decision(run->replica, shard, true, run);
        bytes_put_varint(&sweep->names, shard);
        bytes_put_varint(&sweep->names, calls_number(sweep->decisions[i]));
    }
    for (uint32_t i = 0; i < run->shares_count; i++) {
        run->shares[i]->flags |= CALL_ONLY_POPS;
    }
    sweep->contention = run_pop_contention(run);
    sweep->contention->sweeps_count++;
    sweep->since_ms = replica_now_ms(run->replica);
    run_start(run);
}

static void make_home(struct run *run, uint32_t shard)
{
    struct share *former = run->shares[0];
    const uint8_t position = run->positions[shard];
    run->shares[0] = run->shares[position - 1];
    run->shares[position - 1] = former;
    run->positions[former->shard] = position;
    run->positions[shard] = 1;
}

enum run_progress run_sweep_advance(struct run *run)
{
    struct sweep_state *sweep = &run->sweep;
    for (uint32_t i = 0; run->phase == PHASE_LOCK && i < sweep->keys_count; i++) {
        const struct slice type = reply_take_whole(&run->shares[run->tape.bytes[i]]->replies);
        sweep->untried |= (uint32_t)!slice_equals(type, SLICE_LITERAL("+none\r\n")) << i;
    }
    const uint32_t position = sweep->untried == 0 ? 0 : (uint32_t)__builtin_ctz(sweep->untried);
    sweep->untried &= ~(1u << position);
    buf_clear(&run->steps);
    buf_clear(&run->shares[0]->commands);
    if (position > 0) {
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
