/* functions.c -- see functions.h.
 *
 * What is registered is a table in the registry: its n-th element and the field with the function's
 * name, in small letters, are the same table {name=, callback=, flags=, description=}.
 */
#include "script/functions.h"

#include <ctype.h>
#include <lua5.1/lauxlib.h>
#include <string.h>

#include "script/flags.h"
#include "script/lua_reply.h"
#include "script/world.h"

/* In the registry. */
#define FUNCTIONS "quorum.functions"

/* Pushes a name as functions are found by it. */
static void push_folded(lua_State *lua, struct slice name)
{
    luaL_Buffer folded;
    luaL_buffinit(lua, &folded);
    for (size_t i = 0; i < name.size; i++) {
        luaL_addchar(&folded, (char)tolower(name.bytes[i]));
    }
    luaL_pushresult(&folded);
}

/* Reads {'no-writes', ...} on top of the stack. */
static uint32_t read_flags(lua_State *lua)
{
    uint32_t flags = 0;
    for (int i = 1;; i++) {
        lua_rawgeti(lua, -1, i);
        if (lua_isnil(lua, -1)) {
            lua_pop(lua, 1);
            return flags;
        }
        size_t size = 0;
        const char *name = lua_tolstring(lua, -1, &size);
        uint32_t flag = name == NULL ? 0 : script_flag_of(slice_of(name, size));
        if (flag == 0) {
            (void)lua_reply_raise(lua, "unknown flag given");
        }
        flags |= flag;
        lua_pop(lua, 1);
    }
}

/* Makes the arguments into the table that is kept; it is on top then. */
static void take_pair(lua_State *lua)
{
    if (!lua_isstring(lua, 1)) {
        (void)lua_reply_raise(lua, "first argument to redis.register_function must be a string");
    }
    if (!lua_isfunction(lua, 2)) {
        (void)lua_reply_raise(lua, "second argument to redis.register_function must be a function");
    }
    lua_createtable(lua, 0, 4);
    lua_insert(lua, 1);
    lua_setfield(lua, 1, "callback");
    (void)lua_tostring(lua, -1); /* a number becomes the text of one */
    lua_setfield(lua, 1, "name");
}

static void take_named(lua_State *lua)
{
    lua_createtable(lua, 0, 4); /* at 2 */
    lua_pushnil(lua);
    while (lua_next(lua, 1) != 0) {
        const char *name = lua_type(lua, -2) == LUA_TSTRING ? lua_tostring(lua, -2) : "";
        if (strcmp(name, "function_name") == 0) {
            if (!lua_isstring(lua, -1)) {
                (void)lua_reply_raise(
                    lua, "function_name argument given to redis.register_function must be "
                         "a string");
            }
            (void)lua_tostring(lua, -1);
            lua_setfield(lua, 2, "name");
        } else if (strcmp(name, "description") == 0) {
            if (!lua_isstring(lua, -1)) {
                (void)lua_reply_raise(
                    lua, "description argument given to redis.register_function must be a "
                         "string");
            }
            lua_setfield(lua, 2, "description");
        } else if (strcmp(name, "callback") == 0) {
            if (!lua_isfunction(lua, -1)) {
                (void)lua_reply_raise(
                    lua, "callback argument given to redis.register_function must be a "
                         "function");
            }
            lua_setfield(lua, 2, "callback");
        } else if (strcmp(name, "flags") == 0) {
            if (!lua_istable(lua, -1)) {
                (void)lua_reply_raise(lua,
                                      "flags argument to redis.register_function must be a table "
                                      "representing function flags");
            }
            lua_pushnumber(lua, read_flags(lua));
            lua_setfield(lua, 2, "flags");
            lua_pop(lua, 1);
        } else {
            (void)lua_reply_raise(lua, "unknown argument given to redis.register_function");
        }
    }
}

static int register_function(lua_State *lua)
{
    if (!world_is_library(lua)) {
        return lua_reply_raise(
            lua, "redis.register_function can only be called on FUNCTION LOAD command");
    }
    int count = lua_gettop(lua);
    if (count < 1 || count > 2) {
        return lua_reply_raise(lua, "wrong number of arguments to redis.register_function");
    }
    if (count == 1) {
        if (!lua_istable(lua, 1)) {
            return lua_reply_raise(lua,
                                   "calling redis.register_function with a single argument is only "
                                   "applicable to Lua table (representing named arguments).");
        }
        take_named(lua);
    } else {
        take_pair(lua);
    }
    int function = lua_gettop(lua);
    lua_getfield(lua, function, "name");
    lua_getfield(lua, function, "callback");
    if (lua_isnil(lua, -2)) {
        return lua_reply_raise(lua, "redis.register_function must get a function name argument");
    }
    if (lua_isnil(lua, -1)) {
        return lua_reply_raise(lua, "redis.register_function must get a callback argument");
    }
    size_t size;
    const char *name = lua_tolstring(lua, -2, &size);
    if (!script_is_name(slice_of(name, size))) {
        return lua_reply_raise(
            lua, "Library names can only contain letters, numbers, or underscores(_) and "
                 "must be at least one character long");
    }
    push_folded(lua, slice_of(name, size));
    lua_getfield(lua, LUA_REGISTRYINDEX, FUNCTIONS);
    lua_pushvalue(lua, -2);
    lua_rawget(lua, -2);
    if (!lua_isnil(lua, -1)) {
        return lua_reply_raise(lua, "Function already exists in the library");
    }
    lua_pop(lua, 1);
    lua_pushvalue(lua, function);
    lua_rawseti(lua, -2, (int)lua_objlen(lua, -2) + 1);
    lua_insert(lua, -2);
    lua_pushvalue(lua, function);
    lua_rawset(lua, -3);
    return 0;
}

void functions_begin(lua_State *lua, const struct lua_redis *redis)
{
    lua_newtable(lua);
    lua_setfield(lua, LUA_REGISTRYINDEX, FUNCTIONS);
    world_begin_library(lua, redis, register_function);
}

void functions_end(lua_State *lua, const struct lua_redis *redis)
{
    world_end_library(lua, redis);
}

/* A text field of the table on top; NULL: it has none. Borrowed as long as the table lives. */
static struct slice text_of(lua_State *lua, const char *name)
{
    lua_getfield(lua, -1, name);
    size_t size = 0;
    const char *text = lua_tolstring(lua, -1, &size);
    lua_pop(lua, 1);
    return slice_of(text, size);
}

uint32_t functions_visit(lua_State *lua, script_function_visitor *visit, void *context)
{
    lua_getfield(lua, LUA_REGISTRYINDEX, FUNCTIONS);
    uint32_t count = (uint32_t)lua_objlen(lua, -1);
    for (uint32_t i = 1; i <= count; i++) {
        lua_rawgeti(lua, -1, (int)i);
        lua_getfield(lua, -1, "flags");
        uint32_t flags = (uint32_t)lua_tointeger(lua, -1);
        lua_pop(lua, 1);
        const struct script_function function = {.name = text_of(lua, "name"),
                                                 .description = text_of(lua, "description"),
                                                 .flags = flags};
        visit(context, &function);
        lua_pop(lua, 1);
    }
    lua_pop(lua, 1);
    return count;
}

void functions_push(lua_State *lua, struct slice name)
{
    lua_getfield(lua, LUA_REGISTRYINDEX, FUNCTIONS);
    push_folded(lua, name);
    lua_rawget(lua, -2);
    lua_remove(lua, -2);
    if (lua_istable(lua, -1)) {
        lua_getfield(lua, -1, "callback");
        lua_remove(lua, -2);
    }
}
