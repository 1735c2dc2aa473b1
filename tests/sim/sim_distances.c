/* sim_distances.c -- runs on a slow but healthy network: see sim_distances.h. */
#include "sim/sim_distances.h"

#include <inttypes.h>

#include "base/hash.h"
#include "base/min_max.h"
#include "replica/service.h"
#include "sim/lab_excuse.h"

enum {
    ONE_RUN_OF = 25,
    REGIONS = 3,
    ONE_WAY_MS_MAX = 440,
    JITTER_MS_MAX = 10,
    /* Split votes are possible, so this allows for several election timeouts of up to 7 s. */
    ELECTION_MS_MAX = 40000,
    SMALL_NODE_MS_MAX = 3 * ELECTION_MS_MAX,
    SMALL_NODE_ENTRY_MS = 100, /* added to that for each entry of the log */
    SMALL_NODE_PAUSE_MS_MAX = 10000,
    KEPT_MS = 8000,
};

void sim_distances_draw(struct sim_distances *distances, struct lab_options *options)
{
    *distances = (struct sim_distances){.is_drawn = hash_mix(options->seed, 43) % ONE_RUN_OF == 0};
    if (distances->is_drawn) {
        options->nodes_count = options->nodes_count < 4 ? 3 : 5;
        options->members_count = 0;
        options->outdated = 0;
        options->timers =
            (struct raft_timers){.replication_delay_ms = options->timers.replication_delay_ms,
                                 .follows_round_trips = true};
    }
}

void sim_distances_begin(struct sim_distances *distances, struct lab *lab)
{
    uint64_t regions[LAB_NODES_MAX];
    uint64_t to_backbone_ms[REGIONS];
    for (uint32_t i = 0; i < REGIONS; i++) {
        to_backbone_ms[i] = prng_below(&lab->prng, ONE_WAY_MS_MAX / 2 + 1);
    }
    for (uint32_t i = 0; i < lab->nodes_count; i++) {
        regions[i] = prng_below(&lab->prng, REGIONS);
        for (uint32_t j = 0; j < i; j++) {
            uint64_t ms = to_backbone_ms[regions[i]] + to_backbone_ms[regions[j]];
            lab_network_set_distance(&lab->network, i, j, regions[i] == regions[j] ? 0 : ms);
        }
    }
    lab->network.delay_ms_max = prng_below(&lab->prng, JITTER_MS_MAX + 1);
    distances->since_ms = lab->now_ms;
}

/* A distant node that has yet to hear of the leader may have won a pre-vote already. */
static bool is_election_over(const struct lab *lab, uint64_t term)
{
    bool is_over = true;
    for (uint32_t i = 0; i < lab->nodes_count; i++) {
        if (lab->nodes[i].replica != NULL) {
            const struct raft_status *status = replica_raft_status(lab->nodes[i].replica);
            is_over &= status->term == term && status->leader != RAFT_ID_NONE;
        }
    }
    return is_over;
}

/* A node with a few kilobytes of memory takes only that much of the log in each round trip. The new
 * leader commits nothing until that node has caught up, which must make steady progress. */
static bool awaits_small_node(struct sim_distances *distances, const struct lab *lab, uint64_t term)
{
    uint64_t applied_sum = 0;
    uint64_t entries = 0;
    for (uint32_t i = 0; i < lab->nodes_count; i++) {
        struct replica_status status = {0};
        if (lab->nodes[i].replica != NULL) {
            replica_get_status(lab->nodes[i].replica, &status);
        }
        applied_sum += status.applied_index;
        entries = max_u64(entries, status.raft.last_index);
    }
    if (applied_sum > distances->applied_sum) {
        distances->applied_sum = applied_sum;
        distances->advanced_ms = lab->now_ms;
    }
    return distances->has_crashed_leader && lab->options.snapshot.node_bytes != 0 &&
           is_election_over(lab, term) &&
           lab->now_ms <= distances->advanced_ms + SMALL_NODE_PAUSE_MS_MAX &&
           lab->now_ms <= distances->since_ms + SMALL_NODE_MS_MAX + entries * SMALL_NODE_ENTRY_MS;
}

bool sim_distances_act(struct sim_distances *distances, struct lab *lab)
{
    struct lab_node *leader = lab_leader(lab);
    struct replica_status status = {0};
    if (leader != NULL) {
        replica_get_status(leader->replica, &status);
    }
    if (distances->term == 0) {
        if (status.raft.own_term_committed && is_election_over(lab, status.raft.term)) {
            distances->term = status.raft.term;
            distances->since_ms = lab->now_ms;
        } else if (lab->now_ms > distances->since_ms + ELECTION_MS_MAX &&
                   !lab_excuse(EXCUSE_DISTANT_SMALL_NODE,
                               awaits_small_node(distances, lab, status.raft.term))) {
            lab_fail(lab, "no leader is elected on a slow network");
        }
        return true;
    }
    if (status.raft.term != distances->term) {
        lab_fail(lab, "the leader of term %" PRIu64 " is lost on a slow network", distances->term);
        return false;
    }
    if (lab->now_ms < distances->since_ms + KEPT_MS) {
        return true;
    }
    if (distances->has_crashed_leader) {
        return false;
    }
    lab_crash(leader);
    *distances = (struct sim_distances){
        .is_drawn = true, .has_crashed_leader = true, .since_ms = lab->now_ms};
    return true;
}
