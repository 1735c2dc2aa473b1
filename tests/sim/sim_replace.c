/* sim_replace.c -- see sim_replace.h. */
#include "sim/sim_replace.h"

#include <stdio.h>

#include "base/hash.h"
#include "replica/call/calls.h"
#include "replica/replica_internal.h"
#include "replica/shard/shards_internal.h"
#include "sim/lab_copy.h"
#include "sim/lab_excuse.h"

enum {
    SEEDS_ONE_IN = 4,
    SITES_MAX = 5,
    REQUEST_TIMEOUT_MS = 1000,
    BUSY_MS_MAX = 600,
    CUT_OFF_MS = 1500, /* until the lost shard has applied all that it ever will */
    PATIENCE_MS = 30000,
    RUNS_MAX = 200,
};

enum source { SOURCE_LAST, SOURCE_EARLIER, SOURCE_NONE };

struct site {
    struct lab lab;
    bool is_lost;
    uint64_t back_at_ms[LAB_NODES_MAX];
    struct lab_finishes finishes; /* from the lost shard */
    /* The newest state that any of its nodes has applied. */
    uint64_t seen_index;
    struct slot_set served;
    struct move_report move;
    struct slot_set move_slots;
};

static struct run {
    uint64_t seed;
    struct prng prng;
    struct lab_shards labs;
    struct site sites[SITES_MAX];
    uint32_t shards_count;
    struct site *lost;
    struct replace_writers writers;
    struct lab_client mover;
    struct lab_replace replace;
    struct lab_saved saved;
    struct lab_saved saved_target;
    enum source source;
    uint64_t saved_ms;
    uint64_t idle_ms_max; /* between two steps; 0: the clients and the faults rest */
    uint64_t crash_one_in;
    uint64_t death_one_in;
    bool may_return;
    bool has_withheld;
    uint64_t late_sites;    /* a bit for each that misses the last FINISH calls of the lost shard */
    struct slot_set thawed; /* slots that the lost shard may have accepted and served */
    uint64_t lost_had_ms[REPLACE_TAGS]; /* when the lost shard last served each tag */
    uint64_t *counts;
} run;

static uint64_t below(uint64_t bound)
{
    return prng_below(&run.prng, bound);
}

static struct lab *first_lab(void)
{
    return &run.sites[0].lab;
}

static bool is_well(void)
{
    return lab_shards_failures(&run.labs) == 0;
}

/* A running node outside the lost shard, or NULL. */
static struct lab_node *draw_node(void)
{
    struct site *site = &run.sites[below(run.labs.count)];
    struct lab_node *node = &site->lab.nodes[below(site->lab.nodes_count)];
    return site->is_lost || node->replica == NULL ? NULL : node;
}

/* Empty nodes at shard 0's addresses serve as a cluster of their own until they are rejected. */
static struct lab_node *draw_member(void)
{
    struct lab_node *node = draw_node();
    return node != NULL && shards_state(node->replica)->standing == SHARD_MEMBER &&
                   (node->lab != run.replace.group || run.replace.stage >= REPLACE_LOADS)
               ? node
               : NULL;
}

static struct lab *open_site(const struct lab_node *joins)
{
    struct lab_options options = {.seed = run.seed,
                                  .nodes_count = below(2) == 0 ? 1 : 3,
                                  .request_timeout_ms = REQUEST_TIMEOUT_MS,
                                  .incarnation_step_max = 1 << 20,
                                  .is_cluster = true};
    struct lab *lab = &run.sites[run.labs.count].lab;
    sim_run_draw_snapshots(&run.prng, &options);
    lab_shards_open(&run.labs, lab, &options, joins);
    lab->inbound.delay_ms_max = 1 + below(20);
    return lab;
}

/* ---- At any moment ---- */

static void observe(struct site *site, const struct replica *replica)
{
    const struct shard_state *state = shards_state(replica);
    if (replica->is_state_missing || replica->applied_index <= site->seen_index) {
        return;
    }
    site->seen_index = replica->applied_index;
    site->move = state->move;
    site->move_slots = state->move_slots;
    site->served = state->owned;
    if (state->move.phase == MOVE_FROZEN) {
        slot_set_remove(&site->served, &state->move_slots);
    }
    if (state->standing != SHARD_MEMBER || shards_is_unopened(replica->shards)) {
        site->served = (struct slot_set){{0}};
    }
}

