/* test_range_index.c -- ranges of numbers and circles, compared with a scan of the values. */
#include <math.h>

#include "base/prng.h"
#include "lib/unit.h"
#include "search/index/geo_search.h"

enum { DOCS = 4096, WORDS = DOCS / 64 };

static struct prng prng;
static struct search_work work;

static double draw_number(void)
{
    static const double special[] = {0.0, -0.0, INFINITY, -INFINITY, 5e-324, -5e-324, 7};
    const uint64_t dice = prng_below(&prng, 14);
    return dice < 7 ? special[dice] : ((double)prng_below(&prng, 2000) - 1000) / 8;
}

/* Returns the number of documents that are wrongly found or missed. NaN means no value. */
static uint32_t check_range(const struct range_index *index, const double *numbers,
                            const struct doc_set *dead)
{
    const struct numeric_range range = {.min = draw_number(),
                                        .max = draw_number(),
                                        .excludes_min = prng_below(&prng, 2) == 0,
                                        .excludes_max = prng_below(&prng, 2) == 0};
    uint64_t words[WORDS] = {0};
    struct doc_set found = {words, WORDS};
    uint32_t wrong = !range_index_find_numbers(index, &range, &found, &work);
    for (uint32_t doc = 0; doc < DOCS; doc++) {
        const double x = numbers[doc];
        const bool is_in = (range.excludes_min ? x > range.min : x >= range.min) &&
                           (range.excludes_max ? x < range.max : x <= range.max);
        wrong += !doc_set_has(dead, doc) && is_in != doc_set_has(&found, doc);
    }
    return wrong;
}

UNIT_TEST(range_index, finds_ranges_while_sweeps_and_additions_alternate)
{
    static double numbers[DOCS];
    struct search_memory memory = {0};
    struct range_index index = {.memory = &memory};
    uint32_t wrong = 0;
    prng_init(&prng, 1);
    for (uint32_t doc = 0; doc < DOCS; doc++) {
        numbers[doc] = NAN;
    }
    for (uint32_t round = 0; round < 30; round++) {
        uint64_t words[WORDS] = {0};
        struct doc_set dead = {words, WORDS};
        for (uint32_t doc = 0; doc < DOCS; doc++) {
            if (!isnan(numbers[doc]) && prng_below(&prng, 10) <= round % 10) {
                doc_set_add(&dead, doc);
                numbers[doc] = NAN;
            }
        }
        uint64_t cursor = 0;
        do {
            for (uint32_t i = 0; i < 300; i++) {
                const uint32_t doc = (uint32_t)prng_below(&prng, DOCS);
                if (isnan(numbers[doc]) && !doc_set_has(&dead, doc)) {
                    numbers[doc] = draw_number();
                    range_index_add(&index, range_key_of_number(numbers[doc]), doc, &work);
                }
            }
            wrong += check_range(&index, numbers, &dead);
        } while ((cursor = range_index_sweep(&index, &dead, cursor, &work)) != 0);
        wrong += check_range(&index, numbers, &(struct doc_set){0});
    }
    CU_ASSERT_EQUAL(wrong, 0);
    range_index_deinit(&index, &work);
    CU_ASSERT_EQUAL(memory.bytes, 0);
}

UNIT_TEST(range_index, packs_ascending_keys_and_reads_only_the_range)
{
    struct search_memory memory = {0};
    struct range_index index = {.memory = &memory};
    for (uint32_t i = 0; i < 100000; i++) {
        range_index_add(&index, range_key_of_number(i), i % DOCS, &work);
    }
    CU_ASSERT(memory.bytes < 100000 * 13);
    uint64_t words[WORDS] = {0};
    struct doc_set found = {words, WORDS};
    struct search_work query = {0};
    const struct numeric_range range = {.min = 50000, .max = 50010};
    CU_ASSERT(range_index_find_numbers(&index, &range, &found, &query));
    CU_ASSERT_EQUAL(doc_set_next(&found, 0), 50000 % DOCS);
    CU_ASSERT(query.steps < 200);
    range_index_deinit(&index, &work);
}

/* Half of the coordinates lie at or near an end of their range. */
static double draw_coordinate(double max)
{
    const double share = (double)prng_below(&prng, 1000001) / 1000000;
    const double inward = prng_below(&prng, 2) == 0 ? share : pow(share, 12);
    return (prng_below(&prng, 2) == 0 ? max : -max) * (1 - inward);
}

static struct geo_point draw_point(void)
{
    const double longitude = draw_coordinate(GEO_LONGITUDE_MAX);
    return (struct geo_point){longitude, draw_coordinate(GEO_LATITUDE_MAX)};
}

UNIT_TEST(range_index, finds_circles_of_all_sizes_across_the_date_line_and_the_poles)
{
    enum { POINTS = 1024 };
    static const struct geo_functions functions = {sin, cos, asin};
    static struct geo_point points[POINTS];
    struct search_memory memory = {0};
    struct range_index index = {.memory = &memory};
    prng_init(&prng, 2);
    for (uint32_t doc = 0; doc < POINTS; doc++) {
        points[doc] = draw_point();
        range_index_add(&index, geo_search_key(points[doc]), doc, &work);
    }
    uint32_t wrong = 0;
    uint32_t inside = 0;
    for (uint32_t i = 0; i < 400; i++) {
        const struct geo_circle circle = {i % 2 == 0 ? points[i] : draw_point(),
                                          pow(2, (double)prng_below(&prng, 260) / 10)};
        uint64_t words[WORDS] = {0};
        struct doc_set found = {words, WORDS};
        wrong += !geo_search_find(&index, &circle, &found, &work);
        for (uint32_t doc = 0; doc < POINTS; doc++) {
            const double beyond =
                geo_distance(&functions, circle.center, points[doc]) - circle.meters;
            wrong += fabs(beyond) > 0.5 && (beyond < 0) != doc_set_has(&found, doc);
            inside += beyond < 0;
        }
    }
    CU_ASSERT_EQUAL(wrong, 0);
    CU_ASSERT(inside > 10000);
    range_index_deinit(&index, &work);
}
