/* sim_run.c -- one run of the simulator.
 *
 * First comes chaos (sim_chaos.h), while clients that judge every reply themselves (sim_client.h),
 * recorders (sim_recorder.h) and an operator (sim_operator.h) work. After every turn of a node the
 * oracle checks the whole cluster (lab_oracle.h). Three runs of four then have a second part: all
 * faults end, and within bounded time everything must be answered, all nodes agree, what was
 * acknowledged be there, and the cluster come to rest. The others end in the middle of it all. The
 * checker judges what was recorded in either case. A few runs have a slow network instead of chaos
 * (sim_distances.h).
 *
 * Covers C1-C4, C6, C7, C13, C16, C20-C25, C28, C31, K1-K3, P7, P8, P10.
 */
#include "sim/sim_run.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/hash.h"
#include "base/mem.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"
#include "sim/sim_archive.h"
#include "sim/sim_clocks.h"
#include "sim/sim_damage.h"
#include "sim/sim_distances.h"
#include "sim/sim_ledger.h"
#include "sim/sim_mixed.h"
#include "sim/sim_priorities.h"
#include "sim/sim_recorder.h"
#include "sim/sim_retrier.h"
#include "sim/sim_searcher.h"
#include "sim/sim_sketcher.h"
#include "sim/sim_slow_disks.h"
#include "sim/sim_typed.h"
#include "sim/sim_upgrade.h"

enum {
    STEP_MS = 5,
    CALM_STEP_MS = 20,
    CHAOS_MS_MIN = 2000,
    CHAOS_MS_MAX = 8000,
    CALM_MS = 9000,
    /* More when members come back, one after the other. */
    CALM_OPERATED_MS = 20000,
    /* More when a leader was lost while an entry was long to apply: the others were patient with it
     * (replica/time/patience.h), and whoever has yet to be answered waits for the next one. */
    CALM_PATIENT_MS = 10000,
    /* By then every node must be a member again. */
    OPERATED_MS = 15000,
    /* The last change is followed by a check entry a second later, by the leader's clock, which may
     * run at half speed (divergence.c); the change itself may be a key that expires late. */
    LAST_CHECK_MS = 2200,
    SETTLE_MS_MAX = 6000,
    REST_MS = 1000,
    /* A leader's heartbeats and their answers, and a few wake-ups. */
    REST_TURNS_MAX = 1000,
    /* A snapshot that is spread over time is looked after every 2 ms. */
    REST_SAVE_TURNS_MAX = REST_MS,
    LOOK_MS_MAX = 2000,
    ARCHIVED_ONE_IN = 8,
};

struct run {
    struct sim sim;
    struct sim_chaos chaos;
    struct sim_upgrade upgrade;
    struct sim_record record;
    struct sim_recorder recorders[SIM_RECORDERS_MAX];
    struct sim_draw draw;
    struct sim_retrier retrier;
    struct sim_typed typed[SIM_TYPED_MAX];
    uint32_t typed_count;
    struct sim_sketcher sketcher;
    struct sim_searcher searcher;
    struct sim_tally tally;
    struct sim_ledger ledgers[SIM_LEDGERS_MAX];
    uint32_t ledgers_count;
    struct sim_mixed_shared mixed_shared;
    struct sim_mixed mixed[SIM_MIXED_MAX];
    uint32_t mixed_count;
    uint64_t look_ms; /* when logs are compared, and a replay is checked */
    enum sim_clocks clocks;
    struct sim_cuts cuts;
    struct sim_archive archive;
    struct sim_distances distances;
};

static uint64_t below(struct run *run, uint64_t bound)
{
    return prng_below(&run->sim.prng, bound);
}

static bool is_well(const struct run *run)
{
    return run->sim.lab.failures == 0;
}

/* Whether all is well so far, and all nodes have to agree in the end. */
static bool is_judged(const struct run *run)
{
    return is_well(run) && !run->chaos.is_widely_altered;
}

/* ---- Drawing ---- */

/* How often nodes save their state, from never to all the time, in how many turns, how much of the
 * log stays, and how large the files are. */
