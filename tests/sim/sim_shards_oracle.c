/* sim_shards_oracle.c -- what must hold of all shards together. */
#include "sim/sim_shards_internal.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/min_max.h"
#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "command/command_modules.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/keyspace_slots.h"
#include "replica/call/call_rows.h"
#include "replica/call/calls.h"
#include "replica/replica_internal.h"
#include "replica/resources/disk_full.h"
#include "replica/resources/disk_stall.h"
#include "replica/shard/shard_identity.h"

const struct shard_catalog *sim_world_catalog(struct sim_world *world)
{
    const struct lab_node *leader = lab_leader(&world->sites[0].sim.lab);
    return leader == NULL ? NULL : shards_catalog(leader->replica);
}

uint32_t sim_site_number(const struct sim_site *site, const struct shard_catalog *catalog)
{
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        const struct shard_roster *roster = &catalog->shards[i].roster;
        if (roster->count > 0 &&
            lab_shards_find(site->sim.lab.options.shards, roster->nodes[0].raft_address)->lab ==
                &site->sim.lab) {
            return i;
        }
    }
    return site->sim.lab.options.site == 0 ? SHARD_FIRST : SHARD_NONE;
}

/* ---- At any moment ---- */

static void check_owners(struct sim_world *world)
{
    struct slot_set all_owned = {{0}};
    struct slot_set all_served = {{0}};
    for (uint32_t i = 0; i < world->labs.count; i++) {
        const struct shard_state *state = &world->sites[i].seen;
        if (i > 0 && state->standing == SHARD_ALONE) {
            continue;
        }
        struct slot_set served = state->owned;
        if (state->move.phase == MOVE_FROZEN) {
            slot_set_remove(&served, &state->move_slots);
        }
        if (slot_set_overlaps(&all_served, &served)) {
            lab_fail(world->labs.labs[i], "this shard and another one serve the same slot");
        }
        slot_set_add(&all_served, &served);
        slot_set_add(&all_owned, &state->owned);
    }
    if (slot_set_count(&all_owned) != HASH_SLOTS) {
        lab_fail(world->labs.labs[0], "some slots have no owner");
    }
}

static void count_change(struct sim_world *world, struct sim_site *site,
                         const struct shard_state *state)
{
    enum move_phase phase = state->move.phase;
    if (state->standing != site->seen.standing) {
        world->counts[state->standing == SHARD_MEMBER ? SIM_JOINED : SIM_REMOVED]++;
    } else if (phase == MOVE_RELEASED || phase == MOVE_THAWED) {
        world->counts[SIM_MOVES + state->move.outcome]++;
        world->counts[SIM_THAWED] += phase == MOVE_THAWED && site->seen.move.phase == MOVE_FROZEN;
    }
    enum move_outcome outcome = state->move.outcome;
    bool needs_fault = outcome == MOVE_LEADER_CHANGED || outcome == MOVE_TIMED_OUT;
    if (outcome == MOVE_MISMATCH || (needs_fault && world->sites[0].sim.is_faultless)) {
        lab_fail(&site->sim.lab, "move %" PRIu64 " has ended as %s", state->move.number,
                 move_outcome_name(outcome));
    }
}

void sim_world_observe(struct sim_world *world, struct lab_node *node)
{
    struct sim_site *site = &world->sites[node->lab->options.site];
    sim_route_note_removal(node);
    if (node->replica == NULL || node->replica->is_state_missing ||
        node->replica->applied_index <= site->seen_index) {
        return;
    }
    const struct shard_state *state = shards_state(node->replica);
    site->seen_index = node->replica->applied_index;
    if (state->standing != site->seen.standing || state->move.number != site->seen.move.number ||
        state->move.phase != site->seen.move.phase) {
        count_change(world, site, state);
        site->seen = *state;
        site->has_new_phase = true;
        check_owners(world);
    }
}

/* ---- Transactions ---- */

static struct call_figures figures_of(const struct lab_node *node)
{
    struct call_figures figures = {0};
    if (node != NULL && node->replica != NULL) {
        calls_get_figures(node->replica, &figures);
    }
    return figures;
}

static void count_hidden(const struct item *item, void *context)
{
    *(uint64_t *)context +=
        call_row_is_hidden(keyspace_item_key(item), &(struct call_name){0}, &(uint32_t){0});
}

