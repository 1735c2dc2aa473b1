/* test_address_limit.c -- scripts run the same under a limit on addresses (ulimit -v). */
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "engine_lab.h"
#include "lib/unit.h"

static rlim_t mapped_bytes(void)
{
    char pages[64] = "";
    FILE *file = fopen("/proc/self/statm", "r");
    if (file != NULL) {
        CU_ASSERT_PTR_NOT_NULL(fgets(pages, sizeof(pages), file));
        (void)fclose(file);
    }
    return strtoull(pages, NULL, 10) * (rlim_t)sysconf(_SC_PAGESIZE);
}

UNIT_TEST(script_arena, needs_only_the_addresses_that_a_script_uses)
{
    const char *text = "local t, r = {}, {} for i = 1, 200 do t[{('x'):rep(1e5 + i)}] = i end "
                       "for k, v in pairs(t) do r[#r + 1] = tostring(k) .. v end return r";
    const struct engine_lab_outcome unlimited =
        engine_lab_run(text, (struct engine_lab_options){0});
    struct rlimit before;
    CU_ASSERT_EQUAL_FATAL(getrlimit(RLIMIT_AS, &before), 0);
    const struct rlimit low = {mapped_bytes() + ((rlim_t)300 << 20), before.rlim_max};
    CU_ASSERT_EQUAL_FATAL(setrlimit(RLIMIT_AS, &low), 0);
    const struct engine_lab_options limited = {.engine = script_engine_create()};
    const bool is_open = script_engine_open(limited.engine);
    CU_ASSERT(is_open);
    for (int run = 0; is_open && run < 2; run++) { /* the second run maps the memory again */
        const struct engine_lab_outcome outcome = engine_lab_run(text, limited);
        CU_ASSERT_EQUAL(outcome.reply_hash, unlimited.reply_hash);
        CU_ASSERT_EQUAL(outcome.steps, unlimited.steps);
    }
    script_engine_destroy(limited.engine);
    CU_ASSERT_EQUAL(setrlimit(RLIMIT_AS, &before), 0);
}
