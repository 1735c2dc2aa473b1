/* lua_struct_format.c -- see lua_struct_format.h. */
#include "script/lua_struct_format.h"

#include <lua5.1/lauxlib.h>
#include <stdint.h>

#include "script/budget.h"

enum { INTEGER_BYTES_MAX = 32, ALIGNMENT_MAX = 8 };

struct lua_struct_format lua_struct_read_format(lua_State *lua)
{
    return (struct lua_struct_format){.rest = luaL_checkstring(lua, 1), .alignment = 1};
}

static bool is_digit(char letter)
{
    return letter >= '0' && letter <= '9';
}

static int32_t take_number(lua_State *lua, struct lua_struct_format *format, int32_t otherwise)
{
    if (!is_digit(*format->rest)) {
        return otherwise;
    }
    int64_t number = 0;
    while (is_digit(*format->rest)) {
        budget_charge(lua, 1);
        number = number * 10 + (*format->rest++ - '0');
        if (number > INT32_MAX) {
            luaL_error(lua, "integral size overflow");
        }
    }
    return (int32_t)number;
}

static size_t take_integer_size(lua_State *lua, struct lua_struct_format *format)
{
    int32_t size = take_number(lua, format, sizeof(int32_t));
    if (size > INTEGER_BYTES_MAX) {
        luaL_error(lua, "integral size %d is larger than limit of %d", size, INTEGER_BYTES_MAX);
    }
    return (size_t)size;
}

struct lua_struct_option lua_struct_take_option(lua_State *lua, struct lua_struct_format *format)
{
    budget_charge(lua, 1);
    struct lua_struct_option option = {.letter = *format->rest++};
    switch (option.letter) {
    case 'b':
    case 'B':
    case 'x':
        option.size = 1;
        break;
    case 'h':
    case 'H':
        option.size = sizeof(int16_t);
        break;
    case 'f':
        option.size = sizeof(float);
        break;
    case 'l':
    case 'L':
    case 'T':
    case 'd':
        option.size = sizeof(int64_t);
        break;
    case 'i':
    case 'I':
        option.size = take_integer_size(lua, format);
        break;
    case 'c':
        option.size = (size_t)take_number(lua, format, 1);
        break;
    default:
        break;
    }
    budget_meter(1 + (option.letter == 'c' ? 0 : option.size / 8));
    return option;
}

size_t lua_struct_count_padding(const struct lua_struct_format *format,
                                const struct lua_struct_option *option, size_t offset)
{
    if (option->size == 0 || option->letter == 'c') {
        return 0;
    }
    size_t size = option->size < format->alignment ? option->size : format->alignment;
    return (size - (offset & (size - 1))) & (size - 1);
}

void lua_struct_apply_control(lua_State *lua, struct lua_struct_format *format, char letter)
{
    switch (letter) {
    case ' ':
        return;
    case '<':
    case '>':
        format->is_big_endian = letter == '>';
        return;
    case '!': {
        int32_t alignment = take_number(lua, format, ALIGNMENT_MAX);
        if (alignment <= 0 || (alignment & (alignment - 1)) != 0) {
            luaL_error(lua, "alignment %d is not a power of 2", alignment);
        }
        format->alignment = (size_t)alignment;
        return;
    }
    default:
        luaL_argerror(lua, 1, lua_pushfstring(lua, "invalid format option '%c'", letter));
    }
}
