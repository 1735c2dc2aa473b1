/* sim_shards.c -- see sim_shards.h. */
#include "sim/sim_shards_internal.h"

#include "base/hash.h"
#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "client/scripting/remote_scripts.h"
#include "replica/call/call_link.h"
#include "replica/call/calls_internal.h"
#include "sim/lab_excuse.h"
#include "sim/sim_crowd.h"
#include "sim/sim_damage.h"

enum {
    STEP_MS = 5,
    CALM_STEP_MS = 20,
    BUSY_MS_MIN = 1500,
    BUSY_MS_MAX = 3500,
    /* One run in so many has a partition between shards that outlasts the timeouts of a move. */
    PARTED_ONE_IN = 25,
    PARTED_MS = 11000,
    SICK_ONE_IN = 6,
    SICK_STEP_MS = 100,
    SICK_WAIT_MS_MAX = 5000,
    CALM_MS_MAX = 90000,
    FAULTLESS_ONE_IN = 8,
    REPLACED_ONE_IN = 2,
    POPULAR_ONE_IN = 3,
    RIVAL_POPS_ONE_IN = 5,
    LARGE_ONE_IN = 6,
    ARCHIVED_ONE_IN = 8,
    UNSPREAD_ONE_IN = 2, /* its clients begin on a single shard */
    SPREAD_MS_MAX = 5000,
    SHUNNING_ONE_IN = 2,
    DELAYS_ONE_IN = 7,     /* for each of their two kinds */
    UPGRADES_IN_SEVEN = 2, /* of the runs with faults */
    UPGRADE_DELAY_MS_MAX = 1500,
    /* Each part of a script waits for a log entry, and a large value takes many steps. */
    PART_STEPS = 1500,
    LARGE_PART_STEPS = 500000,
    CLOG_MS_MAX = 1500,
    /* Once all shards have leaders and all clients have answers, locks may stay for so long. */
    RECOVERY_MS_MAX = 5000,
    HOT_WRITES = 2,
    HOT_MS_MAX = 5000,
};

struct run {
    struct sim_world world;
    struct sim_crowd crowd;
    uint64_t pause_ms; /* between faults of the network between shards, on average half of it */
    uint64_t fault_ms;
    uint64_t aimed_per_cent; /* of the steps of moves, so many are followed by a fault */
    uint64_t lock_per_mille; /* the same for the moments at which a shard has a lock */
    uint64_t quiet_since_ms;
};

static struct run run;
static struct sim *const sim = &run.world.sites[0].sim;

static uint64_t below(uint64_t bound)
{
    return sim_world_below(&run.world, bound);
}

static bool is_well(void)
{
    return lab_shards_failures(&run.world.labs) == 0;
}

/* ---- Drawing ---- */

static void draw_faults(struct sim_site *site, struct lab_options *options)
{
    site->chaos.pause_ms = site->chaos.pause_ms * (1 + below(8)) + 100;
    site->chaos.next_ms = sim->lab.now_ms + below(2 * site->chaos.pause_ms);
    site->chaos.oper.is_idle = options->nodes_count == 1 || below(4) > 0;
    if (!site->chaos.oper.is_idle) {
        options->members_count = 1 + (uint32_t)below(options->nodes_count);
    }
    sim_run_draw_snapshots(&site->sim.prng, options);
    sim_clocks_draw(below(3) == 0, below(UINT32_MAX), options);
}

