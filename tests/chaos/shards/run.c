/* run.c -- a campaign against three shards of three nodes, while the clients' slots move all the
 * time (mover.h).
 *
 * A fault hits one shard as in an ordinary campaign (faults.h), or the links between shards, or
 * both. In the end all moves must have ended, each slot must have one owner that serves it and has
 * all its keys, and the history must be linearizable. Transactions across shards run meanwhile
 * (transactors.h). They must be strictly serializable, and leave no lock behind.
 *
 * Each run also has one fault that outlasts all timeouts: a cut between exactly two shards, or hung
 * disks on a majority of one. During the cut, no lock may stay.
 *
 * With a released program, most nodes begin with it, and are replaced in the first two thirds of
 * the run.
 */
#include <stdio.h>
#include <string.h>

#include "base/level.h"
#include "chaos/campaign.h"
#include "chaos/clients.h"
#include "chaos/clients_route.h"
#include "chaos/faults_internal.h"
#include "chaos/judge.h"
#include "chaos/shards/mover.h"
#include "chaos/shards/transactors.h"
#include "lib/check.h"
#include "lib/disk_faults.h"
#include "lib/redis_client.h"

enum {
    SHARDS = MOVER_SHARDS,
    SHARD_NODES = 3,
    NODES = SHARDS * SHARD_NODES,
    /* Keys that are written once, and then travel with each move of their slot. */
    CARGO_KEYS = 100,
    REST_MS_MAX = 300,
    LASTING_MS = 4000, /* twice request-timeout */
    ANSWERS_AFTER_HEALING = 50,
};

struct world {
    struct cluster shards[SHARDS];
    struct faults faults[SHARDS];
    struct wires *wires; /* node n of shard s is number s * SHARD_NODES + n */
    struct transactors_node ports[NODES];
    uint64_t random;
    uint64_t faults_between;
};

/* ---- Set-up ---- */

/* The wires tell nodes apart by their names, so these must differ between shards. */
static void start_shards(struct world *world, const struct campaign *campaign)
{
    const char *names[NODES];
    uint16_t ports[NODES];
    cluster_init_shards(world->shards, campaign->binary, campaign->directory,
                        (struct cluster_topology){SHARDS, {SHARD_NODES, SHARD_NODES, SHARD_NODES}});
    cluster_add_option(world->shards, "--bind=127.0.0.1");
    cluster_add_option(world->shards, "--cluster-enabled=yes");
    cluster_add_option(world->shards, "--request-timeout=2000");
    cluster_add_option(world->shards, "--snapshot-log-bytes=100kb");
    cluster_add_option(world->shards, "--disk-reserve=0");
    for (uint32_t i = 0; i < SHARDS; i++) {
        struct cluster *shard = &world->shards[i];
        for (uint32_t j = 0; j < SHARD_NODES; j++) {
            struct cluster_node *node = &shard->nodes[j];
            (void)snprintf(node->name, sizeof(node->name), "node-%u%c", j + 1, 'a' + i);
            node->binary =
                j == 0 || check_random(&world->random, 3) > 0 ? campaign->released : NULL;
            names[i * SHARD_NODES + j] = node->name;
            ports[i * SHARD_NODES + j] = node->raft_port;
            uint16_t plain_port = cluster_free_port();
            (void)snprintf(node->option, sizeof(node->option), "--plain-port=%u", plain_port);
            world->ports[i * SHARD_NODES + j] =
                (struct transactors_node){plain_port, node->redis_port};
        }
    }
    world->wires = wires_start(NODES, names, ports);
    for (uint32_t i = 0; i < SHARDS; i++) {
        struct cluster *shard = &world->shards[i];
        wires_announce(world->wires, i * SHARD_NODES, shard);
        faults_init_shard(&world->faults[i], shard, world->wires, i * SHARD_NODES, campaign->seed);
    }
    disk_faults_prepare(world->shards);
    cluster_start(world->shards);
}