static bool has_hidden_values(const struct lab_node *node)
{
    uint64_t count = 0;
    keyspace_for_each(node->replica->keyspace, KEYSPACE_LIBRARY, count_hidden, &count);
    return count > 0;
}

void sim_world_count(struct sim_world *world, const struct lab_node *node)
{
    const struct forward_figures figures = node->replica == NULL
                                               ? (struct forward_figures){0}
                                               : executor_of(node->replica)->forwarder->figures;
    const uint64_t now[] = {
        figures.transactions,    figures.conflicts,      figures.queued,
        figures.escapes,         figures.script_rounds,  figures.script_restarts,
        figures.shard_locks,     figures.cluster_locks,  figures.shared_commits,
        figures.joined_commits,  figures.queued_commits, figures.rehomed_commits,
        figures.merged_joints,   figures.lent_pipelines, figures.stale_reads,
        figures.grouped_commits, figures.idle_polls,     figures_of(node).recovered};
    uint64_t *counted = world->sites[node->lab->options.site].counted[node->number];
    for (size_t i = 0; i < sizeof(now) / sizeof(now[0]); i++) {
        world->counts[SIM_COMMITS + i] += minus_u64(now[i], counted[i]);
        counted[i] = now[i];
    }
    if (figures_of(node).locks > 0 && has_hidden_values(node)) {
        world->counts[SIM_HIDING_RUNS] = 1;
    }
}

bool sim_site_has_locks(struct sim_site *site)
{
    return figures_of(lab_leader(&site->sim.lab)).locks > 0;
}

bool sim_world_has_leaders(struct sim_world *world)
{
    enum { HUNG_MS = 1000 };
    const struct shard_catalog *catalog = sim_world_catalog(world);
    bool has_all = catalog != NULL;
    for (uint32_t i = 0; has_all && i < world->labs.count; i++) {
        const struct lab_node *leader = lab_leader(world->labs.labs[i]);
        has_all = leader != NULL ? leader->replica->stall->log.waited_ms < HUNG_MS
                                 : sim_site_number(&world->sites[i], catalog) == SHARD_NONE;
    }
    return has_all;
}

/* A node refuses new commands until each shard that it has heard of has reported the new level. */
static bool knows_all_upgraded(const struct replica *replica)
{
    bool knows = shard_identity_all_at_level_5(replica);
    for (uint32_t i = 0; knows && i < LIMIT_SHARDS; i++) {
        const struct shard_status *status = shards_status(replica, i);
        knows =
            status == NULL || i == shards_state(replica)->number || status->level == LEVEL_LATEST;
    }
    return knows;
}

bool sim_world_is_upgraded(struct sim_world *world)
{
    const struct shard_catalog *catalog = sim_world_catalog(world);
    bool is_upgraded = catalog != NULL;
    for (uint32_t i = 0; is_upgraded && i < world->labs.count; i++) {
        const struct lab *lab = world->labs.labs[i];
        const bool is_listed = sim_site_number(&world->sites[i], catalog) != SHARD_NONE;
        const struct lab_node *leader = lab_leader(world->labs.labs[i]);
        /* A shard that has yet to join may still have the old level in its log. */
        is_upgraded = world->sites[i].is_stopped ||
                      (leader != NULL && keyspace_level(leader->replica->keyspace) == LEVEL_LATEST);
        /* The upgrade of shard 0 sets json-and-search, and the other shards then copy it. */
        if (is_upgraded && is_listed && !world->sites[i].is_stopped) {
            is_upgraded = modules_are_all_on(leader->replica->keyspace) ==
                          modules_are_all_on(lab_leader(world->labs.labs[0])->replica->keyspace);
        }
        for (uint32_t n = 0; n < lab->nodes_count && !world->sites[i].is_stopped; n++) {
            const struct replica *replica = lab->nodes[n].replica;
            /* A removed shard's nodes serve until they learn of the removal. */
            const bool serves =
                is_listed || (replica != NULL && shards_state(replica)->standing == SHARD_MEMBER);
            is_upgraded &= lab_level(&lab->nodes[n]) == LEVEL_LATEST &&
                           (!serves || (replica != NULL && knows_all_upgraded(replica)));
        }
    }
    return is_upgraded;
}

