/* sim_tallier.h -- plain clients whose roles expose a script that runs out of its turn.
 *
 * Two clients increment three counters together. A third copies what it has read of one counter
 * into a mark. The witness sends scripts that do not declare all their keys: one reads a counter
 * and the mark, which must not be higher, and the other reads the counters in separate rounds.
 */
#ifndef QUORUM_TESTS_SIM_SIM_TALLIER_H
#define QUORUM_TESTS_SIM_SIM_TALLIER_H

#include "sim/sim_asker.h"

enum { SIM_TALLIERS = 4 };

enum sim_tally_role { SIM_TALLY_WITNESS, SIM_TALLY_MARKER, SIM_TALLY_ADDER };

struct sim_tallier {
    struct sim_asker asker;
    enum sim_tally_role role;
    bool reads_in_rounds; /* which script a witness sends */
    uint64_t unmarked;    /* what a marker has read, and is to write next; 0: nothing */
};

void sim_tallier_init(struct sim_tallier *tallier, struct sim *sim, uint32_t number,
                      bool reads_in_rounds);

#endif
