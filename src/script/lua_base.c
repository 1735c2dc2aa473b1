/* lua_base.c -- see lua_base.h. */
#include "script/lua_base.h"

#include <inttypes.h>
#include <lua5.1/lauxlib.h>
#include <lua5.1/lualib.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "base/number.h"
#include "script/budget.h"
#include "script/lua_core.h"
#include "script/lua_loader.h"
#include "script/lua_number.h"
#include "script/lua_original.h"

enum {
    /* A coroutine has an instruction counter of its own, which begins anew. */
    STEPS_A_COROUTINE = 1000,
    CALIBRATED_COROUTINE_STEPS = 160,
    STEPS_AN_ADDRESS = 16, /* that becomes a text */
    /* How long the collector takes for memory in use. */
    STEPS_A_KILOBYTE = 32,
    /* What scripts are told of the memory in use, and of how the collector is set: the same always
     * and everywhere. */
    KILOBYTES_TOLD = 64,
    COLLECTOR_PERCENT_TOLD = 200,
};

/* ---- Values ---- */

/* Addresses differ between nodes in their upper halves alone (arena.h). */
static int base_tostring(lua_State *lua)
{
    luaL_checkany(lua, 1);
    int type = lua_type(lua, 1);
    if (type == LUA_TNIL || type == LUA_TBOOLEAN || type == LUA_TNUMBER || type == LUA_TSTRING ||
        luaL_getmetafield(lua, 1, "__tostring") != 0) {
        lua_settop(lua, 1);
        return lua_original_call(lua);
    }
    if (type == LUA_TLIGHTUSERDATA) {
        lua_pushliteral(lua, "userdata: (nil)"); /* there is no other: cjson.null */
        return 1;
    }
    budget_meter(STEPS_AN_ADDRESS);
    char address[sizeof("0x01234567")];
    (void)snprintf(address, sizeof(address), "0x%08" PRIx32,
                   (uint32_t)(uintptr_t)lua_topointer(lua, 1));
    lua_pushfstring(lua, "%s: %s", luaL_typename(lua, 1), address);
    return 1;
}

static int base_tonumber(lua_State *lua)
{
    if (lua_type(lua, 1) == LUA_TSTRING) {
        size_t size;
        const char *text = lua_tolstring(lua, 1, &size);
        /* No number begins with a byte above '9', except inf and nan. */
        if (budget_current->is_calibrated && lua_gettop(lua) == 1 && (uint8_t)text[0] > '9' &&
            strchr("iInN", text[0]) == NULL) {
            lua_pushnil(lua);
            return 1;
        }
        budget_charge(lua, size / LUA_BYTES_READ_A_STEP);
        budget_meter(size / LUA_BYTES_READ_A_STEP);
        int64_t whole; /* the usual case, an element of ARGV, which Lua would read twice */
        if (lua_gettop(lua) == 1 && number_parse_int64(slice_of(text, size), &whole)) {
            lua_pushnumber(lua, (lua_Number)whole);
            return 1;
        }
    }
    lua_original_fix_integer(lua, 2);
    return lua_original_call(lua);
}

static int base_select(lua_State *lua)
{
    budget_charge(lua, (uint64_t)lua_gettop(lua) / LUA_BYTES_READ_A_STEP);
    lua_original_fix_integer(lua, 1);
    return lua_original_call(lua);
}

static int base_unpack(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    int64_t first = lua_isnoneornil(lua, 2) ? 1 : lua_number_check_int32(lua, 2);
    int64_t last =
        lua_isnoneornil(lua, 3) ? (int64_t)lua_objlen(lua, 1) : lua_number_check_int32(lua, 3);
    int64_t count = last - first + 1;
    if (count <= 0) {
        return 0;
    }
    if (count > INT32_MAX || !lua_checkstack(lua, (int)count)) {
        return luaL_error(lua, "too many results to unpack");
    }
    budget_charge(lua, (uint64_t)count);
    for (int64_t i = first; i <= last; i++) {
        lua_rawgeti(lua, 1, (int)i);
    }
    return (int)count;
}

/* ---- Errors ---- */

/* As in Redis an error that is a table with a text `err` comes back as that text. What else `err`
 * holds comes back behind the table, also nil. */
