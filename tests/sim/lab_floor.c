/* lab_floor.c -- see lab_floor.h.
 *
 * Runs are independent, but the faults within a run come in bursts. Whatever their distribution,
 * the lower tail of the count has the Chernoff bound of a Poisson number of bursts of equal size.
 */
#include "sim/lab_floor.h"

#include <math.h>
#include <stdbool.h>

#define FALSE_ALARM 1e-5

static bool can_be_chance(double count, double expected, double burst)
{
    if (count >= expected) {
        return true;
    }
    double exponent = expected - count + (count > 0 ? count * log(count / expected) : 0);
    return exponent / burst <= -log(FALSE_ALARM);
}

uint64_t lab_floor_count_min(const struct lab_floor *floor, uint64_t runs)
{
    double expected = floor->mean * (double)runs / LAB_FLOOR_RUNS;
    uint64_t low = 0;
    uint64_t high = floor->floor * runs / LAB_FLOOR_RUNS;
    while (low < high) {
        uint64_t middle = low + (high - low) / 2;
        if (can_be_chance((double)middle, expected, floor->burst)) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return low;
}
