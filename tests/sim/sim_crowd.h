/* sim_crowd.h -- all clients of a run with shards. Each is a plain or a cluster client.
 *
 *     sim_appender.c   transactions that append to lists
 *     sim_banker.c     transfers between accounts
 *     sim_hauler.c     scripts that rename a large value, and count all keys
 *     sim_painter.c    rows of keys that are set and deleted as a whole
 *     sim_sketcher.c   a counter in a JSON document, filters and sketches
 *     sim_sweeper.c    flushes and swaps of databases
 *     sim_tallier.c    counters, and scripts that must see them at one time
 *     sim_tenant.c     fencing tokens and blocking pops
 *
 * The others are those of a run with one shard. A plain recorder or typed client mixes keys of
 * several shards in one command.
 */
#ifndef QUORUM_TESTS_SIM_SIM_CROWD_H
#define QUORUM_TESTS_SIM_SIM_CROWD_H

#include "sim/sim_appender.h"
#include "sim/sim_banker.h"
#include "sim/sim_hauler.h"
#include "sim/sim_painter.h"
#include "sim/sim_retrier.h"
#include "sim/sim_searcher.h"
#include "sim/sim_shards_internal.h"
#include "sim/sim_sketcher.h"
#include "sim/sim_sweeper.h"
#include "sim/sim_tallier.h"
#include "sim/sim_tenant.h"
#include "sim/sim_typed.h"

enum {
    SIM_TENANTS = 2,
    SIM_APPENDERS_MAX = 4,
    SIM_BANKERS_MAX = 3,
    SIM_HAULERS = 2,
    SIM_SWEEPERS_MAX = 2
};

struct sim_crowd {
    struct sim_world *world;
    struct sim *sim;
    struct sim_record record;
    struct sim_recorder recorders[SIM_RECORDERS_MAX];
    struct sim_retrier retrier;
    struct sim_draw draw;
    struct sim_typed typed;
    bool has_typed;
    struct sim_tenancy tenancy;
    struct sim_tenant tenants[SIM_TENANTS];
    struct sim_lists lists;
    struct sim_appender appenders[SIM_APPENDERS_MAX];
    struct sim_bank bank;
    struct sim_banker bankers[SIM_BANKERS_MAX];
    struct sim_cargo cargo;
    struct sim_hauler haulers[SIM_HAULERS];
    struct sim_canvas canvas;
    struct sim_painter painters[SIM_PAINTERS];
    struct sim_tallier talliers[SIM_TALLIERS];
    struct sim_sketcher sketcher;
    struct sim_searcher searcher;
    struct sim_sweep sweep;
    struct sim_sweeper sweepers[SIM_SWEEPERS_MAX];
    /* Of those that the run uses. The sweepers come last; all others are the writers. The sketcher
     * is not among them. */
    struct sim_asker *askers[SIM_APPENDERS_MAX + SIM_BANKERS_MAX + SIM_HAULERS + SIM_PAINTERS +
                             SIM_TALLIERS + SIM_SWEEPERS_MAX];
    uint32_t askers_count;
    uint32_t writers_count;
};

/* The crowd must be zeroed. */
void sim_crowd_init(struct sim_crowd *crowd, struct sim_world *world);

/* Does what is due. In a calm run, no client begins anything new. */
void sim_crowd_act(struct sim_crowd *crowd);

/* Whether a client waits for an answer, or has to resend something. */
bool sim_crowd_is_waiting(const struct sim_crowd *crowd);

/* The live node of some plain client that waits for an answer, or NULL. */
struct lab_node *sim_crowd_draw_origin(struct sim_crowd *crowd);

/* Begins or ends sim_asker.is_hot for the writers, and counts their writes from 0. */
void sim_crowd_heat(struct sim_crowd *crowd, bool is_hot);
uint64_t sim_crowd_least_writes(const struct sim_crowd *crowd);

/* At rest: reads all keys, and checks them. */
void sim_crowd_check_end(struct sim_crowd *crowd);

/* Closes all connections, judges the recorders' history, and counts what the clients have done. */
void sim_crowd_close(struct sim_crowd *crowd, struct sim_totals *totals);

/* After that, in a run with an archive: restores its points, and checks the clients' data. */
void sim_crowd_check_points(struct sim_crowd *crowd);

/* As sim_run_end_history. The history of the lists follows in lines that begin with "#list ". */
uint64_t sim_crowd_end_history(struct sim_crowd *crowd, uint64_t trace, struct buf *out);

#endif
