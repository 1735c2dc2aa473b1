/* sim_distances.h -- runs on a slow but healthy network, with default timeouts.
 *
 * Nodes are spread over up to three regions, with round trips of up to 900 ms between them. While
 * the clients work, a leader must be elected and keep its term. Then it crashes, and the same must
 * hold for its successor.
 */
#ifndef QUORUM_TESTS_SIM_SIM_DISTANCES_H
#define QUORUM_TESTS_SIM_SIM_DISTANCES_H

#include "sim/lab.h"

struct sim_distances {
    bool is_drawn; /* this run is of that kind */
    bool has_crashed_leader;
    uint64_t since_ms;    /* the start of the current election, or of the current leader's trial */
    uint64_t term;        /* of the leader on trial; 0: none is elected yet */
    uint64_t applied_sum; /* of all nodes, while an election is late */
    uint64_t advanced_ms; /* when that sum last grew */
};

/* Decides by the seed whether this run is of that kind, and adjusts the options if so. */
void sim_distances_draw(struct sim_distances *distances, struct lab_options *options);

/* Sets the delays of the links of a lab that has just been opened. */
void sim_distances_begin(struct sim_distances *distances, struct lab *lab);

/* Checks the leader; to be called every few milliseconds. Returns false when the run is over. */
bool sim_distances_act(struct sim_distances *distances, struct lab *lab);

#endif