static void check_owners(void)
{
    struct slot_set served = {{0}};
    for (struct site *site = run.sites; site < run.sites + run.labs.count; site++) {
        for (uint32_t n = 0; n < site->lab.nodes_count; n++) {
            if (site->lab.nodes[n].replica != NULL) {
                observe(site, site->lab.nodes[n].replica);
                replace_writers_note_clock(&run.writers, site->lab.nodes[n].replica);
            }
        }
        if (!site->is_lost && slot_set_overlaps(&served, &site->served)) {
            lab_fail(&site->lab, "this shard and another one serve the same slot");
        } else if (!site->is_lost) {
            slot_set_add(&served, &site->served);
        }
    }
    for (uint32_t tag = 0; run.lost != NULL && tag < REPLACE_TAGS; tag++) {
        if (slot_set_has(&run.lost->served, replace_tag_slot(tag))) {
            run.lost_had_ms[tag] = first_lab()->now_ms;
        }
    }
}

static void note_lost_decisions(void)
{
    replace_writers_note_decisions(&run.writers);
    for (uint32_t i = 0; run.replace.stage == REPLACE_FENCES && i < run.shards_count; i++) {
        struct site *site = &run.sites[i];
        const struct lab_node *leader = site == run.lost ? NULL : lab_leader(&site->lab);
        if (leader != NULL && leader->replica->applied_index == site->seen_index) {
            replace_writers_note_undecided(&run.writers, leader->replica, &run.replace);
        }
    }
}

static void ask_for_move(void)
{
    char words[64];
    struct lab_node *node = draw_member();
    if (node != NULL) {
        (void)snprintf(words, sizeof(words), "QUORUM MOVE-SLOTS %u %u",
                       replace_tag_slot((uint32_t)below(REPLACE_TAGS)),
                       (uint32_t)below(run.shards_count));
        lab_client_close(&run.mover);
        lab_client_reopen(&run.mover, node, NULL);
        lab_client_say(&run.mover, words);
    }
}

static void crash_and_restart(uint64_t ms)
{
    struct lab_node *victim =
        run.crash_one_in != 0 && below(run.crash_one_in) < ms ? draw_node() : NULL;
    if (victim != NULL) {
        run.sites[victim->lab->options.site].back_at_ms[victim->number] =
            victim->lab->now_ms + below(300);
        lab_crash(victim);
    }
    for (struct site *site = run.sites; site < run.sites + run.labs.count; site++) {
        for (uint32_t n = 0; n < site->lab.nodes_count; n++) {
            if (site->lab.nodes[n].replica == NULL && site->lab.now_ms >= site->back_at_ms[n]) {
                lab_start(&site->lab.nodes[n]);
            }
        }
    }
}

static void let_run(uint64_t ms)
{
    for (const uint64_t end_ms = first_lab()->now_ms + ms; first_lab()->now_ms < end_ms;) {
        const uint64_t step_ms = 1 + below(run.idle_ms_max == 0 ? 50 : run.idle_ms_max);
        const uint64_t left_ms = end_ms - first_lab()->now_ms;
        const uint64_t taken_ms = step_ms < left_ms ? step_ms : left_ms;
        lab_run_for(first_lab(), taken_ms);
        check_owners();
        note_lost_decisions();
        crash_and_restart(taken_ms);
        struct lab_node *node = run.idle_ms_max == 0 ? NULL : draw_member();
        if (node != NULL) {
            replace_writers_act(&run.writers, node);
        }
        if (node != NULL && below(20) == 0) {
            ask_for_move();
        }
    }
}

/* ---- Before the loss ---- */

static bool is_at_rest(void);

static void await_rest(const char *when)
{
    const uint64_t end_ms = first_lab()->now_ms + PATIENCE_MS;
    run.idle_ms_max = run.crash_one_in = 0;
    do {
        let_run(100);
        if (first_lab()->now_ms > end_ms) {
            lab_fail(first_lab(), "the shards do not come to rest %s", when);
        }
    } while (is_well() && !is_at_rest());
}

