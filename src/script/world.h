/* world.h -- the global variables that a script finds: the libraries of Redis 7.0, read-only. */
#ifndef QUORUM_SCRIPT_WORLD_H
#define QUORUM_SCRIPT_WORLD_H

#include <lua5.1/lua.h>

#include "script/lua_redis.h"
#include "script/reach.h"

/* Gives an empty Lua state what all worlds are made from. */
void world_open(lua_State *lua);

/* Makes the global variables of such a state, once: those alone that are within a text's reach, so
 * that there is little to copy for each of its runs. The next collection frees the rest. */
void world_fill(lua_State *lua, struct lua_redis *redis, const struct reach *reach);

/* Between the two calls the global variables are those of a library that is being loaded: only
 * redis and server, with register_function, logging and the version fields. After the second call
 * they are those of its functions, which are nearly those of scripts. */
void world_begin_library(lua_State *lua, const struct lua_redis *redis,
                         lua_CFunction register_function);
void world_end_library(lua_State *lua, const struct lua_redis *redis);
bool world_is_library(lua_State *lua);

/* Gives a global variable the value on top of the stack, and pops it. */
void world_set(lua_State *lua, const char *name);

#endif
