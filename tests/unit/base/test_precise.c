/* test_precise.c -- sums of 128-bit floating-point numbers, and the sign of zero. */
#include "base/precise.h"

#include "lib/unit.h"

UNIT_TEST(precise, a_sum_has_the_sign_of_its_larger_term_and_zero_has_none)
{
    static const double cases[][3] = {{1.5, -1.5, 0},      {-1.5, 1.5, 0},   {1.5, -1.25, 0.25},
                                      {1.25, -1.5, -0.25}, {-1, -1, -2},     {0, -3, -3},
                                      {-3, 0, -3},         {1, 0x1p-128, 1}, {0x1p-200, -1, -1}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct precise sum =
            precise_add(precise_of_double(cases[i][0]), precise_of_double(cases[i][1]));
        CU_ASSERT(precise_round(sum) == cases[i][2]);
        CU_ASSERT_EQUAL(sum.is_negative, cases[i][2] < 0);
    }
}
