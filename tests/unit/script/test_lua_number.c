/* test_lua_number.c -- the short ways for whole numbers give what the C library gives. */
#include "script/lua_number.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "lib/unit.h"

static bool is_written_alike(double number)
{
    bool is_alike = true;
    for (int digits = 14; digits <= 17; digits += 3) {
        char text[LUA_NUMBER_TEXT_BYTES];
        char expected[LUA_NUMBER_TEXT_BYTES];
        int size = snprintf(expected, sizeof(expected), "%.*g", digits, number);
        is_alike = is_alike && lua_number_format(number, digits, text) == (size_t)size &&
                   strcmp(text, expected) == 0;
    }
    return is_alike;
}

UNIT_TEST(lua_number, is_written_as_by_printf)
{
    uint32_t wrong = !is_written_alike(0.0) + !is_written_alike(-0.0);
    for (int exponent = 0; exponent < 22; exponent++) {
        const double power = pow(10, exponent);
        for (int halves = -4; halves <= 4; halves++) {
            wrong += !is_written_alike(power + halves / 2.0);
            wrong += !is_written_alike(-power + halves / 2.0);
        }
    }
    CU_ASSERT_EQUAL(wrong, 0);
    CU_ASSERT(is_written_alike(INFINITY) && is_written_alike(-INFINITY));
}

static bool is_read_alike(const char *text)
{
    char *end;
    char *expected_end;
    double number = lua_number_parse(text, &end);
    double expected = strtod(text, &expected_end);
    return number == expected && signbit(number) == signbit(expected) && end == expected_end;
}

UNIT_TEST(lua_number, is_read_as_by_strtod)
{
    static const char signs[] = "001234567899-+.exXEp ,";
    struct prng prng;
    prng_init(&prng, 1);
    uint32_t wrong = 0;
    for (uint32_t i = 0; i < 200000; i++) {
        char text[24] = {0};
        uint64_t kinds = i % 4 == 0 ? strcspn(signs, "-") : strlen(signs);
        for (uint64_t at = prng_below(&prng, sizeof(text)); at > 0; at--) {
            text[at - 1] = signs[prng_below(&prng, kinds)];
        }
        wrong += !is_read_alike(text);
    }
    CU_ASSERT_EQUAL(wrong, 0);
    CU_ASSERT(is_read_alike("-0") && is_read_alike("-") && is_read_alike("-inf"));
    CU_ASSERT(lua_number_parse("12", NULL) == 12);
}