void sim_world_open_site(struct sim_world *world, const struct lab_node *joins)
{
    static const uint32_t sizes[] = {1, 1, 2, 3, 3, 3};
    struct sim_site *site = &world->sites[world->labs.count];
    if (joins != NULL) {
        prng_init(&site->sim.prng, below(UINT64_MAX));
    }
    site->sim.request_timeout_ms = sim->request_timeout_ms;
    struct lab_options options = {.seed = world->seed,
                                  .nodes_count = sizes[below(sizeof(sizes) / sizeof(sizes[0]))],
                                  .request_timeout_ms = (uint32_t)sim->request_timeout_ms,
                                  .timers = {.follows_round_trips = true},
                                  .withhold_ms = 1000,
                                  .script_part_steps =
                                      world->has_large_values ? LARGE_PART_STEPS : PART_STEPS,
                                  .incarnation_step_max = 1 << 20,
                                  .is_cluster = true};
    options.timers.replication_delay_ms = (uint32_t)(below(2) * below(30));
    sim_chaos_init(&site->chaos, &site->sim);
    sim_chaos_leave_out(&site->chaos, SIM_ALTER);
    sim_chaos_leave_out(&site->chaos, SIM_FLIP);
    site->chaos.oper = (struct sim_operator){.sim = &site->sim, .is_idle = true};
    if (world->delays.kind != SIM_NO_DELAYS) {
        site->chaos.next_ms = UINT64_MAX;
    } else if (!sim->is_faultless) {
        draw_faults(site, &options);
    }
    /* An old shard cannot join an upgraded cluster. */
    if (sim->has_old_shards && (joins == NULL || (!sim->lab.is_level_raised && below(4) > 0))) {
        options.outdated = sim_upgrade_init_shard(&site->upgrade, &site->chaos,
                                                  sim->lab.now_ms + below(UPGRADE_DELAY_MS_MAX),
                                                  options.nodes_count);
    }
    site->upgrade.chaos = &site->chaos;
    shard_state_init(&site->seen);
    lab_shards_open(&world->labs, &site->sim.lab, &options, joins);
    sim_archive_add_lab(&world->archive, &site->sim.lab);
    sim_upgrade_begin(&site->upgrade);
    int64_t offset_ms = below(2) == 0 ? 0 : (int64_t)below(4000) - 2000;
    for (uint32_t i = 0; i < options.nodes_count; i++) {
        site->sim.lab.nodes[i].wall_offset_ms = offset_ms;
    }
}

static bool observe_sender(struct lab_node *from, struct lab_node *to, struct slice message)
{
    if (from->lab != run.world.labs.guest) {
        sim_world_observe(&run.world, from);
    }
    sim_sickness_observe(&run.world, message);
    return !sim_delays_drop(&run.world, from, to) &&
           !sim_archive_drops(&run.world.archive, message);
}

/* A run with delays has no other faults, except for an upgrade. */
static void draw_delays(void)
{
    const uint64_t dice = below(DELAYS_ONE_IN);
    if (dice <= 1) {
        run.world.delays.kind = dice == 0 ? SIM_MUTES : SIM_STALLS;
        run.fault_ms = UINT64_MAX;
        run.aimed_per_cent = run.lock_per_mille = 0;
        sim->request_timeout_ms = 2000;
    }
}

static void draw(uint64_t seed)
{
    memset(&run, 0, sizeof(run));
    run.world.seed = seed;
    run.world.labs.filter = observe_sender;
    prng_init(&sim->prng, seed);
    sim->is_faultless = below(FAULTLESS_ONE_IN) == 0;
    lab_rows_are_quick = sim->is_faultless;
    sim->request_timeout_ms = sim->is_faultless ? 2000 : 500 + below(1500);
    sim->has_popular_node = seed % POPULAR_ONE_IN == 1;
    run.world.has_rival_pops = seed % RIVAL_POPS_ONE_IN == 2;
    run.world.has_large_values = below(LARGE_ONE_IN) == 0;
    run.world.has_upgrade = !sim->is_faultless && below(7) < UPGRADES_IN_SEVEN;
    sim->has_old_shards = run.world.has_upgrade;
    run.world.delays.shuns_homes = below(SHUNNING_ONE_IN) == 0;
    run.pause_ms = 100 + below(1500);
    run.aimed_per_cent = below(2) * below(25);
    run.lock_per_mille = below(2) * below(30);
    if (!sim->is_faultless) {
        draw_delays();
    }
    sim_archive_init(&run.world.archive, sim, seed, ARCHIVED_ONE_IN);
    sim_world_open_site(&run.world, NULL);
    sim_mover_init(&run.world);
}

/* ---- Faults between shards ---- */

static struct sim_site *draw_site(void)
{
    return &run.world.sites[below(run.world.labs.count)];
}

