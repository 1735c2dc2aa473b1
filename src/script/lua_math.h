/* lua_math.h -- the table `math` of Lua 5.1 as scripts of Redis 7.0 have it, with the same results
 * on every machine.
 *
 * The generator behind math.random is drand48's. Redis keeps one for all scripts, which begins with
 * LUA_MATH_GENERATOR_START and goes on from script to script; here it belongs to the Lua state.
 */
#ifndef QUORUM_SCRIPT_LUA_MATH_H
#define QUORUM_SCRIPT_LUA_MATH_H

#include <lua5.1/lua.h>
#include <stdint.h>

#define LUA_MATH_GENERATOR_START 0x1234abcd330e

/* Leaves the table on the stack; returns 1. */
int lua_math_open(lua_State *lua);

/* The generator's 48 bits, from which all later numbers follow. A state without the library has
 * none to read, and setting them does nothing. */
uint64_t lua_math_generator(lua_State *lua);
void lua_math_set_generator(lua_State *lua, uint64_t bits);

#endif
