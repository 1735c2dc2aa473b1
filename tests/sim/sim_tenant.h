/* sim_tenant.h -- clients of a run with shards that use a lock's fencing token and a job queue.
 *
 * All tenants of a hash tag share one key whose token they read with CLIENT INDEX. A write's token
 * must exceed every token that was answered before the write was sent, and a read's must not be
 * below that of such a write. They also share a list, to which they push unique jobs, and from
 * which they take them with BLPOP. No job comes twice, and only a pop of unknown outcome may lose
 * one.
 */
#ifndef QUORUM_TESTS_SIM_SIM_TENANT_H
#define QUORUM_TESTS_SIM_SIM_TENANT_H

#include "sim/sim_line.h"

enum { SIM_JOBS_MAX = 1000 };

/* Zeroed memory is a start. */
struct sim_tenancy {
    uint32_t tag; /* sim_route.h */
    uint64_t written_token;
    uint64_t seen_token; /* of reads too */
    uint64_t tokens_count;
    uint32_t jobs_count;
    struct {
        bool is_pushed; /* acknowledged */
        bool is_refused;
        bool is_taken;
    } jobs[SIM_JOBS_MAX];
    uint32_t pops;
    uint32_t unknown_pops;
};

struct sim_tenant {
    struct sim_line line;
    struct sim_tenancy *shared;
    uint64_t next_ms;
    uint64_t least_token; /* for the request under way */
    bool is_served;       /* that request was carried out */
};

void sim_tenant_init(struct sim_tenant *tenant, struct sim *sim, struct sim_tenancy *shared);

/* Sends a request if it is time for one. */
void sim_tenant_act(struct sim_tenant *tenant);

/* At the end: asks the shard that owns the list for the remaining jobs. */
void sim_tenancy_check_end(struct sim_tenancy *shared, struct sim *sim, struct lab_node *node);

#endif
