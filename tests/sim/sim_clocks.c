/* sim_clocks.c -- see sim_clocks.h. */
#include "sim/sim_clocks.h"

#include "base/hash.h"
#include "replica/replica_internal.h"
#include "replica/step.h"

enum {
    WRONG_BY_HALF = 500,
    /* So often that a slow clock does not cost a leader its place. */
    CUTS_HEARTBEAT_MS = 20,
    /* As long as the others take to elect another leader, and longer than a lease. */
    CUT_OFF_MS = 400,
    CUTS_PACE_MS = 5,
};

void sim_clocks_draw(bool have_drift, uint64_t seed, struct lab_options *options)
{
    options->uses_leases = hash_mix(seed, 1) % 2 == 0;
    uint32_t most = options->uses_leases ? LAB_CLOCKS_ALLOWED : WRONG_BY_HALF;
    options->clocks_differ = have_drift ? most : 0;
}

void sim_cuts_options(enum sim_clocks clocks, struct lab_options *options,
                      struct sim_record *record)
{
    options->nodes_count = 3;
    options->members_count = 0;
    options->outdated = 0;
    options->uses_leases = true;
    options->clocks_differ = clocks == SIM_CLOCKS_WILD ? WRONG_BY_HALF : LAB_CLOCKS_ALLOWED;
    /* Drawn clocks let only one wild run in ten have a stale read. */
    options->has_worst_clocks = options->seed % 2 == 0;
    options->timers = (struct raft_timers){.heartbeat_ms = CUTS_HEARTBEAT_MS};
    record->keys_count = 1;
    record->pace_ms = CUTS_PACE_MS;
}

static void hand_over_to_slowest(struct lab *lab)
{
    struct lab_node *leader = lab_leader(lab);
    const struct lab_node *slowest = &lab->nodes[0];
    for (uint32_t i = 1; i < lab->nodes_count; i++) {
        if (lab->nodes[i].clock_per_mille < slowest->clock_per_mille) {
            slowest = &lab->nodes[i];
        }
    }
    if (leader != NULL) {
        struct raft_event event = {.type = RAFT_EVENT_TRANSFER, .peer = lab_id(slowest->number)};
        lab_begin_turn(leader);
        (void)replica_step(leader->replica, &event);
    }
}

void sim_cuts_act(struct sim_cuts *cuts, struct lab *lab)
{
    struct lab_node *leader = lab_leader(lab);
    if (lab->now_ms < cuts->next_ms || leader == NULL) {
        return;
    }
    cuts->next_ms = lab->now_ms + CUT_OFF_MS;
    cuts->is_cut_off = !cuts->is_cut_off;
    if (cuts->is_cut_off) {
        lab_isolate(leader);
    } else {
        lab_network_heal(&lab->network);
        hand_over_to_slowest(lab);
    }
}