static void build_cluster(void)
{
    const uint32_t count = run.shards_count = 2 + (uint32_t)below(SITES_MAX - 2);
    char words[64];
    (void)open_site(NULL);
    while (run.labs.count < count) {
        (void)open_site(&first_lab()->nodes[0]);
    }
    await_rest("at first");
    for (uint32_t tag = 0; tag < REPLACE_TAGS && is_well(); tag++) {
        (void)snprintf(words, sizeof(words), "QUORUM MOVE-SLOTS %u %u", replace_tag_slot(tag),
                       tag % count);
        lab_client_close(&run.mover);
        lab_client_reopen(&run.mover, &first_lab()->nodes[0], NULL);
        lab_client_say(&run.mover, words);
        await_rest("after a move");
    }
}

static void save_site(struct site *site, struct lab_saved *out)
{
    lab_image_deinit(&out->image);
    if (!lab_saved_take(&site->lab, let_run, out)) {
        lab_fail(&site->lab, "the shard cannot be saved");
    }
}

/* The site that serves slots which are still frozen in the lost shard, or NULL. */
static struct site *find_serving_target(void)
{
    for (struct site *site = run.sites; site < run.sites + run.labs.count; site++) {
        if (run.lost->move.phase == MOVE_FROZEN &&
            slot_set_overlaps(&site->served, &run.lost->move_slots)) {
            return site;
        }
    }
    return NULL;
}

/* Also saves the move's target, as an archive would. Saving takes simulated time, so it is repeated
 * if the slots leave the target meanwhile. */
static void save(void)
{
    run.replace.saved = &run.saved;
    while (is_well() && run.replace.target == NULL) {
        struct site *target = run.source == SOURCE_EARLIER ? find_serving_target() : NULL;
        run.saved_ms = first_lab()->now_ms;
        save_site(run.lost, &run.saved);
        if (target == NULL || run.saved.shard.state.move.phase != MOVE_FROZEN) {
            return;
        }
        save_site(target, &run.saved_target);
        const struct shard_state *lost = &run.saved.shard.state;
        if (saved_shard_keep_accepted(&run.saved_target.shard.state, lost->move.number,
                                      &lost->move_slots)) {
            run.replace.target = &run.saved_target;
        }
    }
}

/* Steps follow each other within milliseconds, so a loss seldom falls between them by itself. */
static void await_phase(void)
{
    static const enum move_phase phases[] = {MOVE_EXPORTING, MOVE_FROZEN, MOVE_IMPORTING,
                                             MOVE_ACCEPTED};
    const enum move_phase phase = phases[below(sizeof(phases) / sizeof(phases[0]))];
    const uint64_t earlier = run.lost->move.number;
    for (uint32_t ms = 0;
         ms < 2000 && (run.lost->move.number == earlier || run.lost->move.phase != phase); ms++) {
        let_run(1);
    }
}

static bool note_finishes(struct lab_node *from, struct lab_node *to, struct slice message)
{
    struct site *site = &run.sites[to->lab->options.site];
    const bool has_any = from->lab == &run.lost->lab && lab_finishes_note(&site->finishes, message);
    const bool is_withheld = has_any && (run.late_sites >> to->lab->options.site & 1) != 0;
    run.has_withheld |= is_withheld;
    return !is_withheld;
}

/* Runs until shard 0 has decided a few transactions that some or all other shards have not run. */
static void withhold_finishes(void)
{
    run.late_sites = below(2) == 0 ? UINT64_MAX : below(1 << SITES_MAX);
    run.has_withheld = false;
    for (uint32_t ms = 0; ms < 2000 && !run.has_withheld; ms += 10) {
        let_run(10);
    }
    let_run(below(BUSY_MS_MAX / 4));
}

