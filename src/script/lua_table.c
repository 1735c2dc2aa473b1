/* lua_table.c -- see lua_table.h. */
#include "script/lua_table.h"

#include <lua5.1/lauxlib.h>
#include <lua5.1/lualib.h>
#include <stdbool.h>
#include <string.h>

#include "script/budget.h"
#include "script/lua_layout.h"
#include "script/lua_number.h"
#include "script/lua_original.h"

enum {
    STEPS_A_COMPARISON = 4,
    STEPS_A_NUMBER = 32, /* that becomes a text */
};

/* How many elements the table has that is the first argument. */
static int count_elements(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    return (int)lua_objlen(lua, 1);
}

/* ---- Walking ---- */

static int table_concat(lua_State *lua)
{
    size_t separator_size;
    const char *separator = luaL_optlstring(lua, 2, "", &separator_size);
    luaL_checktype(lua, 1, LUA_TTABLE);
    int64_t i = lua_isnoneornil(lua, 3) ? 1 : lua_number_check_int32(lua, 3);
    int64_t last = lua_isnoneornil(lua, 4) ? count_elements(lua) : lua_number_check_int32(lua, 4);
    luaL_Buffer result;
    luaL_buffinit(lua, &result);
    for (; i <= last; i++) {
        lua_rawgeti(lua, 1, (int)i);
        if (!lua_isstring(lua, -1)) {
            return luaL_error(lua, "invalid value (%s) at index %d in table for 'concat'",
                              luaL_typename(lua, -1), (int)i);
        }
        uint64_t steps = lua_type(lua, -1) == LUA_TNUMBER ? STEPS_A_NUMBER : 1;
        size_t size = lua_objlen(lua, -1) + separator_size;
        budget_charge(lua, steps + size / LUA_BYTES_READ_A_STEP);
        budget_meter(1);
        budget_touch_if_large(lua_tostring(lua, -1));
        luaL_addvalue(&result);
        if (i < last) {
            luaL_addlstring(&result, separator, separator_size);
        }
    }
    luaL_pushresult(&result);
    return 1;
}

/* Calls the second argument with the key and the value on top of the stack, which go. Whether it
 * returned something, which is then on the stack. */
static bool call_with_element(lua_State *lua)
{
    budget_charge(lua, 1);
    lua_pushvalue(lua, 2);
    lua_insert(lua, -3);
    lua_call(lua, 2, 1);
    if (!lua_isnil(lua, -1)) {
        return true;
    }
    lua_pop(lua, 1);
    return false;
}

static int table_foreach(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    luaL_checktype(lua, 2, LUA_TFUNCTION);
    lua_pushnil(lua);
    while (lua_next(lua, 1) != 0) {
        lua_pushvalue(lua, -2); /* the key once more, to go on from */
        lua_insert(lua, -2);
        if (call_with_element(lua)) {
            return 1;
        }
    }
    return 0;
}

static int table_foreachi(lua_State *lua)
{
    int count = count_elements(lua);
    luaL_checktype(lua, 2, LUA_TFUNCTION);
    for (int i = 1; i <= count; i++) {
        lua_pushinteger(lua, i);
        lua_rawgeti(lua, 1, i);
        if (call_with_element(lua)) {
            return 1;
        }
    }
    return 0;
}

static int table_maxn(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    lua_Number max = 0;
    lua_pushnil(lua);
    while (lua_next(lua, 1) != 0) {
        budget_charge(lua, 1);
        lua_pop(lua, 1);
        if (lua_type(lua, -1) == LUA_TNUMBER && lua_tonumber(lua, -1) > max) {
            max = lua_tonumber(lua, -1);
        }
    }
    lua_pushnumber(lua, max);
    return 1;
}

/* ---- Moving ---- */

/* Elements move by one from the position that is the second argument up to the last one. */
static void charge_for_moves(lua_State *lua, int last)
{
    lua_original_fix_integer(lua, 2);
    if (lua_isnumber(lua, 2)) {
        int64_t moves = (int64_t)last - lua_number_check_int32(lua, 2);
        budget_charge(lua, moves > 0 ? (uint64_t)moves : 0);
    }
}

/* The position in the second argument, if the elements from there to last lie in the table's array
 * and can be moved at once; else 0. Lua moves them one by one, which costs several steps each. */
static int find_block(lua_State *lua, int last)
{
    const struct core_table *table = lua_topointer(lua, 1);
    if (!budget_current->is_metered || lua_type(lua, 2) != LUA_TNUMBER ||
        last > table->array_size) {
        return 0;
    }
    const lua_Number position = lua_tonumber(lua, 2);
    return position >= 1 && position < last && position == (int)position ? (int)position : 0;
}

static void move_block(lua_State *lua, int to, int from, int count)
{
    budget_charge(lua, (uint64_t)count);
    struct core_value *array = ((const struct core_table *)lua_topointer(lua, 1))->array;
    memmove(&array[to - 1], &array[from - 1], (size_t)count * sizeof(*array));
}

static int table_insert(lua_State *lua)
{
    int count = count_elements(lua);
    if (lua_gettop(lua) == 3) {
        int position = find_block(lua, count + 1);
        if (position != 0) {
            move_block(lua, position + 1, position, count + 1 - position);
            lua_rawseti(lua, 1, position);
            return 0;
        }
        charge_for_moves(lua, count + 1);
    }
    return lua_original_call(lua);
}

static int table_remove(lua_State *lua)
{
    int count = count_elements(lua);
    int position = find_block(lua, count);
    if (position != 0) {
        lua_rawgeti(lua, 1, position);
        move_block(lua, position, position + 1, count - position);
        lua_pushnil(lua);
        lua_rawseti(lua, 1, count);
        return 1;
    }
    charge_for_moves(lua, count);
    return lua_original_call(lua);
}

/* ---- Sorting ---- */

/* What sort asks when the script gave no function. */
static int is_less(lua_State *lua)
{
    bool texts = lua_type(lua, 1) == LUA_TSTRING && lua_type(lua, 2) == LUA_TSTRING;
    budget_charge(lua,
                  STEPS_A_COMPARISON + (texts ? lua_objlen(lua, 1) / LUA_BYTES_COPIED_A_STEP : 0));
    lua_pushboolean(lua, lua_lessthan(lua, 1, 2));
    return 1;
}

/* What sort asks instead of a function that is not Lua's, whose calls no instruction counts. */
static int is_less_by_function(lua_State *lua)
{
    budget_charge(lua, STEPS_A_COMPARISON);
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_insert(lua, 1);
    lua_call(lua, 2, 1);
    return 1;
}

/* Lua's own sort decides where equal elements go. How often it compares depends on the order it
 * finds, so comparisons are charged one by one. */
static int table_sort(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    if (lua_isnoneornil(lua, 2)) {
        lua_settop(lua, 1);
        lua_pushcfunction(lua, is_less);
    } else if (lua_iscfunction(lua, 2)) {
        lua_settop(lua, 2);
        lua_pushcclosure(lua, is_less_by_function, 1);
    }
    return lua_original_call(lua);
}

/* ---- The library ---- */

static const luaL_Reg own[] = {
    {"concat", table_concat},
    {"foreach", table_foreach},
    {"foreachi", table_foreachi},
    {"maxn", table_maxn},
    {NULL, NULL},
};

int lua_table_open(lua_State *lua)
{
    lua_pushcfunction(lua, luaopen_table);
    lua_call(lua, 0, 1);
    luaL_register(lua, NULL, own);
    lua_original_replace(lua, "insert", table_insert);
    lua_original_replace(lua, "remove", table_remove);
    lua_original_replace(lua, "sort", table_sort);
    return 1;
}
