/* lab_floor.c -- see lab_floor.h.
 *
 * Runs are independent, but the faults within a run come in bursts. Whatever their distribution,
 * the lower tail of the count has the Chernoff bound of a Poisson number of bursts of equal size.
 * A ceiling counts each run at most once, so its upper tail has that bound with bursts of 1.
 */
#include "sim/lab_floor.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

#define FALSE_ALARM 1e-5

static bool can_be_chance(double count, double expected, double burst)
{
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
        if ((double)middle >= expected || can_be_chance((double)middle, expected, floor->burst)) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return low;
}

bool lab_floor_print(const struct lab_floor *floor, const char *words, uint64_t count,
                     uint64_t squares, uint64_t runs)
{
    const uint64_t count_min = lab_floor_count_min(floor, runs);
    printf("  %12" PRIu64 " %s", count, words);
    if (runs >= LAB_FLOOR_RUNS && count > 0) {
        printf(" (mean %.0f, burst %.1f)", (double)count * LAB_FLOOR_RUNS / (double)runs,
               (double)squares / (double)count);
    }
    if (count < count_min) {
        printf(" (at least %" PRIu64 " are wanted)", count_min);
    }
    printf("\n");
    return count < count_min;
}

uint64_t lab_ceiling_count_max(uint64_t ceiling, uint64_t runs)
{
    const double expected = (double)(ceiling * runs) / LAB_FLOOR_RUNS;
    uint64_t count = (uint64_t)expected;
    while (count < runs && can_be_chance((double)(count + 1), expected, 1)) {
        count++;
    }
    return count;
}

bool lab_ceiling_print(uint64_t ceiling, const char *words, uint64_t count, uint64_t runs)
{
    const uint64_t count_max = lab_ceiling_count_max(ceiling, runs);
    printf("  %12" PRIu64 " %s (%sat most %" PRIu64 ")\n", count, words,
           count > count_max ? "TOO MANY: " : "", count_max);
    return count > count_max;
}
