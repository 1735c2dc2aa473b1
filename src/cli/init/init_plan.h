/* init_plan.h -- the machines and shards of a deployment, from which all its files follow.
 *
 * The file "plan" keeps it, in the syntax of quorum.conf:
 *
 *     revision NUMBER          grows with each run, so that install.sh notices an old folder
 *     memory BYTES             of each machine
 *     archive LOCATION
 *     load-balancer NAME,...
 *     clients KIND,...         sentinel, cluster
 *     redis-compat VERSION
 *     machine HOST [ZONE]
 *     standby HOST [ZONE]      a machine whose nodes are learners
 *     shard HOST...            the first such line is shard 0
 *     removed-shard            stands for a shard, so that later ones keep their numbers
 *
 * Functions that return a text return NULL, or what is wrong with its remedy.
 */
#ifndef QUORUM_CLI_INIT_INIT_PLAN_H
#define QUORUM_CLI_INIT_INIT_PLAN_H

#include "base/buf.h"
#include "base/limits.h"
#include "base/placement.h"
#include "base/result.h"

/* Shard N uses these ports plus N. */
enum {
    INIT_REDIS_PORT = 6379,
    INIT_PLAIN_PORT = 7379,
    INIT_HEALTH_PORT = 8001,
    INIT_HTTPS_PORT = 8443,
    INIT_RAFT_PORT = 9001,
    INIT_SENTINEL_PORT = 26379
};

enum {
    INIT_MACHINES_MAX = 256,
    INIT_HOST_BYTES = 254,
    INIT_ARCHIVE_BYTES = 1024,
    INIT_BALANCER_BYTES = 1024
};

struct init_machine {
    char host[INIT_HOST_BYTES];
    char id[LIMIT_NODE_NAME_BYTES]; /* of its node in each shard */
    char zone[PLACEMENT_ZONE_BYTES];
    uint64_t shards; /* a bit for each that has a node here */
    bool is_standby;
};

/* Zeroed, it is empty. */
struct init_plan {
    struct init_machine machines[INIT_MACHINES_MAX];
    uint32_t machines_count;
    uint32_t shards_count; /* including the removed ones, which have no machines */
    uint64_t revision;
    uint64_t memory_bytes;              /* 0: all of it */
    char archive[INIT_ARCHIVE_BYTES];   /* "": none */
    char balancer[INIT_BALANCER_BYTES]; /* its names, separated by commas; "": none */
    bool has_sentinel_clients;
    bool has_cluster_clients;
    uint32_t redis_compat; /* enum redis_compat */
};

static inline bool init_machine_has(const struct init_machine *machine, uint32_t shard)
{
    return (machine->shards >> shard & 1) != 0;
}

/* Returns a bit for each removed shard. */
uint64_t init_plan_removed_shards(const struct init_plan *plan);

/* The number of shards, without the removed ones. */
static inline uint32_t init_plan_count_shards(const struct init_plan *plan)
{
    return plan->shards_count - (uint32_t)__builtin_popcountll(init_plan_removed_shards(plan));
}

/* Appends HOST:PORT. */
void init_machine_put_address(const struct init_machine *machine, uint32_t port, struct buf *out);

/* NULL: there is none. */
struct init_machine *init_plan_find(struct init_plan *plan, struct slice host);

/* Finds or adds a machine. An empty zone leaves the machine's zone as it is. */
const char *init_plan_add(struct init_plan *plan, struct slice host, struct slice zone,
                          struct init_machine **out);
void init_plan_remove(struct init_plan *plan, struct init_machine *machine);

const char *init_plan_set_memory(struct init_plan *plan, struct slice size);
const char *init_plan_set_archive(struct init_plan *plan, struct slice location);
const char *init_plan_set_redis_compat(struct init_plan *plan, struct slice version);
/* Both take a list with commas, or "none". */
const char *init_plan_set_balancer(struct init_plan *plan, struct slice names);
const char *init_plan_set_clients(struct init_plan *plan, struct slice kinds);

/* Also drops the machines that have no other shard. */
void init_plan_remove_shard(struct init_plan *plan, uint32_t shard);

/* Moves the standby machines to the end, so that a shard's first members are its voters. */
void init_plan_sort(struct init_plan *plan);

uint32_t init_plan_count_voters(const struct init_plan *plan, uint32_t shard);
uint32_t init_plan_count_members(const struct init_plan *plan, uint32_t shard);
const struct init_machine *init_plan_member(const struct init_plan *plan, uint32_t shard,
                                            uint32_t position);

/* Checks the plan as a whole. */
const char *init_plan_check(const struct init_plan *plan);

/* False: a line is wrong, and the cause is printed. */
MUST_CHECK bool init_plan_parse(struct slice text, const char *path, struct init_plan *out);
void init_plan_write(const struct init_plan *plan, struct buf *out);

#endif
