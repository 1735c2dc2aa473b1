/* world.h -- the global variables that a script finds: the libraries of Redis 7.0, read-only. */
#ifndef QUORUM_SCRIPT_WORLD_H
#define QUORUM_SCRIPT_WORLD_H

#include <lua5.1/lua.h>

#include "base/slice.h"
#include "script/lua_redis.h"

/* Fills an empty Lua state. */
void world_open(lua_State *lua, struct lua_redis *redis);

/* Takes away the global variables that a text has no way to reach, so that there is less to copy
 * for each of its runs. The next collection frees them. */
void world_narrow(lua_State *lua, struct slice text);

/* Between the two calls the global variables are those of a library that is being loaded: redis
 * alone, with register_function and what tells of the server. Behind them they are those of its
 * functions, which are nearly those of scripts. */
void world_begin_library(lua_State *lua, lua_CFunction register_function);
void world_end_library(lua_State *lua);
bool world_is_library(lua_State *lua);

/* Gives a global variable the value on top of the stack, and pops it. */
void world_set(lua_State *lua, const char *name);

#endif
