/* run_strategy.c -- the row of each strategy: see run_state.h. */
#include "client/forward/forward_joint.h"
#include "client/forward/run_lend.h"
#include "client/forward/run_search.h"
#include "client/forward/run_sweep.h"

static const struct strategy rows[] = {
    [STRATEGY_PIECES] = {.start = run_start},
    [STRATEGY_JOINT] = {.start = joint_add_run, .end = joint_drop_run},
    [STRATEGY_FIRST_POP] = {.start = run_start, .rejects_reply = run_is_first_key_empty},
    [STRATEGY_COMPUTED] = {.start = run_start, .advance = run_compute},
    [STRATEGY_SWEEP] = {.start = run_sweep_start,
                        .advance = run_sweep_advance,
                        .recovers = run_lend_recovers,
                        .end = run_sweep_end},
    [STRATEGY_LENT] = {.start = run_group_start,
                       .advance = run_lend_advance,
                       .recovers = run_lend_recovers,
                       .end = run_lend_end},
    [STRATEGY_SEARCH] = {.start = run_search_send},
};

void run_choose_row(struct run *run)
{
    run->strategy = joint_takes(run) ? STRATEGY_JOINT : run->strategy;
    run->row = &rows[run->strategy];
}
