/* test_random_positions.c -- the picks of SRANDMEMBER and its relatives are part of the replicated
 * behaviour, whichever way they are found. */
#include "base/level.h"
#include "base/mem.h"
#include "command/collection/random_positions.h"
#include "command/meter.h"
#include "lib/unit.h"
#include "unit/command/command_lab.h"

enum { SIZE = 10000 };

/* Returns the price. */
static uint64_t check_picks(uint32_t count, uint64_t seed)
{
    struct prng prng;
    struct prng model;
    struct meter meter = {0};
    struct command_context context = command_lab_context("SRANDMEMBER k");
    prng_init(&prng, seed);
    prng_init(&model, seed);
    context.prng = &prng;
    context.meter = &meter;
    bool is_drawn[SIZE] = {false};
    bool draws_the_rest = count > SIZE / 2;
    for (uint32_t left = draws_the_rest ? SIZE - count : count; left > 0;) {
        bool *drawn = &is_drawn[prng_below(&model, SIZE)];
        left -= !*drawn;
        *drawn = true;
    }
    uint32_t *positions = random_positions(&context, SIZE, count);
    for (uint32_t i = 0, found = 0; i < SIZE; i++) {
        CU_ASSERT_FATAL(is_drawn[i] == draws_the_rest || positions[found++] == i);
    }
    CU_ASSERT_EQUAL(prng_next(&prng), prng_next(&model));
    mem_free(positions);
    return meter.steps;
}

UNIT_TEST(random_positions, are_the_first_different_numbers_that_are_drawn)
{
    static const uint32_t counts[] = {0, 1, 10, 77, 78, 5000, 5001, 9999, SIZE};
    (void)command_lab_open(LEVEL_LATEST);
    for (uint64_t seed = 0; seed < 200; seed++) {
        (void)check_picks(counts[seed % (sizeof(counts) / sizeof(counts[0]))], seed);
    }
    command_lab_close();
}

UNIT_TEST(random_positions, a_few_are_priced_by_their_number_from_level_6_on)
{
    (void)command_lab_open(LEVEL_CHEAP_PICKS - 1);
    CU_ASSERT_EQUAL(check_picks(10, 1), SIZE / 4);
    command_lab_close();
    (void)command_lab_open(LEVEL_CHEAP_PICKS);
    CU_ASSERT_EQUAL(check_picks(10, 1), 320);
    command_lab_close();
}