static int base_pcall(lua_State *lua)
{
    /* Before the call, for behind it the stack may be full. Called without a function, it is this
     * that is called. */
    lua_pushboolean(lua, true);
    lua_insert(lua, 1);
    int arguments = lua_gettop(lua) - 2;
    if (arguments < 0) {
        lua_pushboolean(lua, true);
        arguments = 0;
    }
    if (lua_pcall(lua, arguments, LUA_MULTRET, 0) != 0) {
        lua_pushboolean(lua, false);
        lua_replace(lua, 1);
        if (lua_istable(lua, -1)) {
            lua_getfield(lua, -1, "err");
            if (lua_isstring(lua, -1)) {
                lua_remove(lua, -2);
            }
        }
    }
    return lua_gettop(lua);
}

/* ---- Memory and coroutines ---- */

static void collect(lua_State *lua)
{
    if (budget_current->is_metered) {
        lua_core_collect(lua);
        return;
    }
    budget_charge(lua, (uint64_t)lua_gc(lua, LUA_GCCOUNT, 0) * STEPS_A_KILOBYTE);
    lua_gc(lua, LUA_GCCOLLECT, 0);
}

/* Collects when it is told to. How fast the collector works otherwise is not for scripts to say:
 * they could make it go through all memory at each instruction. */
static int base_collectgarbage(lua_State *lua)
{
    enum { COLLECT, STEP, COUNT, STOP, RESTART, SET_PAUSE, SET_STEP_MULTIPLIER };
    static const char *const options[] = {"collect", "step",     "count",      "stop",
                                          "restart", "setpause", "setstepmul", NULL};
    int option = luaL_checkoption(lua, 1, "collect", options);
    (void)luaL_optnumber(lua, 2, 0);
    switch (option) {
    case COLLECT:
        collect(lua);
        lua_pushinteger(lua, 0);
        break;
    case STEP:
        collect(lua);
        lua_pushboolean(lua, true);
        break;
    case COUNT:
        lua_pushinteger(lua, KILOBYTES_TOLD);
        break;
    case SET_PAUSE:
    case SET_STEP_MULTIPLIER:
        lua_pushinteger(lua, COLLECTOR_PERCENT_TOLD);
        break;
    default:
        lua_pushinteger(lua, 0);
    }
    return 1;
}

static int base_gcinfo(lua_State *lua)
{
    lua_pushinteger(lua, KILOBYTES_TOLD);
    return 1;
}

static int charged_coroutine(lua_State *lua)
{
    budget_charge(lua,
                  budget_current->is_calibrated ? CALIBRATED_COROUTINE_STEPS : STEPS_A_COROUTINE);
    return lua_original_call(lua);
}

/* ---- The library ---- */

static const luaL_Reg own[] = {
    {"collectgarbage", base_collectgarbage},
    {"gcinfo", base_gcinfo},
    {"load", lua_loader_function},
    {"loadstring", lua_loader_string},
    {"pcall", base_pcall},
    {"unpack", base_unpack},
    {NULL, NULL},
};

static const char *const originals[] = {
    "_VERSION", "assert", "error",  "getmetatable", "ipairs",   "next",     "pairs", "rawequal",
    "rawget",   "rawset", "select", "setmetatable", "tonumber", "tostring", "type",  "xpcall",
};

int lua_base_open(lua_State *lua)
{
    /* Lua puts its functions among the globals, files and all: these are others for a moment. */
    lua_pushvalue(lua, LUA_GLOBALSINDEX);
    lua_newtable(lua);
    lua_replace(lua, LUA_GLOBALSINDEX);
    lua_pushcfunction(lua, luaopen_base);
    lua_call(lua, 0, 2);
    lua_pushvalue(lua, -3);
    lua_replace(lua, LUA_GLOBALSINDEX);

    lua_original_replace(lua, "create", charged_coroutine);
    lua_original_replace(lua, "wrap", charged_coroutine);
    lua_newtable(lua);
    lua_insert(lua, -2);
    lua_setfield(lua, -2, "coroutine");
    for (size_t i = 0; i < sizeof(originals) / sizeof(originals[0]); i++) {
        lua_getfield(lua, -2, originals[i]);
        lua_setfield(lua, -2, originals[i]);
    }
    luaL_register(lua, NULL, own);
    lua_original_replace(lua, "select", base_select);
    lua_original_replace(lua, "tonumber", base_tonumber);
    lua_original_replace(lua, "tostring", base_tostring);
    lua_replace(lua, -3); /* the globals; Lua's own functions go as well */
    lua_pop(lua, 1);
    return 1;
}