static void strike_links(struct sim_site *site)
{
    struct lab *lab = &site->sim.lab;
    struct lab *other = &draw_site()->sim.lab;
    uint64_t dice = below(8);
    if (dice == 0) {
        lab_shards_cut_link(other, lab, true);
    } else if (dice == 1) {
        lab_shards_cut_link(lab, other, true);
        lab_shards_cut_link(other, lab, below(2) == 0);
    } else if (dice == 2) {
        uint64_t until_ms = lab->now_ms + below(CLOG_MS_MAX);
        for (uint32_t i = 0; i < lab->nodes_count; i++) {
            lab_network_clog(&lab->inbound, other->options.site, i, until_ms);
        }
    } else if (dice <= 4) {
        sim_chaos_draw_network(sim, &lab->inbound);
    } else {
        for (uint32_t i = 0; i < run.world.labs.count; i++) {
            lab_network_heal(&run.world.labs.labs[i]->inbound);
        }
    }
}

/* Steps follow each other within milliseconds, so other faults seldom fall between them. */
static void strike_after_step(struct sim_site *site)
{
    struct lab_node *leader = lab_leader(&site->sim.lab);
    uint64_t dice = below(4);
    if (leader == NULL || site->chaos.is_quiet || dice == 0) {
        strike_links(site);
    } else if (dice == 1) {
        sim_chaos_crash(&site->chaos, leader);
    } else if (dice == 2) {
        lab_pause(leader);
        site->chaos.back_at_ms[leader->number] = leader->lab->now_ms + below(CLOG_MS_MAX);
    } else {
        lab_begin_turn(leader);
        replica_transfer_leadership(leader->replica);
    }
}

/* Hits a node that may be the origin, the home or a participant of a transaction. */
static void strike_transaction(void)
{
    struct lab_node *origin = sim_crowd_draw_origin(&run.crowd);
    struct sim_site *site =
        origin == NULL ? draw_site() : &run.world.sites[origin->lab->options.site];
    if (site->is_stopped) {
        return;
    }
    if (origin != NULL && !site->chaos.is_quiet) {
        sim_chaos_crash(&site->chaos, origin);
    } else {
        strike_after_step(site);
    }
}

static void strike(void)
{
    for (uint32_t i = 0; i < run.world.labs.count; i++) {
        struct sim_site *site = &run.world.sites[i];
        if (!site->is_stopped) {
            sim_chaos_act(&site->chaos);
            sim_upgrade_act(&site->upgrade);
        }
        if (!site->is_stopped && site->has_new_phase && below(100) < run.aimed_per_cent) {
            strike_after_step(site);
        }
        site->has_new_phase = false;
        if (sim_site_has_locks(site) && below(1000) < run.lock_per_mille) {
            strike_transaction();
        }
    }
    if (!run.world.has_upgrade) { /* version 0.3.0 does not notice copies */
        sim_copy_act(&run.world);
    }
    const struct sim_asker *reader = run.world.delays.kind == SIM_STALLS
                                         ? &run.crowd.talliers[SIM_TALLY_WITNESS].asker
                                         : &run.crowd.painters[SIM_VIEWER].asker;
    sim_delays_act(&run.world, &reader->line.client);
    if (sim->lab.now_ms >= run.fault_ms) {
        run.fault_ms = sim->lab.now_ms + below(run.pause_ms);
        strike_links(draw_site());
    }
}

/* ---- The run ---- */

/* A node runs a long command, or one of its links is busy, or that of a lock's holder. A link to
 * version 0.3.0 counts as busy while earlier calls are being answered. */
static bool holds_commands(const struct replica *replica)
{
    bool holds = replica_is_paused(replica);
    for (uint32_t i = 0; i < replica->calls->links_end; i++) {
        const struct call_link *link = replica->calls->links[i];
        holds |= link != NULL && !link->is_down &&
                 (link->lag_ms > 0 || link->node.is_delayed ||
                  (link->node.flow == FLOW_ABSENT &&
                   link->lowest_answered[0] + link->lowest_answered[1] != 0));
    }
    return holds;
}

/* A node that runs a long write reports that to its origin, and a leader reports a long script to
 * all nodes. Those then wait (docs/sharding.md). */
