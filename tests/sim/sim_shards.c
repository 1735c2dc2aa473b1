/* sim_shards.c -- see sim_shards.h. */
#include "sim/sim_shards_internal.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/hash.h"
#include "sim/sim_damage.h"
#include "sim/sim_retrier.h"
#include "sim/sim_tenant.h"
#include "sim/sim_typed.h"

enum {
    STEP_MS = 5,
    CALM_STEP_MS = 20,
    BUSY_MS_MIN = 1500,
    BUSY_MS_MAX = 3500,
    /* One run in so many has a partition between shards that outlasts the timeouts of a move. */
    PARTED_ONE_IN = 25,
    PARTED_MS = 11000,
    CALM_MS_MAX = 90000,
    FAULTLESS_ONE_IN = 8,
    CLOG_MS_MAX = 1500,
    TENANTS = 2,
};

struct run {
    struct sim_world world;
    struct sim_record record;
    struct sim_recorder recorders[SIM_RECORDERS_MAX];
    struct sim_retrier retrier;
    struct sim_draw draw;
    struct sim_typed typed;
    bool has_typed;
    struct sim_tenancy tenancy;
    struct sim_tenant tenants[TENANTS];
    uint64_t pause_ms; /* between faults of the network between shards, on average half of it */
    uint64_t fault_ms;
    uint64_t aimed_per_cent; /* of the steps of moves, so many are followed by a fault */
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
                                  .script_part_steps = 1500,
                                  .incarnation_step_max = 1 << 20,
                                  .is_cluster = true};
    options.timers.replication_delay_ms = (uint32_t)(below(2) * below(30));
    sim_chaos_init(&site->chaos, &site->sim);
    sim_chaos_leave_out(&site->chaos, SIM_ALTER);
    sim_chaos_leave_out(&site->chaos, SIM_FLIP);
    site->chaos.oper = (struct sim_operator){.sim = &site->sim, .is_idle = true};
    if (!sim->is_faultless) {
        draw_faults(site, &options);
    }
    shard_state_init(&site->seen);
    lab_shards_open(&world->labs, &site->sim.lab, &options, joins);
    int64_t offset_ms = below(2) == 0 ? 0 : (int64_t)below(4000) - 2000;
    for (uint32_t i = 0; i < options.nodes_count; i++) {
        site->sim.lab.nodes[i].wall_offset_ms = offset_ms;
    }
}

static void draw_clients(void)
{
    sim->clients_count = (uint32_t)below(3);
    for (uint32_t i = 0; i < sim->clients_count; i++) {
        sim->clients[i].sim = sim;
        sim->clients[i].number = i;
    }
    struct sim_record *record = &run.record;
    *record = (struct sim_record){.sim = sim, .keys_count = 1 + (uint32_t)below(2)};
    record->recorders_count = 2 + (uint32_t)below(4);
    record->pace_ms = 20 + below(100);
    record->joint_per_mille = below(2) * below(400);
    record->container_per_mille = below(2) * below(900);
    record->transaction_per_mille = below(2) * below(600);
    record->retry_per_mille = below(2) * below(1000);
    record->hangup_per_mille = below(2) * below(30);
    for (uint32_t i = 0; i < record->recorders_count; i++) {
        run.recorders[i] = (struct sim_recorder){
            .record = record, .number = i, .only_reads = i % 3 == 2, .tag = (uint32_t)below(2)};
    }
    sim_retrier_init(&run.retrier, sim, run.world.seed);
    run.draw = (struct sim_draw){.prng = &sim->prng, .keys_count = 1 + (uint32_t)below(2)};
    run.draw.many_per_mille = below(8) == 0 ? below(100) : 0;
    run.draw.tag = sim_route_tag(sim, SIM_TAG_TYPED);
    run.has_typed = below(3) == 0;
    sim_typed_init(&run.typed, sim, 0, &run.draw);
    run.tenancy.tag = (uint32_t)below(SIM_TAGS);
    for (uint32_t i = 0; i < TENANTS; i++) {
        sim_tenant_init(&run.tenants[i], sim, &run.tenancy);
    }
}

static bool observe_sender(struct lab_node *from, struct lab_node *to, struct slice message)
{
    (void)to;
    (void)message;
    sim_world_observe(&run.world, from);
    return true;
}

