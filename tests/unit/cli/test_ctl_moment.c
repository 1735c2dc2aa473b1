/* test_ctl_moment.c -- moments as people type them. */
#include "cli/ctl_moment.h"

#include <stdlib.h>
#include <time.h>

#include "lib/unit.h"

enum { LAST_INDEX = 5000 };

static struct ctl_moment moment;

static bool is_time(const char *text, int64_t unix_ms)
{
    return ctl_moment_parse(text, LAST_INDEX, &moment) && moment.is_time &&
           moment.unix_ms == unix_ms;
}

static bool is_index(const char *text, uint64_t last_index, uint64_t index)
{
    return ctl_moment_parse(text, last_index, &moment) && !moment.is_time && moment.index == index;
}

UNIT_TEST(ctl_moment, reads_times)
{
    CU_ASSERT_EQUAL(setenv("TZ", "TST-2", 1), 0); /* two hours ahead */
    tzset();
    CU_ASSERT(is_time("2026-12-21T17:00:00Z", INT64_C(1797872400000)));
    CU_ASSERT(is_time("2026-12-21 17:00:00.12Z", INT64_C(1797872400120)));
    CU_ASSERT(is_time("2026-12-21T17:00:00+01:00", INT64_C(1797868800000)));
    CU_ASSERT(is_time("2026-12-21 17:00:00", INT64_C(1797865200000)));
    CU_ASSERT(is_time("2026-12-21 17:00", INT64_C(1797865200000)));
    CU_ASSERT(is_time("2026-12-21", INT64_C(1797804000000)));
    CU_ASSERT(is_time("@1797872400", INT64_C(1797872400000)));
    CU_ASSERT(is_time("@1797872400.5", INT64_C(1797872400500)));
    CU_ASSERT(is_time("@1797872400.477912", INT64_C(1797872400477)));
    CU_ASSERT(is_time("1797872400", INT64_C(1797872400000)));
    CU_ASSERT_EQUAL(unsetenv("TZ"), 0);
    tzset();
}

UNIT_TEST(ctl_moment, a_number_is_an_index_if_the_log_may_have_it)
{
    CU_ASSERT(is_index("17", LAST_INDEX, 17));
    CU_ASSERT(is_index("5001", LAST_INDEX, 5001)); /* The log has none, and no clock shows it. */
    CU_ASSERT(is_index("1797872400", 1797872400, 1797872400));
}

UNIT_TEST(ctl_moment, refuses_the_rest)
{
    static const char *const texts[] = {
        "",
        "0",
        "-1",
        "@",
        "@x",
        "@1.",
        "@.5",
        "@1.5x",
        "@99999999999999",
        "yesterday",
        "2026-12-21x",
        "2026-12-21 25:00:00",
        "2026-12-21 17:00:00.Z",
        "2026-12-21 17:00:00 or so",
        "2026-02-30 17:00:00Z",
        "17:00:00",
    };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        if (ctl_moment_parse(texts[i], LAST_INDEX, &moment)) {
            CU_FAIL(texts[i]);
        }
    }
}

UNIT_TEST(ctl_moment, the_ends_of_each_range)
{
    CU_ASSERT(is_index("978307199", LAST_INDEX, 978307199));
    CU_ASSERT(is_time("978307200", INT64_C(978307200000)));
    CU_ASSERT(is_time("@253402300799", INT64_C(253402300799000)));
    CU_ASSERT_FALSE(ctl_moment_parse("@253402300800", LAST_INDEX, &moment));
    CU_ASSERT(is_time("2026-12-21T17:00:00.9999Z", INT64_C(1797872400999)));
    CU_ASSERT_FALSE(ctl_moment_parse("2026-12-21T17:00:00Zulu", LAST_INDEX, &moment));
}
