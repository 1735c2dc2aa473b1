/* sim_sketcher.h -- a client of the simulation that counts in a JSON document, two filters and
 * three sketches at once (lib/sketch_counter.h), with or without shards.
 *
 * Some of its scripts are undone, and must leave no trace. Each count that it reads must lie
 * between the newest that was answered and the number of increments that may have taken effect.
 */
#ifndef QUORUM_TESTS_SIM_SIM_SKETCHER_H
#define QUORUM_TESTS_SIM_SIM_SKETCHER_H

#include "sim/sim_asker.h"

struct sim_sketcher {
    struct sim_asker asker;
    uint32_t large;    /* the number of its large key, from 1; 0: it has none */
    uint32_t group;    /* of its first key (sim_asker_tag) */
    bool is_scattered; /* its keys have several hash tags */
    uint64_t newest;   /* count that was answered */
    uint64_t most;     /* increments that may have taken effect */
    enum { SIM_SKETCH_COUNT, SIM_SKETCH_UNDO, SIM_SKETCH_READ } round;
};

void sim_sketcher_init(struct sim_sketcher *sketcher, struct sim *sim, bool has_large_value);

/* These do nothing with a zeroed sketcher. */
void sim_sketcher_act(struct sim_sketcher *sketcher, bool may_begin);
/* At rest: reads all its keys. */
void sim_sketcher_check_end(struct sim_sketcher *sketcher);
void sim_sketcher_close(struct sim_sketcher *sketcher);

#endif
