/* world.c -- see world.h.
 *
 * Redis has a Lua of its own, in which a table can be made read-only. Here a table that scripts may
 * only read is shown to them as an empty one, its veil, whose metatable reads from it and refuses
 * to write. Functions that pass over metatables look behind the veil first.
 */
#include "script/world.h"

#include <lua5.1/lauxlib.h>
#include <lua5.1/lualib.h>
#include <string.h>

#include "script/budget.h"
#include "script/lua_base.h"
#include "script/lua_math.h"
#include "script/lua_msgpack.h"
#include "script/lua_original.h"
#include "script/lua_reply.h"
#include "script/lua_string.h"
#include "script/lua_struct.h"
#include "script/lua_table.h"
#include "script/registry.h"

/* Not in any header of Debian's packages that would suit C11. */
int luaopen_cjson(lua_State *lua);
int luaopen_bit(lua_State *lua);

/* A key of the registry: a text, for addresses differ between processes. */
#define VEILS "quorum.veils" /* veil -> the table behind it */

/* Of the global variables, redis, string, and one more. */
enum { VEILS_USUAL = 4 };

#define READ_ONLY "Attempt to modify a readonly table"

/* ---- Veils ---- */

static int refuse_assignment(lua_State *lua)
{
    return luaL_error(lua, READ_ONLY);
}

/* Replaces the table on top by its veil. */
static void veil(lua_State *lua)
{
    lua_newtable(lua);
    lua_newtable(lua);
    lua_pushvalue(lua, -3);
    lua_setfield(lua, -2, "__index");
    lua_pushcfunction(lua, refuse_assignment);
    lua_setfield(lua, -2, "__newindex");
    lua_setmetatable(lua, -2);
    lua_getfield(lua, LUA_REGISTRYINDEX, VEILS);
    lua_pushvalue(lua, -2);
    lua_pushvalue(lua, -4);
    lua_rawset(lua, -3);
    lua_pop(lua, 1);
    lua_remove(lua, -2);
}

/* Pushes what the argument veils, and returns true; or nothing. */
static bool look_behind(lua_State *lua, int index)
{
    if (!lua_istable(lua, index) || !lua_getmetatable(lua, index)) {
        return false; /* the usual case: no veil is without a metatable */
    }
    lua_pop(lua, 1);
    lua_getfield(lua, LUA_REGISTRYINDEX, VEILS);
    lua_pushvalue(lua, index);
    lua_rawget(lua, -2);
    lua_remove(lua, -2);
    if (lua_isnil(lua, -1)) {
        lua_pop(lua, 1);
        return false;
    }
    return true;
}

/* Calls the upvalue, which may have upvalues of its own, with the arguments as they are now. */
static int call_original(lua_State *lua)
{
    int count = lua_gettop(lua);
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_insert(lua, 1);
    lua_call(lua, count, LUA_MULTRET);
    return lua_gettop(lua);
}

/* For functions that read a table given as their first argument, past its metatable: the original
 * one is the upvalue. */
static int call_behind(lua_State *lua)
{
    if (lua_gettop(lua) > 0 && look_behind(lua, 1)) {
        lua_replace(lua, 1);
    }
    return call_original(lua);
}

/* For those that change it. */
static int call_unless_veiled(lua_State *lua)
{
    if (lua_gettop(lua) > 0 && look_behind(lua, 1)) {
        return lua_reply_raise(lua, READ_ONLY);
    }
    return call_original(lua);
}

/* The metatable of strings is everybody's: it is shown veiled, as what it holds. */
static int base_getmetatable(lua_State *lua)
{
    luaL_checkany(lua, 1);
    if (look_behind(lua, 1)) {
        lua_rawgeti(lua, LUA_REGISTRYINDEX, REGISTRY_GLOBALS);
        bool is_globals = lua_rawequal(lua, -1, -2) != 0;
        lua_pop(lua, 1);
        if (!is_globals || !lua_getmetatable(lua, -1)) {
            lua_pushnil(lua);
            return 1;
        }
        veil(lua);
        return 1;
    }
    if (!luaL_getmetafield(lua, 1, "__metatable") && !lua_getmetatable(lua, 1)) {
        lua_pushnil(lua);
    } else if (lua_type(lua, 1) == LUA_TSTRING) {
        veil(lua);
    }
    return 1;
}

/* ---- The world ---- */

static int refuse_unknown_global(lua_State *lua)
{
    const char *name = lua_tostring(lua, 2);
    return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'",
                      name == NULL ? "?" : name);
}

/* Has reading an unknown field of the table on top be an error. */
static void refuse_unknown_fields(lua_State *lua)
{
    lua_createtable(lua, 0, 1);
    lua_pushcfunction(lua, refuse_unknown_global);
    lua_setfield(lua, -2, "__index");
    lua_setmetatable(lua, -2);
}