/* ---- Keys that only move ---- */

/* A connection to the one shard that accepts a write to the slot. All others must redirect. */
static redisContext *open_owner(struct world *world, const char *tag)
{
    redisContext *owner = NULL;
    for (uint32_t i = 0; i < SHARDS; i++) {
        struct cluster *shard = &world->shards[i];
        redisContext *client =
            redis_client_open(shard->nodes[cluster_wait_leader(shard)].redis_port);
        redisReply *reply = redis_client_call(client, "SET %sprobe 1", tag);
        if (reply->type == REDIS_REPLY_STATUS) {
            CHECK(owner == NULL);
            owner = client;
        } else if (strncmp(reply->str, "MOVED ", 6) == 0) {
            redisFree(client);
        } else {
            FAIL("a write to %s is answered '%s' after all moves have ended", tag, reply->str);
        }
        freeReplyObject(reply);
    }
    CHECK(owner != NULL);
    return owner;
}

static void load_cargo(struct world *world)
{
    for (uint32_t i = 0; i < CLIENTS_TAGS_COUNT; i++) {
        redisContext *owner = open_owner(world, clients_tags[i]);
        expect(owner, "(nil)", "EVAL %s 1 %scargo %d",
               "for n = 1, tonumber(ARGV[1]) do redis.call('RPUSH', KEYS[1] .. n, n) end",
               clients_tags[i], CARGO_KEYS);
        redisFree(owner);
    }
}

static void check_cargo(struct world *world)
{
    char expected[32];
    for (uint32_t i = 0; i < CLIENTS_TAGS_COUNT; i++) {
        redisContext *owner = open_owner(world, clients_tags[i]);
        for (int n = 1; n <= CARGO_KEYS; n++) {
            (void)snprintf(expected, sizeof(expected), "[\"%d\"]", n);
            expect(owner, expected, "LRANGE %scargo%d 0 -1", clients_tags[i], n);
        }
        redisFree(owner);
    }
}

/* ---- Faults ---- */

enum cut { CUT_SHARD, CUT_PAIR, CUT_ONE_WAY, CUT_NODE, CUT_HALVES, CUTS_COUNT };

struct partition {
    enum cut cut;
    uint32_t node;  /* its shard is the one that is hit */
    uint32_t other; /* a second shard */
    uint32_t side;  /* a bit for each node */
};

static bool is_hit(const struct partition *partition, uint32_t from, uint32_t to)
{
    uint32_t shard = partition->node / SHARD_NODES;
    bool is_forth = from / SHARD_NODES == shard && to / SHARD_NODES == partition->other;
    bool is_back = to / SHARD_NODES == shard && from / SHARD_NODES == partition->other;
    switch (partition->cut) {
    case CUT_SHARD:
        return (from / SHARD_NODES == shard) != (to / SHARD_NODES == shard);
    case CUT_PAIR:
        return is_forth || is_back;
    case CUT_ONE_WAY:
        return is_forth;
    case CUT_NODE:
        return from == partition->node || to == partition->node;
    case CUT_HALVES:
    case CUTS_COUNT:
        break;
    }
    return (partition->side >> from & 1) != (partition->side >> to & 1);
}

static void set_wires(struct world *world, const struct partition *partition, enum wire_state state)
{
    for (uint32_t from = 0; from < NODES; from++) {
        for (uint32_t to = 0; to < NODES; to++) {
            wires_set(world->wires, from, to, is_hit(partition, from, to) ? state : WIRE_WHOLE);
        }
    }
}