static void draw(uint64_t seed)
{
    memset(&run, 0, sizeof(run));
    run.world.seed = seed;
    run.world.labs.filter = observe_sender;
    prng_init(&sim->prng, seed);
    sim->is_faultless = below(FAULTLESS_ONE_IN) == 0;
    sim->request_timeout_ms = sim->is_faultless ? 2000 : 500 + below(1500);
    run.pause_ms = 100 + below(1500);
    run.aimed_per_cent = below(2) * below(25);
    sim_world_open_site(&run.world, NULL);
    sim_mover_init(&run.world);
    draw_clients();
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
        lab_shards_cut(other, lab, true);
    } else if (dice == 1) {
        lab_shards_cut(lab, other, true);
        lab_shards_cut(other, lab, below(2) == 0);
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

static void strike(void)
{
    for (uint32_t i = 0; i < run.world.labs.count; i++) {
        struct sim_site *site = &run.world.sites[i];
        if (!site->is_stopped) {
            sim_chaos_act(&site->chaos);
        }
        if (!site->is_stopped && site->has_new_phase && below(100) < run.aimed_per_cent) {
            strike_after_step(site);
        }
        site->has_new_phase = false;
    }
    if (sim->lab.now_ms >= run.fault_ms) {
        run.fault_ms = sim->lab.now_ms + below(run.pause_ms);
        strike_links(draw_site());
    }
}

/* ---- The run ---- */

static void act_clients(bool has_new_work)
{
    uint64_t now_ms = sim->lab.now_ms;
    for (uint32_t i = 0; i < sim->clients_count; i++) {
        sim_client_check_waits(&sim->clients[i]);
        if (has_new_work && now_ms >= sim->clients[i].next_ms) {
            sim_client_act(&sim->clients[i]);
        }
    }
    for (uint32_t i = 0; i < run.record.recorders_count; i++) {
        sim_recorder_check_waits(&run.recorders[i]);
        if (has_new_work && now_ms >= run.recorders[i].next_ms) {
            sim_recorder_act(&run.recorders[i]);
        }
    }
    for (uint32_t i = 0; has_new_work && i < TENANTS; i++) {
        sim_tenant_act(&run.tenants[i]);
    }
    if (has_new_work && run.has_typed && now_ms >= run.typed.next_ms &&
        sim_line_follow(&run.typed.line)) {
        sim_typed_act(&run.typed);
    }
    if (sim_line_follow(&run.retrier.line)) {
        sim_retrier_act(&run.retrier);
    }
}

static void step(uint64_t ms)
{
    lab_run_for(&sim->lab, ms);
    for (uint32_t i = 0; i < run.world.labs.count; i++) {
        struct sim_site *site = &run.world.sites[i];
        for (uint32_t n = 0; n < site->sim.lab.nodes_count; n++) {
            sim_world_observe(&run.world, &site->sim.lab.nodes[n]);
        }
        if (!site->is_stopped) {
            sim_chaos_operate(&site->chaos);
            sim_damage_tend(&site->chaos);
        }
    }
    sim_mover_act(&run.world);
    act_clients(!sim->is_calm);
}

static void run_busy(void)
{
    uint64_t end_ms = sim->lab.now_ms + BUSY_MS_MIN + below(BUSY_MS_MAX - BUSY_MS_MIN);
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
        lab_shards_cut(run.world.labs.labs[i / run.world.labs.count],
                       run.world.labs.labs[i % run.world.labs.count], below(2) == 0);
    }
    for (uint32_t ms = 0; ms < PARTED_MS && is_well(); ms += 10 * CALM_STEP_MS) {
        step(10 * CALM_STEP_MS);
    }
}

static void end_faults(void)
{
    for (uint32_t i = 0; i < run.world.labs.count; i++) {
        struct sim_site *site = &run.world.sites[i];
        sim_chaos_calm_network(&site->sim.lab.inbound);
        if (!site->is_stopped) {
            sim_chaos_end(&site->chaos);
        }
    }
}

static const char *find_unrest(void)
{
    uint32_t unanswered = run.typed.line.commands_count + run.world.mover.line.commands_count +
                          sim_retrier_is_behind(&run.retrier) + run.retrier.line.commands_count;
    for (uint32_t i = 0; i < SIM_RECORDERS_MAX; i++) {
        unanswered += run.recorders[i].requests_count;
        unanswered += i < SIM_CLIENTS_MAX ? sim->clients[i].operations_count : 0;
        unanswered += i < TENANTS ? run.tenants[i].line.commands_count : 0;
    }
    for (uint32_t i = 0; i < run.world.labs.count; i++) {
        const struct lab *lab = run.world.labs.labs[i];
        if (lab_network_has_fault(&lab->network, lab->now_ms) ||
            lab_network_has_fault(&lab->inbound, lab->now_ms)) {
            return "a link is clogged, or carries a damaged packet";
        }
    }
    const char *unrest = sim_world_unrest(&run.world);
    return unrest == NULL && unanswered > 0 ? "requests are not answered" : unrest;
}