/* Debian's bit.tohex writes past its buffer when it is asked for -2^31 digits. There are 8. */
static int bit_tohex(lua_State *lua)
{
    if (lua_isnumber(lua, 2)) {
        lua_Number digits = lua_tonumber(lua, 2);
        lua_pushnumber(lua, digits < -8 ? -8 : digits > 8 ? 8 : digits);
        lua_replace(lua, 2);
    }
    return lua_original_call(lua);
}

static int open_bit(lua_State *lua)
{
    lua_pushcfunction(lua, luaopen_bit);
    lua_call(lua, 0, 1);
    lua_original_replace(lua, "tohex", bit_tohex);
    return 1;
}

/* A real clock would differ between nodes, so the time is estimated from the script's steps. */
static int os_clock(lua_State *lua)
{
    enum { STEPS_A_SECOND = 200 * 1000 * 1000 };
    lua_pushnumber(lua, (lua_Number)(budget_current->given - budget_left(budget_current)) /
                            STEPS_A_SECOND);
    return 1;
}

static int open_os(lua_State *lua)
{
    lua_newtable(lua);
    lua_pushcfunction(lua, os_clock);
    lua_setfield(lua, -2, "clock");
    return 1;
}

/* Pushes the veil of a library. */
static void open_library(lua_State *lua, const char *name, lua_CFunction open)
{
    lua_pushcfunction(lua, open);
    lua_pushstring(lua, name);
    lua_call(lua, 1, 1);
    veil(lua);
}

void world_open(lua_State *lua)
{
    lua_createtable(lua, 0, VEILS_USUAL);
    lua_setfield(lua, LUA_REGISTRYINDEX, VEILS);
    open_library(lua, "string", lua_string_open);

    /* Methods of strings are the functions that scripts see. */
    lua_pushliteral(lua, "");
    (void)lua_getmetatable(lua, -1);
    lua_pushvalue(lua, -3);
    lua_setfield(lua, -2, "__index");
    lua_pop(lua, 2);

    (void)lua_base_open(lua);
    lua_original_replace(lua, "next", call_behind);
    lua_original_replace(lua, "pairs", call_behind);
    lua_original_replace(lua, "rawget", call_behind);
    lua_original_replace(lua, "rawset", call_unless_veiled);
    lua_original_replace(lua, "setmetatable", call_unless_veiled);
    lua_pushcfunction(lua, base_getmetatable);
    lua_setfield(lua, -2, "getmetatable");
    lua_insert(lua, -2);
    lua_setfield(lua, -2, "string");
    lua_rawseti(lua, LUA_REGISTRYINDEX, REGISTRY_GLOBALS); /* until world_fill has chosen */
}

/* Gives the table on top those of world_open's variables that can be reached. */
static void take_basics(lua_State *lua, const struct reach *reach)
{
    lua_rawgeti(lua, LUA_REGISTRYINDEX, REGISTRY_GLOBALS);
    lua_pushnil(lua);
    while (lua_next(lua, -2) != 0) {
        const char *name = lua_tostring(lua, -2);
        /* Errors are explained with tostring. */
        if (!reach_has_variable(reach, name) && strcmp(name, "tostring") != 0) {
            lua_pop(lua, 1);
            continue;
        }
        if (strcmp(name, "coroutine") == 0) {
            veil(lua);
        }
        lua_setfield(lua, -4, name);
    }
    lua_pop(lua, 1);
}

/* The same for the other libraries. */
static void take_libraries(lua_State *lua, const struct reach *reach)
{
    static const luaL_Reg libraries[] = {
        {"bit", open_bit},       {"cjson", luaopen_cjson},    {"cmsgpack", lua_msgpack_open},
        {"math", lua_math_open}, {"struct", lua_struct_open}, {"table", lua_table_open},
    };
    for (size_t i = 0; i < sizeof(libraries) / sizeof(libraries[0]); i++) {
        if (reach_has_variable(reach, libraries[i].name)) {
            open_library(lua, libraries[i].name, libraries[i].func);
            lua_setfield(lua, -2, libraries[i].name);
        }
    }
    lua_pushnil(lua); /* Lua's own list of the libraries, which nobody can reach */
    lua_setfield(lua, LUA_REGISTRYINDEX, "_LOADED");
}

void world_fill(lua_State *lua, struct lua_redis *redis, const struct reach *reach)
{
    lua_newtable(lua);
    take_basics(lua, reach);
    take_libraries(lua, reach);
    if (redis->is_redis_7_4 && reach_has_variable(reach, "os")) {
        open_library(lua, "os", open_os);
        lua_setfield(lua, -2, "os");
    }
    lua_redis_open(lua, redis, reach);
    veil(lua);
    lua_setfield(lua, -2, "redis");
    if (redis->has_server && reach_has_variable(reach, "server")) {
        lua_redis_open_server(lua, redis, reach);
        veil(lua);
        lua_setfield(lua, -2, "server");
    }
    refuse_unknown_fields(lua);
    lua_pushvalue(lua, -1);
    lua_rawseti(lua, LUA_REGISTRYINDEX, REGISTRY_GLOBALS);
    veil(lua);
    lua_pushvalue(lua, -1);
    world_set(lua, "_G");
    lua_replace(lua, LUA_GLOBALSINDEX);
}

