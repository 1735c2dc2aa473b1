/* lua_reply.h -- replies as Lua values, as Redis 7.0 converts them.
 *
 * Memory of Lua's can run out in each of these: they are called under lua_pcall.
 */
#ifndef QUORUM_SCRIPT_LUA_REPLY_H
#define QUORUM_SCRIPT_LUA_REPLY_H

#include <lua5.1/lua.h>

#include "base/slice.h"
#include "wire/reply.h"

/* What the table of an error reply has beside "err": errors of commands are counted when they
 * reply. */
#define LUA_REPLY_COUNTED "ignore_error_stats_update"

/* Pushes the first whole reply in bytes. protocol says which null and which booleans are meant. */
void lua_reply_push(lua_State *lua, struct slice bytes, enum reply_protocol protocol);

/* Pushes {err=text}. A code that is missing becomes ERR: only what begins with '-' and has a blank
 * in it has one. */
void lua_reply_push_error(lua_State *lua, struct slice text);

/* Leaves the function, up to the next pcall, with that error. */
int lua_reply_raise(lua_State *lua, const char *text);

/* The text without the line breaks at its end. */
struct slice lua_reply_trim(struct slice text);

#endif
