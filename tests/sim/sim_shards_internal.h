/* sim_shards_internal.h -- what the files of a run with shards (sim_shards.h) share. */
#ifndef QUORUM_TESTS_SIM_SIM_SHARDS_INTERNAL_H
#define QUORUM_TESTS_SIM_SIM_SHARDS_INTERNAL_H

#include "replica/shard/shards.h"
#include "sim/lab_shards.h"
#include "sim/sim_archive.h"
#include "sim/sim_route.h"
#include "sim/sim_shards.h"
#include "sim/sim_upgrade.h"

/* So that each site has links of its own (lab_shards.h). */
enum { SIM_SITES_MAX = LAB_NODES_MAX };

struct sim_site {
    struct sim sim; /* that of site 0 also has the clients */
    struct sim_chaos chaos;
    struct sim_upgrade upgrade;
    bool is_stopped; /* for good, after its removal */
    /* The newest state that any of its nodes has applied. */
    uint64_t seen_index;
    struct shard_state seen;
    bool has_new_phase;
    /* By node: its counts from SIM_COMMITS to SIM_RECOVERED, which begin at 0 with each start. */
    uint64_t counted[LAB_NODES_MAX][SIM_RECOVERED + 1 - SIM_COMMITS];
};

struct sim_mover {
    struct sim_line line;
    uint64_t pace_ms; /* between requests, on average half of it */
    uint64_t next_ms;
    uint32_t shards_wanted;
    uint64_t next_site_ms;
    uint32_t drained; /* the shard that is being emptied; 0: none */
};

struct sim_copy {
    struct lab lab; /* the guest of the labs, once it runs */
    uint32_t site;  /* of its original */
    struct lab_client client;
};

struct sim_delays {
    enum { SIM_NO_DELAYS, SIM_MUTES, SIM_STALLS } kind;
    bool shuns_homes;
    const struct lab_node *muted; /* its messages to the shard deaf are lost */
    const struct lab *deaf;
    uint64_t muted_until_ms;
};

struct sim_sickness {
    bool is_cut;
    uint32_t sites;        /* a bit for each end of the cut, or for the site whose disks hang */
    uint64_t known_ms;     /* by when all nodes can know of the fault */
    uint64_t commit_index; /* of the hung shard */
    uint64_t until_ms;
    uint64_t commits; /* SIM_COMMITS at the last look */
    uint32_t members; /* a bit for each site that was a shard at the beginning */
    uint64_t newcomers[SIM_SITES_MAX * LAB_NODES_MAX]; /* the origins of shards that joined later */
    uint32_t newcomers_count;
};

struct sim_world {
    uint64_t seed;
    bool has_large_values; /* too large to be lent to another shard */
    bool has_rival_pops;   /* Pops from several queues are frequent, and take pop locks. */
    bool has_upgrade;      /* shard 0 and perhaps others begin with version 0.3.0 */
    struct lab_shards labs;
    struct sim_site sites[SIM_SITES_MAX];
    struct sim_mover mover;
    struct sim_copy copy;
    struct sim_delays delays;
    struct sim_sickness sickness;
    struct sim_archive archive;
    uint64_t counts[SIM_SHARD_COUNTS];
};

static inline uint64_t sim_world_below(struct sim_world *world, uint64_t bound)
{
    return prng_below(&world->sites[0].sim.prng, bound);
}

/* ---- sim_shards.c ---- */

/* joins: the node for shard-of; NULL for the first site. */
void sim_world_open_site(struct sim_world *world, const struct lab_node *joins);

/* ---- sim_shards_mover.c ---- */

void sim_mover_init(struct sim_world *world);
void sim_mover_act(struct sim_world *world);
/* Instead of that, before the clients begin: adds the shards, and deals the hash tags out to them,
 * beginning with shard first. True: it is done. */
bool sim_mover_spread(struct sim_world *world, uint32_t first);

/* ---- sim_shards_delays.c ---- */

/* reader: a client that reads across shards, which need not be connected. */
void sim_delays_act(struct sim_world *world, const struct lab_client *reader);
/* Whether a message between shards is lost. */
bool sim_delays_drop(const struct sim_world *world, const struct lab_node *from,
                     const struct lab_node *to);

/* ---- sim_shards_sickness.c ---- */

/* After all other faults have ended. False: the cluster is not ready for this one yet. */
bool sim_sickness_begin(struct sim_world *world);
/* Checks the locks after each step. False: it is time to end the fault. */
bool sim_sickness_goes_on(struct sim_world *world);
/* Whether a node is about to ask again for the status of a shard that has reported a stall. */
bool sim_sickness_is_remembered(const struct sim_world *world);
/* Sees each message between shards. */
void sim_sickness_observe(struct sim_world *world, struct slice bytes);

/* ---- sim_shards_copies.c ---- */

/* Among the other faults. */
void sim_copy_act(struct sim_world *world);
/* After all other checks, when no other client is connected. */
void sim_copy_replace_shard(struct sim_world *world);
void sim_copy_close(struct sim_world *world);

/* ---- sim_shards_oracle.c ---- */

/* The catalog of shard 0's leader, or NULL. */
const struct shard_catalog *sim_world_catalog(struct sim_world *world);
/* A site's number in that catalog, or SHARD_NONE. */
uint32_t sim_site_number(const struct sim_site *site, const struct shard_catalog *catalog);

/* Notes what a node has applied, and checks the owners of all slots. It must see every node that
 * sends a message to another shard, so that it knows each cause before its effect. */
void sim_world_observe(struct sim_world *world, struct lab_node *node);

/* Adds what a node has done for transactions since the last call. */
void sim_world_count(struct sim_world *world, const struct lab_node *node);
/* Whether its leader has a lock. */
bool sim_site_has_locks(struct sim_site *site);
/* Whether each shard of the catalog has a leader, and no leader's disk hangs. */
bool sim_world_has_leaders(struct sim_world *world);
/* Whether every node of those shards is running, and knows that all have the latest level. */
bool sim_world_is_upgraded(struct sim_world *world);
/* Whether one of their leaders has a lock or a decision record. */
bool sim_world_has_transactions(struct sim_world *world);

/* After the faults: why the cluster has not come to rest yet; NULL: it has. */
const char *sim_world_unrest(struct sim_world *world);
/* Prints the state of every node, after a failure. */
void sim_world_print(struct sim_world *world);
/* At rest: the catalogs agree with the shards' states, and no hidden key is left. */
void sim_world_check_end(struct sim_world *world);
/* At rest: a node of the shard that owns the keys with this tag. */
struct lab_node *sim_world_owner(struct sim_world *world, uint32_t tag);

#endif