static void excuse_waiting(const struct replica *runner)
{
    const struct running_call *running = &runner->calls->running;
    const bool has_origin =
        running->name.number != 0 && !running->is_read && !replica_is_cut_off(runner);
    const bool may_report = replica_is_paused(runner) && runner->status.role == RAFT_LEADER;
    for (uint32_t i = 0; i < run.world.labs.count; i++) {
        struct lab *lab = &run.world.sites[i].sim.lab;
        for (struct lab_node *node = lab->nodes; node < lab->nodes + lab->nodes_count; node++) {
            if (node->replica == NULL) {
                continue;
            }
            const struct call_origin origin = calls_origin(node->replica);
            if ((has_origin && call_origin_equals(&running->name.origin, &origin)) ||
                (may_report && remote_scripts_of_shard(executor_of(node->replica),
                                                       shards_state(runner)->number) != NULL)) {
                node->working_ms = sim->lab.now_ms;
            }
        }
    }
}

static void note_working_nodes(void)
{
    for (uint32_t i = 0; i < run.world.labs.count; i++) {
        struct lab *lab = &run.world.sites[i].sim.lab;
        for (struct lab_node *node = lab->nodes; node < lab->nodes + lab->nodes_count; node++) {
            if (node->replica != NULL && holds_commands(node->replica)) {
                node->working_ms = sim->lab.now_ms;
                excuse_waiting(node->replica);
            }
        }
    }
}

/* A run is too short for a node to learn that its pops compete with those of other nodes. */
static void report_rival_pops(struct replica *replica)
{
    for (uint32_t i = 0; i < FORWARD_HABITS; i++) {
        executor_of(replica)->forwarder->pop_contentions[i].has_rivals = true;
    }
}

/* Counts those that a leader has granted in the last ms, and still holds. */
static void count_pop_locks(const struct lab_node *leader, uint64_t ms)
{
    for (const struct lock *lock = NULL;
         leader != NULL && (lock = locks_next(&leader->replica->calls->locks, lock)) != NULL;) {
        run.world.counts[SIM_POP_LOCKS] +=
            (lock->call.flags & CALL_ONLY_POPS) != 0 && lock->granted_ms != 0 &&
            lock->held_since_ms + ms > replica_now_ms(leader->replica);
    }
}

static void run_sites(uint64_t ms)
{
    /* One check after a long step could miss a lock queue that has moved for most of that step. */
    for (uint64_t done_ms = 0; done_ms < ms; done_ms += STEP_MS) {
        lab_run_for(&sim->lab, min_u64(ms - done_ms, STEP_MS));
        note_working_nodes();
    }
    for (uint32_t i = 0; i < run.world.labs.count; i++) {
        struct sim_site *site = &run.world.sites[i];
        for (uint32_t n = 0; n < site->sim.lab.nodes_count; n++) {
            struct lab_node *node = &site->sim.lab.nodes[n];
            if (node->replica != NULL && run.world.has_rival_pops) {
                report_rival_pops(node->replica);
            }
            sim_world_observe(&run.world, node);
            sim_world_count(&run.world, node);
        }
        count_pop_locks(lab_leader(&site->sim.lab), ms);
        if (!site->is_stopped) {
            sim_chaos_operate(&site->chaos);
            sim_damage_tend(&site->chaos);
        }
    }
    sim_archive_act(&run.world.archive);
}

static void step(uint64_t ms)
{
    run_sites(ms);
    if (sim->has_old_shards) {
        run.world.counts[SIM_UPGRADE_COMMITS] = run.world.counts[SIM_COMMITS];
        sim->has_old_shards = !sim_world_is_upgraded(&run.world);
    }
    sim_mover_act(&run.world);
    sim_crowd_act(&run.crowd);
}

/* Otherwise faults would keep most keys in shard 0 for much of the run. */
static void spread_keys(void)
{
    const uint32_t first = (uint32_t)below(SIM_SITES_MAX);
    uint64_t ms = 0;
    for (; ms < SPREAD_MS_MAX && is_well() && !sim_mover_spread(&run.world, first);
         ms += CALM_STEP_MS) {
        run_sites(CALM_STEP_MS);
    }
    for (uint32_t i = 0; i < run.world.labs.count; i++) {
        run.world.sites[i].upgrade.next_ms += ms;
    }
}