void sim_run_draw_snapshots(struct prng *prng, struct lab_options *options)
{
    options->snapshot.log_entries = 3 + prng_below(prng, prng_below(prng, 2) == 0 ? 30 : 1000);
    options->snapshot.log_bytes = 1000 + prng_below(prng, 1000000);
    options->snapshot.trailing_bytes = 1 + prng_below(prng, prng_below(prng, 2) == 0 ? 500 : 20000);
    options->snapshot.memory_bytes = 1 + options->snapshot.trailing_bytes / 3;
    options->snapshot.log_percentage = (uint32_t)(options->snapshot.log_entries % 3) * 400;
    options->snapshot.step_items =
        1 + (uint32_t)prng_below(prng, prng_below(prng, 3) == 0 ? 6 : 300);
    if (options->snapshot.step_items <= 2) { /* so slow that writes are held back for them */
        options->snapshot.log_bytes = 1000 + options->snapshot.log_bytes % 3000;
        options->snapshot.throttle_bytes = 4000;
    }
    /* So little memory that nodes hold back the log, and drop their data to install a snapshot. */
    if (options->snapshot.trailing_bytes % 4 == 0) {
        options->snapshot.node_bytes = 4000 + options->snapshot.log_bytes % 60000;
    }
}

/* In half of the runs members come and go; the cluster then begins with one to five of the nodes.
 */
static void draw_members(struct run *run, struct lab_options *options)
{
    static const uint32_t sizes[] = {1, 2, 3, 3, 3, 4, 5};
    options->nodes_count = sizes[below(run, sizeof(sizes) / sizeof(sizes[0]))];
    run->chaos.oper = (struct sim_operator){.sim = &run->sim, .is_idle = below(run, 2) == 0};
    if (!run->chaos.oper.is_idle) {
        options->nodes_count = 2 + (uint32_t)below(run, LAB_NODES_MAX - 1);
        uint32_t most =
            options->nodes_count < SIM_VOTERS_MAX ? options->nodes_count : SIM_VOTERS_MAX;
        options->members_count = 1 + (uint32_t)below(run, most);
    }
}

static void draw_clients(struct run *run)
{
    struct sim *sim = &run->sim;
    sim->clients_count = (uint32_t)below(run, SIM_CLIENTS_MAX + 1);
    for (uint32_t i = 0; i < sim->clients_count; i++) {
        sim->clients[i].sim = sim;
        sim->clients[i].number = i;
    }
    struct sim_record *record = &run->record;
    record->sim = sim;
    record->keys_count = 1 + (uint32_t)below(run, 6);
    uint32_t writers_count = 1 + (uint32_t)below(run, SIM_WRITERS_MAX);
    uint32_t readers_count = (uint32_t)below(run, SIM_RECORDERS_MAX - SIM_WRITERS_MAX + 1);
    record->recorders_count = writers_count + readers_count;
    record->pace_ms = 2 + below(run, 120);
    record->joint_per_mille = below(run, 2) * below(run, 400);
    record->container_per_mille = below(run, 2) * below(run, 900);
    record->transaction_per_mille = below(run, 2) * below(run, 400);
    record->retry_per_mille = below(run, 3) == 0 ? 0 : 250 + below(run, 750);
    record->hangup_per_mille = below(run, 2) * below(run, 30);
    for (uint32_t i = 0; i < record->recorders_count; i++) {
        run->recorders[i].record = record;
        run->recorders[i].number = i;
        run->recorders[i].only_reads = i >= writers_count;
    }
}

/* Clients of all types, in most runs; in one of four of those, with large containers. */
static void draw_typed(struct run *run)
{
    struct sim *sim = &run->sim;
    run->draw = (struct sim_draw){.prng = &sim->prng,
                                  .keys_count = 1 + (uint32_t)below(run, SIM_DRAW_KEYS_MAX),
                                  .many_per_mille = below(run, 4) == 0 ? below(run, 30) : 0};
    run->typed_count = below(run, 3) == 0 ? 0 : (uint32_t)below(run, SIM_TYPED_MAX + 1);
    if (lab_rows_favour_streams(sim->lab.options.seed)) {
        run->draw.favours_streams = true;
        run->draw.keys_count = 1;
        run->typed_count = SIM_TYPED_MAX;
    }
    for (uint32_t i = 0; i < run->typed_count; i++) {
        sim_typed_init(&run->typed[i], sim, i, &run->draw);
    }
    run->ledgers_count = below(run, 2) == 0 ? 0 : (uint32_t)below(run, SIM_LEDGERS_MAX + 1);
    for (uint32_t i = 0; i < run->ledgers_count; i++) {
        sim_ledger_init(&run->ledgers[i], sim, i, &run->tally);
    }
    if (below(run, 3) == 0) {
        sim_sketcher_init(&run->sketcher, sim, run->draw.many_per_mille > 0);
    }
}

