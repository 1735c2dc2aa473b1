/* test_doctor_scripts.c -- quorumctl doctor warns of nodes on which scripts may run differently. */
#include "cli/doctor/doctor_scripts.h"

#include <string.h>

#include "lib/unit.h"
#include "unit/cli/recorded.h"

#define AMD64 "os:Linux 6.1.0-18-amd64 x86_64\r\n"

/* The number of findings about three nodes; the first one must contain the given words. */
static int count_findings(const char *third, const char *words)
{
    static struct ctl_survey survey;
    struct ctl_findings findings = {0};
    recorded_survey((const char *const[]){AMD64, AMD64, third}, 3, &survey);
    doctor_judge_scripts(&survey, &findings);
    const int count = findings.count;
    CU_ASSERT(count == 0 || strstr(findings.items[0].text, words) != NULL);
    ctl_survey_release(&survey);
    ctl_findings_clear(&findings);
    return count;
}

UNIT_TEST(doctor_scripts, warns_of_mixed_architectures)
{
    CU_ASSERT_EQUAL(count_findings("os:Linux 6.12.9 x86_64\r\n", ""), 0);
    CU_ASSERT_EQUAL(count_findings("os:Linux 6.12.9 aarch64\r\n", "on aarch64"), 1);
}
