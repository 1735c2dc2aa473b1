/* sim_route.c -- see sim_route.h. */
#include "sim/sim_route.h"

#include <stdio.h>

#include "base/min_max.h"
#include "client/forward/forward.h"
#include "client/session_internal.h"
#include "replica/apply/work.h"
#include "replica/replica_internal.h"
#include "replica/shard/shards.h"
#include "sim/lab_excuse.h"
#include "sim/lab_shards.h"
#include "wire/reply_reader.h"

const char *sim_route_tag(const struct sim *sim, uint32_t tag)
{
    static const char *const tags[SIM_TAGS] = {"{a}", "{b}", "{c}"};
    return sim->lab.options.shards == NULL ? "" : tags[tag];
}

bool sim_route_draw_plain(struct sim *sim)
{
    return prng_below(&sim->prng, 3) > 0;
}

/* The node itself may not know yet. */
static bool is_removed(struct sim *sim, const struct lab_node *node)
{
    const struct shard_state *state = shards_state(node->replica);
    const struct lab_node *first = lab_leader(&sim->lab);
    if (state->standing != SHARD_MEMBER || first == NULL || node->lab == &sim->lab) {
        return state->standing == SHARD_REMOVED;
    }
    const struct shard_catalog *own = shards_catalog(node->replica);
    const struct shard_catalog *newest = shards_catalog(first->replica);
    return newest != NULL && newest->version > own->version &&
           (!newest->shards[state->number].exists ||
            !shard_id_equals(&newest->shards[state->number].id, &own->shards[state->number].id));
}

void sim_route_note_removal(struct lab_node *node)
{
    const struct shard_catalog *catalog =
        node->replica == NULL ? NULL : shards_catalog(node->replica);
    uint64_t listed = 0;
    /* A node that has restarted replays older catalogs, which remove nothing anew. */
    if (catalog == NULL || catalog->version <= node->listed_version) {
        return;
    }
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        listed |= (uint64_t)catalog->shards[i].exists << i;
    }
    if ((node->listed_shards & ~listed) != 0) {
        node->removal_ms = node->lab->now_ms;
    }
    node->listed_shards = listed;
    node->listed_version = catalog->version;
}

/* A node gives up its calls to a shard when it applies the shard's removal. */
static bool is_given_up(struct lab_node *node, const char *error)
{
    enum { REMOVAL_MS = 50 };
    sim_route_note_removal(node);
    bool has_cause = node->removal_ms != 0 && node->lab->now_ms < node->removal_ms + REMOVAL_MS;
    return has_cause && strstr(error, "-UNKNOWN The outcome of this write is not known") == error;
}

/* A follower can fall behind without a fault. A very small node then drops its data to load the
 * leader's snapshot. */
static bool has_dropped_data(const struct lab_node *node, const char *error)
{
    return node->replica->options.snapshot.node_bytes != 0 &&
           strstr(error, "-CLUSTERDOWN This node has lost its state") == error;
}

bool sim_route_is_local(const struct lab_client *client)
{
    return client->is_plain && client->session != NULL && client->session->forwarding->has_local;
}

bool sim_route_is_unreached_key(struct slice reply)
{
    return reply_is_error(reply, "TRYAGAIN The script needs a key of another shard") ||
           reply_is_error(reply,
                          "TRYAGAIN A transaction across shards holds a key that the script");
}

static bool has_met_second_shard(const struct lab_client *client, struct slice reply)
{
    return reply_is_error(reply, "TRYAGAIN this command was taken just before the cluster got") ||
           (sim_route_is_unreached_key(reply) && sim_route_is_local(client));
}

bool sim_route_is_refused(struct sim *sim, const struct lab_client *client, struct slice reply,
                          struct lab_node **moved_to)
{
    const struct lab_shards *shards = sim->lab.options.shards;
    char text[256];
    if (shards == NULL || reply.bytes[0] != '-') {
        return false;
    }
    (void)snprintf(text, sizeof(text), "%.*s", (int)reply.size, (const char *)reply.bytes);
    if (lab_excuse(EXCUSE_SECOND_SHARD, has_met_second_shard(client, reply))) {
        return true;
    }
    /* The second error is that for a change of definitions, such as FT.CREATE. */
    const bool is_of_removal = strstr(text, "-WRONGSHARD ") == text ||
                               strstr(text, "-ERR this shard was removed. Send") == text;
    if (client->is_plain && is_of_removal && is_removed(sim, client->node)) {
        *moved_to = &sim->lab.nodes[0];
        return true;
    }
    if (strstr(text, "-MOVED ") != text || client->is_plain) {
        bool is_busy = strstr(text, "-TRYAGAIN ") == text;
        bool is_of_fault = strstr(text, "-CLUSTERDOWN ") == text ||
                           strstr(text, "-UNKNOWN ") == text || (is_busy && client->is_plain);
        if ((sim->is_faultless || sim->is_recovered) && is_of_fault &&
            !lab_excuse(EXCUSE_REMOVED_NODE, is_removed(sim, client->node)) &&
            !lab_excuse(EXCUSE_REMOVED_TARGET, is_given_up(client->node, text)) &&
            !lab_excuse(EXCUSE_DROPPED_DATA, has_dropped_data(client->node, text))) {
            lab_fail(&sim->lab, "without any fault, a client of shard %u (%s) gets %s",
                     shards_state(client->node->replica)->number,
                     shards_standing_name(client->node->replica), text);
        }
        sim->refusals += is_busy;
        return is_busy;
    }
    sim->redirects++;
    *moved_to = lab_shards_find(shards, strrchr(text, ' ') + 1);
    if (*moved_to == NULL) {
        lab_fail(&sim->lab, "a client is sent to no node: %s", text);
    }
    return true;
}

