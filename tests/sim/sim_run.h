/* sim_run.h -- one run of the simulator: a cluster of whole replicas, its clients and its faults,
 * all of which one seed decides.
 */
#ifndef QUORUM_TESTS_SIM_SIM_RUN_H
#define QUORUM_TESTS_SIM_SIM_RUN_H

#include "base/buf.h"
#include "sim/lab_excuse.h"
#include "sim/lab_fault.h"
#include "sim/sim_archive.h"
#include "sim/sim_chaos.h"
#include "sim/sim_clocks.h"
#include "sim/sim_liveness.h"
#include "wire/shard/shard_state.h"

/* What runs with shards (sim_shards.h) have exercised. */
enum sim_shard_count {
    SIM_MOVES, /* one count for each enum move_outcome */
    SIM_THAWED = SIM_MOVES + MOVE_OUTCOMES,
    SIM_JOINED,
    SIM_REMOVED,
    SIM_REDIRECTS,
    SIM_TOKENS,
    SIM_POP_LOCKS,
    SIM_POPS,
    SIM_NUMBERED,
    SIM_FAULTLESS_RUNS,
    SIM_COPIES,
    SIM_ROLLBACKS,
    SIM_WIPES,
    SIM_APPENDS,
    SIM_WATCHED,
    SIM_RESENT,
    SIM_TRANSFERS,
    SIM_AUDITS,
    SIM_FLUSHES,
    SIM_CHASES,
    SIM_HAULS,
    SIM_SKETCHED,
    SIM_QUERIES,
    SIM_HIDING_RUNS,
    SIM_MIXED_PIPELINES,
    SIM_BLANK_READS,
    SIM_UPGRADE_RUNS,
    SIM_UPGRADE_COMMITS,
    SIM_UPGRADE_REFUSALS,
    SIM_COMMITS,
    SIM_CONFLICTS,
    SIM_QUEUED,
    SIM_ESCAPES,
    SIM_ROUNDS,
    SIM_RESTARTS,
    SIM_SHARD_LOCKS,
    SIM_CLUSTER_LOCKS,
    SIM_SHARED_COMMITS,
    SIM_JOINED_COMMITS,
    SIM_QUEUED_COMMITS,
    SIM_REHOMED_COMMITS,
    SIM_MERGED_JOINTS,
    SIM_LENT_PIPELINES,
    SIM_STALE_READS,
    SIM_GROUPED_COMMITS,
    SIM_IDLE_POLLS,
    SIM_RECOVERED,
    SIM_LASTING_CUTS,
    SIM_HUNG_MAJORITIES,
    SIM_DETOURED,
    SIM_SICK_COMMITS,
    SIM_CROSSING_RUNS,
    SIM_POINTS,
    SIM_MOVING_POINTS,
    SIM_SETTLED_SHARES,
    SIM_SETTLED_SHARED,
    SIM_OMITTING_POINTS,
    SIM_REUSING_POINTS,
    SIM_RECEIPT_SHARES,
    SIM_REPLACED,
    SIM_REPLACED_FIRST,
    SIM_REPLACED_IN_PLACE,
    SIM_REPLACED_FROZEN,
    SIM_REPLACED_FINISHED,
    SIM_REPLACED_UNLOCKED,
    SIM_REPLACE_RERUNS,
    SIM_SHARD_COUNTS,
};

struct sim_totals {
    uint64_t runs;
    uint64_t failed;
    uint64_t not_linearizable; /* of them, by the checker */
    uint64_t calm_runs;        /* that went on until all was well again */
    uint64_t simulated_ms;
    uint64_t replies, unknowns, refusals;
    uint64_t entries, packets, turns;
    uint64_t snapshots, installs, log_reads, replays;
    uint64_t changes;  /* of members, done */
    uint64_t judged;   /* operations, by the checker */
    uint64_t typed;    /* commands of all types answered */
    uint64_t sketched; /* increments in JSON and sketches */
    uint64_t entered;  /* transactions in ledgers, acknowledged */
    uint64_t points;   /* restored, without shards */
    struct sim_archive_totals archives;
    uint64_t configurations_max;
    uint64_t shards[SIM_SHARD_COUNTS];
    uint64_t live[LIVE_EVENTS];
    struct lab_faults faults;
    uint64_t excused[LAB_EXCUSES]; /* seeds */
    /* The squares of each run's counts, summed: for lab_floor.h. */
    uint64_t shard_squares[SIM_SHARD_COUNTS];
    struct lab_faults squares;
};

/* Runs one seed and adds to totals; returns a hash of everything that happened. A failure is told
 * on stderr. The history is appended to history as text, unless that is NULL. */
uint64_t sim_run(uint64_t seed, enum sim_clocks clocks, struct sim_totals *totals,
                 struct buf *history);

/* ---- Shared with sim_shards.c ---- */

void sim_run_draw_snapshots(struct prng *prng, struct lab_options *options);

/* Fails the run unless its history is linearizable. */
void sim_run_judge(struct sim_record *record, struct sim_totals *totals);

/* These add the figures of one lab, without and with those of its clients and its operator. */
void sim_run_count_lab(struct sim_totals *totals, const struct lab *lab);
void sim_run_count(struct sim_totals *totals, const struct sim_chaos *chaos);

/* Frees the history, appends its text to out unless that is NULL, and mixes it into the trace. */
uint64_t sim_run_end_history(struct history *history, uint64_t trace, struct buf *out);

#endif
