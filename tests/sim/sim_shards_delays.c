/* sim_shards_delays.c -- faults that hold up one node's calls while all others go on.
 *
 * A wrong order shows only if a whole transaction overtakes one call of another transaction or of a
 * read. Crashes and cut links stop too much for that, so some runs have only these faults.
 */
#include "sim/sim_shards_internal.h"

#include "client/forward/forward_joint.h"

enum {
    MUTED_MS_MAX = 40,
    MUTES_PER_CENT = 15, /* of the steps */
    /* Recovery begins after a second. */
    STALLED_MS_MIN = 1300,
    STALLED_MS_MAX = 1700,
    STALLS_PER_CENT = 2,
    SHUNNED_MS_MAX = 1500,
};

static struct sim_site *draw_site(struct sim_world *world)
{
    return &world->sites[sim_world_below(world, world->labs.count)];
}

/* Real faults seldom last until a node chooses another home, and then few transactions commit. So
 * the nodes of one shard are told that a home has been slow. */
static void shun_home(struct sim_world *world)
{
    const struct lab *lab = &draw_site(world)->sim.lab;
    const uint32_t home = sim_world_below(world, 4) == 0 ? 1 : SHARD_FIRST;
    const uint64_t ms = sim_world_below(world, SHUNNED_MS_MAX);
    for (uint32_t i = 0; i < lab->nodes_count; i++) {
        struct replica *replica = lab->nodes[i].replica;
        if (replica != NULL) {
            executor_of(replica)->forwarder->shunned_ms[home] = replica_now_ms(replica) + ms;
        }
    }
}

/* The lost calls are sent again some hundred milliseconds later. */
static void mute(struct sim_world *world, const struct lab_node *reader)
{
    const struct lab *first = world->labs.labs[0];
    struct sim_delays *delays = &world->delays;
    if (first->now_ms < delays->muted_until_ms || sim_world_below(world, 100) >= MUTES_PER_CENT) {
        return;
    }
    delays->muted = sim_world_below(world, 2) == 0 ? reader : lab_leader(world->labs.labs[0]);
    delays->deaf = &draw_site(world)->sim.lab;
    delays->muted_until_ms = first->now_ms + sim_world_below(world, MUTED_MS_MAX);
}

/* One stall holds up most clients, so every other run waits for the reader's exclusive locks. */
static bool deserves_stall(struct sim_world *world, const struct lab_node *node,
                           const struct lab_client *reader)
{
    const struct list *sessions = &executor_of(node->replica)->forwarder->sessions;
    for (struct list *link = sessions->next; link != sessions; link = link->next) {
        const struct run *run = LIST_MEMBER(link, struct forwarding, link)->run;
        const struct joint *joint =
            run != NULL && run->strategy == STRATEGY_JOINT ? run->merged.joint : NULL;
        const bool is_locking =
            run != NULL && (joint == NULL ? run->phase : joint->phase) == PHASE_LOCK;
        if (is_locking && (world->seed % 2 == 0 ? sim_world_below(world, 100) < STALLS_PER_CENT
                                                : run->session == reader->session)) {
            return true;
        }
    }
    return false;
}

/* Pauses an origin until recovery has ended its locks. One follower of each shard can be spared. */
static void stall(struct sim_world *world, struct sim_site *site, const struct lab_client *reader)
{
    struct lab *lab = &site->sim.lab;
    for (uint32_t i = 0; i < lab->nodes_count; i++) {
        if (!lab_is_live(&lab->nodes[i])) {
            return;
        }
    }
    for (uint32_t i = 0; lab->nodes_count > 2 && i < lab->nodes_count; i++) {
        struct lab_node *node = &lab->nodes[i];
        if (node != lab_leader(lab) && deserves_stall(world, node, reader)) {
            lab_pause(node);
            site->chaos.back_at_ms[i] = lab->now_ms + STALLED_MS_MIN +
                                        sim_world_below(world, STALLED_MS_MAX - STALLED_MS_MIN);
            return;
        }
    }
}

void sim_delays_act(struct sim_world *world, const struct lab_client *reader)
{
    if (world->delays.shuns_homes && sim_world_below(world, 100) == 0) {
        shun_home(world);
    }
    if (world->delays.kind == SIM_MUTES) {
        mute(world, reader->node);
    }
    for (uint32_t i = 0; world->delays.kind == SIM_STALLS && i < world->labs.count; i++) {
        stall(world, &world->sites[i], reader);
    }
}

bool sim_delays_drop(const struct sim_world *world, const struct lab_node *from,
                     const struct lab_node *to)
{
    const struct sim_delays *delays = &world->delays;
    return from == delays->muted && to->lab == delays->deaf &&
           from->lab->now_ms < delays->muted_until_ms;
}
