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

static void open_library(lua_State *lua, const char *name, lua_CFunction open)
{
    lua_pushcfunction(lua, open);
    lua_pushstring(lua, name);
    lua_call(lua, 1, 1);
    lua_setglobal(lua, name);
}

static void open_basic_functions(lua_State *lua)
{
    (void)lua_base_open(lua);
    lua_pushnil(lua);
    while (lua_next(lua, -2) != 0) {
        lua_pushvalue(lua, -2);
        lua_insert(lua, -2);
        lua_settable(lua, LUA_GLOBALSINDEX);
    }
    lua_pop(lua, 1);
    lua_pushvalue(lua, LUA_GLOBALSINDEX);
    lua_setglobal(lua, "_G");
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

static bool is_offered(const char *name)
{
    static const char *const names[] = {
        "_G",           "_VERSION",       "assert",    "bit",          "cjson",
        "cmsgpack",     "collectgarbage", "coroutine", "error",        "gcinfo",
        "getmetatable", "ipairs",         "load",      "loadstring",   "math",
        "next",         "pairs",          "pcall",     "rawequal",     "rawget",
        "rawset",       "redis",          "select",    "setmetatable", "string",
        "struct",       "table",          "tonumber",  "tostring",     "type",
        "unpack",       "xpcall",
    };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (strcmp(name, names[i]) == 0) {
            return true;
        }
    }
    return false;
}

/* Takes away what Redis's scripts do not see, and veils the libraries. The global table is on top.
 */
static void select_globals(lua_State *lua)
{
    lua_pushnil(lua);
    while (lua_next(lua, -2) != 0) {
        const char *name = lua_tostring(lua, -2);
        bool is_library = lua_istable(lua, -1) && !lua_rawequal(lua, -1, -3);
        if (!is_offered(name)) {
            lua_pop(lua, 1);
            lua_pushnil(lua);
        } else if (is_library) {
            veil(lua);
        } else {
            lua_pop(lua, 1);
            continue;
        }
        lua_setfield(lua, -3, name); /* an existing field: the walk may go on */
    }
}

void world_open(lua_State *lua, struct lua_redis *redis)
{
    lua_newtable(lua);
    lua_setfield(lua, LUA_REGISTRYINDEX, VEILS);
    open_basic_functions(lua);
    open_library(lua, "string", lua_string_open);
    open_library(lua, "table", lua_table_open);
    open_library(lua, "math", lua_math_open);
    open_library(lua, "cjson", luaopen_cjson);
    open_library(lua, "bit", luaopen_bit);
    open_library(lua, "cmsgpack", lua_msgpack_open);
    open_library(lua, "struct", lua_struct_open);
    lua_getglobal(lua, "bit");
    lua_original_replace(lua, "tohex", bit_tohex);
    lua_pop(lua, 1);
    lua_redis_open(lua, redis);
    lua_setglobal(lua, "redis");
    lua_pushnil(lua); /* Lua's own list of the libraries would keep those that nobody can reach */
    lua_setfield(lua, LUA_REGISTRYINDEX, "_LOADED");
    lua_settop(lua, 0);

    lua_pushvalue(lua, LUA_GLOBALSINDEX);
    lua_original_replace(lua, "next", call_behind);
    lua_original_replace(lua, "pairs", call_behind);
    lua_original_replace(lua, "rawget", call_behind);
    lua_original_replace(lua, "rawset", call_unless_veiled);
    lua_original_replace(lua, "setmetatable", call_unless_veiled);
    lua_pushcfunction(lua, base_getmetatable);
    lua_setfield(lua, -2, "getmetatable");
    select_globals(lua);

    /* Methods of strings are the functions that scripts see. */
    lua_pushliteral(lua, "");
    if (lua_getmetatable(lua, -1)) {
        lua_getfield(lua, 1, "string");
        lua_setfield(lua, -2, "__index");
        lua_pop(lua, 1);
    }
    lua_pop(lua, 1);

    refuse_unknown_fields(lua);
    lua_pushvalue(lua, -1);
    lua_rawseti(lua, LUA_REGISTRYINDEX, REGISTRY_GLOBALS);
    veil(lua);
    lua_rawgeti(lua, LUA_REGISTRYINDEX, REGISTRY_GLOBALS);
    lua_pushvalue(lua, -2);
    lua_setfield(lua, -2, "_G");
    lua_pop(lua, 1);
    lua_replace(lua, LUA_GLOBALSINDEX);
}

