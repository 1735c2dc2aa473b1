/* sim_priorities.h -- leader priorities in the simulation. */
#ifndef QUORUM_TESTS_SIM_SIM_PRIORITIES_H
#define QUORUM_TESTS_SIM_SIM_PRIORITIES_H

#include "sim/lab.h"

/* Gives the nodes random priorities for a third of the seeds. */
void sim_priorities_draw(uint64_t seed, struct lab_options *options);

/* After the faults have ended: a voter of the highest priority must come to lead, and stay. */
void sim_priorities_check_end(struct lab *lab);

#endif
