/* sim_hauler.h -- plain clients of a run with shards whose scripts rename one large value.
 *
 * The value is a string, a hash or a list, and too large for one log entry across shards. It
 * contains the number of writes so far. One small key has that number too, and another one names
 * the value's key. Each script checks all this, and some check with KEYS or DBSIZE that their
 * database has nothing else. The number must never be older than one that was answered before.
 */
#ifndef QUORUM_TESTS_SIM_SIM_HAULER_H
#define QUORUM_TESTS_SIM_SIM_HAULER_H

#include "sim/sim_asker.h"

/* What the haulers share. */
struct sim_cargo {
    const char *type;
    uint64_t newest;      /* number that was answered */
    uint64_t writes_most; /* that may have taken effect */
    uint64_t hauls;
};

struct sim_hauler {
    struct sim_asker asker;
    struct sim_cargo *cargo;
    /* Of its round. */
    const char *errand;
    uint64_t least;
};

void sim_cargo_init(struct sim_cargo *cargo, struct sim *sim);
void sim_hauler_init(struct sim_hauler *hauler, struct sim *sim, struct sim_cargo *cargo);

/* At rest: a last check of the whole database. */
void sim_hauler_check_end(struct sim_hauler *hauler);

#endif