static void fault_between(struct world *world, struct faults *meanwhile)
{
    static const enum wire_state states[] = {WIRE_SILENT, WIRE_SILENT, WIRE_BROKEN, WIRE_SLOW};
    enum wire_state state = states[check_random(&world->random, 4)];
    struct partition partition = {.cut = (enum cut)check_random(&world->random, CUTS_COUNT)};
    partition.node = check_random(&world->random, NODES);
    partition.other =
        (partition.node / SHARD_NODES + 1 + check_random(&world->random, SHARDS - 1)) % SHARDS;
    partition.side = check_random(&world->random, 1u << NODES);
    set_wires(world, &partition, state);
    faults_maybe_another(meanwhile);
    faults_last(meanwhile);
    wires_heal(world->wires);
    world->faults_between++;
}

/* Only leaders drive moves, so they get more than their share of faults. The rest before the fault
 * lets a move begin. */
static void fault_of_leader(struct faults *faults)
{
    uint32_t leader = cluster_wait_leader(faults->cluster);
    bool kills = faults_below(faults, 3) != 0;
    check_sleep_ms(faults_below(faults, REST_MS_MAX));
    faults->counts[kills ? FAULT_KILL : FAULT_PAUSE] +=
        (kills ? fault_kill : fault_pause)(faults, leader);
}

/* A transaction with DBSIZE locks all keys of all shards, so it waits for every other lock. */
static void await_no_locks(struct world *world, uint32_t node, const char *when)
{
    uint64_t end_ms = check_now_ms() + CLUSTER_PATIENCE_MS;
    redisContext *client = redis_client_open(world->ports[node].plain_port);
    for (bool is_free = false; !is_free;) {
        expect(client, "+OK", "MULTI");
        expect(client, "+QUEUED", "DBSIZE");
        redisReply *reply = redis_client_call(client, "EXEC");
        is_free = reply->type == REDIS_REPLY_ARRAY;
        if (!is_free && check_now_ms() > end_ms) {
            FAIL("a lock is left %s: %s", when, reply->str);
        }
        freeReplyObject(reply);
    }
    redisFree(client);
}

/* The client's node is in the third shard, so its transaction needs the detour if shard 0 is cut.
 */
static void cut_pair_for_long(struct world *world, uint32_t shard)
{
    struct partition partition = {.cut =
                                      check_random(&world->random, 2) == 0 ? CUT_PAIR : CUT_ONE_WAY,
                                  .node = shard * SHARD_NODES,
                                  .other = (shard + 1 + check_random(&world->random, 2)) % SHARDS};
    set_wires(world, &partition, check_random(&world->random, 2) == 0 ? WIRE_SILENT : WIRE_BROKEN);
    check_sleep_ms(LASTING_MS);
    await_no_locks(world, (SHARDS - shard - partition.other) * SHARD_NODES, "during a cut");
    wires_heal(world->wires);
    check_note("a lasting cut between the shards %u and %u", shard, partition.other);
}

/* One node may be spared, and it may be the leader. */
static void hang_majority(struct world *world, uint32_t shard)
{
    const uint32_t spared = check_random(&world->random, SHARD_NODES + 1);
    for (uint32_t i = 0; i < SHARD_NODES; i++) {
        if (i != spared) {
            disk_faults_hang(&world->shards[shard], i);
        }
    }
    check_sleep_ms(LASTING_MS);
    for (uint32_t i = 0; i < SHARD_NODES; i++) {
        if (i != spared) {
            disk_faults_end(&world->shards[shard], i);
        }
    }
    check_note("the disks of a majority of shard %u hung", shard);
}

/* ---- The run ---- */

static void show(const struct world *world, const struct clients_counts *counts,
                 const struct mover_counts *moves)
{
    struct faults all = {.cluster = NULL};
    for (uint32_t i = 0; i < SHARDS; i++) {
        for (int j = 0; j < FAULTS_COUNT; j++) {
            all.counts[j] += world->faults[i].counts[j];
        }
    }
    clients_show(counts);
    faults_show(&all);
    check_note("%llu faults between shards; clients followed MOVED %llu times",
               (unsigned long long)world->faults_between, (unsigned long long)counts->redirects);
    check_note("moves: %llu completed, %llu rolled back (%llu of these were cancelled)",
               (unsigned long long)moves->completed, (unsigned long long)moves->rolled_back,
               (unsigned long long)moves->cancelled);
}