static void run_busy(void)
{
    uint64_t end_ms = sim->lab.now_ms + BUSY_MS_MIN + below(BUSY_MS_MAX - BUSY_MS_MIN);
    run.world.archive.busy_from_ms = sim->lab.now_ms;
    run.world.archive.busy_until_ms = end_ms;
    while (sim->lab.now_ms < end_ms && is_well()) {
        step(1 + below(STEP_MS));
        if (!sim->is_faultless) {
            strike();
        }
    }
}

static bool has_frozen_slots(void)
{
    bool is_frozen = false;
    for (uint32_t i = 0; i < run.world.labs.count; i++) {
        is_frozen = is_frozen || run.world.sites[i].seen.move.phase == MOVE_FROZEN;
    }
    return is_frozen;
}

/* Cuts links between shards, if possible while slots are frozen. */
static void part_shards(void)
{
    for (uint32_t ms = 0; ms < BUSY_MS_MIN && !has_frozen_slots() && is_well(); ms++) {
        step(1);
    }
    for (uint32_t i = 0; i < run.world.labs.count * run.world.labs.count; i++) {
        lab_shards_cut_link(run.world.labs.labs[i / run.world.labs.count],
                            run.world.labs.labs[i % run.world.labs.count], below(2) == 0);
    }
    for (uint32_t ms = 0; ms < PARTED_MS && is_well(); ms += 10 * CALM_STEP_MS) {
        step(10 * CALM_STEP_MS);
    }
}

static void run_sick(void)
{
    for (uint32_t ms = 0; !sim_sickness_begin(&run.world); ms += SICK_STEP_MS) {
        if (ms >= SICK_WAIT_MS_MAX || !is_well()) {
            return;
        }
        step(SICK_STEP_MS);
    }
    while (sim_sickness_goes_on(&run.world) && is_well()) {
        step(1 + below(SICK_STEP_MS));
    }
}

static void end_faults(void)
{
    for (uint32_t i = 0; i < run.world.labs.count; i++) {
        struct sim_site *site = &run.world.sites[i];
        sim_chaos_calm_network(&site->sim.lab.inbound);
        if (!site->is_stopped) {
            sim_upgrade_end(&site->upgrade);
            sim_chaos_end(&site->chaos);
        }
    }
}

static const char *find_unrest(void)
{
    for (uint32_t i = 0; i < run.world.labs.count; i++) {
        const struct lab *lab = run.world.labs.labs[i];
        if (!run.world.sites[i].is_stopped && (lab_network_has_fault(&lab->network, lab->now_ms) ||
                                               lab_network_has_fault(&lab->inbound, lab->now_ms))) {
            return "a link is clogged, or carries a damaged packet";
        }
    }
    const char *unrest = sim_world_unrest(&run.world);
    if (unrest == NULL && sim->has_old_shards) {
        return "a node does not learn that all shards are upgraded";
    }
    if (unrest == NULL && sim_sickness_is_remembered(&run.world)) {
        return "a node does not learn that a stall has ended";
    }
    bool is_waiting = run.world.mover.line.commands_count > 0 || sim_crowd_is_waiting(&run.crowd);
    return unrest == NULL && is_waiting ? "requests are not answered" : unrest;
}

static void check_recovery(void)
{
    if (!sim_world_has_leaders(&run.world) || sim_crowd_is_waiting(&run.crowd)) {
        run.quiet_since_ms = sim->lab.now_ms;
    } else if (sim->lab.now_ms > run.quiet_since_ms + RECOVERY_MS_MAX &&
               sim_world_has_transactions(&run.world)) {
        lab_fail(&sim->lab, "a lock or a decision record outlives the faults");
        sim_world_print(&run.world);
    }
}

/* Afterwards, late copies of messages are dropped: a request among them could begin a move. */
static void await_rest(void)
{
    uint64_t end_ms = sim->lab.now_ms + CALM_MS_MAX;
    lab_rows_are_quick = true;
    for (uint32_t i = 0; i < run.world.labs.count; i++) {
        run.world.sites[i].sim.is_calm = true;
    }
    run.quiet_since_ms = sim->lab.now_ms;
    while (is_well()) {
        step(CALM_STEP_MS);
        check_recovery();
        const char *unrest = find_unrest();
        if (unrest == NULL) {
            break;
        }
        if (sim->lab.now_ms > end_ms) {
            lab_fail(&sim->lab, "long after the last fault, %s", unrest);
            sim_world_print(&run.world);
        }
    }
    for (uint32_t i = 0; i < run.world.labs.count * LAB_NODES_MAX; i++) {
        lab_network_drop_for(&run.world.labs.labs[i / LAB_NODES_MAX]->inbound, i % LAB_NODES_MAX);
    }
}

