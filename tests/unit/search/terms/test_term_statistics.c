/* test_term_statistics.c -- the statistics that shards exchange, so that their scores agree. */
#include "search/terms/term_statistics.h"

#include "lib/unit.h"

static bool has_totals(struct slice statistics, uint64_t documents, uint64_t length)
{
    const struct index_totals totals = term_statistics_totals(statistics);
    return totals.documents == documents && totals.length == length;
}

UNIT_TEST(term_statistics, empty_or_truncated_statistics_have_no_totals)
{
    struct buf statistics = {0};
    term_statistics_begin(&statistics, (struct index_totals){.documents = 3, .length = 40});
    CU_ASSERT(has_totals(buf_slice(&statistics), 3, 40));
    CU_ASSERT(has_totals(slice_of(statistics.bytes, sizeof(struct index_totals) - 1), 0, 0));
    CU_ASSERT(has_totals(slice_of(NULL, 0), 0, 0));
    buf_deinit(&statistics);
}
