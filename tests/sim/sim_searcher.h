/* sim_searcher.h -- a client of the simulation that runs the property test of search
 * (lab_search.h) through any node, with or without shards.
 */
#ifndef QUORUM_TESTS_SIM_SIM_SEARCHER_H
#define QUORUM_TESTS_SIM_SIM_SEARCHER_H

#include "sim/lab_search.h"
#include "sim/sim_asker.h"

struct sim_searcher {
    struct sim_asker asker;
    struct lab_search *search; /* NULL until its first round */
    uint64_t queries;          /* that were compared with a scan */
};

/* Only some seeds have a searcher. In the others it stays zeroed, and all functions do nothing. */
void sim_searcher_init(struct sim_searcher *searcher, struct sim *sim, uint64_t seed);
void sim_searcher_act(struct sim_searcher *searcher, bool may_begin);
/* At rest: queries must succeed. */
void sim_searcher_check_end(struct sim_searcher *searcher);
void sim_searcher_close(struct sim_searcher *searcher);

#endif
