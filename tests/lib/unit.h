/* unit.h -- what a unit test file needs: CUnit's assertions and tests that register themselves.
 *
 *     UNIT_TEST(raft_log, truncates_only_on_conflict) { CU_ASSERT_EQUAL(1, 1); }
 *
 * adds the test to the suite raft_log of the binary it is linked into.
 */
#ifndef QUORUM_TESTS_LIB_UNIT_H
#define QUORUM_TESTS_LIB_UNIT_H

#include <CUnit/CUnit.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

/* The analyzer of clang-tidy does not see that a fatal assertion leaves the test. */
#ifdef __clang_analyzer__
#undef CU_ASSERT_PTR_NOT_NULL_FATAL
#define CU_ASSERT_PTR_NOT_NULL_FATAL(pointer) ((pointer) == NULL ? abort() : (void)0)
#endif

/* Called before main by UNIT_TEST; both names are literals. */
void unit_register(const char *file, const char *suite, const char *name, void (*function)(void),
                   bool is_large);

#define UNIT_DEFINE(suite, name, function, is_large)                                               \
    static void function(void);                                                                    \
    __attribute__((constructor)) static void register_##function(void)                             \
    {                                                                                              \
        unit_register(__FILE__, suite, name, function, is_large);                                  \
    }                                                                                              \
    static void function(void)

#define UNIT_TEST(suite, name) UNIT_DEFINE(#suite, #name, suite##_##name, false)

/* A slow test in a layer that CI sanitizes, whose code paths smaller tests also reach.
 * 'make test' runs it without sanitizers, and 'make test-long' with them. */
#define UNIT_TEST_LARGE(suite, name) UNIT_DEFINE(#suite, #name, suite##_##name, true)

/* Notes that the test that runs now cannot be run on this machine, and prints why; the test returns
 * behind it. Only for what the machine lacks. */
void unit_skip(const char *why);

/* Whether a text, a reply for instance, begins so. */
static inline bool unit_begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

#endif
