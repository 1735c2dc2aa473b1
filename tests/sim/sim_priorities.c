/* sim_priorities.c -- see sim_priorities.h. */
#include "sim/sim_priorities.h"

#include "base/hash.h"
#include "replica/members/leader_priority.h"

enum {
    STEP_MS = 100,
    /* The longest delays, by a clock that runs at half speed. */
    SETTLE_MS_MAX =
        2 * (LEADER_PRIORITY_MANUAL_MS + (LEADER_PRIORITY_FIT_MS << LEADER_PRIORITY_DOUBLINGS_MAX)),
    STAY_MS = 2 * LEADER_PRIORITY_FIT_MS + 2000,
};

void sim_priorities_draw(uint64_t seed, struct lab_options *options)
{
    static const uint32_t priorities[] = {0, 0, 50, 100, 100, 200, 300};
    struct prng prng;
    prng_init(&prng, hash_mix(seed, 77));
    if (prng_below(&prng, 3) != 0) {
        return;
    }
    for (uint32_t i = 0; i < LAB_NODES_MAX; i++) {
        uint64_t at = prng_below(&prng, sizeof(priorities) / sizeof(priorities[0]));
        options->placements[i] = (struct placement){.is_known = true, .priority = priorities[at]};
    }
}

static bool is_best_leading(struct lab *lab)
{
    const struct lab_node *leader = lab_leader(lab);
    const struct placement *placements = lab->options.placements;
    for (uint32_t i = 0; leader != NULL && i < lab->nodes_count; i++) {
        if (replica_member_role(leader->replica, lab_id(i)) == RAFT_VOTER &&
            placements[i].priority > placements[leader->number].priority) {
            return false;
        }
    }
    return leader != NULL;
}

static uint64_t leaders_term(struct lab *lab)
{
    struct replica_status status = {0};
    if (lab_leader(lab) != NULL) {
        replica_get_status(lab_leader(lab)->replica, &status);
    }
    return status.raft.term;
}

void sim_priorities_check_end(struct lab *lab)
{
    if (!lab->options.placements[0].is_known) {
        return;
    }
    uint64_t end_ms = lab->now_ms + SETTLE_MS_MAX;
    while (!is_best_leading(lab) && lab->now_ms < end_ms && lab->failures == 0) {
        lab_run_for(lab, STEP_MS);
    }
    if (!is_best_leading(lab)) {
        lab_fail(lab, "no voter of the highest priority leads in the end");
        return;
    }
    uint64_t term = leaders_term(lab);
    lab_run_for(lab, STAY_MS);
    if (leaders_term(lab) != term) {
        lab_fail(lab, "leadership does not stay with the voter of the highest priority");
    }
}