/* In one run of three, clients with mixed pipelines replace most of those of sim_client.h. */
static void draw_mixed(struct run *run, uint64_t seed)
{
    if (hash_mix(seed, 2) % 3 != 0 || run->clocks != SIM_CLOCKS_DRAWN) {
        return;
    }
    run->sim.clients_count /= 3;
    run->mixed_shared.record = &run->record;
    run->mixed_count = 2 + (uint32_t)below(run, SIM_MIXED_MAX - 1);
    for (uint32_t i = 0; i < run->mixed_count; i++) {
        sim_mixed_init(&run->mixed[i], &run->mixed_shared, i);
    }
}

static void draw(struct run *run, uint64_t seed)
{
    struct sim *sim = &run->sim;
    prng_init(&sim->prng, seed);
    sim->request_timeout_ms = 500 + below(run, 1500);
    struct lab_options options = {.seed = seed,
                                  .request_timeout_ms = (uint32_t)sim->request_timeout_ms};
    if (below(run, 3) == 0) {
        options.timers.election_ms_min = 60 + (uint32_t)below(run, 200);
        options.timers.election_ms_max =
            options.timers.election_ms_min * 2 + (uint32_t)below(run, 100);
        options.timers.heartbeat_ms = options.timers.election_ms_min / 3;
    } else {
        options.timers.follows_round_trips = true;
    }
    options.timers.replication_delay_ms = below(run, 3) == 0 ? 0 : (uint32_t)below(run, 30);
    /* As the server does. */
    options.withhold_ms = 1000;
    options.script_part_steps = 1500;
    options.incarnation_step_max = 1 << 20;
    sim_chaos_init(&run->chaos, sim);
    draw_members(run, &options);
    sim_run_draw_snapshots(&sim->prng, &options);
    sim_clocks_draw(below(run, 3) == 0, seed, &options);
    uint64_t padding_bytes = below(run, 4) == 0 ? below(run, 4000000) : 0;
    draw_clients(run);
    draw_typed(run);
    draw_mixed(run, seed);
    sim_searcher_init(&run->searcher, sim, seed);
    sim_retrier_init(&run->retrier, sim, seed);
    options.outdated = sim_upgrade_init(&run->upgrade, &run->chaos, seed, options.nodes_count);
    if (run->clocks != SIM_CLOCKS_DRAWN) {
        sim_cuts_options(run->clocks, &options, &run->record);
    } else {
        sim_distances_draw(&run->distances, &options);
        if (!run->distances.is_drawn) { /* Priorities would move the leadership. */
            sim_priorities_draw(seed, &options);
        }
    }
    lab_open(&sim->lab, &options);
    sim_archive_init(&run->archive, sim, seed, ARCHIVED_ONE_IN);
    sim_archive_add_lab(&run->archive, &sim->lab);
    sim_upgrade_begin(&run->upgrade);
    sim->lab.faults.counts[LAB_CLOCK_DRIFTED] +=
        options.clocks_differ > 0 ? sim->lab.nodes_count : 0;
    for (uint32_t i = 0; i < sim->lab.nodes_count; i++) {
        sim->lab.nodes[i].state.padding_bytes = padding_bytes;
    }
}

/* ---- Chaos ---- */

/* Compares logs, and replays what a node has on its disks. */
static void look(struct run *run)
{
    struct lab *lab = &run->sim.lab;
    if (lab->now_ms < run->look_ms) {
        return;
    }
    run->look_ms = lab->now_ms + below(run, LOOK_MS_MAX);
    lab_oracle_check_logs(lab);
    struct lab_node *node = &lab->nodes[below(run, lab->nodes_count)];
    if (node->replica != NULL) {
        lab_check_replay(node);
    }
}

