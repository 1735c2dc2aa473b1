/* lua_number.c -- see lua_number.h. */
#include "script/lua_number.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/number.h"

/* Whole numbers of so many digits are exact as doubles, and are written without an exponent. */
enum { WHOLE_DIGITS_MAX = 14 };
#define WHOLE_LIMIT 1e14

size_t lua_number_format(lua_Number number, int digits, char out[LUA_NUMBER_TEXT_BYTES])
{
    if (number != 0 && fabs(number) < WHOLE_LIMIT && number == (lua_Number)(int64_t)number) {
        size_t size = number_format_int64((int64_t)number, out);
        out[size] = '\0';
        return size;
    }
    return (size_t)snprintf(out, LUA_NUMBER_TEXT_BYTES, "%.*g", digits,
                            lua_number_normalize(number));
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
        return strtod(text, end);
    }
    if (end != NULL) {
        *end = (char *)(uintptr_t)(digits + count);
    }
    return digits == text ? (lua_Number)whole : -(lua_Number)whole;
}
