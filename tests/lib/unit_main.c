/* unit_main.c -- runs the registered unit tests with CUnit in basic mode.
 *
 * Arguments select tests by "suite", "suite.name" or their directory, as "tests/unit/kv/json".
 * None runs all; one that selects nothing is an error. A first argument --small leaves out the
 * tests that UNIT_TEST_LARGE defines, and --large all others. Ends with one plain line, "N passed,
 * N failed", counting tests, with ", N skipped" when the machine lacks what a test needs; exits 1
 * when one failed or none ran. A test that hangs ends the program, which then names it.
 */
#include <CUnit/Basic.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>
#include <sys/times.h>
#include <time.h>
#include <unistd.h>

#include "base/logger.h"
#include "base/slice.h"
#include "lib/unit.h"
#include "lib/unit_log.h"

enum { UNIT_TESTS_MAX = 4096, TEST_SECONDS_MAX = 300 };
enum sizes { ALL_SIZES, ONLY_SMALL, ONLY_LARGE };

static struct {
    const char *file;
    const char *suite;
    const char *name;
    void (*function)(void);
    bool is_large;
} tests[UNIT_TESTS_MAX];
static int tests_count;
static unsigned skipped;

void unit_register(const char *file, const char *suite, const char *name, void (*function)(void),
                   bool is_large)
{
    if (tests_count == UNIT_TESTS_MAX) {
        abort();
    }
    tests[tests_count].file = file;
    tests[tests_count].suite = suite;
    tests[tests_count].name = name;
    tests[tests_count].function = function;
    tests[tests_count].is_large = is_large;
    tests_count++;
}

void unit_skip(const char *why)
{
    skipped++;
    printf("skip   %s.%s: %s\n", CU_get_current_suite()->pName, CU_get_current_test()->pName, why);
}

static char hang_message[512];
static pid_t runner;

/* A child that a test has forked may set an alarm of its own, which keeps its usual effect. */
static void on_alarm(int number)
{
    if (getpid() == runner) {
        ssize_t ignored = write(STDERR_FILENO, hang_message, strlen(hang_message));
        (void)ignored;
    }
    (void)signal(number, SIG_DFL);
    (void)raise(number);
}

/* Includes the child processes that have ended. */
static double cpu_seconds(void)
{
    struct tms used;
    (void)times(&used);
    return (double)clock() / CLOCKS_PER_SEC +
           (double)(used.tms_cutime + used.tms_cstime) / (double)sysconf(_SC_CLK_TCK);
}

/* CUnit calls this function for every test. */
static void run_with_alarm(void)
{
    const char *suite = CU_get_current_suite()->pName;
    const char *name = CU_get_current_test()->pName;
    int test = 0;
    while (strcmp(tests[test].name, name) != 0 || strcmp(tests[test].suite, suite) != 0) {
        test++;
    }
    (void)snprintf(hang_message, sizeof(hang_message), "unit: %s.%s did not end within %d s\n",
                   suite, name, TEST_SECONDS_MAX);
    /* At idle priority, a test may wait for the CPU for any time, so only its own time counts. */
    (void)setitimer(sched_getscheduler(0) == SCHED_IDLE ? ITIMER_PROF : ITIMER_REAL,
                    &(struct itimerval){.it_value.tv_sec = TEST_SECONDS_MAX}, NULL);
    const double began = cpu_seconds();
    tests[test].function();
    const double seconds = cpu_seconds() - began;
    if (seconds >= 1 && getenv("UNIT_VERBOSE") == NULL) {
        printf("slow   %s.%s: %.1f CPU seconds\n", suite, name, seconds);
    }
}

static bool is_selected(int test, int count, char **selections)
{
    char full[256];
    (void)snprintf(full, sizeof(full), "%s.%s", tests[test].suite, tests[test].name);
    const char *file = tests[test].file;
    const struct slice directory = slice_of(file, (size_t)(strrchr(file, '/') - file));
    for (int i = 0; i < count; i++) {
        if (strcmp(selections[i], tests[test].suite) == 0 || strcmp(selections[i], full) == 0 ||
            slice_equals(slice_of_string(selections[i]), directory)) {
            return true;
        }
    }
    return count == 0;
}

static bool add_selected(int count, char **selections, enum sizes sizes)
{
    for (int i = 0; i < tests_count; i++) {
        if (!is_selected(i, count, selections) ||
            sizes == (tests[i].is_large ? ONLY_SMALL : ONLY_LARGE)) {
            continue;
        }
        CU_pSuite suite = CU_get_suite(tests[i].suite);
        if (suite == NULL) {
            suite = CU_add_suite(tests[i].suite, NULL, NULL);
        }
        if (suite == NULL || CU_add_test(suite, tests[i].name, run_with_alarm) == NULL) {
            return false;
        }
    }
    return true;
}

static bool each_selects_some(int count, char **selections)
{
    for (int i = 0; i < count; i++) {
        int test = 0;
        while (test < tests_count && !is_selected(test, 1, &selections[i])) {
            test++;
        }
        if (test == tests_count) {
            (void)fprintf(stderr, "unit: there is no test '%s'\n", selections[i]);
            return false;
        }
    }
    return true;
}

static enum sizes sizes_named(const char *argument)
{
    if (strcmp(argument, "--small") == 0) {
        return ONLY_SMALL;
    }
    return strcmp(argument, "--large") == 0 ? ONLY_LARGE : ALL_SIZES;
}

int main(int argc, char **argv)
{
    unit_log_print();
    if (getenv("UNIT_LOGGER") == NULL) {
        logger_set_level(LOGGER_ERROR);
    }
    const enum sizes sizes = argc > 1 ? sizes_named(argv[1]) : ALL_SIZES;
    const int first = sizes == ALL_SIZES ? 1 : 2;
    if (!each_selects_some(argc - first, argv + first)) {
        return 1;
    }
    if (CU_initialize_registry() != CUE_SUCCESS ||
        !add_selected(argc - first, argv + first, sizes)) {
        (void)fprintf(stderr, "unit: could not set the tests up: %s\n", CU_get_error_msg());
        return 1;
    }
    runner = getpid();
    (void)signal(SIGALRM, on_alarm);
    (void)signal(SIGPROF, on_alarm);
    CU_basic_set_mode(getenv("UNIT_VERBOSE") == NULL ? CU_BRM_SILENT : CU_BRM_VERBOSE);
    (void)CU_basic_run_tests();
    CU_basic_show_failures(CU_get_failure_list());
    unsigned run = CU_get_number_of_tests_run();
    unsigned failed = CU_get_number_of_tests_failed();
    printf("\n%u passed, %u failed", run - failed - skipped, failed);
    if (skipped > 0) {
        printf(", %u skipped", skipped);
    }
    printf("\n");
    CU_cleanup_registry();
    return failed > 0 || run == 0;
}