/* Afterwards, late copies of messages are dropped: a request among them could begin a move. */
static void await_rest(void)
{
    uint64_t end_ms = sim->lab.now_ms + CALM_MS_MAX;
    for (uint32_t i = 0; i < run.world.labs.count; i++) {
        run.world.sites[i].sim.is_calm = true;
    }
    while (is_well()) {
        step(CALM_STEP_MS);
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

static void check_end(void)
{
    struct sim_world *world = &run.world;
    sim_world_check_end(world);
    for (uint32_t i = 0; i < sim->clients_count; i++) {
        sim_client_check_end(&sim->clients[i], sim_world_owner(world, SIM_TAG_CLIENTS));
    }
    sim_retrier_check_end(&run.retrier, sim_world_owner(world, SIM_TAG_RETRIER));
    sim_tenancy_check_end(&run.tenancy, sim, sim_world_owner(world, run.tenancy.tag));
    for (uint32_t tag = 0; tag < 2 && is_well(); tag++) {
        run.record.tag = tag;
        sim_recorder_check_end(&run.recorders[0], sim_world_owner(world, tag));
    }
}

static void close_clients(void)
{
    for (uint32_t i = 0; i < sim->clients_count; i++) {
        lab_client_deinit(&sim->clients[i].client);
    }
    for (uint32_t i = 0; i < run.record.recorders_count; i++) {
        sim_recorder_close(&run.recorders[i]);
    }
    for (uint32_t i = 0; i < TENANTS; i++) {
        lab_client_deinit(&run.tenants[i].line.client);
    }
    sim_typed_close(&run.typed);
    lab_client_deinit(&run.retrier.line.client);
    lab_client_deinit(&run.world.mover.line.client);
}

static void count(struct sim_totals *totals)
{
    uint64_t *counts = run.world.counts;
    counts[SIM_REDIRECTS] = sim->redirects;
    counts[SIM_TOKENS] = run.tenancy.tokens_count;
    counts[SIM_POPS] = run.tenancy.pops;
    counts[SIM_NUMBERED] = run.retrier.done;
    counts[SIM_FAULTLESS_RUNS] = sim->is_faultless;
    for (int i = 0; i < SIM_SHARD_COUNTS; i++) {
        totals->shards[i] += counts[i];
    }
    totals->runs++;
    totals->calm_runs++;
    totals->failed += !is_well();
    totals->simulated_ms += sim->lab.now_ms;
    totals->typed += run.typed.done;
}

uint64_t sim_shards_run(uint64_t seed, struct sim_totals *totals, struct buf *history)
{
    draw(seed);
    run_busy();
    end_faults();
    if (!sim->is_faultless && below(PARTED_ONE_IN) == 0) {
        part_shards();
        end_faults();
    }
    await_rest();
    if (is_well()) {
        check_end();
    }
    close_clients();
    sim_run_judge(&run.record, totals);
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
    count(totals);
    for (uint32_t i = 0; i < run.world.labs.count; i++) {
        lab_close(run.world.labs.labs[i]);
    }
    return sim_run_end_history(&run.record.history, trace, history);
}

/* ---- The summary ---- */

uint32_t sim_shards_print(const struct sim_totals *totals)
{
    /* The floors are for so many runs, and far below the usual counts. */
    enum { FLOOR_RUNS = 200 };
    static const struct {
        int index;
        const char *words;
        uint64_t floor;
    } rows[] = {
        {SIM_MOVES + MOVE_DONE, "moves completed", 200},
        {SIM_MOVES + MOVE_CANCELLED, "moves rolled back: cancelled", 5},
        {SIM_MOVES + MOVE_LEADER_CHANGED, "moves rolled back: the leader changed", 5},
        {SIM_MOVES + MOVE_TIMED_OUT, "moves rolled back: timed out", 0},
        {SIM_MOVES + MOVE_FLUSHED, "moves rolled back: flushed", 0},
        {SIM_THAWED, "rollbacks of frozen slots", 2},
        {SIM_JOINED, "shards joined", 100},
        {SIM_REMOVED, "shards removed", 5},
        {SIM_REDIRECTS, "MOVED replies", 1000},
        {SIM_TOKENS, "fencing tokens compared", 1000},
        {SIM_POPS, "jobs taken by blocking pops", 100},
        {SIM_NUMBERED, "numbered writes", 500},
        {SIM_FAULTLESS_RUNS, "runs without faults", 5},
    };
    uint32_t under = 0;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        uint64_t number = totals->shards[rows[i].index];
        bool is_under = number < totals->runs / FLOOR_RUNS * rows[i].floor;
        printf("  %12" PRIu64 " %s%s\n", number, rows[i].words, is_under ? " (too few)" : "");
        under += is_under;
    }
    uint64_t faults = 0;
    for (int i = 0; i < LAB_MIXED_EXEC; i++) {
        faults += totals->faults.counts[i];
    }
    printf("  %12" PRIu64 " nodes crashed\n  %12" PRIu64 " faults in all\n",
           totals->faults.counts[LAB_NODE_CRASHED], faults);
    return under;
}