/* ---- What a text cannot reach ---- */

static bool names(struct slice text, const char *name)
{
    return text.size > 0 && memmem(text.bytes, text.size, name, strlen(name)) != NULL;
}

/* A variable is reached by its name, which Lua has no escapes for; or through _G, or by a text
 * that is put together for load or loadstring. A long text is not worth the search. */
static bool may_reach_all(struct slice text)
{
    enum { SEARCHED_BYTES_MAX = 64 * 1024 };
    return text.size > SEARCHED_BYTES_MAX || names(text, "_G") || names(text, "load");
}

/* The methods of strings, what the engine itself looks up, and the veil of the variables. */
static bool is_always_needed(const char *name)
{
    return strcmp(name, "string") == 0 || strcmp(name, "redis") == 0 ||
           strcmp(name, "tostring") == 0 || strcmp(name, "_G") == 0;
}

void world_narrow(lua_State *lua, struct slice text)
{
    if (may_reach_all(text)) {
        return;
    }
    lua_getfield(lua, LUA_REGISTRYINDEX, VEILS);
    lua_rawgeti(lua, LUA_REGISTRYINDEX, REGISTRY_GLOBALS);
    const int globals = lua_gettop(lua);
    const int veils = globals - 1;
    lua_pushnil(lua);
    while (lua_next(lua, globals) != 0) {
        const char *name = lua_tostring(lua, -2);
        if (is_always_needed(name) || names(text, name)) {
            lua_pop(lua, 1);
            continue;
        }
        lua_pushnil(lua);
        lua_rawset(lua, veils);
        lua_pushnil(lua);
        lua_setfield(lua, globals, name); /* an existing field: the walk may go on */
    }
    lua_pop(lua, 2);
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

/* Pushes the table behind the veil of redis. */
static void push_redis(lua_State *lua)
{
    lua_rawgeti(lua, LUA_REGISTRYINDEX, REGISTRY_GLOBALS);
    lua_getfield(lua, -1, "redis");
    (void)look_behind(lua, lua_gettop(lua));
    lua_replace(lua, -3);
    lua_pop(lua, 1);
}

void world_begin_library(lua_State *lua, lua_CFunction register_function)
{
    static const char *const shared[] = {"LOG_DEBUG",   "LOG_NOTICE",    "LOG_VERBOSE",
                                         "LOG_WARNING", "REDIS_VERSION", "REDIS_VERSION_NUM",
                                         "log"};
    lua_newtable(lua);
    push_redis(lua);
    lua_newtable(lua);
    for (size_t i = 0; i < sizeof(shared) / sizeof(shared[0]); i++) {
        lua_getfield(lua, -2, shared[i]);
        lua_setfield(lua, -2, shared[i]);
    }
    lua_remove(lua, -2);
    lua_pushcfunction(lua, register_function);
    lua_setfield(lua, -2, "register_function");
    refuse_unknown_fields(lua);
    veil(lua);
    lua_setfield(lua, -2, "redis");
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

void world_end_library(lua_State *lua)
{
    static const char *const missing[] = {"breakpoint", "debug", "replicate_commands"};
    push_redis(lua);
    for (size_t i = 0; i < sizeof(missing) / sizeof(missing[0]); i++) {
        lua_pushnil(lua);
        lua_setfield(lua, -2, missing[i]);
    }
    lua_pop(lua, 1);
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
