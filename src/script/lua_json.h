/* lua_json.h -- what Debian's cjson gets in the place of some functions of Lua and the C library.
 *
 * The Makefile renames cjson's calls as cjson.syms lists them. The functions charge for the bytes
 * and numbers that cjson converts, and keep from it the numbers that it would treat differently on
 * amd64 and arm64. Each has the contract of the function that it replaces.
 */
#ifndef QUORUM_SCRIPT_LUA_JSON_H
#define QUORUM_SCRIPT_LUA_JSON_H

#include <lua5.1/lua.h>
#include <stddef.h>

int lua_json_check_stack(lua_State *lua, int slots);
int lua_json_next(lua_State *lua, int index);
void lua_json_set_top(lua_State *lua, int index);
lua_Number lua_json_to_number(lua_State *lua, int index);
const char *lua_json_to_string(lua_State *lua, int index, size_t *size);
const char *lua_json_check_string(lua_State *lua, int argument, size_t *size);
int lua_json_snprintf(char *out, size_t size, int flag, size_t capacity, ...);

#endif
