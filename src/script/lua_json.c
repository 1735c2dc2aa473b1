/* lua_json.c -- see lua_json.h.
 *
 * Before cjson encodes a table, it checks the stack and then walks the keys to decide whether the
 * table is an array. That walk ends with the last key, or by popping a key and its value.
 */
#include "script/lua_json.h"

#include <lua5.1/lauxlib.h>
#include <stdarg.h>
#include <stdio.h>

#include "script/budget.h"
#include "script/lua_number.h"

enum { STEPS_A_VALUE = 2, BYTES_A_STEP = 2, POP_KEY_AND_VALUE = -3 };

int lua_json_check_stack(lua_State *lua, int slots)
{
    budget_meter(STEPS_A_VALUE);
    budget_current->is_json_measuring = true;
    return lua_checkstack(lua, slots);
}

int lua_json_next(lua_State *lua, int index)
{
    budget_meter(STEPS_A_VALUE);
    int has_next = lua_next(lua, index);
    budget_current->is_json_measuring &= has_next != 0;
    return has_next;
}

void lua_json_set_top(lua_State *lua, int index)
{
    budget_meter_later(1);
    budget_current->is_json_measuring &= index != POP_KEY_AND_VALUE;
    lua_settop(lua, index);
}

/* cjson converts the largest key to an int, which overflows differently on each processor. A table
 * with such a key is no array, and 0 makes cjson see that. */
lua_Number lua_json_to_number(lua_State *lua, int index)
{
    const lua_Number number = lua_tonumber(lua, index);
    bool is_huge_key = index == -2 && budget_current->is_json_measuring && number > INT32_MAX;
    return is_huge_key && budget_current->is_portable ? 0 : number;
}

const char *lua_json_to_string(lua_State *lua, int index, size_t *size)
{
    const char *text = lua_tolstring(lua, index, size);
    budget_touch_if_large(text);
    budget_meter(STEPS_A_VALUE + lua_objlen(lua, index) / BYTES_A_STEP);
    return text;
}

const char *lua_json_check_string(lua_State *lua, int argument, size_t *size)
{
    const char *text = luaL_checklstring(lua, argument, size);
    budget_meter(STEPS_A_VALUE + lua_objlen(lua, argument) / BYTES_A_STEP);
    return text;
}

/* The remaining arguments are always a format and one number. */
int lua_json_snprintf(char *out, size_t size, int flag, size_t capacity, ...)
{
    (void)flag;
    va_list arguments;
    va_start(arguments, capacity);
    const char *format = va_arg(arguments, const char *);
    const double number = va_arg(arguments, double);
    va_end(arguments);
    budget_meter_later(lua_number_format_steps(number));
    return snprintf(out, size, format, number);
}
