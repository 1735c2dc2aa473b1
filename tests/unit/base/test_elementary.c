/* test_elementary.c -- powers, logarithms and angles that are the same on every machine, and the
 * nearest doubles. */
#include "base/elementary.h"

#include <math.h>
#include <stdint.h>

#include "base/hash.h"
#include "base/prng.h"
#include "base/trigonometry.h"
#include "lib/unit.h"

typedef double function(double);
typedef double function_of_two(double, double);

enum { INPUTS = 100000 };

/* The digests are those of INPUTS results as GNU MPFR rounds them. */
static const struct {
    function *ours;
    function *libm;
    uint64_t digest;
} functions[] = {
    {elementary_exp, exp, 0xd8e0b8b9f733488b},       {elementary_log, log, 0xd27fb3cf2e8f32c1},
    {elementary_log10, log10, 0x432790641b61a83e},   {elementary_sinh, sinh, 0x21912f100f2cab1e},
    {elementary_cosh, cosh, 0xd15d6c615c887f1b},     {elementary_tanh, tanh, 0x95852b8d77aab15a},
    {elementary_acos, acos, 0x850fad5b1606c933},     {elementary_atan, atan, 0x6250957d0c002f41},
    {trigonometry_tangent, tan, 0x94bc735b494a4abf},
};

static const struct {
    function_of_two *ours;
    function_of_two *libm;
    uint64_t digest;
} functions_of_two[] = {
    {elementary_pow, pow, 0x42ddc38c1f62ec28},
    {elementary_atan2, atan2, 0xe565503ab726d8c9},
};

enum {
    FUNCTIONS = sizeof(functions) / sizeof(functions[0]),
    FUNCTIONS_OF_TWO = sizeof(functions_of_two) / sizeof(functions_of_two[0]),
};

static uint64_t bits_of(double value)
{
    uint64_t bits;
    memcpy(&bits, &value, sizeof(bits));
    /* All that is no number is alike. */
    return isnan(value) ? UINT64_MAX : bits;
}

/* Fractions, whole numbers, hundreds, numbers near to 0 and 1, and any size that doubles have. */
static double choose(struct prng *prng)
{
    double fraction = (double)(prng_next(prng) >> 11) * 0x1p-53;
    double sign = prng_below(prng, 2) == 0 ? 1 : -1;
    switch (prng_below(prng, 8)) {
    case 0:
        return sign * ldexp(fraction, (int)prng_below(prng, 2098) - 1074);
    case 1:
        return 1 + sign * ldexp(fraction, -(int)prng_below(prng, 60));
    case 2:
        return sign * fraction * 750;
    case 3:
        return sign * (double)prng_below(prng, 1000);
    case 4:
        return sign * fraction * 20;
    default:
        return sign * fraction;
    }
}

/* Base and exponent, some of whose powers are exact or in the middle between two doubles. */
static void choose_two(struct prng *prng, double *x, double *y)
{
    *x = choose(prng);
    *y = choose(prng);
    switch (prng_below(prng, 4)) {
    case 0:
        *x = (double)prng_below(prng, 1 << 27);
        *y = (double)prng_below(prng, 4);
        break;
    case 1: {
        /* Compilers differ in the order in which they evaluate arguments. */
        const int exponent = (int)prng_below(prng, 600) - 300;
        *x = ldexp((double)prng_below(prng, 8), exponent);
        *y = (double)prng_below(prng, 9) - 4;
        break;
    }
    default:
        break;
    }
}

UNIT_TEST(elementary, gives_the_nearest_double_on_every_machine)
{
    for (uint32_t i = 0; i < FUNCTIONS; i++) {
        struct prng prng;
        prng_init(&prng, i);
        uint64_t digest = 0;
        for (uint32_t input = 0; input < INPUTS; input++) {
            digest = hash_mix(digest, bits_of(functions[i].ours(choose(&prng))));
        }
        CU_ASSERT_EQUAL(digest, functions[i].digest);
    }
    for (uint32_t i = 0; i < FUNCTIONS_OF_TWO; i++) {
        struct prng prng;
        prng_init(&prng, 50 + i);
        uint64_t digest = 0;
        for (uint32_t input = 0; input < INPUTS; input++) {
            double x;
            double y;
            choose_two(&prng, &x, &y);
            digest = hash_mix(digest, bits_of(functions_of_two[i].ours(x, y)));
        }
        CU_ASSERT_EQUAL(digest, functions_of_two[i].digest);
    }
}

/* Libm's hyperbolic functions are off by two in the last place at most, the others by less. */
static bool is_near(double ours, double libm)
{
    double low = nextafter(nextafter(libm, -INFINITY), -INFINITY);
    double high = nextafter(nextafter(libm, INFINITY), INFINITY);
    return (ours >= low && ours <= high) || (isnan(ours) && isnan(libm));
}

UNIT_TEST(elementary, is_as_good_as_libm)
{
    uint32_t wrong = 0;
    for (uint32_t i = 0; i < FUNCTIONS; i++) {
        struct prng prng;
        prng_init(&prng, 100 + i);
        for (uint32_t input = 0; input < INPUTS; input++) {
            double x = choose(&prng);
            wrong += !is_near(functions[i].ours(x), functions[i].libm(x));
        }
    }
    for (uint32_t i = 0; i < FUNCTIONS_OF_TWO; i++) {
        struct prng prng;
        prng_init(&prng, 150 + i);
        for (uint32_t input = 0; input < INPUTS; input++) {
            double x;
            double y;
            choose_two(&prng, &x, &y);
            wrong += !is_near(functions_of_two[i].ours(x, y), functions_of_two[i].libm(x, y));
        }
    }
    CU_ASSERT_EQUAL(wrong, 0);
}

/* What ISO C's annex F says, which libm keeps to. */
UNIT_TEST(elementary, knows_the_edges)
{
    const double edges[] = {0,    -0.0,   1,        -1,        2,       -2,        3,
                            -3,   0.5,    -0.5,     5e-324,    -5e-324, 0x1p-1022, 1e308,
                            1e16, -1e308, INFINITY, -INFINITY, NAN};
    const uint32_t count = sizeof(edges) / sizeof(edges[0]);
    uint32_t wrong = 0;
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t f = 0; f < FUNCTIONS; f++) {
            double ours = functions[f].ours(edges[i]);
            double libm = functions[f].libm(edges[i]);
            wrong += !is_near(ours, libm) || (!isnan(ours) && signbit(ours) != signbit(libm));
        }
        for (uint32_t j = 0; j < count; j++) {
            for (uint32_t f = 0; f < FUNCTIONS_OF_TWO; f++) {
                double ours = functions_of_two[f].ours(edges[i], edges[j]);
                double libm = functions_of_two[f].libm(edges[i], edges[j]);
                wrong += !is_near(ours, libm) || (!isnan(ours) && signbit(ours) != signbit(libm));
            }
        }
    }
    CU_ASSERT_EQUAL(wrong, 0);
    CU_ASSERT_EQUAL(elementary_pow(2, -1074), 5e-324);
    CU_ASSERT_EQUAL(elementary_pow(2, -1075), 0);
    CU_ASSERT_EQUAL(elementary_pow(134217729, 2), 18014398777917440.0);
    CU_ASSERT_EQUAL(elementary_log10(1e22), 22);
}
