/* test_archive_ranges.c -- the times that quorumctl times lists after the clock has changed. */
#include "archive/archive_ranges.h"

#include <string.h>

#include "lib/unit.h"
#include "sim/sim_store.h"

static bool goes_on(void *context, bool has_failed)
{
    (void)context;
    CU_ASSERT_FALSE(has_failed);
    return !has_failed;
}

static void put_point(struct archive *archive, uint64_t number, int64_t key_ms, int64_t stamp_ms,
                      int64_t ahead_ms)
{
    const struct archive_mark mark = {
        .time = {.is_known = true, .stamp_ms = stamp_ms, .offset_ms = -ahead_ms, .mark = number},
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

/* The clock is set forward to 5.2 s, and then back by 100 ms, which is too little for a step. A
 * restore refuses 5.15 s, because the step has skipped that time. */
UNIT_TEST(archive_ranges, skipped_times_stay_ambiguous_after_a_small_correction)
{
    struct sim_store store;
    struct archive archive = sim_store_init(&store, NULL);
    struct archive_ranges ranges = {.archive = &archive, .goes_on = goes_on};
    put_point(&archive, 1, 4000, 4000, 0);
    put_point(&archive, 2, 5200, 4200, 1000);
    put_point(&archive, 3, 5201, 4210, 900);
    put_point(&archive, 4, 5500, 4600, 900);
    CU_ASSERT(archive_ranges_find_bounds(&ranges) && archive_ranges_print(&ranges));
    buf_append_byte(&store.output, '\0');
    const char *output = (const char *)buf_slice(&store.output).bytes;
    CU_ASSERT_PTR_NOT_NULL(
        strstr(output, "restorable 1970-01-01T00:00:05.110Z to 1970-01-01T00:00:05.500Z"));
    CU_ASSERT_PTR_NOT_NULL(strstr(output, "ambiguous  1970-01-01T00:00:05.110Z to "
                                          "1970-01-01T00:00:05.199Z: the clock skipped"));
    sim_store_deinit(&store);
}