/* All writers contend for one key, until the slowest of them has had its turns. */
static void run_hot(void)
{
    uint64_t end_ms = sim->lab.now_ms + HOT_MS_MAX;
    sim->is_recovered = true;
    if (lab_excuse(EXCUSE_UNWIPED_KEYS, sim_sweep_may_wipe(&run.crowd.sweep))) {
        return; /* A FLUSHALL of unknown outcome could remove what they write. */
    }
    sim_crowd_heat(&run.crowd, true);
    while (is_well() && sim_crowd_least_writes(&run.crowd) < HOT_WRITES) {
        step(1);
        if (sim->lab.now_ms > end_ms) {
            lab_fail(&sim->lab, "a client starves on a hot key");
        }
    }
    sim_crowd_heat(&run.crowd, false);
}

static void count(struct sim_totals *totals)
{
    uint64_t *counts = run.world.counts;
    counts[SIM_REDIRECTS] = sim->redirects;
    counts[SIM_CROSSING_RUNS] = counts[SIM_COMMITS] > 0;
    counts[SIM_UPGRADE_RUNS] = run.world.has_upgrade;
    counts[SIM_UPGRADE_REFUSALS] = sim->upgrade_refusals;
    counts[SIM_FAULTLESS_RUNS] = sim->is_faultless;
    for (int i = 0; i < SIM_SHARD_COUNTS; i++) {
        totals->shards[i] += counts[i];
    }
    totals->runs++;
    totals->calm_runs++;
    totals->failed += !is_well();
    totals->simulated_ms += sim->lab.now_ms;
}

uint64_t sim_shards_run(uint64_t seed, struct sim_totals *totals, struct buf *history)
{
    draw(seed);
    if (run.world.delays.kind != SIM_NO_DELAYS || below(UNSPREAD_ONE_IN) > 0) {
        spread_keys();
    }
    sim_crowd_init(&run.crowd, &run.world);
    run_busy();
    end_faults();
    if (!sim->is_faultless && below(PARTED_ONE_IN) == 0) {
        part_shards();
        end_faults();
    } else if (!sim->is_faultless && below(SICK_ONE_IN) == 0) {
        run_sick();
        end_faults();
    }
    await_rest();
    run_hot();
    await_rest();
    if (is_well()) {
        sim_world_check_end(&run.world);
        sim_crowd_check_end(&run.crowd);
        sim_archive_await(&run.world.archive);
    }
    lab_client_deinit(&run.world.mover.line.client);
    sim_crowd_close(&run.crowd, totals);
    if (is_well() && run.world.archive.is_used) {
        sim_crowd_check_points(&run.crowd);
    }
    sim_archive_deinit(&run.world.archive, &totals->archives);
    uint64_t trace = 0;
    for (uint32_t i = 0; i < run.world.labs.count; i++) {
        struct sim_site *site = &run.world.sites[i];
        struct lab *lab = &site->sim.lab;
        lab_client_deinit(&site->chaos.oper.client);
        lab_oracle_check_logs(lab);
        if (lab->nodes[0].replica != NULL) {
            lab_check_replay(&lab->nodes[0]);
        }
        sim_run_count(totals, &site->chaos);
        trace = hash_mix(hash_mix(trace, lab->trace), lab->network.trace ^ lab->inbound.trace);
    }
    if (is_well() && below(REPLACED_ONE_IN) == 0) {
        sim_copy_replace_shard(&run.world);
    }
    count(totals);
    sim_copy_close(&run.world);
    for (uint32_t i = 0; i < run.world.labs.count; i++) {
        lab_close(run.world.labs.labs[i]);
    }
    return sim_crowd_end_history(&run.crowd, trace, history);
}