bool sim_world_has_transactions(struct sim_world *world)
{
    uint64_t count = 0;
    for (uint32_t i = 0; i < world->labs.count; i++) {
        const struct lab_node *leader = lab_leader(world->labs.labs[i]);
        struct call_figures figures = figures_of(leader);
        count += world->sites[i].seen.standing == SHARD_REMOVED
                     ? 0
                     : figures.locks + figures.queued_locks + figures.decisions;
    }
    return count > 0;
}

/* ---- In the end ---- */

static const char *find_unrest_of_node(const struct lab_node *node, const struct lab_node *leader,
                                       const struct shard_catalog *catalog)
{
    if (!lab_is_live(node) || !node->replica->status.is_member ||
        node->replica->applied_index != leader->replica->status.last_index) {
        return "a node is behind its leader";
    }
    if (node->replica->status.persisted_index < node->replica->status.last_index) {
        return "a disk is still stalled";
    }
    if (replica_unanswered_bytes(node->replica) > 0) { /* it may be a lock that was given up */
        return "a write is still on its way";
    }
    char refusal[DISK_REFUSAL_BYTES];
    if (disk_full_refuses(node->replica, COMMAND_FLAG_DENYOOM, refusal)) {
        return "a disk still counts as full";
    }
    const struct shard_state *state = shards_state(node->replica);
    if (state->standing != SHARD_MEMBER) {
        return "a shard of the catalog is no member";
    }
    if (!shard_identity_is_confirmed(node->replica)) {
        return "a node still waits for what the other shards know of its own";
    }
    if (shards_catalog(node->replica)->version != catalog->version) {
        return "a shard has an old catalog";
    }
    if (shard_catalog_move_of(catalog, state->number) != NULL) {
        return "a move does not end";
    }
    struct call_figures figures = figures_of(node);
    if (figures.locks + figures.queued_locks + figures.decisions > 0) {
        return "a node has a lock or a decision record";
    }
    if (forward_owes_answers(executor_of(node->replica))) { /* even to a client that has left */
        return "a forwarded command does not end";
    }
    if (keyspace_expiring_count(node->replica->keyspace, 0) > 0) {
        return "keys do not expire";
    }
    return slot_set_count(&state->purging) > 0 ? "a purge does not end" : NULL;
}

/* A cluster whose shard-of names a removed shard never registers. */
static bool is_out_for_good(struct sim_world *world, const struct sim_site *site,
                            const struct shard_catalog *catalog)
{
    const struct lab_node *joins = lab_shards_find(&world->labs, site->sim.lab.options.shard_of);
    return site->seen.standing == SHARD_REMOVED ||
           (site->seen.standing == SHARD_ALONE &&
            sim_site_number(&world->sites[joins->lab->options.site], catalog) == SHARD_NONE);
}

const char *sim_world_unrest(struct sim_world *world)
{
    const struct shard_catalog *catalog = sim_world_catalog(world);
    const char *unrest = catalog == NULL ? "there is no catalog" : NULL;
    for (uint32_t i = 0; unrest == NULL && i < world->labs.count; i++) {
        struct lab *lab = world->labs.labs[i];
        const struct lab_node *leader = lab_leader(lab);
        if (sim_site_number(&world->sites[i], catalog) == SHARD_NONE) {
            unrest = is_out_for_good(world, &world->sites[i], catalog)
                         ? NULL
                         : "a shard does not register, or does not learn of its removal";
            continue;
        }
        unrest = leader == NULL ? "a shard has no leader" : NULL;
        for (uint32_t n = 0; unrest == NULL && n < lab->nodes_count; n++) {
            unrest = find_unrest_of_node(&lab->nodes[n], leader, catalog);
        }
        if (unrest == NULL &&
            shards_state(leader->replica)->definitions <
                shards_state(lab_leader(world->labs.labs[0])->replica)->definitions) {
            unrest = "a shard has old users or scripts";
        }
    }
    return unrest;
}

