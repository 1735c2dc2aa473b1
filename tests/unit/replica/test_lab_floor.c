/* test_lab_floor.c -- the simulator's floors and ceilings ignore chance and notice a real change.
 */
#include <math.h>

#include "base/prng.h"
#include "lib/unit.h"
#include "sim/lab_excuse.h"
#include "sim/lab_fault.h"
#include "sim/lab_floor.h"

#define FLOOR_ROW(name, words, ...) {__VA_ARGS__},
static const struct lab_floor floors[] = {LAB_FAULT_TABLE(FLOOR_ROW)};

/* Of 2,000 samples in which a run has 3 faults with this probability, how many fail. */
static uint32_t count_failures(uint64_t runs, uint64_t per_thousand)
{
    const struct lab_floor floor = {.floor = 500, .mean = 570, .burst = 3};
    uint64_t count_min = lab_floor_count_min(&floor, runs);
    struct prng prng;
    prng_init(&prng, runs);
    uint32_t failures = 0;
    for (uint32_t sample = 0; sample < 2000; sample++) {
        uint64_t count = 0;
        for (uint64_t run = 0; run < runs; run++) {
            count += prng_next(&prng) % 1000 < per_thousand ? 3 : 0;
        }
        failures += count < count_min;
    }
    return failures;
}

UNIT_TEST(lab_floor, does_not_fail_by_chance)
{
    static const uint64_t sizes[] = {1, 20, 100, 500, 4000};
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        CU_ASSERT_EQUAL(count_failures(sizes[i], 190), 0);
    }
}

UNIT_TEST(lab_floor, notices_a_fault_that_has_become_rare)
{
    CU_ASSERT_EQUAL(count_failures(100, 0), 2000);
    CU_ASSERT_EQUAL(count_failures(500, 50), 2000);
    CU_ASSERT_EQUAL(count_failures(4000, 120), 2000);
}

UNIT_TEST(lab_floor, applies_in_full_to_a_long_search)
{
    for (int i = 0; i < LAB_FAULTS; i++) {
        CU_ASSERT_EQUAL(lab_floor_count_min(&floors[i], 50 * 1000), floors[i].floor * 50);
    }
}

UNIT_TEST(lab_floor, notices_every_missing_fault_in_the_4000_runs_of_make_test)
{
    for (int i = 0; i < LAB_FAULTS; i++) {
        CU_ASSERT(floors[i].floor == 0 || lab_floor_count_min(&floors[i], 4000) > 0);
    }
}

/* The binomial probability that a search fails, if each run needs the exception at this rate. */
static double chance_to_exceed(uint64_t ceiling, uint64_t runs, double rate)
{
    const double n = (double)runs;
    double sum = 0;
    for (uint64_t count = lab_ceiling_count_max(ceiling, runs) + 1; count <= runs; count++) {
        const double k = (double)count;
        sum += exp(lgamma(n + 1) - lgamma(k + 1) - lgamma(n - k + 1) + k * log(rate) +
                   (n - k) * log(1 - rate));
    }
    return sum;
}

UNIT_TEST(lab_floor, a_ceiling_is_not_exceeded_by_chance)
{
    static const uint64_t sizes[] = {1, 10, 30, 50, 150, 400, 1500, 5000};
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        for (uint64_t ceiling = 10; ceiling < LAB_FLOOR_RUNS; ceiling *= 2) {
            const double rate = (double)ceiling / LAB_FLOOR_RUNS;
            CU_ASSERT(chance_to_exceed(ceiling, sizes[i], rate) < 1e-5);
            CU_ASSERT(chance_to_exceed(ceiling, sizes[i], rate / 2) < 1e-7);
        }
    }
}

UNIT_TEST(lab_floor, a_ceiling_notices_an_exception_that_has_become_common)
{
    CU_ASSERT(chance_to_exceed(10, 400, 0.08) > 0.99);
    CU_ASSERT(chance_to_exceed(10, 5000, 0.025) > 0.99);
}

UNIT_TEST(lab_floor, an_exception_counts_once_for_a_seed_that_needs_it)
{
    uint64_t seeds[LAB_EXCUSES] = {0};
    lab_excuse_collect((uint64_t[LAB_EXCUSES]){0});
    CU_ASSERT_EQUAL(lab_excuse_delay(EXCUSE_OWN_WORK, 30, 20), 10);
    CU_ASSERT_EQUAL(lab_excuse_delay(EXCUSE_OWN_WORK, 10, 20), 0);
    CU_ASSERT_EQUAL(lab_excuse_delay(EXCUSE_SLOW_CLIENT, 0, 20), 0);
    lab_excuse_collect(seeds);
    lab_excuse_collect(seeds);
    CU_ASSERT_EQUAL(seeds[EXCUSE_OWN_WORK], 1);
    CU_ASSERT_EQUAL(seeds[EXCUSE_SLOW_CLIENT], 0);
}
