/* lua_number.c -- see lua_number.h. */
#include "script/lua_number.h"

#include <ctype.h>
#include <float.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/decimal.h"
#include "base/number.h"
#include "script/budget.h"

/* Whole numbers of so many digits are exact as doubles, and are written without an exponent. */
enum { WHOLE_DIGITS_MAX = 14 };
#define WHOLE_LIMIT 1e14

enum {
    STEPS_AN_INTEGER = 2,
    STEPS_A_FORMAT = 32,
    STEPS_A_PARSE = 12,
    STEPS_A_PARSED_BYTE = 1,
    STEPS_A_SUBNORMAL = 600,
    STEPS_A_SUBNORMAL_BYTE = 24,
    EXPONENT_BITS_A_STEP = 16,
};

/* The C library computes with integers that have as many bits as the exponent says. */
static uint64_t steps_of_exponent(lua_Number number)
{
    int exponent = 0;
    if (isfinite(number)) {
        (void)frexp(number, &exponent);
    }
    return (uint64_t)abs(exponent) / EXPONENT_BITS_A_STEP;
}

uint64_t lua_number_format_steps(lua_Number number)
{
    return STEPS_A_FORMAT + steps_of_exponent(number);
}

/* Before glibc 2.41, strtod rounds some subnormal numbers down that it should round up. */
static lua_Number parse_tiny(struct slice text)
{
    double number = 0;
    bool is_in_range = true;
    const bool is_number = number_parse_double_loosely(text, &number, &is_in_range);
    if (is_number && (number != 0 || !is_in_range)) {
        budget_meter_later(STEPS_A_SUBNORMAL + text.size * STEPS_A_SUBNORMAL_BYTE);
    }
    return number;
}

static lua_Number parse_slowly(const char *text, char **end)
{
    char *stop;
    lua_Number number = strtod(text, &stop);
    if (fabs(number) <= DBL_MIN && budget_current->rounds_exactly) {
        number = parse_tiny(slice_of(text, (size_t)(stop - text)));
    }
    budget_meter_later(STEPS_A_PARSE + (uint64_t)(stop - text) * STEPS_A_PARSED_BYTE +
                       steps_of_exponent(number));
    if (end != NULL) {
        *end = stop;
    }
    return number;
}

size_t lua_number_format(lua_Number number, int digits, char out[LUA_NUMBER_TEXT_BYTES])
{
    if (number != 0 && fabs(number) < WHOLE_LIMIT && number == (lua_Number)(int64_t)number) {
        size_t size = number_format_int64((int64_t)number, out);
        out[size] = '\0';
        budget_meter_later(STEPS_AN_INTEGER);
        return size;
    }
    budget_meter_later(lua_number_format_steps(number));
    return (size_t)snprintf(out, LUA_NUMBER_TEXT_BYTES, "%.*g", digits,
                            lua_number_normalize(number));
}

size_t lua_number_format_argument(lua_Number number, char out[LUA_NUMBER_TEXT_BYTES])
{
    enum { DIGITS = 17 };
    if (!budget_current->has_short_doubles || !isfinite(number)) {
        return lua_number_format(number, DIGITS, out);
    }
    const bool is_small_integer =
        fabs(number) < WHOLE_LIMIT && number == (lua_Number)(int64_t)number;
    budget_meter_later(is_small_integer ? STEPS_AN_INTEGER : STEPS_A_FORMAT);
    return decimal_format_with_redis_digits(number == 0 ? 0 : number, out); /* never "-0" */
}

lua_Number lua_number_parse(const char *text, char **end)
{
    const char *digits = text + (text[0] == '-');
    int64_t whole = 0;
    size_t count = 0;
    for (; count < WHOLE_DIGITS_MAX && digits[count] >= '0' && digits[count] <= '9'; count++) {
        whole = whole * 10 + (digits[count] - '0');
    }
    if (count == 0 || digits[count] == '.' || isalnum((unsigned char)digits[count])) {
        return parse_slowly(text, end);
    }
    if (end != NULL) {
        *end = (char *)(uintptr_t)(digits + count);
    }
    return digits == text ? (lua_Number)whole : -(lua_Number)whole;
}