static void act_typed(struct run *run)
{
    struct sim *sim = &run->sim;
    for (uint32_t i = 0; i < run->typed_count; i++) {
        sim_line_check_waits(&run->typed[i].line);
        if (!sim->is_calm && sim->lab.now_ms >= run->typed[i].next_ms) {
            sim_typed_act(&run->typed[i]);
        }
    }
    for (uint32_t i = 0; i < run->ledgers_count; i++) {
        sim_line_check_waits(&run->ledgers[i].line);
        if (!sim->is_calm && sim->lab.now_ms >= run->ledgers[i].next_ms) {
            sim_ledger_act(&run->ledgers[i]);
        }
    }
}

static void act(struct run *run)
{
    struct sim *sim = &run->sim;
    sim_chaos_operate(&run->chaos);
    for (uint32_t i = 0; i < sim->clients_count; i++) {
        sim_client_check_waits(&sim->clients[i]);
        if (!sim->is_calm && sim->lab.now_ms >= sim->clients[i].next_ms) {
            sim_client_act(&sim->clients[i]);
        }
    }
    for (uint32_t i = 0; i < run->record.recorders_count; i++) {
        sim_recorder_check_waits(&run->recorders[i]);
        if (!sim->is_calm && sim->lab.now_ms >= run->recorders[i].next_ms) {
            sim_recorder_act(&run->recorders[i]);
        }
    }
    act_typed(run);
    sim_sketcher_act(&run->sketcher, !sim->is_calm);
    sim_searcher_act(&run->searcher, !sim->is_calm);
    for (uint32_t i = 0; i < run->mixed_count; i++) {
        sim_mixed_act(&run->mixed[i]);
    }
    sim_retrier_act(&run->retrier);
    sim_damage_tend(&run->chaos);
    sim_archive_act(&run->archive);
    look(run);
}

static void run_chaos(struct run *run)
{
    struct lab *lab = &run->sim.lab;
    uint64_t end_ms = lab->now_ms + CHAOS_MS_MIN + below(run, CHAOS_MS_MAX - CHAOS_MS_MIN);
    while (lab->now_ms < end_ms && is_well(run)) {
        lab_run_for(lab, 1 + below(run, STEP_MS));
        if (run->clocks != SIM_CLOCKS_DRAWN) {
            sim_cuts_act(&run->cuts, lab);
        } else {
            sim_chaos_act(&run->chaos);
            sim_upgrade_act(&run->upgrade);
        }
        act(run);
    }
}

static void run_distant(struct run *run)
{
    struct lab *lab = &run->sim.lab;
    run->chaos.oper.is_idle = true;
    sim_distances_begin(&run->distances, lab);
    while (is_well(run) && sim_distances_act(&run->distances, lab)) {
        lab_run_for(lab, 1 + below(run, CALM_STEP_MS));
        act(run);
    }
}

/* ---- Calm ---- */

/* All nodes have applied the same and hold the same. */
static void check_agreement(struct sim *sim)
{
    struct replica_status first;
    uint64_t first_digest = 0;
    for (uint32_t i = 0; i < sim->lab.nodes_count; i++) {
        struct replica_status status;
        replica_get_status(sim->lab.nodes[i].replica, &status);
        struct lab_client asker = {0};
        lab_client_open(&asker, &sim->lab.nodes[i], NULL);
        lab_client_say(&asker, "DEBUG DIGEST");
        uint64_t digest = strtoull(lab_client_hear(&asker, 0) + 1, NULL, 16);
        lab_client_deinit(&asker);
        if (i == 0) {
            first = status;
            first_digest = digest;
        }
        if (status.applied_index != first.applied_index || status.state_hash != first.state_hash ||
            digest != first_digest || status.unanswered_bytes != 0) {
            lab_fail(&sim->lab,
                     "node %u ends at index %" PRIu64 " with %" PRIu64
                     " bytes unanswered; node 1 ends at index %" PRIu64
                     "; or their contents differ",
                     i + 1, status.applied_index, status.unanswered_bytes, first.applied_index);
        }
    }
}

/* Lets what is owed to the last requests happen: after that, and soon, the log must stay as it is
 * for longer than anything is put off. */
static void settle(struct sim *sim)
{
    struct lab *lab = &sim->lab;
    struct replica_status status;
    replica_get_status(lab->nodes[0].replica, &status);
    uint64_t last_index = status.raft.last_index;
    uint64_t begin_ms = lab->now_ms;
    uint64_t grown_ms = lab->now_ms;
    while (lab->now_ms < grown_ms + LAST_CHECK_MS && lab->failures == 0) {
        lab_run_for(lab, CALM_STEP_MS);
        replica_get_status(lab->nodes[0].replica, &status);
        if (status.raft.last_index != last_index) {
            last_index = status.raft.last_index;
            grown_ms = lab->now_ms;
        }
        if (grown_ms > begin_ms + SETTLE_MS_MAX) {
            lab_fail(lab, "the log does not stop growing: it is at %" PRIu64, last_index);
        }
    }
}

