/* lab_floor.h -- floors for the faults of a search, and ceilings for the exceptions of its oracles.
 *
 * The count of a kind scatters around its mean, and in a small sample it can be below the floor by
 * chance. The floor is therefore lowered, as far as needed, for such a sample. A long search has to
 * reach the full floor.
 */
#ifndef QUORUM_TESTS_SIM_LAB_FLOOR_H
#define QUORUM_TESTS_SIM_LAB_FLOOR_H

#include <stdbool.h>
#include <stdint.h>

enum { LAB_FLOOR_RUNS = 1000 };

struct lab_floor {
    uint64_t floor; /* the lowest acceptable count in LAB_FLOOR_RUNS runs */
    double mean;    /* the usual count in LAB_FLOOR_RUNS runs */
    double burst; /* the sum of the squares of each run's count, divided by the sum of the counts */
};

/* The lowest count that passes in this many runs. A kind that has its mean and burst falls below it
 * with a probability of at most 1 in 100,000. */
uint64_t lab_floor_count_min(const struct lab_floor *floor, uint64_t runs);

/* Prints a line of a search's summary, and returns whether the count is too low. squares is the sum
 * of the squares of each run's count. With LAB_FLOOR_RUNS runs or more, the line has the measured
 * mean and burst. */
bool lab_floor_print(const struct lab_floor *floor, const char *words, uint64_t count,
                     uint64_t squares, uint64_t runs);

/* In how many of these runs an event may occur, if ceiling runs in LAB_FLOOR_RUNS are acceptable.
 * Even an event at its ceiling exceeds that with a probability of at most 1 in 100,000. */
uint64_t lab_ceiling_count_max(uint64_t ceiling, uint64_t runs);

/* Prints a line of a search's summary, and returns whether the count of runs is too high. */
bool lab_ceiling_print(uint64_t ceiling, const char *words, uint64_t count, uint64_t runs);

#endif
