/* test_decimal.c -- conversions between doubles and decimal digits, against strtod and printf. */
#include <stdio.h>

#include "base/decimal.h"
#include "base/prng.h"
#include "lib/unit.h"

enum { ROUNDS = 3000 };

static double double_of(uint64_t bits)
{
    double value;
    memcpy(&value, &bits, sizeof(value));
    return value;
}

static void check_reading(const char *text)
{
    struct decimal decimal = {.whole = slice_of(text, strspn(text, "0123456789"))};
    const char *at = text + decimal.whole.size;
    if (*at == '.') {
        decimal.fraction = slice_of(at + 1, strspn(at + 1, "0123456789"));
        at += 1 + decimal.fraction.size;
    }
    decimal.exponent = *at == 'e' ? strtoll(at + 1, NULL, 10) : 0;
    for (const char *digit = text; digit < at; digit++) {
        decimal.digits =
            *digit == '.' ? decimal.digits : decimal.digits * 10 + (uint8_t)*digit % 16u;
    }
    if (decimal_to_double(&decimal) != strtod(text, NULL)) {
        printf("misread: %s\n", text);
        CU_FAIL("a decimal is not rounded as by strtod");
    }
}

static int count_digits(const char *text)
{
    int count = 0;
    int zeros = 0;
    for (; *text != '\0' && *text != 'e'; text++) {
        if (*text >= '1' && *text <= '9') {
            count += 1 + (count > 0 ? zeros : 0);
            zeros = 0;
        }
        zeros += *text == '0';
    }
    return count;
}

/* The text reads back, one digit less does not, and no text of its length is closer. */
static void check_writing(double value)
{
    char text[NUMBER_DOUBLE_BYTES];
    char other[64];
    text[decimal_format_double(value, text)] = '\0';
    const int digits = count_digits(text);
    bool is_right = strtod(text, NULL) == value;
    (void)snprintf(other, sizeof(other), "%.*e", digits - 1, value);
    is_right &= strtod(other, NULL) != value || strtold(other, NULL) == strtold(text, NULL);
    (void)snprintf(other, sizeof(other), "%.*e", digits > 1 ? digits - 2 : 0, value);
    if (!is_right || (digits > 1 && strtod(other, NULL) == value)) {
        printf("miswritten: %.17g as %s\n", value, text);
        CU_FAIL("a double is not written with its shortest digits");
    }
    check_reading(text);
}

UNIT_TEST(decimal, writes_the_forms_of_redis_json)
{
    static const char *const texts[] = {"0.0",
                                        "-0.0",
                                        "3.0",
                                        "0.00001",
                                        "1e-6",
                                        "-0.000012",
                                        "1.5e-7",
                                        "0.3",
                                        "1200.0",
                                        "-12.5",
                                        "1e16",
                                        "1.25e16",
                                        "5e-324",
                                        "1000000000000000.0",
                                        "1e23",
                                        "0.30000000000000004",
                                        "1.7976931348623157e308",
                                        "-2.2250738585072014e-308",
                                        "-0.000012345678901234568"};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        char text[NUMBER_DOUBLE_BYTES];
        text[decimal_format_double(strtod(texts[i], NULL), text)] = '\0';
        CU_ASSERT_STRING_EQUAL(text, texts[i]);
    }
}

UNIT_TEST(decimal, writes_the_shortest_digits)
{
    struct prng prng;
    prng_init(&prng, 1);
    for (uint64_t field = 1; field < 0x7ff; field++) {
        check_writing(double_of(field << 52));
        check_writing(double_of((field << 52) - 1));
        check_writing(double_of(field));
    }
    for (int i = 0; i < ROUNDS; i++) {
        check_writing(double_of(1 + prng_below(&prng, ((uint64_t)0x7ff << 52) - 1)));
        check_writing((double)(1 + (prng_next(&prng) >> (1 + i % 60))) / (i % 2 == 0 ? 1000 : 16));
    }
}

UNIT_TEST(decimal, reads_the_nearest_double)
{
    static const char *const texts[] = {"0",
                                        "0e999999",
                                        "1e-400",
                                        "1e400",
                                        "9007199254740993",
                                        "9007199254740992.5",
                                        "4503599627370497.5",
                                        "2.4703282292062327e-324",
                                        "2.4703282292062328e-324",
                                        "1.797693134862315807e308",
                                        "1.797693134862315808e308",
                                        "0.00000000000000000000000000000000000000",
                                        "9999999999999999999e-343"};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        check_reading(texts[i]);
    }
    struct prng prng;
    prng_init(&prng, 2);
    for (int i = 0; i < ROUNDS; i++) {
        char text[1024];
        const unsigned long long digits = prng_next(&prng) >> i % 64;
        (void)snprintf(text, sizeof(text), "%llue%d", digits, (int)prng_below(&prng, 700) - 360);
        check_reading(text);
        /* The midpoint between two doubles: exact, cut short, or with a last digit far out. */
        const uint64_t bits =
            prng_below(&prng, ((uint64_t)0x7ff << 52) - 1) >> (i % 7 == 0 ? i % 64 : 0);
        const long double midpoint = ((long double)double_of(bits) + double_of(bits + 1)) / 2;
        (void)snprintf(text, sizeof(text), "%.*Le", i % 3 == 0 ? 15 + i % 31 : 900, midpoint);
        if (i % 3 == 1) {
            text[890] = '1';
        }
        check_reading(text);
    }
}
