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