bool sim_route_is_forwarded(const struct lab_client *client)
{
    return client->is_plain || client->has_forwarded || client->has_second_run;
}

uint64_t sim_route_late_ms(const struct sim *sim, const struct lab_client *client,
                           uint64_t waited_ms, uint64_t taken_ms, uint64_t running_ms)
{
    enum { TICK_MS = 50 }; /* at which calls are given up */
    const struct lab_node *node = client->node;
    const uint64_t timeout_ms = sim->request_timeout_ms;
    const bool is_forwarded = sim_route_is_forwarded(client);
    uint64_t late_ms = minus_u64(waited_ms, is_forwarded ? 2 * (timeout_ms + TICK_MS) : timeout_ms);
    if (client->has_second_run && !client->is_plain) {
        late_ms = lab_excuse_delay(EXCUSE_SECOND_RUN, late_ms, timeout_ms);
    }
    late_ms = lab_excuse_delay(EXCUSE_OWN_WORK, late_ms, lab_by_clock_of(node, running_ms));
    const uint64_t held_ms = is_forwarded ? minus_u64(node->working_ms, taken_ms) : 0;
    late_ms = lab_excuse_delay(EXCUSE_OTHER_WORK, late_ms, lab_by_clock_of(node, held_ms));
    /* The timeout of a write restarts whenever the backlog before it advances. The node's own
     * record of that counts only as far as the simulator has seen it apply entries. */
    const uint64_t since_ms = lab_node_ms(node) - lab_by_clock_of(node, sim->lab.now_ms - taken_ms);
    late_ms =
        lab_excuse_delay(EXCUSE_BACKLOG, late_ms,
                         min_u64(minus_u64(node->replica->batches.backlog_ms, since_ms),
                                 lab_by_clock_of(node, minus_u64(node->applied_ms, taken_ms))));
    /* The timeout of a script restarts when it finds further keys (docs/sharding.md). */
    late_ms = lab_excuse_delay(EXCUSE_RESTARTED_SCRIPT, late_ms,
                               min_u64(minus_u64(client->restarted_ms, since_ms), 2 * timeout_ms));
    /* The timeout of a read restarts when the disk begins or ends a load (docs/memory.md). */
    return lab_excuse_delay(EXCUSE_COLD_VALUE, late_ms,
                            min_u64(minus_u64(client->loaded_ms, since_ms), timeout_ms));
}

bool sim_route_is_running(const struct lab_client *client)
{
    const struct replica *replica = client->node->replica;
    return replica_is_paused(replica) && !replica_waits_for_log(replica) &&
           replica->work->client == client->session;
}

bool sim_route_follow(struct lab_client *client, const struct lab_node *moved_to,
                      uint32_t unanswered)
{
    if (moved_to != NULL && unanswered == 0) {
        lab_client_close(client);
    }
    return moved_to == NULL || unanswered == 0;
}

struct lab_node *sim_route_draw(struct sim *sim, struct lab_node **moved_to)
{
    const struct lab_shards *shards = sim->lab.options.shards;
    struct lab_node *told = *moved_to;
    struct lab *lab = &sim->lab;
    *moved_to = NULL;
    if (told != NULL && prng_below(&sim->prng, 2) == 0) {
        return told;
    }
    if (sim->has_popular_node && told == NULL && lab_is_live(&lab->nodes[0]) &&
        prng_below(&sim->prng, 8) > 0) {
        return &lab->nodes[0];
    }
    if (shards != NULL) {
        lab = told != NULL ? told->lab : shards->labs[prng_below(&sim->prng, shards->count)];
    }
    struct lab_node *node = &lab->nodes[prng_below(&sim->prng, lab->nodes_count)];
    /* No client has been told of a shard that has yet to register, or that is gone. */
    bool is_unknown =
        (sim->is_faultless && lab_is_live(node) && shards_catalog(node->replica) == NULL) ||
        (sim->is_recovered &&
         (!lab_is_live(node) || shards_state(node->replica)->standing != SHARD_MEMBER ||
          is_removed(sim, node)));
    return is_unknown && told == NULL ? &sim->lab.nodes[0] : node;
}

const char *sim_route_ask(struct lab_client *client, const char *words, uint64_t ms)
{
    uint32_t before = client->replies_count;
    lab_client_say(client, words);
    for (uint64_t i = 0; i < ms && client->replies_count == before; i++) {
        lab_run_for(client->node->lab, 1);
    }
    return lab_client_hear(client, 0);
}