/* With nothing to do, nothing is done: no turns in circles, no entries. */
static void check_rest(struct sim *sim)
{
    struct replica_status before;
    struct replica_status after;
    uint64_t turns = 0;
    uint64_t turns_max = REST_TURNS_MAX;
    replica_get_status(sim->lab.nodes[0].replica, &before);
    for (uint32_t i = 0; i < sim->lab.nodes_count; i++) {
        turns -= sim->lab.nodes[i].turns;
        turns_max +=
            snapshot_save_is_running(sim->lab.nodes[i].replica->save) ? REST_SAVE_TURNS_MAX : 0;
    }
    lab_run_for(&sim->lab, REST_MS);
    for (uint32_t i = 0; i < sim->lab.nodes_count; i++) {
        turns += sim->lab.nodes[i].turns;
    }
    replica_get_status(sim->lab.nodes[0].replica, &after);
    if (after.raft.last_index != before.raft.last_index || after.raft.term != before.raft.term) {
        lab_fail(&sim->lab,
                 "at rest the log grows from %" PRIu64 " to %" PRIu64 ", the term from %" PRIu64
                 " to %" PRIu64,
                 before.raft.last_index, after.raft.last_index, before.raft.term, after.raft.term);
    }
    if (turns > turns_max) {
        lab_fail(&sim->lab, "%" PRIu64 " turns at rest", turns);
    }
}

static void check_clients(struct run *run)
{
    struct sim *sim = &run->sim;
    struct lab_node *node = &sim->lab.nodes[below(run, sim->lab.nodes_count)];
    for (uint32_t i = 0; i < sim->clients_count; i++) {
        sim_client_check_end(&sim->clients[i], node);
    }
    for (uint32_t i = 0; i < run->typed_count; i++) {
        sim_line_check_end(&run->typed[i].line);
    }
    sim_sketcher_check_end(&run->sketcher);
    sim_searcher_check_end(&run->searcher);
    for (uint32_t i = 0; i < run->ledgers_count && is_well(run); i++) {
        sim_ledger_check_end(&run->ledgers[i], node);
    }
    for (uint32_t i = 0; i < run->mixed_count; i++) {
        sim_line_check_end(&run->mixed[i].line);
    }
    if (run->mixed_count > 0) {
        sim_mixed_check_end(&run->mixed_shared, node);
    }
    sim_tally_check_end(&run->tally, node);
    sim_retrier_check_end(&run->retrier, node);
    for (uint32_t i = 0; i < run->record.recorders_count && is_well(run); i++) {
        if (run->recorders[i].requests_count > 0 || i == 0) {
            sim_recorder_check_end(&run->recorders[i], node);
        }
    }
}

static void run_calm(struct run *run)
{
    struct sim *sim = &run->sim;
    sim->is_calm = true;
    sim_upgrade_end(&run->upgrade);
    sim_chaos_end(&run->chaos);
    bool is_operated = !run->chaos.oper.is_idle;
    uint64_t begin_ms = sim->lab.now_ms;
    uint64_t end_ms = begin_ms + (is_operated ? CALM_OPERATED_MS : CALM_MS);
    while ((sim->lab.now_ms < end_ms || sim_damage_is_open(&run->chaos) ||
            (sim->lab.now_ms < end_ms + CALM_PATIENT_MS && sim_retrier_is_behind(&run->retrier))) &&
           is_judged(run)) {
        lab_run_for(&sim->lab, CALM_STEP_MS);
        act(run);
        if (is_operated && sim->lab.now_ms >= begin_ms + OPERATED_MS) {
            sim_operator_check_end(&run->chaos.oper);
            run->chaos.oper.is_idle = true;
            is_operated = false;
        }
    }
    if (is_judged(run)) {
        sim_priorities_check_end(&sim->lab);
        settle(sim);
    }
    if (is_judged(run)) {
        check_agreement(sim);
        sim_upgrade_check_end(sim);
        check_rest(sim);
        check_clients(run);
        sim_archive_await(&run->archive);
        sim_slow_disks_check(&sim->lab);
    }
}