static void lose_shard(void)
{
    run.lost = &run.sites[below(run.labs.count)];
    run.labs.filter = note_finishes;
    run.replace.shard = shards_state(run.lost->lab.nodes[0].replica)->number;
    run.idle_ms_max = 5;
    run.crash_one_in = below(2) * (300 + below(3000));
    let_run(below(BUSY_MS_MAX));
    if (run.source == SOURCE_EARLIER) {
        save();
        let_run(below(2) * below(BUSY_MS_MAX));
    }
    if (below(3) > 0) {
        await_phase();
    }
    if (run.replace.shard == SHARD_FIRST && below(4) > 0) {
        withhold_finishes();
    }
    run.lost->is_lost = true;
    replace_writers_leave(&run.writers, &run.lost->lab);
    lab_replace_cut(&run.labs, &run.lost->lab, true);
    run.idle_ms_max = 100;
    let_run(CUT_OFF_MS);
    if (run.source == SOURCE_LAST) {
        save();
        run.saved_ms = UINT64_MAX;
    }
    for (const struct site *site = run.sites; site < run.sites + run.labs.count; site++) {
        run.counts[SIM_REPLACED_FROZEN] += site != run.lost && site->move.phase == MOVE_FROZEN &&
                                           site->move.number == run.lost->move.number;
    }
    if (run.lost->move.phase == MOVE_ACCEPTED) {
        run.thawed = run.lost->move_slots;
    }
}

/* ---- The replacement ---- */

static void start_new_group(void)
{
    struct site *site = run.lost;
    run.labs.filter = NULL;
    if (below(3) == 0) {
        run.counts[SIM_REPLACED_IN_PLACE]++;
        lab_copy_wipe(&site->lab);
        lab_replace_cut(&run.labs, &site->lab, false);
        site->is_lost = false;
        site->seen_index = 0;
        site->served = (struct slot_set){{0}};
        run.replace.group = &site->lab;
        return;
    }
    while (site == run.lost) {
        site = &run.sites[below(run.labs.count)];
    }
    run.replace.group = open_site(&site->lab.nodes[0]);
    run.may_return = true;
    lab_replace_cut(&run.labs, &run.lost->lab, true);
}

static void bring_back(void)
{
    lab_replace_cut(&run.labs, &run.lost->lab, false);
}

static bool survives(const struct lab_replace *replace)
{
    if (replace->stage >= REPLACE_LOADS && below(10) == 0) {
        bring_back();
    }
    if (replace->stage >= REPLACE_LOADS) {
        struct site *site = &run.sites[1 + run.seed / SEEDS_ONE_IN % (run.shards_count - 1)];
        lab_finishes_propose(&site->finishes, &site->lab);
    }
    if (replace->stage >= REPLACE_FENCES) {
        run.idle_ms_max = 10;
    }
    return is_well() && (replace->stage < REPLACE_FENCES || run.death_one_in == 0 ||
                         below(run.death_one_in) > 0);
}

static void replace_shard(void)
{
    run.replace.labs = &run.labs;
    run.replace.lost = &run.lost->lab;
    run.replace.run = let_run;
    run.replace.survives = survives;
    run.death_one_in = below(2) * (20 + below(40));
    start_new_group();
    let_run(below(4000));
    for (uint32_t runs = 1; !lab_replace_run(&run.replace) && is_well(); runs++) {
        run.counts[SIM_REPLACE_RERUNS]++;
        /* A survivor has to run for SHARD_SILENT_MS_MAX to confirm the loss. */
        if (lab_excuse(EXCUSE_RESTARTING_SURVIVOR,
                       strstr(run.replace.error, "has not run long enough") != NULL)) {
            run.crash_one_in *= 2;
        }
        if (runs == RUNS_MAX) {
            lab_fail(first_lab(), "shard %u cannot be replaced: %s", run.replace.shard,
                     run.replace.error);
        }
        let_run(below(500));
    }
}

/* ---- In the end ---- */

static bool is_node_at_rest(const struct lab_node *node, const struct lab_node *leader,
                            struct slot_set *owned, uint64_t *version)
{
    struct call_figures figures;
    if (node->replica == NULL || leader == NULL ||
        node->replica->applied_index != leader->replica->status.last_index) {
        return false;
    }
    const struct shard_state *state = shards_state(node->replica);
    const struct shard_catalog *catalog = shards_catalog(node->replica);
    if (state->standing != SHARD_MEMBER || !shard_identity_is_confirmed(node->replica)) {
        return false;
    }
    calls_get_figures(node->replica, &figures);
    slot_set_add(owned, &state->owned);
    *version = *version == 0 ? catalog->version : *version;
    return catalog->version == *version && shard_catalog_move_of(catalog, state->number) == NULL &&
           !catalog_has_conflict(node->replica) && slot_set_count(&state->purging) == 0 &&
           !catalog->shards[run.replace.shard].replacement.is_pending &&
           figures.locks + figures.queued_locks + figures.decisions == 0;
}

