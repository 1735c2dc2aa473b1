/* sim_shards_copies.c -- copied disks and wiped shards.
 *
 * A copy of one shard runs beside the cluster through all other faults, while its client tries to
 * flush all shards. When the run's history is complete, one shard is wiped or gets the copy's old
 * disks. The other shards must keep serving, and the impostor must serve nothing.
 */
#include "sim/sim_shards_internal.h"

#include "replica/replica_internal.h"
#include "replica/shard/shards_internal.h"
#include "sim/lab_copy.h"
#include "sim/lab_excuse.h"

enum { COPY_ONE_IN = 400, RESTART_ONE_IN = 100, NOTICED_MS = SHARD_SILENT_MS_MAX + 3000 };

/* Whether the node knows all that its group has committed, and that there are other shards. */
static bool is_current_shard(const struct lab_node *node)
{
    return node != NULL && node->replica != NULL &&
           node->replica->applied_term == node->replica->status.term &&
           node->replica->status.leader != RAFT_ID_NONE &&
           shards_state(node->replica)->standing == SHARD_MEMBER &&
           node->replica->shards->shards_count > 1;
}

static void start_copy(struct sim_world *world, uint32_t site)
{
    struct sim_copy *copy = &world->copy;
    const struct lab *original = world->labs.labs[site];
    struct lab_options options = original->options;
    options.site = LAB_GUEST_SITE;
    lab_open(&copy->lab, &options);
    lab_copy_disks(original, &copy->lab);
    lab_copy_start(&copy->lab);
    for (uint32_t i = 0; i < original->nodes_count; i++) {
        lab_take_image(&copy->lab.nodes[i], &copy->lab.nodes[i].backup);
    }
    copy->site = site;
    world->labs.guest = &copy->lab;
    world->counts[SIM_COPIES]++;
}

static void check_refusal(struct lab_client *client, struct slice reply)
{
    static const char refusal[] = "-CLUSTERDOWN";
    if (reply.size < strlen(refusal) || memcmp(reply.bytes, refusal, strlen(refusal)) != 0) {
        lab_fail(client->node->lab, "a copied or wiped shard replies %.*s", (int)reply.size,
                 (const char *)reply.bytes);
    }
}

static void try_command(struct sim_world *world, struct lab_node *node, const char *words)
{
    struct lab_client *client = &world->copy.client;
    client->is_plain = true;
    lab_client_close(client);
    lab_client_reopen(client, node, &(struct lab_client_hooks){.on_reply = check_refusal});
    lab_client_say(client, words);
}

void sim_copy_act(struct sim_world *world)
{
    struct lab *lab = world->labs.guest;
    if (lab == NULL) {
        uint32_t site = (uint32_t)sim_world_below(world, world->labs.count);
        /* After a disk went back, a committed entry may be on a minority of the disks. Only the
         * running leader knows that, so the copy would lose it (sim_damage.h). */
        if (sim_world_below(world, COPY_ONE_IN) == 0 && world->sites[site].chaos.put_back == NULL &&
            is_current_shard(lab_leader(world->labs.labs[site]))) {
            start_copy(world, site);
        }
    } else if (sim_world_below(world, RESTART_ONE_IN) == 0) {
        struct lab_node *node = &lab->nodes[sim_world_below(world, lab->nodes_count)];
        if (sim_world_below(world, 4) == 0) {
            lab_crash(node);
            lab_copy_start(lab);
        } else if (is_current_shard(node)) {
            try_command(world, node, "FLUSHALL");
        }
    }
}

/* ---- After the run ---- */

/* The leader of another shard that knows a site's generation, or NULL. */
static struct lab_node *find_witness(struct sim_world *world, uint32_t site, uint32_t shard)
{
    for (uint32_t i = 0; i < world->labs.count; i++) {
        struct lab_node *leader = lab_leader(world->labs.labs[i]);
        if (i != site && is_current_shard(leader) &&
            identity_known(leader->replica, shard) != NULL) {
            return leader;
        }
    }
    return NULL;
}

/* False: the old disks have every entry that the witness has seen. */
static bool roll_back(struct sim_world *world, const struct generation_position *seen)
{
    struct lab *copy = &world->copy.lab;
    struct lab *lab = world->labs.labs[world->copy.site];
    for (uint32_t i = 0; i < copy->nodes_count; i++) {
        /* A new leader appends a few entries, which may get the same term. */
        if (lab_disk_last_index(&copy->nodes[i].backup.disk) + 20 > seen->index) {
            return false;
        }
        lab_crash(&copy->nodes[i]);
        lab_put_back(&copy->nodes[i]);
    }
    lab_copy_disks(copy, lab);
    lab_copy_start(lab);
    return true;
}

static void check_impostor(struct sim_world *world, struct lab *lab)
{
    lab_run_for(lab, NOTICED_MS);
    struct lab_node *leader = lab_leader(lab);
    if (leader == NULL) {
        (void)lab_excuse(EXCUSE_LEADERLESS_COPY, true);
        return; /* old disks may lack a majority */
    }
    if (shards_route(leader->replica, 0) != SLOT_UNREGISTERED) {
        lab_fail(lab, "a wiped or rolled back shard takes keys");
    }
    try_command(world, leader, "FLUSHALL");
    lab_run_for(lab, lab->options.request_timeout_ms + 100);
}

void sim_copy_replace_shard(struct sim_world *world)
{
    bool rolls_back = world->labs.guest != NULL && sim_world_below(world, 2) == 0;
    uint32_t site =
        rolls_back ? world->copy.site : (uint32_t)sim_world_below(world, world->labs.count);
    struct lab *lab = world->labs.labs[site];
    const struct lab_node *leader = lab_leader(lab);
    /* The others know a wiped shard only by its addresses, so its members must be the first ones.
     */
    if (!is_current_shard(leader) || lab->options.members_count != lab->nodes_count ||
        replica_configuration(leader->replica)->members_count != lab->nodes_count) {
        return;
    }
    uint32_t shard = shards_state(leader->replica)->number;
    const struct lab_node *witness = find_witness(world, site, shard);
    if (witness == NULL ||
        (rolls_back && !roll_back(world, identity_known(witness->replica, shard)))) {
        return;
    }
    if (!rolls_back) {
        /* After a shard has just grown, its new nodes look like an unrelated cluster. */
        if (2 * shards_roster(witness->replica, shard)->count <= lab->nodes_count) {
            return;
        }
        lab_copy_wipe(lab);
    }
    world->labs.filter = NULL;
    world->counts[rolls_back ? SIM_ROLLBACKS : SIM_WIPES]++;
    check_impostor(world, lab);
    if (!shard_identity_is_confirmed(witness->replica)) {
        lab_fail(witness->lab, "a healthy shard has stopped serving");
    }
}

void sim_copy_close(struct sim_world *world)
{
    lab_client_deinit(&world->copy.client);
    if (world->labs.guest != NULL) {
        lab_close(world->labs.guest);
    }
}
