/* test_archiver_shared.c -- when an archiver logs a problem and its end. */
#include "cli/archive/archiver_internal.h"

#include "lib/unit_text.h"

static const char *complain(struct complaint *complaint, double grace_ms)
{
    unit_capture_begin();
    archiver_complain(complaint, grace_ms, "no leader");
    return unit_capture_end().errors;
}

static const char *relieve(struct complaint *complaint)
{
    unit_capture_begin();
    archiver_relieve(complaint, "a leader again");
    return unit_capture_end().out;
}

UNIT_TEST(archiver_shared, the_end_of_a_problem_is_logged_only_if_the_problem_was)
{
    enum { DAY_MS = 24 * 3600 * 1000 };
    struct complaint complaint = {0};
    EXPECT_TEXT(complain(&complaint, DAY_MS), "");
    EXPECT_TEXT(relieve(&complaint), "");
    EXPECT_TEXT(complain(&complaint, 0), "...quorumctl: no leader\n");
    EXPECT_TEXT(relieve(&complaint), "... a leader again\n");
    EXPECT_TEXT(relieve(&complaint), "");
}

UNIT_TEST(archiver_presence, an_idle_bucket_gets_one_listing_a_minute_and_a_busy_one_more)
{
    CU_ASSERT_FALSE(archiver_has_earned_check(8, 7 * 60 * 1000, 0));
    CU_ASSERT(archiver_has_earned_check(8, 8 * 60 * 1000, 0));
    CU_ASSERT_FALSE(archiver_has_earned_check(8, 20 * 1000, 20));
    CU_ASSERT(archiver_has_earned_check(8, 32 * 1000, 32));
}
