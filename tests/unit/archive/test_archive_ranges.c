/* test_archive_ranges.c -- the times that quorumctl times lists after the clock has changed. */
#include "archive/archive_ranges.h"

#include <string.h>

#include "lib/unit.h"
#include "sim/sim_store.h"

#define AT(seconds) "1970-01-01T00:00:" seconds "Z"

static bool goes_on(void *context, bool has_failed)
{
    (void)context;
    CU_ASSERT_FALSE(has_failed);
    return !has_failed;
}

/* Each point is in a new term. */
static void put_point(struct archive *archive, uint64_t number, int64_t key_ms, int64_t stamp_ms,
                      int64_t ahead_ms)
{
    const struct archive_mark mark = {.time = {.is_known = true,
                                               .stamp_ms = stamp_ms,
                                               .offset_ms = -ahead_ms,
                                               .mark = number,
                                               .term = number},
                                      .time_ms = stamp_ms + ahead_ms,
                                      .has_lead = true};
    const struct archive_point point = {
        .number = number,
        .previous = number - 1,
        .time_ms = key_ms,
        .set = 1,
        .count = 1,
        .parts = {{.snapshot = 1, .cut = 2 * number, .end = 2 * number + 1, .mark = mark}}};
    CU_ASSERT(archive_points_put(archive, &point, 1));
}

static void expect_listed(struct sim_store *store, struct archive *archive, const char *restorable,
                          const char *ambiguous)
{
    struct archive_ranges ranges = {.archive = archive, .goes_on = goes_on};
    CU_ASSERT(archive_ranges_find_bounds(&ranges) && archive_ranges_print(&ranges));
    buf_append_byte(&store->output, '\0');
    const char *output = (const char *)buf_slice(&store->output).bytes;
    CU_ASSERT_PTR_NOT_NULL(strstr(output, restorable));
    CU_ASSERT_PTR_NOT_NULL(strstr(output, ambiguous));
}

/* The clock is set forward to 5.2 s, and then back by 100 ms, which is too little for a step. A
 * restore refuses 5.15 s, because the step has skipped that time. */
UNIT_TEST(archive_ranges, skipped_times_stay_ambiguous_after_a_small_correction)
{
    struct sim_store store;
    struct archive archive = sim_store_init(&store, NULL);
    put_point(&archive, 1, 4000, 4000, 0);
    put_point(&archive, 2, 5200, 4200, 1000);
    put_point(&archive, 3, 5201, 4210, 900);
    put_point(&archive, 4, 5500, 4600, 900);
    expect_listed(&store, &archive, "restorable " AT("05.110") " to " AT("05.500"),
                  "ambiguous  " AT("05.110") " to " AT("05.199") ": the clock skipped");
    sim_store_deinit(&store);
}

/* After a correction of 30 ms, the clock is set back during a long leg. The log of that leg can
 * have the time of point 3 twice. */
UNIT_TEST(archive_ranges, a_step_back_repeats_the_time_of_a_small_correction)
{
    struct sim_store store;
    struct archive archive = sim_store_init(&store, NULL);
    put_point(&archive, 1, 4000, 4000, 0);
    put_point(&archive, 2, 4700, 4100, 600);
    put_point(&archive, 3, 4701, 4110, 570);
    put_point(&archive, 4, 7000, 7000, 0);
    expect_listed(&store, &archive, "restorable " AT("04.680") " to " AT("04.680"),
                  "ambiguous  " AT("04.680") " to " AT("04.680") ": the clock showed");
    sim_store_deinit(&store);
}