/* ---- Libraries of functions ---- */

/* Has the global variables be those of the table on top, and pops it. */
static void show_globals(lua_State *lua)
{
    (void)lua_getmetatable(lua, LUA_GLOBALSINDEX);
    lua_insert(lua, -2);
    lua_setfield(lua, -2, "__index");
    lua_pop(lua, 1);
}

/* Pushes the table behind the veil of "redis" or "server". */
static void push_table(lua_State *lua, const char *name)
{
    lua_rawgeti(lua, LUA_REGISTRYINDEX, REGISTRY_GLOBALS);
    lua_getfield(lua, -1, name);
    (void)look_behind(lua, lua_gettop(lua));
    lua_replace(lua, -3);
    lua_pop(lua, 1);
}

/* Below LEVEL_VALKEY_SCRIPTS this skips the lookup, because a lookup would change a library's steps
 * and memory. */
static bool has_server(lua_State *lua, const struct lua_redis *redis)
{
    if (!redis->has_server) {
        return false;
    }
    lua_rawgeti(lua, LUA_REGISTRYINDEX, REGISTRY_GLOBALS);
    lua_pushliteral(lua, "server");
    lua_rawget(lua, -2);
    const bool is_within_reach = !lua_isnil(lua, -1);
    lua_pop(lua, 2);
    return is_within_reach;
}

/* Gives the table on top what a library sees of "redis" or "server" while it loads. */
static void offer_to_library(lua_State *lua, const char *name, lua_CFunction register_function)
{
    enum { VALKEY_FIELDS = 3 }; /* the last ones */
    static const char *const shared[] = {
        "LOG_DEBUG",         "LOG_NOTICE", "LOG_VERBOSE", "LOG_WARNING",    "REDIS_VERSION",
        "REDIS_VERSION_NUM", "log",        "SERVER_NAME", "VALKEY_VERSION", "VALKEY_VERSION_NUM"};
    const size_t count =
        sizeof(shared) / sizeof(shared[0]) - (strcmp(name, "redis") == 0 ? VALKEY_FIELDS : 0);
    push_table(lua, name);
    lua_newtable(lua);
    for (size_t i = 0; i < count; i++) {
        lua_getfield(lua, -2, shared[i]);
        lua_setfield(lua, -2, shared[i]);
    }
    lua_remove(lua, -2);
    lua_pushcfunction(lua, register_function);
    lua_setfield(lua, -2, "register_function");
    refuse_unknown_fields(lua);
    veil(lua);
    lua_setfield(lua, -2, name);
}

void world_begin_library(lua_State *lua, const struct lua_redis *redis,
                         lua_CFunction register_function)
{
    lua_newtable(lua);
    offer_to_library(lua, "redis", register_function);
    if (has_server(lua, redis)) {
        offer_to_library(lua, "server", register_function);
    }
    refuse_unknown_fields(lua);
    show_globals(lua);
}

bool world_is_library(lua_State *lua)
{
    (void)lua_getmetatable(lua, LUA_GLOBALSINDEX);
    lua_getfield(lua, -1, "__index");
    lua_rawgeti(lua, LUA_REGISTRYINDEX, REGISTRY_GLOBALS);
    bool is_usual = lua_rawequal(lua, -1, -2) != 0;
    lua_pop(lua, 3);
    return !is_usual;
}

static void hide_from_functions(lua_State *lua, const char *name)
{
    static const char *const missing[] = {"breakpoint", "debug", "replicate_commands"};
    push_table(lua, name);
    for (size_t i = 0; i < sizeof(missing) / sizeof(missing[0]); i++) {
        lua_pushnil(lua);
        lua_setfield(lua, -2, missing[i]);
    }
    lua_pop(lua, 1);
}

void world_end_library(lua_State *lua, const struct lua_redis *redis)
{
    hide_from_functions(lua, "redis");
    if (has_server(lua, redis)) {
        hide_from_functions(lua, "server");
    }
    lua_rawgeti(lua, LUA_REGISTRYINDEX, REGISTRY_GLOBALS);
    show_globals(lua);
}

void world_set(lua_State *lua, const char *name)
{
    lua_rawgeti(lua, LUA_REGISTRYINDEX, REGISTRY_GLOBALS);
    lua_insert(lua, -2);
    lua_setfield(lua, -2, name);
    lua_pop(lua, 1);
}