void sim_world_print(struct sim_world *world)
{
    for (uint32_t i = 0; i < world->labs.count * LAB_NODES_MAX; i++) {
        const struct lab *lab = world->labs.labs[i / LAB_NODES_MAX];
        const struct replica *replica = lab->nodes[i % LAB_NODES_MAX].replica;
        if (replica != NULL) {
            const struct shard_state *state = shards_state(replica);
            const struct shard_catalog *catalog = shards_catalog(replica);
            struct call_figures figures = figures_of(&lab->nodes[i % LAB_NODES_MAX]);
            (void)fprintf(stderr,
                          "site %u node %u%s, shard-of '%s': index %" PRIu64
                          ", %s %u, catalog %" PRIu64 ", move %" PRIu64 " %s, %" PRIu64
                          " locks, %" PRIu64 " queued, %" PRIu64 " records\n",
                          lab->options.site, i % LAB_NODES_MAX + 1,
                          replica->status.role == RAFT_LEADER ? " (leader)" : "",
                          lab->options.shard_of, replica->applied_index,
                          shards_standing_name(replica), state->number,
                          catalog == NULL ? 0 : catalog->version, state->move.number,
                          move_phase_name(state->move.phase), figures.locks, figures.queued_locks,
                          figures.decisions);
        }
    }
}

static void check_node(struct lab_node *node, const struct shard_catalog *catalog, uint32_t number)
{
    const struct shard_state *state = shards_state(node->replica);
    struct keyspace *keyspace = node->replica->keyspace;
    struct buf own = {0};
    struct buf first = {0};
    struct slot_set foreign = {{0}};
    /* A copy lacks the newer parts if shard 0 did not know this shard's level when it sent it. */
    shard_catalog_encode_for_level(shards_catalog(node->replica), LEVEL_SHARDS, &own);
    shard_catalog_encode_for_level(catalog, LEVEL_SHARDS, &first);
    slot_set_add_range(&foreign, (struct slot_range){0, HASH_SLOTS - 1});
    slot_set_remove(&foreign, &state->owned);
    enum move_phase phase = state->move.phase;
    if (!slice_equals(buf_slice(&own), buf_slice(&first)) || state->number != number ||
        memcmp(&state->owned, &catalog->shards[number].slots, sizeof(state->owned)) != 0) {
        lab_fail(node->lab, "node %u disagrees with shard 0's catalog", node->number + 1);
    }
    if (phase == MOVE_EXPORTING || phase == MOVE_FROZEN || phase == MOVE_IMPORTING) {
        lab_fail(node->lab, "node %u is %s in the end", node->number + 1, move_phase_name(phase));
    }
    if (keyspace_slot_keys(keyspace, &foreign).all > 0) {
        lab_fail(node->lab, "node %u has keys of other shards' slots", node->number + 1);
    }
    if (has_hidden_values(node)) {
        lab_fail(node->lab, "node %u has a hidden value in the end", node->number + 1);
    }
    if (keyspace_stored_hash(keyspace) !=
        keyspace_stored_hash(node->lab->nodes[0].replica->keyspace)) {
        lab_fail(node->lab, "node %u has other contents than node 1", node->number + 1);
    }
    buf_deinit(&own);
    buf_deinit(&first);
}

void sim_world_check_end(struct sim_world *world)
{
    const struct shard_catalog *catalog = sim_world_catalog(world);
    for (uint32_t i = 0; i < world->labs.count; i++) {
        struct lab *lab = world->labs.labs[i];
        uint32_t number = sim_site_number(&world->sites[i], catalog);
        for (uint32_t n = 0; number != SHARD_NONE && n < lab->nodes_count; n++) {
            check_node(&lab->nodes[n], catalog, number);
        }
        if (number != SHARD_NONE) {
            sim_upgrade_check_end(&world->sites[i].sim);
        }
    }
}

struct lab_node *sim_world_owner(struct sim_world *world, uint32_t tag)
{
    uint32_t slot = hash_slot(slice_of_string(sim_route_tag(&world->sites[0].sim, tag)));
    struct lab *lab = world->labs.labs[0];
    for (uint32_t i = 1; i < world->labs.count; i++) {
        const struct shard_state *state = &world->sites[i].seen;
        if (state->standing == SHARD_MEMBER && slot_set_has(&state->owned, slot)) {
            lab = world->labs.labs[i];
        }
    }
    return &lab->nodes[sim_world_below(world, lab->nodes_count)];
}