static void let_faults_happen(struct world *world, uint64_t end_ms)
{
    while (check_now_ms() < end_ms) {
        struct faults *faults = &world->faults[check_random(&world->random, SHARDS)];
        uint32_t choice = check_random(&world->random, 3);
        if (choice == 0) {
            fault_between(world, faults);
        } else if (choice == 1) {
            fault_of_leader(faults);
        } else {
            faults_one(faults);
        }
    }
    for (uint32_t i = 0; i < SHARDS; i++) {
        (void)cluster_wait_leader(&world->shards[i]);
    }
}

/* One shard follows the other, so their feature levels rise at different times. */
static void upgrade_among_faults(struct world *world, uint64_t ms)
{
    const uint64_t begin_ms = check_now_ms();
    const uint32_t first = check_random(&world->random, SHARDS);
    uint32_t count = 0;
    for (uint32_t i = 0; i < NODES; i++) {
        struct cluster *shard = &world->shards[(first + i / SHARD_NODES) % SHARDS];
        const uint32_t node = i % SHARD_NODES;
        if (shard->nodes[node].binary != NULL) {
            let_faults_happen(world, begin_ms + ms * (i + 1) / NODES);
            cluster_kill(shard, node);
            shard->nodes[node].binary = NULL;
            cluster_launch(shard, node);
            count++;
        }
    }
    for (uint32_t i = 0; i < NODES; i++) {
        char level[16];
        (void)snprintf(level, sizeof(level), "%d", LEVEL_LATEST);
        cluster_wait_raft_field(&world->shards[i / SHARD_NODES], i % SHARD_NODES, "raft_level",
                                level);
    }
    check_note("%u nodes of the released version were replaced", count);
}

void campaign_run_sharded(const struct campaign *campaign)
{
    struct world world = {.random = campaign->seed * 15485863 + 3};
    struct clients_counts counts = {0};
    struct history history = {0};
    start_shards(&world, campaign);
    load_cargo(&world);
    struct mover *mover = mover_start(world.shards, campaign->seed);
    struct clients *clients =
        clients_start_sharded(world.shards, SHARDS, campaign->clients_count, campaign->seed);
    struct transactors *transactors = transactors_start(world.ports, NODES, campaign->seed);
    uint64_t ms = campaign->seconds * 1000;
    /* Old nodes know no detours, but they meet the hang. */
    const uint32_t sick = check_random(&world.random, SHARDS);
    if (campaign->seed % 2 == 0) {
        hang_majority(&world, sick);
    }
    if (campaign->released != NULL) {
        upgrade_among_faults(&world, ms - ms / 3);
        ms /= 3;
    }
    transactors_allow_chases(transactors);
    if (campaign->seed % 2 == 1) {
        cut_pair_for_long(&world, sick);
    }
    let_faults_happen(&world, check_now_ms() + ms);
    struct mover_counts moves = mover_finish(mover);
    clients_await(clients, ANSWERS_AFTER_HEALING);
    clients_finish(clients, &history, &counts);
    transactors_stop(transactors);
    show(&world, &counts, &moves);
    await_no_locks(&world, 0, "after the faults");
    transactors_judge(transactors, campaign->directory);
    judge_history(&history, campaign->directory);
    check_cargo(&world);
    CHECK(moves.completed > 0);
    CHECK(counts.redirects > 0 && counts.pipelined > 0 &&
          (counts.sketched > 0 || campaign->released != NULL));
    CHECK(counts.done >= campaign->seconds * CAMPAIGN_OPERATIONS_MIN_A_SECOND);
    cluster_check_agreement(world.shards);
    for (uint32_t i = 0; i < SHARDS; i++) {
        cluster_kill_all(&world.shards[i]);
    }
    history_deinit(&history);
}