/* ---- The end ---- */

static void finish(struct run *run, struct sim_totals *totals)
{
    struct lab *lab = &run->sim.lab;
    lab_client_deinit(&run->chaos.oper.client);
    lab_client_deinit(&run->chaos.stirrer.client);
    for (uint32_t i = 0; i < run->sim.clients_count; i++) {
        lab_client_deinit(&run->sim.clients[i].client);
    }
    for (uint32_t i = 0; i < run->record.recorders_count; i++) {
        sim_recorder_close(&run->recorders[i]);
    }
    sim_sketcher_close(&run->sketcher);
    sim_searcher_close(&run->searcher);
    for (uint32_t i = 0; i < run->typed_count; i++) {
        sim_typed_close(&run->typed[i]);
    }
    for (uint32_t i = 0; i < run->ledgers_count; i++) {
        lab_client_deinit(&run->ledgers[i].line.client);
    }
    for (uint32_t i = 0; i < run->mixed_count; i++) {
        sim_mixed_close(&run->mixed[i]);
    }
    lab_client_deinit(&run->retrier.line.client);
    lab_oracle_check_logs(lab);
    for (uint32_t i = 0; i < lab->nodes_count; i++) {
        if (lab->nodes[i].replica != NULL) {
            lab_check_replay(&lab->nodes[i]);
        }
    }
    sim_run_judge(&run->record, totals);
}

void sim_run_count_lab(struct sim_totals *totals, const struct lab *lab)
{
    totals->packets += lab->network.packets_sent + lab->inbound.packets_sent;
    totals->replays += lab->replays;
    totals->entries += lab->oracle.committed_count;
    for (uint32_t i = 0; i < lab->nodes_count; i++) {
        totals->turns += lab->nodes[i].turns;
        totals->snapshots += lab->nodes[i].state.commits;
        totals->installs += lab->nodes[i].state.installs;
        totals->log_reads += lab->nodes[i].state.log_reads;
    }
    for (int i = 0; i < LAB_FAULTS; i++) {
        totals->faults.counts[i] += lab->faults.counts[i];
    }
}

void sim_run_count(struct sim_totals *totals, const struct sim_chaos *chaos)
{
    totals->replies += chaos->sim->replies;
    totals->unknowns += chaos->sim->unknowns;
    totals->refusals += chaos->sim->refusals;
    totals->changes += chaos->oper.done;
    sim_run_count_lab(totals, &chaos->sim->lab);
}

static void count(struct sim_totals *totals, const struct run *run)
{
    totals->runs++;
    totals->failed += run->sim.lab.failures > 0;
    totals->calm_runs += run->sim.is_calm;
    totals->simulated_ms += run->sim.lab.now_ms;
    for (uint32_t i = 0; i < run->typed_count; i++) {
        totals->typed += run->typed[i].done;
    }
    for (uint32_t i = 0; i < run->ledgers_count; i++) {
        totals->entered += run->ledgers[i].done;
    }
    totals->sketched += run->sketcher.newest;
    totals->faults.counts[LAB_QUERY_COMPARED] += run->searcher.queries;
    sim_run_count(totals, &run->chaos);
}

uint64_t sim_run(uint64_t seed, enum sim_clocks clocks, struct sim_totals *totals,
                 struct buf *history)
{
    static struct run run;
    run = (struct run){.clocks = clocks};
    draw(&run, seed);
    bool ends_calm = below(&run, 4) > 0 && clocks == SIM_CLOCKS_DRAWN;
    if (run.distances.is_drawn) {
        run_distant(&run);
    } else {
        run_chaos(&run);
    }
    if (is_judged(&run) && ends_calm && !run.distances.is_drawn) {
        run_calm(&run);
    }
    totals->points += is_judged(&run) ? sim_archive_restore(&run.archive, NULL, NULL) : 0;
    sim_archive_deinit(&run.archive, &totals->archives);
    finish(&run, totals);
    count(totals, &run);
    uint64_t trace = hash_mix(run.sim.lab.trace, run.sim.lab.network.trace);
    trace = sim_run_end_history(&run.record.history, trace, history);
    lab_close(&run.sim.lab);
    return trace;
}
