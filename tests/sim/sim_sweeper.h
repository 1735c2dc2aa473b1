/* sim_sweeper.h -- plain clients of a run with shards that write, read, flush and swap two
 * databases. What they see joins the history of the recorders, which must be linearizable.
 *
 * In some runs they begin with FLUSHALL, and the other clients wait until that has ended.
 */
#ifndef QUORUM_TESTS_SIM_SIM_SWEEPER_H
#define QUORUM_TESTS_SIM_SIM_SWEEPER_H

#include "sim/sim_asker.h"
#include "sim/sim_recorded.h"

/* What the sweepers share. */
struct sim_sweep {
    struct sim_record *record;
    uint64_t wipes_until_ms; /* FLUSHALL is drawn until then */
    uint32_t open_wipes;     /* that may still take effect */
    uint32_t unknown;        /* writes */
    uint64_t flushes;        /* that were done, including swaps */
};

struct sim_sweeper {
    struct sim_asker asker;
    struct sim_sweep *sweep;
    struct buf command; /* of its round, in the words of the history */
    bool is_write;
    bool is_flush;
    bool is_wipe;
};

void sim_sweeper_init(struct sim_sweeper *sweeper, struct sim *sim, struct sim_sweep *sweep);

/* Whether FLUSHALL may still remove the keys of other clients. */
bool sim_sweep_may_wipe(const struct sim_sweep *sweep);

/* At rest: reads both databases. */
void sim_sweeper_check_end(struct sim_sweeper *sweeper);

/* After sim_asker_close. */
void sim_sweeper_deinit(struct sim_sweeper *sweeper);

#endif