static bool is_at_rest(void)
{
    struct slot_set owned = {{0}};
    uint64_t version = 0;
    bool is_resting = replace_writers_are_idle(&run.writers);
    for (struct site *site = run.sites; site < run.sites + run.labs.count; site++) {
        for (uint32_t n = 0; is_resting && !site->is_lost && n < site->lab.nodes_count; n++) {
            is_resting =
                is_node_at_rest(&site->lab.nodes[n], lab_leader(&site->lab), &owned, &version);
        }
    }
    return is_resting && slot_set_count(&owned) == HASH_SLOTS;
}

static void check_writes(uint64_t replaced_ms)
{
    const struct replace_plan *plan = &run.replace.plan;
    struct replace_promise promises[REPLACE_TAGS];
    for (uint32_t tag = 0; tag < REPLACE_TAGS; tag++) {
        const uint32_t slot = replace_tag_slot(tag);
        const bool was_lost = slot_set_has(&plan->slots, slot) || slot_set_has(&run.thawed, slot);
        promises[tag] =
            (struct replace_promise){slot_set_has(&plan->empty_slots, slot) ? 0
                                     : was_lost                             ? run.saved_ms
                                                                            : UINT64_MAX,
                                     replaced_ms, was_lost ? UINT64_MAX : run.lost_had_ms[tag]};
    }
    replace_writers_check(&run.writers, lab_leader(run.replace.group), promises,
                          run.source == SOURCE_LAST, plan->transactions.undecided);
    if (run.source == SOURCE_LAST && slot_set_count(&plan->empty_slots) > 0) {
        lab_fail(first_lab(), "the lost shard's last state lacks some of its slots");
    }
}

static void check_old_nodes(void)
{
    bring_back();
    let_run(SHARD_SILENT_MS_MAX);
    const struct lab_node *leader = lab_leader(&run.lost->lab);
    if (leader != NULL && shard_identity_rejection(leader->replica) != REJECTION_REPLACED) {
        lab_fail(&run.lost->lab, "the former nodes of the shard are not rejected");
    }
}

static void count_plan(void)
{
    const struct replace_plan *plan = &run.replace.plan;
    run.counts[SIM_REPLACED]++;
    run.counts[SIM_REPLACED_FIRST] += run.replace.shard == SHARD_FIRST;
    run.counts[SIM_REPLACED_FINISHED] += plan->transactions.finished;
    run.counts[SIM_REPLACED_UNLOCKED] +=
        plan->transactions.undecided + plan->transactions.unrecorded;
}

uint64_t sim_replace_run(uint64_t seed, struct sim_totals *totals)
{
    if (seed % SEEDS_ONE_IN != 0) {
        return 0;
    }
    memset(&run, 0, sizeof(run));
    run.seed = seed;
    run.counts = totals->shards;
    run.writers.prng = &run.prng;
    prng_init(&run.prng, hash_mix(seed, SEEDS_ONE_IN));
    run.source = below(2) == 0 ? SOURCE_LAST : below(3) > 0 ? SOURCE_EARLIER : SOURCE_NONE;
    build_cluster();
    if (is_well()) {
        lose_shard();
        replace_shard();
        count_plan();
    }
    const uint64_t replaced_ms = first_lab()->now_ms;
    let_run(BUSY_MS_MAX / 2);
    await_rest("after the replacement");
    if (is_well() && run.may_return) {
        check_old_nodes();
    }
    if (is_well()) {
        check_writes(replaced_ms);
    }
    uint64_t trace = 0;
    totals->failed += !is_well();
    replace_writers_deinit(&run.writers);
    lab_client_deinit(&run.mover);
    lab_image_deinit(&run.saved.image);
    lab_image_deinit(&run.saved_target.image);
    for (uint32_t i = 0; i < run.labs.count; i++) {
        trace = hash_mix(trace, run.labs.labs[i]->trace);
        lab_finishes_propose(&run.sites[i].finishes, NULL);
        lab_close(run.labs.labs[i]);
    }
    return trace;
}
